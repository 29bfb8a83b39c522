/** The web UI shows the output of a run that no master remembers. */
import { browserFor, browserMissing, findChromium } from '../support/browser.ts'
import { RunningUp } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('output of forgotten tasks')
const slow = { timeoutMs: 240_000 }
const chromium = await findChromium()

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium)

  test('the page of a job links to output and files after the master restarts', slow, async () => {
    const up = await new RunningUp(['--agents', '1']).ready()
    try {
      // The scheduler starts after the cluster is ready.
      await until(async () => (await up.run('job', 'ls')).code === 0, { what: 'the scheduler' })
      await up.run('job', 'run', 'report', '--', 'echo', 'total=42')
      assert.is((await up.run('job', 'wait', 'report')).code, 0)
      const remembered = () => up.run('task', 'ls', '--all', '-o', 'name')
      assert.match((await remembered()).stdout, 'report-1-0')
      const isForgotten = async () => {
        const { code, stdout } = await remembered()
        return code === 0 && stdout === ''
      }
      await until(async () => !(await up.run('task', 'ls', '-o', 'name')).stdout, {
        what: 'its end',
      })
      process.kill(up.file.pids['master-1'], 'SIGTERM')
      await until(isForgotten, { what: 'the next master', timeoutMs: 90_000, intervalMs: 200 })

      const { page } = await open(up.signInAddress('/jobs/report'))
      await page.getByRole('link', { name: /^report-1-0/ }).click()
      await page.getByText('total=42').waitFor()
      await page.getByRole('link', { name: 'Files', exact: true }).click()
      await page.getByRole('link', { name: 'stdout', exact: true }).click()
      await page.getByText('total=42').waitFor()
      assert.match(page.url(), '#/sandboxes/')
    } finally {
      up.child.kill('SIGTERM')
      await up.ended
    }
  })
}

test.run()
