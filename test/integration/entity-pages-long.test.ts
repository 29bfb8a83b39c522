/** The web UI for the entities of a team's service, on a server of `meseta init`, in Chromium. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { browserFor, browserMissing, findChromium } from '../support/browser.ts'
import { meseta } from '../support/meseta.ts'
import { freePorts, patientCommands, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('entities in the web UI')
const slow = { timeoutMs: 300_000 }
const fitting = `import { entities, entity, fromJob } from 'meseta/entities'
import { nodeModule, Type } from 'meseta/runtime'
import { setup } from 'meseta/xstate'

const machine = setup({ actors: { fit: fromJob(() => ({ command: 'sleep 1000' })) } }).createMachine({
  initial: 'fitting',
  states: { fitting: { invoke: { src: 'fit', onDone: 'fitted' } }, fitted: {} },
})

export default nodeModule({
  name: 'fitting',
  summary: 'Waits for a job.',
  options: Type.Object({}),
  children: () => [entities([entity(machine, { label: 'fit', history: 10 })])],
})
`
const chromium = await findChromium()

if (chromium === undefined) test.skip(browserMissing)
else if (process.getuid?.() !== 0) test.skip('only root can run a task as the user of a team')
else {
  const open = browserFor(test, chromium)
  const server = new Server('one', await freePorts())
  const oddId = '<b>a/b?</b>'
  const entityPath = '/entities/shop%2Fdelivery/order/o-17'
  let ann: Awaited<ReturnType<typeof member>>
  let page: Page
  let faults: string[]

  async function member(team: string, name: string) {
    const home = temporaryDirectory(name)
    await server.run(`team add ${team}`)
    const invitation = await server.run(`team member add ${team} ${name}`)
    assert.is((await meseta([...invitation.split(' ').slice(1), '--dir', home])).code, 0)
    const token = readFileSync(join(home, `${name}.token`), 'utf8').trim()
    await server.answers(token, 200)
    const run = async (line: string) => {
      const env = { MESETA_CONFIG: join(home, 'config.toml'), ...patientCommands }
      const { code, stdout, stderr } = await meseta(line.split(' '), env)
      assert.is(code, 0, `${line}\n${stdout}${stderr}`)
    }
    return { home, token, run }
  }

  const send = (id: string, event: string) =>
    ann.run(`entity ask order ${id} ${event} --service delivery --timeout-ms 120000`)
  const visit = (token: string, path: string) =>
    open(`${server.gateway}/#${path}`, {
      extraHTTPHeaders: { authorization: `Bearer ${token}` },
      viewport: { width: 1360, height: 860 },
    })
  const link = (name: string) => page.getByRole('link', { name, exact: true })
  const marked = (path: string) => page.locator(`figure [aria-label="${path}"][aria-current=true]`)

  const waits = () => page.getByRole('region', { name: 'Waits for' })
  const history = () => page.getByRole('region', { name: 'History' })

  test.before(async () => {
    await server.start('init')
    ann = await member('shop', 'ann')
    const module = join(ann.home, 'delivery.mjs')
    copyFileSync(join(import.meta.dirname, '..', 'data', 'delivery.mjs'), module)
    const delivery = {
      module,
      storage: '100MB',
      state_replicas: 1,
      update: { healthy_after: '1s' },
    }
    writeFileSync(join(ann.home, 'work.json'), JSON.stringify({ service: { delivery } }))
    await ann.run(`apply -f ${join(ann.home, 'work.json')}`)
    await Promise.all([send('o-17', 'ORDER'), send(oddId, 'ORDER')])
    await send(oddId, 'PAY')
    await ann.run('entity create stock tea --service delivery')
  }, slow)
  test.after(() => server.stop(), slow)

  test('a member sees counts by state and what is stuck', slow, async () => {
    ;({ page, faults } = await visit(ann.token, '/services/shop%2Fdelivery'))
    await link('Entities').waitFor()
    assert.is(page.workers().length, 0, 'the layout library loads only for a statechart')
    await link('Entities').click()
    for (const counted of ['cart 0', 'processing 2', 'charging 1']) await link(counted).waitFor()
    await page.getByRole('table', { name: 'Stuck' }).getByText('the bank does not answer').waitFor()
    await page.locator('figure svg').waitFor()
    await link(`order/${oddId}`).click()
    await page.getByRole('heading', { name: oddId }).waitFor()
    await marked('processing.payment.charging').waitFor()
    assert.match(
      await waits().textContent(),
      /charge was given up · 1 failed attempt.*the bank does not answer.*Input: {"card":"visa"}/,
    )
  })

  test('she finds an entity by its state, and its statechart follows it', slow, async () => {
    await page.goBack()
    await link('unpaid 1').click()
    await page.getByRole('heading', { name: 'In processing.payment.unpaid' }).waitFor()
    await link(oddId).waitFor({ state: 'detached' })
    await link('o-17').click()
    await page.getByRole('cell', { name: 'after 15 m in processing.payment.unpaid' }).waitFor()
    assert.match(
      await page.getByRole('region', { name: 'Context' }).textContent(),
      '"cents": "900"',
    )
    await marked('processing.shipping.warehouse.picking').waitFor()
    await send('o-17', 'PICK')
    await marked('processing.shipping.warehouse.packing').waitFor()
    const names = await page.locator('figure [aria-current=true] .name').allTextContents()
    assert.equal(names, ['processing', 'payment', 'unpaid', 'shipping', 'warehouse', 'packing'])
    await page.setViewportSize({ width: 390, height: 800 })
    await page.waitForFunction('document.documentElement.scrollWidth <= innerWidth')
    assert.equal(faults, [])
    assert.match(await server.run('audit --by ann -o json'), 'view entities in the web UI')
  })

  test(
    'an entry of its timeline marks its states, and links to senders and receivers',
    slow,
    async () => {
      await page.setViewportSize({ width: 1360, height: 860 })
      await page.getByText(/^In processing.* for \d/).waitFor()
      await waits().getByText('<i>the shelf is empty</i>').waitFor()
      assert.match(await waits().textContent(), /The message TAKE to stock\/tea is not handled/)
      await history()
        .getByRole('button', { name: /request ORDER/ })
        .click()
      await marked('processing.shipping.warehouse.picking').waitFor()
      await history()
        .getByRole('button', { name: /request PICK/ })
        .click()
      await marked('processing.shipping.warehouse.packing').waitFor()
      assert.equal(await page.locator('figure .left .name').allTextContents(), ['picking'])
      await page.getByRole('button', { name: 'Show the present' }).click()
      await page.locator('figure .left').waitFor({ state: 'detached' })

      await history().getByRole('link', { name: 'stock/tea' }).first().click()
      await page.getByRole('heading', { name: 'tea' }).waitFor()
      await history()
        .getByText(/^Failed \d+ times: .*the shelf is empty/)
        .waitFor()
      assert.equal(await history().locator('b').allTextContents(), ['TAKE', 'RESERVE', '@create'])
      await history().getByRole('link', { name: 'order/o-17' }).first().click()
      await page.getByRole('heading', { name: 'o-17' }).waitFor()
      assert.equal(faults, [])
    },
  )

  test(
    'an operator sees it too, but neither another team nor a read-only token',
    slow,
    async () => {
      for (const [token, heading] of [
        [await server.run('security token ops --operator'), 'o-17'],
        [await server.run('security token screen --read-only'), 'You may not see this page'],
        [(await member('lab', 'bob')).token, 'You may not see this page'],
      ]) {
        await server.answers(token, 200)
        await page.context().setExtraHTTPHeaders({ authorization: `Bearer ${token}` })
        await page.reload()
        assert.ok(page.url().endsWith(entityPath))
        await page.getByRole('heading', { name: heading }).waitFor()
      }
    },
  )

  test('an entity and its history lead to its run, and the run leads back', slow, async () => {
    const module = join(ann.home, 'fitting.mjs')
    writeFileSync(module, fitting)
    const service = { module, login: 'jobs', storage: '100MB', state_replicas: 1 }
    writeFileSync(join(ann.home, 'fitting.json'), JSON.stringify({ service: { fitting: service } }))
    await ann.run(`apply -f ${join(ann.home, 'fitting.json')}`)
    await ann.run('entity create fit f-1 --service fitting --timeout-ms 120000')
    ;({ page, faults } = await visit(ann.token, '/entities/shop%2Ffitting/fit/f-1'))
    for (const region of [waits, history]) {
      await region()
        .getByRole('link', { name: /^shop\/.*@/ })
        .first()
        .click()
      await page.getByRole('table', { name: 'Runs' }).waitFor()
      await link('fit/f-1').click()
      await marked('fitting').waitFor()
    }
    assert.equal(faults, [])
  })

  test('the gateway serves the licence of the layout library', slow, async () => {
    const notice = await (await fetch(`${server.gateway}/ui/elk.license`)).text()
    assert.match(notice, /elkjs \d[\s\S]*Eclipse Public License - v 2\.0/)
  })
}

test.run()
