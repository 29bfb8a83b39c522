/** The options and the report of `meseta bench`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createColors } from 'picocolors'
import Type from 'typebox'
import Value from 'typebox/value'
import type { OffersResult } from '../../../src/bench/frameworks.ts'
import { otherProgramsBetween } from '../../../src/bench/machine.ts'
import { inRounds, mediansOf } from '../../../src/bench/repeats.ts'
import { readSaved } from '../../../src/cli/commands/bench/comparison.ts'
import {
  frameworkReport,
  readSavedFramework,
  renderFramework,
} from '../../../src/cli/commands/bench/framework-report.ts'
import { namesOf } from '../../../src/cli/commands/bench/names.ts'
import { placementOf } from '../../../src/cli/commands/bench/orders.ts'
import { actorsPlan, entitiesPlan, offersPlan } from '../../../src/cli/commands/bench/plans.ts'
import { drawReport, renderReport, reportOf } from '../../../src/cli/commands/bench/report.ts'
import {
  actorsSettings,
  entitiesSettings,
  offersSettings,
} from '../../../src/cli/commands/bench/settings.ts'
import { version } from '../../../src/version.ts'
import { meseta } from '../../support/meseta.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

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

test('--frozen applies to requests within a node, whose names say so', () => {
  const options = Value.Default(Type.Object(actorsSettings), { frozen: true, in_flight: '9' })
  assert.equal(namesOf(actorsPlan(options as never).cases).own, [
    '1 node, 128 B, one way',
    '1 node, 128 B frozen, 9 in flight',
    '2 nodes, 128 B, one way',
    '2 nodes, 128 B, 9 in flight',
  ])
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
  ['offers --save /no/such/a.json', /--save: cannot write/],
  ['offers --compare /no/such/a.json', /--compare: cannot read/],
  ['tasks --frameworks 10 --in-flight 5', /5 is too few for 10 frameworks/],
  ['actors --bytes 60k --in-flight 1k', /at most 16 MiB/],
  ['workload --compare /no/such/a.json', /--compare: cannot read/],
  ['framework --save /no/such/a.json', /--save: cannot write/],
  ['framework --faults', /--faults needs a command/],
  ['framework --faults --only failure -- true', /there is no check 'failure'/],
  ['framework --faults --duration 1s -- true', /--duration does not apply to --faults/],
  ['framework --only failover -- true', /--only applies only to --faults/],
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

const result = (agents: number, per_second: number, more = {}): OffersResult => ({
  agents,
  frameworks: 1,
  transport: 'nats',
  interval_ms: 10,
  unit: 'offers',
  count: 10 * per_second,
  seconds: 10,
  per_second,
  spread: 0.05,
  latency_ms: { p50: 10, p90: 12.34, p99: 20, max: 1500, samples: 9 },
  cpu: { master: { seconds: 5, cores: 0.5, microseconds_each: 8 } },
  bare_nats: { per_second: 100_000, ratio: per_second / 100_000 },
  offers_per_event: 1,
  bytes_per_event: 1,
  registration: { seconds: 1, master_bytes: 1, master_bytes_per_agent: 1 },
  ...more,
})
const plan = offers({ agents: '100,1k' })
const screen = { color: createColors(false), columns: () => 52 }
/** @param rates of 100 and of 1,000 agents in turn */
const medians = (...rates: number[]) =>
  mediansOf(
    plan,
    rates.map((rate, at) => result(at % 2 === 0 ? 100 : 1000, rate)),
  )
const warningsOn = (...results: OffersResult[]) => reportOf(plan, mediansOf(plan, results)).warnings

test('cases alternate, and each has the figures of its median run', () => {
  assert.equal(inRounds(plan, 2).cases, [...plan.cases, ...plan.cases])
  // The last run was interrupted.
  assert.equal(medians(30, 700, 10, 500, 20), [
    { ...result(100, 20), runs: [30, 10, 20] },
    { ...result(1000, 500), runs: [700, 500] },
  ])
})

