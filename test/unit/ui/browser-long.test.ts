/** The web pages in a real browser, before made-up clusters of any size. */
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { gzipSync } from 'node:zlib'
import { browserFor, browserMissing, findChromium, moveTo } from '../../support/browser.ts'
import { type PagesWorld, servePages } from '../../support/pages-world.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('web pages')
const slow = { timeoutMs: 120_000 }
const chromium = await findChromium()

/** What would run, close a tag or turn the text around if it were taken for anything but text. */
const hostile = `<img src=x onerror=alert(1)>"'&lt;\u202e\u0007 `

const addresses = [
  ...['/', '/tasks', '/agents', '/agents/map', '/frameworks', '/offers', '/roles'],
  ...['/services', '/services/web', '/jobs', '/jobs/backup', '/queue'],
  ...['/maintenance', '/events', '/metrics', '/agents/a-1', '/frameworks/f-1'],
  ...['/log', '/actors', '/actors?tab=log', '/services/gone', '/nowhere'],
]

/** Those that show no text of users. */
const nameless: ReadonlySet<string> = new Set(['/metrics', '/services/gone', '/nowhere'])

test('script and styles are at most 100 KB, compressed', () => {
  const folder = resolve(import.meta.dirname, '../../../dist/src/ui')
  const size = (name: string) => gzipSync(readFileSync(resolve(folder, name))).length
  assert.ok(size('app.js') + size('app.css') <= 100 * 1024)
})

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium, { closesAfterEach: true })
  let world: PagesWorld
  const at = (address: string) => `http://127.0.0.1:${world.port}/#${address}`

  test.before(async () => {
    world = await servePages({ agents: 300, tasks: 3000, name: hostile })
  })
  test.after(() => world.close())

  test(
    'names full of HTML, quotes and control characters stay text on every page',
    slow,
    async () => {
      const { page, faults } = await open(at('/tasks'))
      const task = await page.locator('tbody a').first().getAttribute('href')
      const ofTask = ['', '/output', '/files'].map((tab) => `${task?.slice(1)}${tab}`)
      for (const address of [...addresses, ...ofTask]) {
        await moveTo(page, address)
        // Files and output come after the page.
        if (!nameless.has(address))
          await page
            .getByText(/<img src=x onerror/)
            .filter({ visible: true })
            .first()
            .waitFor()
        assert.is(await page.locator('main img, main script').count(), 0, address)
        const text = (await page.locator('main').textContent()) ?? ''
        assert.ok(!text.includes('\u0007') && !text.includes('\u202e'), `${address}: ${text}`)
      }
      await moveTo(page, '/frameworks')
      // The override and the bell are seen, not obeyed.
      await page.getByText('<img src=x onerror=alert(1)>"\'&lt;\\u202e␇ shop').first().waitFor()
      assert.equal(faults, [])
    },
  )

  for (const colorScheme of ['light', 'dark'] as const) {
    test(
      `all text is readable, and no page is wider than a phone: ${colorScheme}`,
      slow,
      async () => {
        const { page, faults } = await open(at('/'), {
          colorScheme,
          viewport: { width: 390, height: 844 },
        })
        for (const address of addresses) {
          await moveTo(page, address)
          const wide = await page.evaluate(() =>
            document.documentElement.scrollWidth <= innerWidth
              ? []
              : [...document.querySelectorAll('body *')]
                  .filter((each) => each.getBoundingClientRect().right > innerWidth)
                  .map((each) => each.outerHTML.slice(0, 200)),
          )
          assert.equal(wide, [], `${address} is too wide`)
          assert.equal(await page.evaluate(faintTexts), [], address)
        }
        assert.equal(faults, [])
      },
    )
  }

  test(
    'on a phone, a failed run shows its reason, its failed task first, and Retry',
    slow,
    async () => {
      const { page } = await open(at('/jobs/backup'), { viewport: { width: 390, height: 844 } })
      const row = page.getByRole('table', { name: 'Runs' }).locator('tbody tr').last()
      await row.getByText('Command exited with status 9').waitFor()
      assert.is(await row.getByRole('link').first().textContent(), 'task 3 (failed on host-3)')
      await row.getByRole('button', { name: 'Retry' }).click()
      await row.getByRole('button', { name: 'Yes, repeat what did not finish' }).waitFor()
    },
  )

  test('taken offers lead to their holder, their taker and their agent', slow, async () => {
    const { page } = await open(at('/'))
    for (const address of ['/offers', '/frameworks/f-1']) {
      await moveTo(page, address)
      const newest = page.getByRole('table', { name: 'Offers taken' }).locator('tbody tr').first()
      const links = await newest.getByRole('link').all()
      const targets = await Promise.all(links.map((link) => link.getAttribute('href')))
      assert.equal(targets, ['#/frameworks/f-1', '#/frameworks/f-0', '#/agents/a-2'])
    }
  })

  test("a framework's page says which of its calls were dropped, and why", slow, async () => {
    const { page } = await open(at('/frameworks/f-1'))
    const row = page.getByRole('table', { name: 'Calls dropped' }).locator('tbody tr')
    assert.match(await row.textContent(), /^Dropped ACKNOWLEDGE.*<b>uuid<\/b>: must be .* items3/)
  })

  test('a long list is paginated, and the address keeps the filter', slow, async () => {
    const { page } = await open(at('/tasks'))
    const rows = page.getByRole('table', { name: 'Tasks' }).locator('tbody tr')
    // Those in sight come first.
    await rows.nth(99).waitFor()
    assert.is(await rows.count(), 100)
    await page.getByRole('link', { name: 'Last', exact: true }).click()
    await page.getByText('2,901 to 3,000 of 3,000 tasks').waitFor()
    await page.getByRole('searchbox').fill('api-27')
    await page.getByText(/that match, of 3,000/).waitFor()
    assert.match(page.url(), /\?q=api-27$/)
    await page.getByRole('link', { name: /^Failed/ }).click()
    assert.match(page.url(), /tab=failed/)
    await page.goBack()
    await page
      .getByRole('link', { name: /^All/, exact: false })
      .and(page.locator('[aria-current]'))
      .waitFor()
  })

  test('the map of a small cluster shows the tasks of each agent', slow, async () => {
    const small = await servePages({ agents: 3, tasks: 20 })
    const { page, faults } = await open(`http://127.0.0.1:${small.port}/#/agents/map`)
    const agents = page.getByRole('main').getByRole('listitem')
    await agents.first().waitFor()
    assert.is(await agents.count(), 3)
    const task = agents.getByRole('link', { name: /-\d+$/ }).last()
    const name = (await task.textContent()) ?? ''
    await task.click()
    await page.getByRole('heading', { name, exact: true }).waitFor()
    assert.equal(faults, [])
    await small.close()
  })

  test('keys: / finds anything, g and a letter opens a page', slow, async () => {
    const { page } = await open(at('/'))
    await page.getByRole('heading', { name: 'Overview' }).waitFor()
    await page.keyboard.press('/')
    await page.keyboard.type('query-3')
    // What was found for the first letters may still stand there.
    await page.waitForFunction(() => {
      const found = [...document.querySelectorAll('[role=option]')]
      return found.length > 0 && found.every((each) => each.textContent?.includes('query-3'))
    })
    assert.is(await page.getByRole('option', { selected: true }).count(), 1)
    await page.keyboard.press('ArrowDown')
    await page.keyboard.press('Enter')
    await page.getByRole('heading', { name: 'query-3' }).waitFor()
    await page.keyboard.press('g')
    await page.keyboard.press('a')
    await page.getByRole('heading', { name: 'Agents' }).waitFor()
  })

  test('a change takes two clicks, and a double click counts as one', slow, async () => {
    const { page } = await open(at('/frameworks/f-1'))
    const sent = () => world.calls.filter(({ type }) => type === 'TEARDOWN')
    await page.getByRole('button', { name: 'Tear down' }).dblclick()
    const sure = page.getByRole('button', { name: 'Yes, end' })
    await sure.waitFor()
    assert.is(sent().length, 0)
    // Held for longer than a double click lasts.
    await sure.click({ delay: 600 })
    await page.getByRole('button', { name: 'Done' }).waitFor()
    assert.equal(sent(), [{ type: 'TEARDOWN', teardown: { framework_id: { value: 'f-1' } } }])
  })

  test("the roles' shares of the last hour can be read with the keyboard", slow, async () => {
    const { page, faults } = await open(at('/roles'))
    const chart = page.getByRole('slider')
    const says = (words: string) =>
      chart.and(page.locator(`[aria-valuetext*="${words}"]`)).waitFor()
    const legend = page.getByRole('table', { name: 'Legend' })
    await chart.press('Home')
    await says('team-0 2.0 %')
    await says('3 other roles 6.0 %')
    await page.getByText('no data from the master').waitFor()

    await legend.getByRole('link', { name: /eng$/ }).press('Enter')
    await legend.getByRole('rowheader', { name: /eng itself$/ }).waitFor()
    await page.getByRole('link', { name: 'Dominant share' }).press('Enter')
    await legend.getByRole('row', { name: /eng .* 50.0 %$/ }).waitFor()
    assert.equal(faults, [])
  })

  test("a role's weight changes alone, without its quota", slow, async () => {
    const { page } = await open(at('/roles'))
    for (const row of [0, 1]) {
      await page.getByRole('button', { name: 'Change …' }).nth(row).click()
      await page.getByRole('textbox', { name: 'Weight' }).fill('7')
      await page.getByRole('button', { name: 'Set' }).click()
      await page.getByRole('button', { name: /^Yes/ }).click({ delay: 600 })
      await page.getByRole('textbox', { name: 'Weight' }).waitFor({ state: 'detached' })
    }
    const sent = world.calls.filter(({ type }) => /^UPDATE_/.test(String(type)))
    const weights = ['eng', 'eng/web'].map((role) => [{ role: `${hostile}${role}`, weight: 7 }])
    assert.equal(
      sent,
      weights.map((weight_infos) => ({ type: 'UPDATE_WEIGHTS', update_weights: { weight_infos } })),
    )
  })

  test(
    'a blocked service is in the banner, and the failures of old versions are folded',
    slow,
    async () => {
      const { page } = await open(at('/services/web'))
      await page.getByRole('status').getByRole('link', { name: '1 service blocked' }).waitFor()
      const old = page.getByRole('link', { name: 'web-old' })
      assert.is(await old.isVisible(), false)
      await page.getByText('1 failure of versions that no longer run').click()
      await old.waitFor()
      await page.close()
    },
  )

  test('promoting and scaling a service, and starting a job, take two steps', slow, async () => {
    const { page, faults } = await open(at('/services/web'))
    await page.getByText('Update to version 4: 1 of 3 done').waitFor()
    const failures = page.getByRole('table', { name: 'Recent failures' })
    await failures.getByRole('cell', { name: '7', exact: true }).waitFor()
    assert.match(await failures.getByRole('link').first().getAttribute('href'), /\/output$/)
    await page.getByRole('button', { name: 'Promote' }).click()
    await page.getByRole('button', { name: 'Yes, update all' }).click({ delay: 600 })
    await page.getByText(/^Updating/).waitFor()
    // The button that took its place has not been asked.
    assert.is(await page.getByRole('button', { name: /^Yes/ }).count(), 0)
    await page.getByRole('spinbutton', { name: 'Instances' }).fill('5')
    await page.getByRole('button', { name: 'Scale' }).click()
    await page.getByRole('button', { name: 'Yes, run 5 instances' }).click({ delay: 600 })
    await page.getByRole('button', { name: 'Done' }).waitFor()
    await moveTo(page, '/jobs/backup')
    await page.getByRole('button', { name: 'Start' }).click()
    await page.getByRole('button', { name: 'Yes, run it now' }).click({ delay: 600 })
    await page.getByRole('button', { name: 'Done' }).waitFor()
    const name = (path: string) => ({ name: `${hostile}${path}` })
    assert.equal(
      world.calls
        .filter(({ type }) => type === 'SCALE_SERVICE' || type === 'START_JOB')
        .map(({ request_id: _, ...call }) => call),
      [
        { type: 'SCALE_SERVICE', scale_service: { ...name('web'), count: 5 } },
        { type: 'START_JOB', start_job: name('backup') },
      ],
    )
    assert.equal(faults, [])
  })

  test('output follows, also in colours, and stays text', slow, async () => {
    const { page, faults } = await open(at('/tasks?tab=active'))
    await page.locator('tbody a').first().click()
    await page.getByRole('link', { name: 'Output', exact: true }).click()
    const log = page.getByRole('log')
    await log.getByText('1999 GET').waitFor()
    world.print('\u001b[31mred <b>text</b>\u001b[0m\n')
    const line = log.getByText('red <b>text</b>')
    await line.waitFor()
    assert.is(await line.getAttribute('class'), 'red')
    assert.ok(await line.isVisible())
    assert.equal(faults, [])
  })

  test('the page reports a lost gateway, and recovers by itself', slow, async () => {
    const other = await servePages({ agents: 3, tasks: 10 })
    const { page } = await open(`http://127.0.0.1:${other.port}/#/agents`)
    await page.getByText('live', { exact: true }).waitFor()
    await other.close()
    await page.getByRole('alert').getByText('Lost the connection to the gateway').waitFor()
    assert.is(await page.getByRole('table', { name: 'Agents' }).locator('tbody tr').count(), 3)
    const again = await servePages({ agents: 4, tasks: 10 }, other.port)
    await page.getByText('live', { exact: true }).waitFor()
    await page.getByText('4 in the cluster').waitFor()
    await again.close()
  })
}

