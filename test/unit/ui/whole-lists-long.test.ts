/** In a real browser: no list or text is cut in silence, and none shows what is no longer true. */
import type { Page } from 'playwright-core'
import { encode } from '../../../protocol/encoding/codec.ts'
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { TaskState } from '../../../protocol/v1/index.ts'
import { browserFor, browserMissing, findChromium } from '../../support/browser.ts'
import { type PagesWorld, servePages } from '../../support/pages-world.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('whole and current lists in the web pages')
const slow = { timeoutMs: 120_000 }
const chromium = await findChromium()

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium)
  let world: PagesWorld
  let page: Page
  let faults: string[]

  const go = async (address: string) => {
    await page.evaluate((hash) => {
      location.hash = hash
    }, address)
    await page.locator(`main [data-address="${address}"]`).waitFor()
  }
  const see = (text: string | RegExp) => page.getByRole('main').getByText(text).first().waitFor()
  const link = (name: string | RegExp) => page.getByRole('link', { name, exact: true })
  const taskIn = (state: TaskState) =>
    [...world.mirror.contents.tasks].find((task) => task.state === state)!
  const happen = (fields: object) => {
    const event = { ...fields, timestamp: Date.now() / 1000 } as ClusterEvent
    world.history.hear(encode(event), event.type.split('_')[0]!.toLowerCase(), Date.now())
    world.mirror.hear(event)
  }
  const end = (framework: string, id: string, state: TaskState) => {
    const status = { task_id: { value: id }, state, timestamp: Date.now() / 1000 }
    const task_updated = { framework_id: { value: framework }, status, state }
    happen({ type: 'TASK_UPDATED', task_updated })
  }
  /** Fires the timer of the next poll, once the page has set it. */
  const pollUntil = async (text: string) => {
    while ((await page.getByText(text).count()) === 0) await page.clock.fastForward(500)
  }

  test.before(async () => {
    world = await servePages({ agents: 8, tasks: 260 })
    const opened = await open(`http://127.0.0.1:${world.port}/#/log`)
    page = opened.page
    faults = opened.faults
  })
  test.after.each(() => assert.equal(faults.splice(0), []))
  test.after(() => world.close())

  test('a search covers the whole output, and earlier lines lead to its start', slow, async () => {
    world.print(Array.from({ length: 20_000 }, (_, index) => `n${index + 1}\n`).join(''))
    const { framework, id } = taskIn('TASK_RUNNING')
    await go(`/tasks/${framework}/${id}/output`)
    await see(/^Showing 5,000 lines. .* KB come before them/)
    const firstLine = page.locator('.block:first-of-type > div:first-child')
    assert.is(await firstLine.textContent(), 'n15001')
    await page.locator('.output button').click()
    await firstLine.filter({ hasText: 'n12501' }).waitFor()

    await page.locator('input[type=search]').fill('n2345')
    const hit = page.locator('mark.current')
    await hit.waitFor()
    await page.waitForFunction(() => {
      const { x, y } = document.querySelector('mark.current')!.getBoundingClientRect()
      return document.elementFromPoint(x + 2, y + 2)?.matches('mark.current')
    })
    assert.is(await page.locator('.tools [role=status]').textContent(), '1 of 1')
    await page.locator('.foot button').click()
    await firstLine.filter({ hasText: /^0 GET/ }).waitFor()
  })

  test('"Whole output" beside stderr leads to stderr', slow, async () => {
    const { framework, id } = taskIn('TASK_FAILED')
    await go(`/tasks/${framework}/${id}`)
    await see('Last lines of stderr')
    const address = await link('Whole output').getAttribute('href')
    assert.is(address, `#/tasks/${framework}/${id}/output?file=stderr`)
  })

  test('a restarted actor comes first, and "Next" stays in its place', slow, async () => {
    await go('/actors?node=crowded')
    assert.is((await page.locator('tbody td').first().innerText()).trim(), 'w-377')
    await see('1 to 100 of 400 actors')
    await page.locator('tbody tr').nth(99).waitFor()
    await link('Next').focus()
    const place = await link('Next').boundingBox()
    for (const first of [101, 201, 301]) {
      await page.keyboard.press('Enter')
      await see(`${first} to ${first + 99} of 400 actors`)
    }
    await see('w-399')
    const focused = page.locator(':focus')
    assert.is(await focused.textContent(), 'Next')
    assert.is(await focused.getAttribute('aria-disabled'), 'true')
    assert.is((await focused.boundingBox())?.x, place?.x)
  })

  test('the page of a stopped node says that it has stopped', slow, async () => {
    await go('/actors?node=stopped')
    assert.is(await page.locator('h1').textContent(), 'This node is not running')
    await page.getByLabel('Node').selectOption('master-1')
    await see('1 on master-1')
  })

  test('output that is loading or unreadable is not shown as output', slow, async () => {
    const { promise: isDue, resolve } = Promise.withResolvers<void>()
    await page.route(/\/ui\/files?\?/, async (route) => {
      await isDue
      const headers = { 'meseta-error': 'TIMEOUT' }
      await route.fulfill({ status: 504, headers, body: 'no answer on a subject' })
    })
    const { framework, id } = taskIn('TASK_FAILED')
    await go(`/tasks/${framework}/${id}`)
    await see('Loading …')
    resolve()
    const problem = /^\w+-\d does not answer, so its files cannot be read/
    await see(problem)
    assert.is(await page.locator('main pre').count(), 0)
    await go(`/tasks/${framework}/${id}/files`)
    await see(problem)
    await go('/log')
    await page.unrouteAll({ behavior: 'wait' })
    assert.equal(
      faults.splice(0).filter((fault) => !fault.includes('504')),
      [],
    )
  })

  test('a filter changes no total', slow, async () => {
    const filters = { services: 'web', jobs: 'x', tasks: 'api-9', frameworks: 'shop', metrics: 'x' }
    for (const [list, text] of Object.entries(filters)) {
      await go(`/${list}`)
      const totals = await page.locator('main .head p').textContent()
      await go(`/${list}?q=${text}`)
      assert.is(await page.locator('main .head p').textContent(), totals)
    }
    await go('/tasks?q=api-9')
    await see('The tabs count only the tasks that match.')
  })

  test('paused events can be searched for the words that their rows show', slow, async () => {
    end('f-0', 'ancient', 'TASK_LOST')
    for (let index = 0; index < 2100; index++) end('f-0', `filler-${index}`, 'TASK_FINISHED')
    await go('/events')
    await page.getByRole('button', { name: 'Pause' }).click()
    end('f-0', 'ancient', 'TASK_LOST')
    await page.getByRole('searchbox').fill('task ancient is lost')
    await see('1 event that matches, of 2,141')
    await page.getByRole('button', { name: 'Resume, 1 new' }).click()
    await see('2 events that match, of 2,142')
  })

  test('a selected task shows its end, although it has left the list', slow, async () => {
    await go('/tasks?tab=active&q=cart-1')
    const row = page.locator('tbody tr').first()
    await row.getByRole('checkbox').check()
    const [, , framework, id] = (await row.locator('a').first().getAttribute('href'))!.split('/')
    end(framework!, id!, 'TASK_KILLED')
    await row.getByText('killed').waitFor()
    await page.getByRole('button', { name: 'Select none' }).click()
  })

  test('a scrolled list shows the page that the user asks for', slow, async () => {
    await go('/tasks?sort=name')
    await page.locator('tbody tr').nth(99).waitFor()
    await link('Last').click()
    await see('201 to 260 of 260 tasks')
    await page.locator('tbody tr').nth(60).waitFor({ state: 'detached' })
    assert.is(await page.locator('.fresh').count(), 0)
  })

  test('a page that the user leaves within one frame opens no stream', slow, async () => {
    const streams: Array<string | null> = []
    page.on('request', (request) => {
      const { pathname, searchParams } = new URL(request.url())
      if (pathname === '/ui/live') streams.push(searchParams.get('at'))
    })
    await page.evaluate(async () => {
      for (const address of ['#/jobs', '#/queue', '#/queue']) {
        history.replaceState(null, '', address)
        dispatchEvent(new HashChangeEvent('hashchange'))
        // The page draws in a microtask.
        for (let turn = 0; turn < 10; turn++) await undefined
      }
    })
    await page.locator('main [data-address="/queue"]').waitFor()
    assert.equal(streams, ['/queue'])
  })

  test('the tasks of a lost agent keep its host', slow, async () => {
    const host = world.mirror.contents.agents.get('a-3')!.agent_info.hostname
    happen({ type: 'AGENT_UNREACHABLE', agent_unreachable: { agent_id: { value: 'a-3' } } })
    await go(`/tasks?q=${host}`)
    assert.is(await page.locator('tbody a[href="#/agents/a-3"]').first().textContent(), host)
  })

  test('the times of a lost agent and its tasks count from the loss', slow, async () => {
    await go('/agents?state=unreachable')
    assert.is(await page.locator('td[data-label="Up for"]').textContent(), '–')
    await go('/agents/a-3')
    await see('Unreachable for')
    const { framework, id } = taskIn('TASK_RUNNING')
    end(framework, id, 'TASK_UNREACHABLE')
    await go(`/tasks/${framework}/${id}`)
    // The task has run for more than a minute.
    await see(/^Unreachable for \d+ s on /)
  })

  test('after Kill, the list says what becomes of an unreachable task', slow, async () => {
    await go('/tasks?tab=unreachable')
    await page.locator('tbody').getByRole('checkbox').check()
    const kill = page.getByRole('button', { name: /kill/i })
    await kill.click()
    await page.evaluate(() => {
      // Late enough not to count as a double click.
      const now = performance.now.bind(performance)
      performance.now = () => now() + 1000
    })
    await kill.click()
    await see('1 unreachable task ends when its agent is back.')
    assert.is(await kill.count(), 0)
    await page.getByRole('button', { name: 'Select none' }).click()
  })

  test('refused launches on the overview lead to their frameworks', slow, async () => {
    const { frameworks } = world.mirror.contents
    const time = { nanoseconds: Date.now() * 1e6 }
    const failed_operations = [{ type: 'LAUNCH', message: 'no such user', time } as const]
    for (const id of ['f-3', 'f-4'])
      frameworks.set(id, { ...frameworks.get(id)!, failed_operations })
    for (const errors of [0, 70])
      world.history.sample(new Map([['master/tasks_error', errors]]), Date.now())
    await go('/')
    const alert = page.getByRole('link', { name: 'batch had an operation refused: no such user' })
    assert.is(await alert.getAttribute('href'), '#/frameworks/f-3')
    await link(/^70 ?refused$/).click()
    await see('2 registered frameworks that match, of 7')

    for (const id of ['f-3', 'f-4'])
      frameworks.set(id, { ...frameworks.get(id)!, failed_operations: [] })
    await go('/')
    await page.locator('a:not([href])', { hasText: /^70 ?refused$/ }).waitFor()
  })

  test('"Find anything" leads to all matches, and to entities', slow, async () => {
    await page.keyboard.press('/')
    await page.getByRole('combobox').fill('api-')
    const entities = page.getByRole('option', { name: 'Find entities whose id begins with “api-”' })
    await entities.waitFor()
    await page.getByRole('option', { name: 'All 29 tasks that match' }).click()
    await see('29 tasks that match, of 260')
  })

  test('a paste of 200 KB reaches the shell', slow, async () => {
    const pasted = '0123456789'.repeat(20_480)
    const { promise: arrived, resolve } = Promise.withResolvers<string>()
    let input = ''
    await page.route('**/ui/shell?*', async (route) => {
      const { type, write_session } = route.request().postDataJSON()
      input += atob(write_session?.data ?? '')
      if (input.length >= pasted.length) resolve(input)
      if (type === 'READ_SESSION') await arrived
      const answer = { taken: true, stdout: '', exit_code: 0 }
      await route.fulfill({ json: { [type.toLowerCase()]: answer } })
    })
    const { framework, id } = taskIn('TASK_RUNNING')
    await go(`/tasks/${framework}/${id}/exec`)
    await page.locator('.xterm textarea:focus').evaluate((field, text) => {
      const clipboardData = new DataTransfer()
      clipboardData.setData('text/plain', text)
      field.dispatchEvent(new ClipboardEvent('paste', { clipboardData }))
    }, pasted)
    assert.ok((await arrived) === pasted)
    await see('Ended with exit code 0.')
  })

  test('the list of files updates by itself', slow, async () => {
    // The page keeps this clock, so the tests that need it come last.
    await page.clock.install()
    const { framework, id } = taskIn('TASK_RUNNING')
    await go(`/tasks/${framework}/${id}/files`)
    await see(/^[\d.]+ KB$/)
    world.print('x'.repeat(2 * 1024 * 1024))
    await pollUntil(' MB')
  })

  test("a framework's page has its refused launches, and current reasons", slow, async () => {
    const { frameworks } = world.mirror.contents
    const refusal = { type: 'LAUNCH', message: 'too large', time: { nanoseconds: 1e18 } } as const
    frameworks.set('f-2', { ...frameworks.get('f-2')!, failed_operations: [refusal] })
    await go('/frameworks/f-2')
    await page.getByRole('table', { name: 'Refused recently' }).getByText('too large').waitFor()
    await see('were declined by it')
    const reason = { reason: 'NOT_REQUESTED', role: '*', agents: 8, message: '', host: 'h' }
    await page.route('**/ui/why?*', (route) => route.fulfill({ json: { reasons: [reason] } }))
    await pollUntil('8 agents have nothing free that it has requested')
  })
}

test.run()
