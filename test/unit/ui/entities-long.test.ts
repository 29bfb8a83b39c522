/** The pages of entities in a real browser, before a node that runs on the virtual clock. */
import type { Locator, Page } from 'playwright-core'
import { createMachine, fromPromise } from 'xstate'
import { entity, entityRef } from '../../../actors/entities/index.ts'
import { browserFor, browserMissing, findChromium, moveTo } from '../../support/browser.ts'
import { entityWorld } from '../../support/entity-world.ts'
import { withEntities } from '../../support/pages-entities.ts'
import { type PagesWorld, servePages } from '../../support/pages-world.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('pages of entities')
const slow = { timeoutMs: 120_000 }
const chromium = await findChromium()

/** A shelf must be created, and takes no messages once it is closed. */
const Shelf = entity(
  createMachine({
    initial: 'open',
    states: { open: { on: { TAKE: {}, CLOSE: 'closed' } }, closed: { type: 'final' } },
  }),
  { label: 'shelf' },
)

const steps = Array.from({ length: 14 }, (_, index) => [
  `step${index}`,
  { on: { NEXT: `step${(index + 1) % 14}` } },
])
const take = ({ self, event: { shelf, times = 1 } }) => {
  for (let sent = 0; sent < times; sent++) entityRef(self, Shelf, shelf).send({ type: 'TAKE' })
}
const charge = fromPromise(() => Promise.reject(new Error('the bank does not answer')))
const ring = () => {
  throw new Error('the bell is broken')
}
const Order = entity(
  createMachine({
    initial: 'step0',
    on: { FETCH: { actions: take }, PAY: '.charging', RING: '.ringing' },
    states: {
      ...Object.fromEntries(steps),
      charging: { invoke: { src: charge } },
      ringing: { after: { 100: { actions: ring } } },
    },
  }),
  { label: 'order', autoCreate: true, history: 20 },
)

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium)
  let e: Awaited<ReturnType<typeof entityWorld>>
  let world: PagesWorld
  let page: Page
  let faults: string[]
  const connection = new AbortController()

  test.before(async () => {
    e = await entityWorld([Order, Shelf])
    const send = (id: string, event: object) => e.outcome(e.get(id).send(event))
    for (const id of ['busy', 'flooded']) {
      await e.outcome(e.handles[1].get(id).create())
      await e.outcome(e.handles[1].get(id).send({ type: 'CLOSE' }))
    }
    await send('o-1', { type: 'FETCH', shelf: 'busy', times: 60 })
    await send('o-1', { type: 'FETCH', shelf: 'flooded', times: 400 })
    await send('o-2', { type: 'FETCH', shelf: 'missing' })
    await send('o-3', { type: 'PAY' })
    await send('o-5', { type: 'RING' })
    for (let step = 0; step < 13; step++) await send('o-4', { type: 'NEXT' })
    for (let index = 0; index < 100; index++) await send(`p-${index}`, { type: 'NEXT' })
    await e.w.advance(120_000)
    world = await servePages({ agents: 1, tasks: 0, around: withEntities(e, connection.signal) })
    const viewport = { width: 1100, height: 700 }
    ;({ page, faults } = await open(`http://127.0.0.1:${world.port}/#/nowhere`, { viewport }))
  }, slow)
  test.after(async () => {
    await page.close()
    await world.close()
    connection.abort()
    await e.w.stop()
  })

  const link = (name: string) => page.getByRole('link', { name, exact: true })
  const heading = (name: string) => page.getByRole('heading', { name, exact: true }).waitFor()
  const stuck = () => page.getByRole('table', { name: 'Stuck' }).locator('tbody tr')
  const summary = () => page.locator('header.head p').last().textContent()
  const commands = () => page.locator('.command code').allTextContents()
  /** Waits until nothing covers the middle of the element, and the window shows it. */
  const seen = async (locator: Locator) =>
    page.waitForFunction(
      (element) => {
        const { x, y, width, height } = element.getBoundingClientRect()
        return element.parentElement.contains(
          document.elementFromPoint(x + width / 2, y + height / 2),
        )
      },
      await locator.elementHandle(),
    )

  test('every stuck entity is listed, and equal messages are counted', slow, async () => {
    await moveTo(page, '/entities/a/order')
    await heading('Stuck')
    assert.is(await summary(), '5 entities are stuck')
    const [order, timer, busy, flooded, missing, ...others] = await stuck().allTextContents()
    assert.match(order, /^order\/o-3failinginvoke in charging has failed at attempt \d+: .*bank/)
    assert.match(timer, 'order/o-5 threw in after 100 ms in ringing: the bell is broken')
    assert.match(busy, /^shelf\/busygiven up60 × TAKE from order\/o-1: /)
    assert.match(flooded, /^shelf\/floodedgiven up400 × TAKE from order\/o-1: /)
    assert.match(missing, /^shelf\/missinggiven upTAKE from order\/o-2: .*does not exist/)
    assert.equal(others, [])
  })

  test('a missing receiver has a page, which leads to the sender', slow, async () => {
    await link('shelf/missing').click()
    await heading('missing')
    assert.is(await summary(), 'shelf/missing does not exist · 1 message to it was given up')
    assert.equal(await commands(), ['meseta entity stuck shelf missing --service a'])
    await link('order/o-2').click()
    await heading('o-2')
  })

  test('an entity that its first message creates says so', slow, async () => {
    await moveTo(page, '/entities/a/order/unborn')
    await heading('unborn')
    assert.match(await summary(), 'The first message that its initial state accepts creates it')
  })

  test("an entity's page counts all messages to it that were given up", slow, async () => {
    await moveTo(page, '/entities/a/shelf/flooded')
    await heading('flooded')
    assert.match(await summary(), /^Finished in closed .* · 400 messages to it were given up$/)
  })

  test("the sender's page counts its equal messages", slow, async () => {
    await link('order/o-1').click()
    await heading('o-1')
    const waits = page.getByRole('region', { name: 'Waits for' }).getByRole('listitem')
    const [busy, flooded, ...others] = await waits.allTextContents()
    assert.match(busy, '60 messages TAKE to shelf/busy have been given up')
    assert.match(flooded, '400 messages TAKE to shelf/flooded have been given up')
    assert.equal(others, [])
  })

  test('inline logic is named by its state, not by the id that XState makes up', slow, async () => {
    await moveTo(page, '/entities/a/order/o-3')
    await heading('o-3')
    const text = await page.getByRole('main').textContent()
    assert.match(text, 'The promise invoke in charging')
    assert.not.match(text, '(machine)')
  })

  test('the state that a turn marks is in the window, and so is the turn', slow, async () => {
    await moveTo(page, '/entities/a/order/o-4')
    await page.locator('figure svg').waitFor()
    for (const step of [1, 13]) {
      const turn = page.getByRole('button', { name: new RegExp(`→ step${step}$`) })
      await turn.click()
      await seen(page.locator(`figure [aria-label=step${step}][aria-current=true] .name`))
      await seen(turn)
    }
  })

  test("a state's box leads to its entities, and the command follows", slow, async () => {
    await link('Entities in step13').click()
    await heading('In step13, longest first')
    await seen(link('o-4'))
    await link('Entities in charging').click()
    await link('o-3').waitFor()
    assert.is((await commands())[0], 'meseta entity ls order --state charging --service a')
  })

  test('Next keeps its place and the focus', slow, async () => {
    await moveTo(page, '/entities/a/order')
    await link('Next').focus()
    for (const first of ['p-5', 'p-95']) {
      await page.keyboard.press('Enter')
      await link(first).waitFor()
      assert.is(await page.evaluate('document.activeElement.textContent'), 'Next')
    }
  })

  test('the page of an entity says that its node has stopped', slow, async () => {
    await moveTo(page, '/nowhere')
    await e.w.crash(e.nodes.get('a'))
    await moveTo(page, '/entities/a/order/o-1')
    await heading('No node of a answers')
    assert.equal(faults, [])
  })
}

test.run()
