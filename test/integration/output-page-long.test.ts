/** The web UI on real processes: a large paste, a node that is not running, and the output of a forgotten run. */
import { hash } from 'node:crypto'
import { browserFor, browserMissing, findChromium } from '../support/browser.ts'
import { RunningUp } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('output and input of tasks in the web UI')
const slow = { timeoutMs: 240_000 }
const chromium = await findChromium()

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium)

  let up: RunningUp

  test.before(async () => {
    up = await new RunningUp(['--agents', '1']).ready()
    // The scheduler starts after the cluster is ready.
    await until(async () => (await up.run('job', 'ls')).code === 0, { what: 'the scheduler' })
  }, slow)
  test.after(() => up.stop(), slow)

  test('a shell gets all of a large paste', slow, async () => {
    await up.run('service', 'run', 'idle', '--', 'sleep', '600')
    const { page } = await open(up.signInAddress('/tasks?q=idle'))
    await page.locator('tbody a').first().click()
    await page.getByRole('link', { name: 'Exec' }).click()
    const terminal = page.getByRole('textbox', { name: 'Terminal input' })
    const says = (text: string) => page.locator('.xterm-rows').getByText(text).first().waitFor()
    await terminal.pressSequentially('stty raw -echo; echo "re"ady; head -c 204800 | md5sum\n')
    await says('ready')
    const pasted = Array.from({ length: 25_600 }, (_, at) => String(at).padStart(8)).join('')
    await terminal.evaluate((field, text) => {
      const clipboardData = new DataTransfer()
      clipboardData.setData('text/plain', text)
      field.dispatchEvent(new ClipboardEvent('paste', { clipboardData }))
    }, pasted)
    await says(hash('md5', pasted))
    await page.close()
    assert.is((await up.run('service', 'rm', 'idle', '--yes')).code, 0)
  })

  test('the page of a node that is not running says so', slow, async () => {
    const { page } = await open(up.signInAddress('/actors?node=agent-9'))
    await page.getByRole('heading', { name: 'This node is not running' }).waitFor()
  })

  test('the page of a job links to output and files after the master restarts', slow, async () => {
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
  })
}

test.run()
