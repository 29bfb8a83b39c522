/** The web pages as a user meets them: `meseta up --demo` prints an address, a browser opens it. */
import type { Page } from 'playwright-core'
import { type Connected, connectScheduler, Room } from '../../src/framework/index.ts'
import { browserFor, browserMissing, findChromium } from '../support/browser.ts'
import { RunningUp } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('web pages of a cluster')
const slow = { timeoutMs: 180_000 }
const chromium = await findChromium()

/** What would run, close a tag or turn the text around if it were taken for anything but text. */
const hostile = `<img src=x onerror=alert(1)>"'&lt;\u202e`
/** How people see it. */
const seen = hostile.replace('\u202e', '\\u202e')

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium)
  let up: RunningUp

  test.before(async () => {
    up = await new RunningUp(['--demo']).ready()
    await up.says(/12 of 12 tasks finished/)
  })
  test.after(async () => {
    up.child.kill('SIGINT')
    assert.is((await up.ended).code, 0)
  })

  const go = (page: Page, name: string) =>
    page.getByRole('navigation', { name: 'Pages' }).getByText(name).click()

  test('the printed address shows agents, tasks and their output', slow, async () => {
    const { page, faults } = await open(up.signInAddress())
    await page.getByRole('heading', { name: 'Overview' }).waitFor()
    await go(page, 'Agents')
    await page.getByRole('link', { name: 'agent-3' }).waitFor()
    assert.is(await page.getByRole('table', { name: 'Agents' }).getByRole('row').count(), 4)

    await go(page, 'Tasks')
    await page.getByRole('link', { name: 'demo-12' }).waitFor()
    assert.is(await page.getByRole('table', { name: 'Tasks' }).getByRole('row').count(), 13)

    await page.getByRole('link', { name: 'demo-04' }).click()
    await page.getByRole('heading', { name: 'demo-04' }).waitFor()
    await page.getByRole('link', { name: 'Output', exact: true }).click()
    await page.getByRole('log').getByText('42', { exact: true }).waitFor()

    await go(page, 'Log')
    await page.getByRole('table', { name: 'Replicas' }).getByText('voting').waitFor()
    await go(page, 'Actors')
    await page.getByRole('table', { name: 'Actors' }).getByText('leading').first().waitFor()
    await page.getByRole('link', { name: 'Log lines' }).click()
    await page.getByText('agent registered').first().waitFor()
    assert.equal(faults, [])
  })

  test(
    'names, labels and output of a framework stay text; killing a task takes two steps',
    slow,
    async () => {
      const { page, faults } = await open(up.signInAddress('/tasks?tab=active'))
      await page.getByText('No task matches').waitFor()
      const framework = await hostileFramework(up.file.nats)
      // Without a reload.
      const tasks = page.getByRole('table', { name: 'Tasks' })
      await tasks.getByText('running').waitFor()
      for (const name of ['Overview', 'Frameworks', 'Events', 'Tasks']) {
        await go(page, name)
        await page.getByRole('heading', { name }).waitFor()
        await page.locator('main').getByText(seen).filter({ visible: true }).first().waitFor()
        await staysText(page)
      }
      await tasks.getByRole('link', { name: seen }).first().click()
      await page.getByRole('heading', { name: seen }).waitFor()
      // In its labels and in the last lines of its output.
      await page.getByText(`label ${seen}`).waitFor()
      await page.getByText(`output ${seen}`).waitFor()
      await staysText(page)

      await hasShell(page)
      await page.getByRole('button', { name: 'Kill' }).click()
      // Longer than a double click lasts.
      await page.getByRole('button', { name: 'Yes, kill' }).click({ delay: 600 })
      await page.getByText(/^Killed/).waitFor()
      framework.driver.teardown()
      await framework.ended
      assert.equal(faults, [])
    },
  )

  test(
    'a page says that it is outdated while the cluster does not answer for it',
    slow,
    async () => {
      const { page, faults } = await open(up.signInAddress('/jobs'))
      const says = (word: string) =>
        page.locator('.live').getByText(word, { exact: true }).waitFor()
      await page.getByRole('heading', { name: 'Jobs' }).waitFor()
      await says('live')
      const pid = up.file.pids.scheduler!
      process.kill(pid, 'SIGSTOP')
      try {
        await says('outdated')
        await page.getByRole('alert').getByText('It shows the state at').waitFor()
        assert.ok(await page.getByRole('heading', { name: 'Jobs' }).isVisible())
      } finally {
        process.kill(pid, 'SIGCONT')
      }
      await says('live')
      assert.is(await page.getByRole('alert').count(), 0)
      assert.equal(faults, [])
    },
  )
}

