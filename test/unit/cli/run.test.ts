import type { AgentState } from '../../../protocol/v1/state.ts'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import { CommandError, describeError, exitCodeFor } from '../../../src/base/command-error.ts'
import { hintFor } from '../../../src/cli/commands/run/hints.ts'
import type { TaskProgress } from '../../../src/framework/index.ts'
import { agentShare } from '../../../src/host/up/shares.ts'
import { parseAttributes, parseResources } from '../../../src/resources/index.ts'
import { exitStatusOf } from '../../../src/sandbox/task.ts'
import { exitCodeOf } from '../../../src/submit/tasks/exit-status.ts'
import { feasibility } from '../../../src/submit/tasks/feasibility.ts'
import { sizeText } from '../../../src/terminal/amounts.ts'
import { age, durationText, parseDuration, timestampWithZone } from '../../../src/terminal/times.ts'
import { hasAttribute } from '../../../src/workloads/fit/attributes.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('run')

function ended(state: TaskStatus['state'], exit?: string): TaskProgress {
  const labels =
    exit === undefined ? {} : { labels: { labels: [{ key: 'exit_status', value: exit }] } }
  return {
    spec: { name: 't', command: 'true', cpus: 1, mem: 1 },
    taskId: 't',
    agentId: 'a',
    hostname: 'h',
    state,
    status: { task_id: { value: 't' }, state, ...labels },
    done: true,
  }
}

test('a single task gives its exit code, a signal 128 more', () => {
  assert.is(exitCodeOf([ended('TASK_FINISHED', '0')]), 0)
  assert.is(exitCodeOf([ended('TASK_FAILED', '3')]), 3)
  assert.is(exitCodeOf([ended('TASK_KILLED', '143')]), 143)
})

test('an unfinished task never gives 0', () => {
  assert.is(exitCodeOf([ended('TASK_LOST')]), 1)
  assert.is(exitCodeOf([ended('TASK_KILLED', '0')]), 1)
})

test('one failure among several gives 1', () => {
  assert.is(exitCodeOf([ended('TASK_FINISHED', '0'), ended('TASK_FINISHED', '0')]), 0)
  assert.is(exitCodeOf([ended('TASK_FINISHED', '0'), ended('TASK_FAILED', '3')]), 1)
})

test('a label that is not an exit code is ignored', () => {
  for (const text of ['', 'x', '-1', '256', '1.5']) {
    const { status } = ended('TASK_FAILED', text)
    assert.is(exitStatusOf(status), undefined, `'${text}'`)
  }
  assert.is(exitStatusOf(undefined), undefined)
})

const scalars = (text: string) => {
  const parsed = parseResources(text)
  if (!parsed.ok) throw new Error(parsed.error.message)
  return parsed.value
}

function agent(fields: Partial<AgentState> = {}): AgentState {
  return {
    agent_info: { hostname: 'h', id: { value: 'A' } },
    active: true,
    version: '1',
    total_resources: scalars('cpus:4;mem:1024'),
    ...fields,
  }
}

function checkFit(
  one: AgentState,
  { request, attributes }: { request: object; attributes: string[] },
) {
  const placement = { ...request, attribute: attributes, role: '*', volume: [] }
  return feasibility({ agents: [one], quotas: [], explanations: [] }, placement)[0]
}

test('a plan counts how many tasks fit', () => {
  const verdict = checkFit(agent(), { request: { cpus: 1, mem: 512 }, attributes: [] })
  assert.is(verdict.fits, 2)
  assert.equal(verdict.lacks, [])
})