test('the report names what differs, and says where the interval is the limit', () => {
  const report = reportOf(plan, medians(9100, 50_000, 9000, 40_000, 8000, 55_000), ['h1'])
  assert.is(
    renderReport(report, screen),
    `Benchmark of offers: 1 framework, NATS, interval 10 ms
All parts ran on h1.
Meseta ${version}.

Rate, median of 3 runs
              PER SECOND          ALL RUNS  SPREAD  BARE NATS  RATIO
100 agents         9,000    8,000 to 9,100     ±5%    100,000     9%
1,000 agents      50,000  40,000 to 55,000     ±5%    100,000    50%

Latency from a decline to the next offer of that agent, ms
              P50   P90  P99    MAX  SAMPLES
100 agents     10  12.3   20  1,500        9
1,000 agents   10  12.3   20  1,500        9

CPU time for each offer, and share of a core
                  MASTER
100 agents    8 µs (50%)
1,000 agents  8 µs (50%)

100 agents    ████ 9,000 offers/s
1,000 agents  █████████████████████ 50,000 offers/s

With 100 agents, the interval allows only 10,000 offers/s.
For the master's limit, use more --agents or a shorter --interval.
`,
  )
})

test('entities have no limit of bare NATS, so their report has no columns for it', () => {
  const plan = entitiesPlan(Value.Default(Type.Object(entitiesSettings), {}) as never)
  const { count, seconds, spread, latency_ms, cpu } = result(1, 900)
  const figures = { ...plan.cases[0], unit: 'turns', count, seconds, spread, latency_ms, cpu }
  const runs = [800, 900, 1000].map((per_second) => ({ ...figures, per_second }))
  const text = renderReport(reportOf(plan, mediansOf(plan, runs as never)), screen)
  assert.match(text, /^ +PER SECOND +ALL RUNS +SPREAD\n10,000 entities +900 +800 to 1,000 +±5%$/m)
})

test('a run that is too short or unsteady says so, as do ratios that cannot be compared', () => {
  const only = (more: object) => warningsOn(result(1000, 10, more)).join('\n')
  assert.is(only({}), '')
  assert.match(only({ seconds: 1 }), /^The run is too short .* --duration 3s or more\.$/)
  assert.match(only({ interval_ms: 1000 }), /^The run is too short .* --duration 20s or more\.$/)
  assert.match(only({ spread: 0.6 }), /^With 1,000 agents, the rate varied by ±60%/)
  const [mixed] = warningsOn(result(1000, 10), result(1000, 10, { transport: 'json' }))
  assert.match(mixed ?? '', 'compare their rates, not their ratios')
})

