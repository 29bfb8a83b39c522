/** The web pages at the widths of phones and small laptops, in a real browser. */
import type { Page } from 'playwright-core'
import { createMachine } from 'xstate'
import { entity } from '../../../actors/entities/index.ts'
import { browserFor, browserMissing, findChromium, moveTo } from '../../support/browser.ts'
import { entityWorld } from '../../support/entity-world.ts'
import { withEntities } from '../../support/pages-entities.ts'
import { layoutProblems } from '../../support/pages-layout.ts'
import { pageKinds, visitEveryPage } from '../../support/pages-tour.ts'
import { type PagesWorld, servePages } from '../../support/pages-world.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the widths of the web pages')
const slow = { timeoutMs: 180_000 }
const chromium = await findChromium()

/** Makes names as long as real ones. */
const prefix = 'eu-west-analytics-'

const Order = entity(
  createMachine({ initial: 'cart', states: { cart: { on: { PAY: 'paid' } }, paid: {} } }),
  { label: 'order', autoCreate: true, history: 5 },
)

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium)
  const ended = new AbortController()
  let entities: Awaited<ReturnType<typeof entityWorld>>
  let world: PagesWorld
  let page: Page

  test.before(async () => {
    entities = await entityWorld([Order])
    await entities.outcome(entities.get('o-1').send({ type: 'PAY' }))
    const around = withEntities(entities, ended.signal)
    world = await servePages({ agents: 4, tasks: 12, name: prefix, around })
    ;({ page } = await open(`http://127.0.0.1:${world.port}/#/tasks?state=running`))
  })
  test.after(async () => {
    await world.close()
    ended.abort()
    await entities.w.stop()
  })

  test('no page has a control that is covered', slow, async () => {
    const task = await page.locator('tbody a').first().getAttribute('href')
    const visits = await visitEveryPage(page, {
      agent: '/agents/a-1',
      framework: '/frameworks/f-1',
      task: task!.slice(1),
      sandbox: '/sandboxes/a-1@host/forgotten/output',
      service: '/services/web',
      job: '/jobs/backup',
      entities: '/entities/a/order',
      entity: '/entities/a/order/o-1',
    })
    assert.equal(
      visits.flatMap(({ problems }) => problems),
      [],
    )
    assert.equal([...new Set(visits.map(({ kind }) => kind))].sort(), pageKinds)
  })

  test("the question of a run's Retry is whole", slow, async () => {
    await moveTo(page, '/jobs/backup')
    await page.setViewportSize({ width: 1320, height: 900 })
    await page.getByRole('button', { name: 'Retry' }).click()
    const question = (await page.getByRole('button', { name: /^Yes/ }).boundingBox())!
    const side = (await page.locator('main .side').boundingBox())!
    assert.ok(question.x + question.width < side.x)
  })

  test('on a phone, an actor keeps its restarts, and numbers their labels', slow, async () => {
    await page.setViewportSize({ width: 640, height: 900 })
    await moveTo(page, '/actors')
    const row = page.getByRole('table', { name: 'Actors' }).locator('tbody tr')
    assert.match(
      await row.ariaSnapshot(),
      /master .*master.*Mailbox 2.*10 % busy.*Restarts 0.*Age 1 m/,
    )
  })

  test('on a phone, a role keeps its amounts and its weight, with their names', slow, async () => {
    await page.setViewportSize({ width: 390, height: 900 })
    await moveTo(page, '/roles')
    const row = page.getByRole('table', { name: 'Roles' }).locator('tbody tr').first()
    assert.match(await row.ariaSnapshot(), /CPUs .*Memory .*Weight \d/)
  })

  test('the parts of the header keep clear of each other', slow, async () => {
    for (const width of [390, 600, 640, 641, 1000]) {
      await page.setViewportSize({ width, height: 900 })
      const logo = await page.locator('.logo').evaluate((link) => ({
        overflow: link.scrollWidth - link.clientWidth,
        hasName: link.querySelector('span')!.clientWidth > 0,
      }))
      assert.equal({ width, ...logo }, { width, overflow: 0, hasName: true })
      const menu = (await page.locator('.find').boundingBox())!
      const status = (await page.locator('.well').boundingBox())!
      assert.ok(status.y >= menu.y + menu.height, `the status has its own line at ${width} px`)
    }
  })

  test('the open forms fit a phone, with their questions', slow, async () => {
    const ask = async (field: string, text: string) => {
      await page.setViewportSize({ width: 390, height: 900 })
      await page.locator('form').getByLabel(field, { exact: true }).fill(text)
      await page.keyboard.press('Enter')
      await page.getByRole('button', { name: /^Yes/ }).waitFor()
      assert.equal(await layoutProblems(page), [])
    }
    await moveTo(page, '/roles')
    await page.getByRole('button', { name: 'Change …' }).first().click()
    await ask('Weight', '3')
    await moveTo(page, '/maintenance')
    await page.getByRole('button', { name: 'Schedule …' }).click()
    await ask('Hosts', `${prefix}a1-0`)
  })
}

test.run()