test('a plan names every insufficient resource, and by how much', () => {
  const busy = agent({
    allocated_resources: scalars('cpus:3'),
    offered_resources: scalars('cpus:0.5;mem:100'),
  })
  const { fits, lacks } = checkFit(busy, {
    request: { cpus: 1, mem: 2000, disk: 5 },
    attributes: ['rack:r7'],
  })
  assert.is(fits, 0)
  assert.is(lacks.length, 4)
  assert.match(lacks[0] ?? '', /^lacks cpus \(wants 1, 0.5 of 4 free, 0.5 offered/)
  assert.match(lacks[1] ?? '', /^lacks mem \(wants 2000 MB, 924 MB of 1024 MB free/)
  assert.match(lacks[2] ?? '', /^lacks disk \(wants 5 MB, 0 MB of 0 MB free/)
  assert.match(lacks[3] ?? '', /rack.*r7/)
})

test('a plan for revocable tasks counts revocable resources', () => {
  const lend = (value: number) => [
    { name: 'cpus', type: 'SCALAR' as const, scalar: { value }, revocable: {} },
  ]
  const lending = agent({
    total_resources: [...scalars('cpus:1;mem:1024'), ...lend(4)],
    allocated_resources: lend(1),
  })
  const fits = (revocable: boolean) =>
    checkFit(lending, { request: { cpus: 1.5, mem: 1, revocable }, attributes: [] }).fits
  assert.equal([fits(false), fits(true)], [0, 2])
})

test('a plan includes only active agents with the wanted attributes', () => {
  const wish = { request: { cpus: 1, mem: 1 }, attributes: ['rack:r7'] }
  const info = {
    hostname: 'h',
    attributes: [{ name: 'rack', type: 'TEXT' as const, text: { value: 'r7' } }],
  }
  assert.ok(checkFit(agent({ agent_info: info }), wish).fits > 0)
  assert.is(checkFit(agent({ agent_info: info, active: false }), wish).fits, 0)
})

test('attributes are matched in the notation used for agents', () => {
  const given = 'site:Bad Homburg;rack:r1,zone:b;level:10;build:007;url:http://x:80/'
  const parsed = parseAttributes(given)
  const attributes = parsed.ok ? parsed.value : []
  for (const text of given.split(';')) assert.ok(hasAttribute({ attributes }, text), text)
  assert.ok(hasAttribute({ attributes }, ' site: Bad Homburg'))
  assert.ok(hasAttribute({ attributes }, 'level:10.0'))
  assert.ok(hasAttribute({ hostname: 'h2' }, 'host:h2'))
  for (const text of ['site:BadHomburg', 'site:Bad', 'rack:r1', 'zone:b', 'level:1', 'level']) {
    assert.not(hasAttribute({ attributes }, text), text)
  }
})

test('durations are read with their units; a bare number means seconds', () => {
  assert.is(parseDuration('1h30m', '--timeout'), 5_400_000)
  assert.is(parseDuration('7', '--timeout'), 7000)
  assert.throws(() => parseDuration('7x', '--timeout'), /--timeout: '7x' must be a duration/)
})

test('a time that is compared with a schedule names its zone', () => {
  const zone = process.env.TZ
  process.env.TZ = 'Europe/Berlin'
  try {
    assert.is(timestampWithZone(Date.UTC(2026, 11, 24, 2)), '2026-12-24 03:00:00 GMT+1')
  } finally {
    if (zone === undefined) delete process.env.TZ
    else process.env.TZ = zone
  }
})

test('a duration is printed as options accept it', () => {
  const shown = [250, 4000, 1500, 90_000, 5_400_000, 90_061_000].map(durationText)
  assert.equal(shown, ['250ms', '4s', '1.5s', '1m30s', '1h30m', '1d1h1m1s'])
})

test('sizes use common units, and MB while that is exact', () => {
  const shown = [0.5, 512, 10_000, 16_384, 10_485_760].map(sizeText)
  assert.equal(shown, ['0.5 MB', '512 MB', '10000 MB', '16 GB', '10 TB'])
})

test('a missing program that looks like a shell line is reported with a hint at --shell', () => {
  assert.match(hintFor(['echo hi | cat']) ?? '', "meseta run --shell 'echo hi | cat'")
  assert.match(hintFor(['cd', '/tmp']) ?? '', "meseta run --shell 'cd /tmp'")
  assert.match(hintFor(["echo 'a'"]) ?? '', String.raw`--shell 'echo '\''a'\'''`)
  assert.match(hintFor(['N=1', 'make', 'a b']) ?? '', "meseta run --env N=1 -- make 'a b'")
  assert.is(hintFor(['no-such-program', 'a b']), undefined)
})

test('ages have the two largest units', () => {
  assert.is(age(0, 42_000), '42s')
  assert.is(age(0, 192_000), '3m12s')
  assert.is(age(0, 3_720_000), '1h2m')
  assert.is(age(0, 86_400_000 * 3), '3d0h')
  assert.is(age(undefined), '-')
})

test('agents of one machine share it without promising a port twice', () => {
  const machine = { cpus: 8, memoryMb: 9 * 1024 }
  const texts = [0, 1, 2, 3].map((index) => agentShare(machine, index, 4, ''))
  assert.match(texts[0] ?? '', /^cpus:2;mem:2048;ports:\[31000-31249\]$/)
  const ports = texts.flatMap((text) => {
    const resource = scalars(text).find(({ name }) => name === 'ports')
    const [range] = resource?.ranges?.range ?? []
    return range === undefined ? [] : [range]
  })
  assert.is(ports.length, 4)
  for (const [index, range] of ports.entries()) {
    if (index > 0) assert.ok(range.begin > ports[index - 1]!.end)
  }
})

test('options given for an agent are kept unchanged', () => {
  const machine = { cpus: 8, memoryMb: 9 * 1024 }
  const text = agentShare(machine, 0, 1, 'cpus:0.5;mem(eng):128;ports:[1-2]')
  assert.is(text, 'cpus:0.5;mem(eng):128;ports:[1-2]')
})

test('an error is printed with its code, its causes and advice', () => {
  const cause = new Error('the disk is full')
  const error = new CommandError('STORAGE_FAILED', 'The storage failed', 'Free the disk.', {
    cause,
  })
  assert.equal(describeError(error).split('\n'), [
    'error: STORAGE_FAILED: The storage failed',
    '  because: the disk is full',
    '  Free the disk.',
  ])
  assert.match(
    describeError(new TypeError('x is not a function')),
    /^error: INTERNAL: TypeError.*\n +at /,
  )
})

test('exit codes match the documentation', () => {
  const cases = { USAGE: 2, NOT_FOUND: 3, NO_LEADER: 4, DENIED: 5, TIMEOUT: 1, INTERNAL: 1 }
  for (const [code, exit] of Object.entries(cases)) assert.is(exitCodeFor(code), exit, code)
})

test.run()