test('our fastest bar fills the chart, which has the warnings of the terminal', () => {
  const report = reportOf(plan, mediansOf(plan, [result(100, 9000, { seconds: 1 })]))
  const chart = drawReport(report)
  assert.equal(chart.match(/(?<=<rect class="(?:bar|reference)" .*? width=")\d+/g), ['350'])
  assert.is(report.warnings.length, 2)
  const notes = chart.match(/(?<=class="note".*>).*(?=<)/g)?.join(' ')
  assert.is(
    notes,
    ['Each bar: one run. Agents are simulated.', ...report.warnings, `Meseta ${version}.`].join(
      ' ',
    ),
  )
})

function savedFile(document: object): string {
  const file = join(temporaryDirectory('saved'), 'saved.json')
  writeFileSync(file, JSON.stringify(document))
  return file
}

test('a comparison tells a change from noise', () => {
  const before = reportOf(plan, medians(1000, 20_000, 900, 21_000, 1200, 19_000), ['h1'])
  const saved = readSaved(savedFile(before), plan)
  const now = medians(1100, 10_000, 1150, 11_000, 1000, 9000)
  const report = reportOf(plan, now, ['h1'], saved)
  assert.equal(report.warnings, [])
  const text = renderReport(report, screen)
  assert.match(text, /^100 agents +1,000 +1,100 +\+10%, within the noise$/m)
  assert.match(text, /^1,000 agents +20,000 +10,000 +-50%$/m)
  assert.match(reportOf(plan, now, ['h2'], saved).warnings.join(), 'other hosts')
})

test('other programs interfere if they take much of a machine that has little to spare', () => {
  const start = { bootId: '', allMs: 0, busyMs: 0, ownMs: 0 }
  const interfere = (cores: number, own: number, others: number) => {
    const end = { allMs: 1000 * cores, busyMs: 1000 * (own + others), ownMs: 1000 * own }
    return otherProgramsBetween({ ...start, cores }, { ...start, cores, ...end }).interfered
  }
  assert.equal(
    [interfere(2, 0.5, 1.5), interfere(2, 1.5, 0.5), interfere(64, 3, 60)],
    [true, true, true],
  )
  assert.equal(
    [interfere(2, 1.9, 0.1), interfere(2, 0.3, 0.5), interfere(64, 3, 20)],
    [false, false, false],
  )
})

const other_programs = { cores: 1.5, machine_cores: 2, interfered: true }

test('a run on a busy machine says so, and is neither slower nor faster than another', () => {
  const idle = result(1000, 9000)
  const busy = result(1000, 1000, { other_programs })
  const beside = (now: OffersResult, before: OffersResult) => {
    const saved = readSaved(savedFile(reportOf(plan, [before])), plan)
    return reportOf(plan, [now], undefined, saved)
  }
  assert.match(
    beside(busy, idle).warnings[0]!,
    /^Other programs took 1\.5 of the machine's 2 cores/,
  )
  assert.match(beside(idle, busy).warnings[0]!, /^Other programs interfered with the saved run/)
  for (const report of [beside(busy, idle), beside(idle, busy)]) {
    const { within_noise, busy_machine } = report.results[0]!.compared!
    assert.equal([within_noise, busy_machine], [false, true], 'a script still sees the difference')
    assert.match(
      renderReport(report, screen),
      /^1,000 agents +\S+ +\S+ +not comparable: a busy machine$/m,
    )
  }
})

const environment = { processor: 'P', cores: 2, load: 0.1, node: '20', broker: '2.9', date: 'then' }

test('a comparison names what differs between the machines and versions', () => {
  const before = {
    ...reportOf(plan, medians(1000), ['h1'], undefined, environment),
    version: '0.1',
  }
  const now = {
    ...environment,
    cores: 4,
    load: 0.6,
    broker: '2.10',
    date: '2027-01-08T16:34:52.000Z',
  }
  const report = reportOf(plan, medians(1000), ['h1'], readSaved(savedFile(before), plan), now)
  const text = renderReport(report, screen)
  assert.match(text, `\nMeseta ${version}, 2027-01-08 16:34 UTC.\n`)
  assert.match(text, /^P, 4 cores, load 0\.6, Node 20, nats-server 2\.10\.$/m)
  assert.match(
    text,
    /differs in\n {2}Meseta: 0\.1, now \S+\n {2}cores: 2, now 4\n {2}nats-server: 2\.9, now 2\.10\n\n/,
  )
})

test("a framework's result is compared with one of 0.8.0, but not with one of other options", () => {
  const given = { agents: 10, interval_ms: 10, task_time_ms: 0 }
  const old = { benchmark: 'framework', agents: 10, interval_ms: 10, per_second: { offers: 400 } }
  const rates = { offers: 100, tasks_launched: 5 }
  const textWith = (others: object) => {
    const figures = {
      seconds: 1,
      counts: rates,
      per_second: rates,
      cpu: {},
      other_programs: others,
    }
    const saved = readSavedFramework(savedFile(old), given)
    return renderFramework(frameworkReport(given, figures as never, environment, saved), screen)
  }
  assert.match(textWith({ interfered: false }), /CHANGE\noffers per second +400 +100 +-75%\n$/)
  assert.match(
    textWith(other_programs),
    /^offers per second +400 +100 +not comparable.*^Other programs/ms,
  )
  const more = { ...given, agents: 20 }
  assert.throws(
    () => readSavedFramework(savedFile(old), more),
    /other options: agents 10 instead of 20/,
  )
})

test('a result of 0.4.0 can be compared, but not one of other options', () => {
  const old = { benchmark: 'offers', version: '0.4.0', hosts: {}, results: [result(100, 1000)] }
  const { results } = reportOf(plan, medians(2000, 5000), ['h1'], readSaved(savedFile(old), plan))
  assert.equal(
    results.map(({ compared }) => compared),
    [{ per_second: 1000, ratio: 2, within_noise: false }, undefined],
  )
  assert.throws(() => readSaved(savedFile(old), offers({})), /only other options: 100 agents with/)
  for (const other of [{ ...old, benchmark: 'tasks' }, { results: 7 }])
    assert.throws(
      () => readSaved(savedFile(other), plan),
      /is not a result of "meseta bench offers"/,
    )
})

test.run()