async function staysText(page: Page): Promise<void> {
  assert.is(await page.locator('main img, main script').count(), 0, page.url())
  const text = (await page.locator('main').textContent()) ?? ''
  assert.ok(!text.includes('\u202e'), `${page.url()}: ${text}`)
}

/** A shell beside the task that is shown: it has a terminal of the page's size, passes all bytes, and is copied from. */
async function hasShell(page: Page): Promise<void> {
  const says = (text: string) => page.locator('.xterm-rows').getByText(text).first().waitFor()
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  // The session opens only after the first line is typed, and must still get it.
  let onTyped = () => {}
  const typed = new Promise<void>((resolve) => {
    onTyped = resolve
  })
  await page.route(/ui\/shell/, async (route) => {
    if (route.request().postData()?.includes('OPEN_SESSION')) await typed
    await route.continue()
  })
  await page.getByRole('link', { name: 'Exec' }).click()
  const terminal = page.getByRole('textbox', { name: 'Terminal input' })
  await terminal.focus()
  // The task's own variable; half of the word each, since what is typed is shown too.
  await terminal.pressSequentially('test "$WORDS" && echo "beside "the task\n')
  onTyped()
  await says('beside the task')
  const columns = async (label: string) => {
    await terminal.pressSequentially(`clear; echo ${label}: $(stty size)\n`)
    const row = page.locator('.xterm-rows').getByText(new RegExp(`^${label}: \\d+ \\d+`))
    return Number((await row.textContent())?.split(' ')[2])
  }
  const wide = await columns('wide')
  await page.setViewportSize({ width: 700, height: 700 })
  await page.waitForFunction(() => document.querySelector('.xterm')!.clientWidth < 700)
  assert.ok((await columns('narrow')) < wide)

  // Bytes that are no text in any encoding arrive as they were sent.
  await page.evaluate(() => navigator.clipboard.writeText("printf '\\377\\000é' | od -An -tx1"))
  await page.keyboard.press('Control+Shift+V')
  await page.keyboard.press('Enter')
  await says('ff 00 c3 a9')

  // Other pages do not end it.
  await page.getByRole('link', { name: 'Output', exact: true }).click()
  await page.getByRole('log').waitFor()
  await page.getByRole('link', { name: 'Exec' }).click()
  await page.locator('.xterm-rows').getByText('ff 00 c3 a9').click({ clickCount: 3, force: true })
  await page.keyboard.press('Control+Shift+C')
  await page.waitForFunction(async () =>
    (await navigator.clipboard.readText()).includes('ff 00 c3 a9'),
  )
  await page.keyboard.press('F6')
  await page.getByRole('button', { name: 'End' }).and(page.locator(':focus')).waitFor()
  await page.keyboard.press('Enter')
  await says('Ended with exit code')
}

/** Runs one task that prints what it is called, and lives on. */
function hostileFramework(nats: string): Promise<Connected> {
  let launched = false
  return connectScheduler({
    servers: [nats],
    framework: { name: hostile, user: 'root' },
    callbacks: {
      offers(offers, driver) {
        const [offer, ...others] = offers
        if (launched || offer === undefined) return driver.decline(offers)
        launched = true
        driver.launch(
          [offer],
          [
            {
              name: hostile,
              task_id: { value: hostile },
              agent_id: offer.agent_id,
              resources: new Room(offer).take({ cpus: 0.1, mem: 32 }),
              command: {
                value: 'echo "output $WORDS"; exec sleep 600',
                environment: { variables: [{ name: 'WORDS', value: hostile }] },
              },
              labels: { labels: [{ key: 'about', value: `label ${hostile}` }] },
            },
          ],
        )
        driver.decline(others)
      },
    },
  })
}

test.run()
