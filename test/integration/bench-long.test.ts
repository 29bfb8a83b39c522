/** `meseta bench` on one host, at the smallest sizes. No test depends on a rate. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import type { CaseResult } from '../../src/bench/plan.ts'
import { sum } from '../../src/bench/workload/jobs.ts'
import type { WorkloadResult } from '../../src/bench/workload/run.ts'
import { Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('meseta bench')
const slow = { timeoutMs: 300_000 }

/** Stands for the broker of the host's real cluster. */
let visits = 0
const realBroker = createServer((socket) => {
  visits++
  socket.destroy()
})
let settings: NodeJS.ProcessEnv

test.before(async () => {
  await new Promise<void>((resolve) => realBroker.listen(0, '127.0.0.1', resolve))
  const url = `nats://127.0.0.1:${(realBroker.address() as AddressInfo).port}`
  const config = join(temporaryDirectory('config'), 'config.toml')
  writeFileSync(config, `nats_url = "${url}"\ncluster = "real"\n[master]\nacls = "/no/such/file"\n`)
  settings = {
    MESETA_CONFIG: config,
    MESETA_NATS_URL: url,
    MESETA_NATS_CREDENTIALS: '/no/such/file',
  }
})
test.after.each(() => assert.is(visits, 0, 'nothing connects to the real broker'))
test.after(() => void realBroker.close())

class Bench extends Running {
  readonly #directory: string

  constructor(line: string, ...words: string[]) {
    const directory = temporaryDirectory('bench-test')
    super(['bench', ...line.split(' '), ...words], { ...settings, TMPDIR: directory })
    this.#directory = directory
  }

