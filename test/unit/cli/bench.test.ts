/** The options and the report of `meseta bench`. */
import { createColors } from 'picocolors'
import Type from 'typebox'
import Value from 'typebox/value'
import type { OffersResult } from '../../../src/bench/frameworks.ts'
import { placementOf } from '../../../src/cli/commands/bench/orders.ts'
import { actorsPlan, offersPlan } from '../../../src/cli/commands/bench/plans.ts'
import { renderReport, reportOf } from '../../../src/cli/commands/bench/report.ts'
import { actorsSettings, offersSettings } from '../../../src/cli/commands/bench/settings.ts'
import { meseta } from '../../support/meseta.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('bench: options and report')
const offers = (given: object) =>
  offersPlan(Value.Default(Type.Object(offersSettings), given) as never)

test('lists give every combination', () => {
  const plan = offers({
    agents: '1.5k, 10_000',
    transport: 'NATS,http',
    interval: '1s',
    duration: '2',
  })
  const rest = { frameworks: 1, interval_ms: 1000 }
  assert.equal(plan, {
    benchmark: 'offers',
    durationMs: 2000,
    cases: [
      { agents: 1500, transport: 'nats', ...rest },
      { agents: 1500, transport: 'json', ...rest },
      { agents: 10_000, transport: 'nats', ...rest },
      { agents: 10_000, transport: 'json', ...rest },
    ],
  })
})

test('a sweep is a list of sizes', () => {
  assert.equal(offers({ sweep: true }), offers({ agents: '100,1000,10000' }))
})

test('within a node, actors are measured with one size', () => {
  const options = Value.Default(Type.Object(actorsSettings), { bytes: '1,2', in_flight: '9' })
  const cases = actorsPlan(options as never).cases.map((each) => Object.values(each).join(' '))
  assert.equal(cases, ['1 1', '1 1 9', '2 1', '2 1 9', '2 2', '2 2 9'])
})

for (const [line, problem] of [
  ['offers --agents 10,000', /the commas in '10,000' separate values/],
  ['offers --agents 51k', /'51k' must be a whole number from 1 to 50000/],
  ['offers --agents 0', /'0' must be a whole number/],
  ['offers --transport grpc', /must be one of nats, json, protobuf/],
  ['offers --duration 1ms', /must be from 100ms to 24h/],
  ['offers --sweep --agents 5', /--sweep sets --agents/],
  ['offers --nats nats://127.0.0.1:1', /--nats applies only to --on-cluster/],
  ['offers --chart /no/such/a.svg', /--chart: cannot write/],
  ['tasks --frameworks 10 --in-flight 5', /5 is too few for 10 frameworks/],
  ['actors --bytes 60k --in-flight 1k', /at most 16 MiB/],
  ['worker', /runs only as a task/],
] as const) {
  test(`bench ${line} is refused before anything starts`, async () => {
    const { code, stderr } = await meseta(['bench', ...line.split(' ')])
    assert.match(stderr, problem)
    assert.is(code, 2)
  })
}

test('each part has its own host if there are enough, and the frameworks always have one', () => {
  const on = (hosts: string) => Object.values(placementOf(offers({}), [...hosts])).join('')
  assert.equal(['abcd', 'abc', 'ab', 'a'].map(on), ['abcd', 'abac', 'aaab', 'aaaa'])
})

test('the report names what differs, and says where the interval is the limit', () => {
  const result = (agents: number, per_second: number): OffersResult => ({
    ...{ agents, frameworks: 1, transport: 'nats', interval_ms: 10, unit: 'offers' },
    ...{ count: per_second, seconds: 1, per_second, spread: 0.05 },
    latency_ms: { p50: 10, p90: 12.34, p99: 20, max: 1500, samples: 9 },
    cpu: { master: { seconds: 0.5, cores: 0.5, microseconds_each: 8 } },
    bare_nats: { per_second: 100_000, ratio: per_second / 100_000 },
    ...{ offers_per_event: 1, bytes_per_event: 1 },
    registration: { seconds: 1, master_bytes: 1, master_bytes_per_agent: 1 },
  })
  const report = reportOf(offers({}), [result(100, 9000), result(1000, 50_000)], ['h1'])
  const text = renderReport(report, { color: createColors(false), columns: () => 52 })
  assert.is(
    text,
    `Benchmark of offers: 1 framework, NATS, interval 10 ms
All parts ran on h1.

Rate
              PER SECOND  SPREAD  BARE NATS  RATIO
100 agents         9,000     ±5%    100,000     9%
1,000 agents      50,000     ±5%    100,000    50%

Latency from a decline to the next offer of that agent, ms
              P50   P90  P99    MAX
100 agents     10  12.3   20  1,500
1,000 agents   10  12.3   20  1,500

CPU time for each offer, and share of a core
                  MASTER
100 agents    8 µs (50%)
1,000 agents  8 µs (50%)

100 agents    ██ 9,000 offers/s
              ░░░░░░░░░░░░░░░░░░░ 100,000 bare NATS
1,000 agents  ██████████ 50,000 offers/s
              ░░░░░░░░░░░░░░░░░░░ 100,000 bare NATS

With 100 agents, the interval allows only 10,000 offers/s.
For the master's limit, use more --agents or a shorter --interval.
`,
  )
})

test.run()