/** Runs in the page: texts whose contrast is below 4.5:1 (WCAG 2, AA), with what it is. */
function faintTexts(): string[] {
  const canvas = document.createElement('canvas')
  canvas.width = canvas.height = 1
  const context = canvas.getContext('2d', { willReadFrequently: true })!
  /** Any colour as red, green, blue and alpha. */
  const read = (colour: string) => {
    context.clearRect(0, 0, 1, 1)
    context.fillStyle = colour
    context.fillRect(0, 0, 1, 1)
    return context.getImageData(0, 0, 1, 1).data
  }
  const luminance = (colour: string) => {
    const [red = 0, green = 0, blue = 0] = [...read(colour)].map((value) => {
      const part = value / 255
      return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4
    })
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue
  }
  const ground = (element: Element | null): string => {
    if (element === null) return 'white'
    const { backgroundColor } = getComputedStyle(element)
    return read(backgroundColor)[3] === 255 ? backgroundColor : ground(element.parentElement)
  }
  const faint = new Set<string>()
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
  while (walker.nextNode()) {
    const element = walker.currentNode.parentElement!
    if (!walker.currentNode.textContent?.trim() || !element.checkVisibility()) continue
    const [dark = 0, light = 0] = [getComputedStyle(element).color, ground(element)]
      .map(luminance)
      .sort((left, right) => left - right)
    const contrast = (light + 0.05) / (dark + 0.05)
    if (contrast < 4.5) faint.add(`${contrast.toFixed(1)}: ${element.outerHTML.slice(0, 100)}`)
  }
  return [...faint]
}

test.run()