  /** Its files, and the processes that have its environment. */
  remains(): string[] {
    const isOurs = (pid: string) => {
      try {
        return readFileSync(`/proc/${pid}/environ`, 'latin1').includes(
          `TMPDIR=${this.#directory}\0`,
        )
      } catch {
        return false
      }
    }
    const files = readdirSync(this.#directory).filter((name) => name.startsWith('meseta'))
    return [...files, ...readdirSync('/proc').filter((name) => /^\d+$/.test(name) && isOurs(name))]
  }

  async leavesNothing(): Promise<void> {
    const how = { what: 'the end of its processes and files', timeoutMs: 60_000, intervalMs: 200 }
    await until(() => this.remains().length === 0, how)
  }

  async document(exitCode = 0) {
    const { code, stdout, stderr } = await this.ended
    assert.is(code, exitCode, stderr)
    await this.leavesNothing()
    return JSON.parse(stdout)
  }
}

function checkFigures(result: CaseResult, parts: string): void {
  const { count, seconds, per_second, bare_nats, latency_ms: ms, cpu, unit } = result
  assert.ok(count > 0)
  assert.is(per_second, count / seconds)
  assert.is(Object.keys(cpu).join(' '), parts)
  assert.ok(Object.values(cpu).every((used) => used.seconds >= 0))
  assert.ok(bare_nats && bare_nats.per_second > 0)
  assert.is(bare_nats.ratio, per_second / bare_nats.per_second)
  if (unit !== 'messages') assert.ok(ms && ms.p50 > 0 && ms.p50 <= ms.p99 && ms.p99 <= ms.max)
}

test('offers has a median rate, latencies, CPU times, a comparison and a chart', slow, async () => {
  const [chart, saved] = ['svg', 'json'].map((type) => join(temporaryDirectory(type), `a.${type}`))
  const line = 'offers --agents 20 --frameworks 2 --duration 200ms -o json'
  const bench = new Bench(`${line} --chart ${chart} --save ${saved}`)
  const { results, warnings, environment } = await bench.document()
  assert.is(environment.node, process.versions.node)
  assert.match(`${environment.broker} ${environment.date}`, /^2\.\d+\.\d+ \d{4}-/)
  assert.is(results[0].other_programs.machine_cores, environment.cores)
  assert.is(results.length, 1)
  checkFigures(results[0], 'agents broker frameworks master')
  assert.is(results[0].per_second, results[0].runs.toSorted((a: number, b: number) => a - b)[1])
  assert.match(bench.stderr, /^\[3\/3] 20 agents: measuring/m)
  assert.match(readFileSync(chart, 'utf8'), /^<svg .*>20 agents<.* offers\/s<.* bare NATS</s)
  assert.ok(results[0].seconds >= 3 || /too short/.test(warnings[0]))
  const again = await new Bench(`${line} --runs 1 --compare ${saved}`).document()
  assert.is(again.results[0].compared.per_second, results[0].per_second)
})

test('a run in whose time nothing is counted does not look steady', slow, async () => {
  const line = 'offers --agents 1 --interval 2s --duration 100ms --runs 1 -o json'
  const { results, warnings } = await new Bench(line).document()
  assert.ok(results[0].spread >= 0.5)
  assert.match(warnings[0], 'too short')
})

test('tasks finish over HTTP', slow, async () => {
  const line =
    'tasks --agents 5 --in-flight 10 --transport protobuf --duration 200ms --runs 1 -o json'
  const { results } = await new Bench(line).document()
  checkFigures(results[0], 'agents broker frameworks gateway master')
})

test('a workload accounts for every task, also after Ctrl-C', slow, async () => {
  const chart = join(temporaryDirectory('svg'), 'waits.svg')
  const cluster = '--agents 8 --frameworks 2 --load 400% --slow 1 --think 50ms --idle 1'
  const bench = new Bench(`workload ${cluster} --warm-up 0 --duration 1h -o json --chart ${chart}`)
  await bench.says(/measuring: .* [1-9]\d* % busy, [1-9][\d,]* waiting/)
  bench.child.kill('SIGINT')
  const { cpus, roles, counts, utilisation, cpu }: WorkloadResult = await bench.document(130)
  assert.is(cpus, 2 * (8 + 16 + 24 + 48))
  assert.equal(
    roles.map(({ role }) => role),
    ['team-1', 'team-2', 'slow'],
  )
  const tasks = sum(roles.map((role) => role.tasks))
  assert.ok(tasks >= counts.tasks_submitted && counts.tasks_started > 0 && utilisation > 0)
  assert.is(tasks, counts.tasks_started + sum(roles.map((role) => role.not_started)))
  assert.is(Object.keys(cpu).join(' '), 'agents broker frameworks master')
  assert.match(readFileSync(chart, 'utf8'), /^<svg .*>8 agents with 192 CPUs.*>not started</s)
})

test('actors exchange messages and requests between two nodes', slow, async () => {
  const { results } = await new Bench(
    'actors --nodes 2 --in-flight 5 --duration 100ms --runs 1 -o json',
  ).document()
  assert.equal(
    results.map(({ unit }: CaseResult) => unit),
    ['messages', 'requests'],
  )
  for (const result of results) checkFigures(result, 'broker node peer')
})

test.leaveRestToRelease()

for (const [signal, exitCode] of [
  ['SIGINT', 130],
  ['SIGKILL', null],
] as const) {
  test(`${signal} leaves no process and no file`, slow, async () => {
    const bench = new Bench('offers --agents 1 --interval 1s --duration 1h')
    await bench.says(/registering agents/)
    assert.ok(bench.remains().length >= 4)
    bench.child.kill(signal)
    assert.is((await bench.ended).code, exitCode)
    await bench.leavesNothing()
  })
}

/** Reserves a cpu over HTTP, launches a task on it, and exits with 7 when both have finished. */
const framework = `
  const post = (call, headers) => fetch('http://' + process.env.MESOS_MASTER + '/api/v1/scheduler',
    { method: 'POST', headers: { 'content-type': 'application/json', ...headers }, body: JSON.stringify(call) })
  const capabilities = [{ type: 'MULTI_ROLE' }, { type: 'RESERVATION_REFINEMENT' }]
  const framework_info = { user: 'nobody', name: 'mine', roles: ['mine'], capabilities }
  const stream = await post({ type: 'SUBSCRIBE', subscribe: { framework_info } })
  const headers = { 'mesos-stream-id': stream.headers.get('mesos-stream-id') }
  const awaited = new Set(['OFFERS', 'OPERATION_FINISHED', 'TASK_FINISHED'])
  let text = ''
  let framework_id
  const call = (type, body) => post({ type, framework_id, [type.toLowerCase()]: body }, headers)
  for await (const chunk of stream.body) {
    text += Buffer.from(chunk)
    for (let head; (head = /^(\\d+)\\n/.exec(text)) && text.length >= head[0].length + +head[1]; ) {
      const event = JSON.parse(text.substr(head[0].length, head[1]))
      text = text.slice(head[0].length + +head[1])
      framework_id ??= event.subscribed.framework_id
      if (awaited.delete(event.type)) {
        const [{ id, agent_id }] = event.offers.offers
        const cpu = { name: 'cpus', type: 'SCALAR', scalar: { value: 1 } }
        const resources = [{ ...cpu, reservations: [{ type: 'DYNAMIC', role: 'mine' }] }]
        const task = { name: 'a', task_id: { value: 'a' }, agent_id, resources, command: { value: 'no-such' } }
        await call('ACCEPT', { offer_ids: [id], operations: [
          { type: 'RESERVE', id: { value: 'r' }, reserve: { resources } },
          { type: 'LAUNCH', launch: { task_infos: [task] } }] })
      }
      const { state, agent_id, task_id, uuid } = (event.update ?? event.update_operation_status)?.status ?? {}
      if (/ERROR/.test(state)) throw new Error(JSON.stringify(event))
      if (task_id && uuid) await call('ACKNOWLEDGE', { agent_id, task_id, uuid })
      if (awaited.delete(state) && awaited.size === 0) process.exit(7)
    }
  }`

test("a user's framework gets simulated agents, and its result and exit code", slow, async () => {
  const program = [process.execPath, '--input-type=module', '--eval', framework]
  const file = join(temporaryDirectory('saved'), 'saved.json')
  const line = 'framework --agents 3 -o json'
  const { counts, cpu, answer_ms } = await new Bench(
    `${line} --save ${file} --`,
    ...program,
  ).document(7)
  assert.ok(cpu.program.seconds >= 0)
  const { compared } = await new Bench(`${line} --compare ${file} --`, ...program).document(7)
  assert.is(compared.figures.answer_p50_ms?.saved, answer_ms?.p50)
  assert.ok(compared.figures.offers_per_second.ratio > 0)
  assert.ok(counts.offers >= 3)
  assert.equal(
    [counts.accepts, counts.tasks_launched, counts.tasks_finished, counts.tasks_failed],
    [1, 1, 1, 0],
  )
})

test('Ctrl-C takes a last sample of a framework', slow, async () => {
  const waiting = framework.replace('process.exit(7)', "console.log('finished')")
  const program = [process.execPath, '--input-type=module', '--eval', waiting]
  const bench = new Bench('framework --agents 3 -o json --', ...program)
  await bench.says(/^finished$/m)
  bench.child.kill('SIGINT')
  assert.is((await bench.document(130)).counts.tasks_finished, 1)
})

test.run()
