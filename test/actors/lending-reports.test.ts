/** What operators see of offers that a slow framework has lost. */
import { clusterFamilies, metricValues } from '../../actors/gateway/metrics/cluster-families.ts'
import { exposition } from '../../src/base/metrics/prometheus.ts'
import { failureFacts, lendingFacts } from '../../src/terminal/lending.ts'
import { documents } from '../support/allocation.ts'
import { launch, masterWorld, task } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('reports of lent offers')

test('the command and the metrics say what was taken from whom', async () => {
  const m = await masterWorld()
  await m.agent('a0', documents('cpus:4;mem:1024'))
  const join = (name: string) => m.framework({ name, role: name, id: { value: name } })
  await (await join('holder')).offer()
  const other = await join('other')
  const borrowed = await other.offer()
  await other.accept(borrowed, [launch(task('quick', borrowed))])

  const [holder, taker] = (await m.operate({ type: 'GET_FRAMEWORKS' })).get_frameworks.frameworks
  assert.match(lendingFacts(holder)[1]![1], /^1 offer that .*\n.* ago by other on a0: .*cpus/)
  assert.is(lendingFacts(holder, 'another agent')[1]![1], '1 offer that others have used')
  assert.equal(lendingFacts(taker), [])
  const metrics = exposition(
    clusterFamilies(metricValues(await m.operate({ type: 'GET_METRICS' }))),
  )
  assert.equal(metrics.match(/^meseta\w+offers_taken.*/gm), [
    'meseta_offers_taken_total 1',
    'meseta_framework_offers_taken_total{framework="holder"} 1',
  ])
  await m.stop()
})

test('a failed operation without an id shows in the log and in the command', async () => {
  const m = await masterWorld()
  await m.agent('a0')
  const framework = await m.framework({ role: 'db' })
  const resources = [{ ...documents('cpus:9')[0], role: 'db', reservation: {} }]
  await framework.accept(await framework.offer(), [{ type: 'RESERVE', reserve: { resources } }])

  const [state] = (await m.operate({ type: 'GET_FRAMEWORKS' })).get_frameworks.frameworks
  assert.match(failureFacts(state)[0]![1], /^RESERVE, .* ago: .*needs cpus:9/)
  assert.match(
    JSON.stringify(m.world.ports('m').log.lines),
    /without an id has failed.*needs cpus:9/,
  )
  assert.equal(framework.of('ERROR'), [])
  await m.stop()
})

test('a refused launch is listed with its framework', async () => {
  const m = await masterWorld()
  await m.agent('a0')
  const framework = await m.framework()
  const offer = await framework.offer()
  await framework.accept(offer, [launch(task('huge', offer, documents('cpus:9;mem:32')))])

  const [state] = (await m.operate({ type: 'GET_FRAMEWORKS' })).get_frameworks.frameworks
  assert.match(failureFacts(state)[0]![1], /^LAUNCH, .* ago: task 'huge': .*cpus:9/)
  await m.stop()
})

test('a listed offer has its role, also if its framework lacks MULTI_ROLE', async () => {
  const m = await masterWorld()
  await m.agent('a0')
  const framework = await m.framework({ role: 'red', capabilities: [] })
  assert.is((await framework.offer()).allocation_info, undefined)
  const [offer] = (await m.operate({ type: 'GET_OFFERS' })).get_offers.offers
  assert.equal(offer.allocation_info, { role: 'red' })
  await m.stop()
})

test.run()
