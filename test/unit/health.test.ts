/** The model of health: a row for each code, with facts that cause it and nothing else. */
import { readFileSync } from 'node:fs'
import type { Command } from 'commander'
import type { FailedCheck } from '../../protocol/hosts/checks.ts'
import type { AgedReport, AgentHealth, ServerView } from '../../protocol/operator/index.ts'
import { subjects } from '../../protocol/subjects.ts'
import { nodeProblems } from '../../protocol/work/problems.ts'
import type { ReasonCode } from '../../protocol/work/reasons.ts'
import { CommandError } from '../../src/base/command-error.ts'
import { allCommands, buildProgram } from '../../src/cli/program.ts'
import { silentAgents } from '../../src/cluster/work-health.ts'
import { type Code, type Facts, judge, severities, verdictOf } from '../../src/health/index.ts'
import { systemTerminal } from '../../src/terminal/terminal.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('health')
const silent = 'no answer'
const gb = 2 ** 30

interface Situation {
  names?: string[]
  down?: string[]
  /** For how long those are down. */
  silent_ms?: number
  /** What one server sees of the replicas of another. */
  sees?: (by: string, of: string, kind: string) => object | undefined
  daemon?: Record<string, Partial<AgedReport>>
  server?: Record<string, Partial<ServerView>>
  agents?: AgentHealth[]
}

function facts(situation: Situation = {}): Facts {
  const { names = ['a', 'b', 'c'], down = [], sees, daemon, server, agents = [] } = situation
  const { silent_ms = 600_000 } = situation
  const servers = names.map((id) => ({ id, name: id, address: id, port: 4322 }))
  const up = names.filter((name) => !down.includes(name))
  const reports = up.flatMap((by): AgedReport[] => [
    ...['master', 'scheduler'].map((kind) => {
      const quorum = Math.floor(names.length / 2) + 1
      const ensemble = { version: 0, replicas: names.map((of) => `${kind}-${of}`), quorum }
      const replicas = names.map((of) => ({
        node: `${kind}-${of}`,
        ...(down.includes(of) ? { status: silent, silent_ms } : { status: 'VOTING' }),
        ...sees?.(by, of, kind),
      }))
      const logs = [{ log: `${kind}-log`, ensemble, replicas }]
      return { node: `${kind}-${by}`, kind, host: by, age_ms: 1000, logs }
    }),
    {
      node: `daemon-${by}`,
      kind: 'daemon',
      host: by,
      age_ms: 1000,
      clock_ms: 0,
      logs: [],
      server: { id: by, servers, version: 1, up_ms: 1e6, closed: [], silent: [], ...server?.[by] },
      ...daemon?.[by],
    },
  ])
  return { reports, agents: { active: 2, agents }, scheduler: 'up' }
}

const disk = (free: number) => ({ daemon: { c: { disk: { path: '/d', total: 20 * gb, free } } } })
const agent = (more: Partial<AgentHealth>) =>
  facts({ agents: [{ id: 'S1', hostname: 'w', state: 'active', ...more }] })
const ofC = (view: object) =>
  facts({ sees: (_, of, kind) => (of === 'c' && kind === 'scheduler' ? view : undefined) })
const failing = (failed: Partial<FailedCheck>, given = facts(), age_ms = 20_000): Facts => {
  const failed_checks = [{ check: '', target: '', error: 'it is silent', ...failed }]
  const report = { node: 'host-x', kind: 'host', host: 'c', age_ms, logs: [], failed_checks }
  return { ...given, reports: [...given.reports, report] }
}
const peer = { check: 'peer', target: '10.0.0.9', service: 'db', hostname: 'w' }
const service = (code: ReasonCode, available = 0): Facts => {
  const reasons = [{ code, message: 'gets no traffic at port 25', host: 'w' }]
  const state = { name: 'db', count: 2, running: available, available, version: 1, reasons }
  return { ...facts(), services: [{ ...state, state: 'starting' }] }
}
const reporting = (problems: Record<string, number>): Facts => {
  const state = { name: 'shop', count: 3, running: 3, available: 3, version: 1, problems }
  return { ...facts(), services: [{ ...state, state: 'running' }] }
}
const unused = { volume: 'v1', hostname: 'w', index: 2, age_ms: 60_000, backup_age_ms: 3_600_000 }
const lone = { version: 0, replicas: ['s'], quorum: 1 }

function replicasOn(hosts: readonly string[], active = 3, tied = false): Facts {
  const placed = hosts.map((hostname, index) => ({ index, hostname }))
  const replicas = { count: hosts.length, placed, tied }
  const services = [{ ...reporting({}).services![0]!, replicas }]
  return { ...facts(), agents: { active, agents: [] }, services }
}

const rows: Record<Code, readonly [Facts, RegExp, ...also: Code[]]> = {
  'no-quorum': [{ reports: facts({ down: ['b', 'c'] }).reports }, /1 of 3/, 'server-down'],
  'no-leader': [{ reports: facts().reports }, /no master leads/],
  'address-lost': [facts({ server: { c: { new_address: 'z' } } }), /init --address z/],
  'scheduler-silent': [{ ...facts(), scheduler: 'silent' }, /scheduler does not answer/],
  'no-agents': [{ ...facts(), agents: { active: 0, agents: [] } }, /join-token create agent/],
  'bridge-failed': [failing({ check: 'forwarding' }), /containers on c are cut off.*ip_forward=1/],
  'names-failed': [failing({ check: 'names' }), /do not resolve on c: it is silent On c/],
  'network-policy-failed': [failing({ check: 'policy' }), /tasks on c may reach the closed ports/],
  'proxy-silent': [failing({ check: 'proxy', target: ':80' }), /proxy on c does not serve :80/],
  'address-unreachable': [failing(peer), /c cannot reach db on w at 10.0.0.9.*As root on w/],
  'no-proxy': [{ ...facts(), without_proxy: ['web'] }, /routes of web.*init --proxy" on a/],
  'route-down': [service('PORT_UNSERVED', 2), /db has a route that is down.*port 25/],
  'service-down': [service('DATA_LOST'), /db is down: its data is lost \(w\).*service info db/],
  'document-outdated': [service('AWAITS_DOCUMENT', 2), /no instance of db starts.*meseta apply/],
  'data-unrestored': [
    { ...facts(), services: [{ ...reporting({}).services![0]!, unrestored: [{ index: 0 }] }] },
    /data of shop has not finished.*backup accept shop/,
  ],
  'no-backups': [
    { ...facts(), services: [{ ...reporting({}).services![0]!, has_backup: true }] },
    /no server makes regular backups, so none has the data of shop.*backup.schedule/,
  ],
  'volume-unused': [
    { ...facts(), services: [{ ...reporting({}).services![0]!, unused_volumes: [unused] }] },
    /shop does not use its volume v1 on w, last written 1m0s ago; .* is 1h0m old, so the volume is newer.*service adopt shop 2 --volume v1/,
  ],
  'data-replaced': [
    {
      ...facts(),
      services: [
        { ...reporting({}).services![0]!, replaced: [{ number: 1, replaced: 0, hosts: ['w'] }] },
      ],
    },
    /shop keeps the data that a restore has replaced: number 1 .* on w.*backup undo shop/,
  ],
  'quorum-on-one-host': [
    replicasOn(['a', 'a', 'a']),
    /shop has 3 of the 3 replicas of its state on a.*"meseta service move shop 1" and "meseta service move shop 2"/,
  ],
  'state-nearly-full': [reporting({ 'state-nearly-full': 85 }), /85 % .*variablesMax/],
  'state-unreadable': [reporting({ 'state-unreadable': 2 }), /cannot read some or all of its own/],
  'storage-nearly-full': [reporting({ 'storage-nearly-full': 90 }), /90 % of its storage/],
  'entities-unreadable': [reporting({ 'entities-unreadable': 6 }), /cannot read 6 entities/],
  'entities-set-aside': [reporting({ 'entities-set-aside': 1 }), /set 1 entity aside/],
  'entities-failing': [reporting({ 'entities-failing': 2 }), /2 entities with repeated/],
  'entities-old-mail': [reporting({ 'entities-old-mail': 2 }), /2 entities with overdue/],
  'entities-given-up': [reporting({ 'entities-given-up': 3 }), /given up 3 messages/],
  'entities-short-of-room': [
    reporting({ 'entities-short-of-room': 75 }),
    /75 % .*refuses new work/,
  ],
  'entities-discarding': [reporting({ 'entities-discarding': 75 }), /75 % .*From 90 % on/],
  'entities-unhosted': [reporting({ 'entities-unhosted': 1 }), /1 type that no node hosts/],
  'disk-full': [facts(disk(0)), /disk of c is full/],
  'disk-nearly-full': [facts(disk(gb / 2)), /512 MB are free in \/d/],
  'disk-failed': [
    ofC({ status: 'RETURNING', disk_error: { code: 'IO', path: '/d', message: 'EIO' } }),
    /c cannot write to its disk: EIO/,
  ],
  'port-blocked': [
    facts({ server: { b: { closed: [{ server: 'c', port: 4323 }] } } }),
    /b cannot connect to c \(c\) on port 4323/,
  ],
  'no-route': [
    facts({ sees: (by, of) => (['bc', 'cb'].includes(by + of) ? { status: silent } : undefined) }),
    /b and c do not hear each other/,
  ],
  'server-down': [facts({ down: ['c'] }), /server rm c --yes/],
  'node-silent': [ofC({ status: silent }), /the scheduler scheduler-c does not answer/],
  'replica-not-voting': [ofC({ status: 'RECOVERING' }), /c does not vote for the scheduler/],
  'clock-skew': [
    facts({ daemon: { b: { clock_ms: -3_600_000 }, c: { clock_ms: -3_600_000 } } }),
    /clock of a is .* ahead/,
  ],
  'agent-disk-full': [agent({ full_disk: { path: '/d', total: gb, free: 0 } }), /w has a full/],
  'agent-disconnected': [agent({ state: 'awaited' }), /w does not answer Start the host/],
  'agent-unreachable': [agent({ state: 'unreachable' }), /w is unreachable.*agent gone S1/],
  'preemption-overdue': [
    {
      ...facts(),
      overdue_victims: [
        {
          kind: 'task',
          id: 't1',
          framework_id: 'F1',
          hostname: 'w',
          for_role: 'shop',
          overdue_ms: 12_000,
        },
      ],
    },
    /task t1 on w is preempted for the role shop, and should have ended 12 s ago.*task kill t1 /,
  ],
  'backup-overdue': [
    facts({
      server: { c: { backups: { dir: '/b', age_ms: 9e7, overdue: true, failure: 'EIO' } } },
    }),
    /newest backup of c is 25h0m old: EIO.*\/b on c/,
  ],
  'agent-deactivated': [agent({ state: 'deactivated' }), /agent activate S1/],
  'single-master': [facts({ names: ['a'] }), /only one master/],
  'even-masters': [facts({ names: ['a', 'b'] }), /2 masters/],
  'few-replicas': [
    {
      ...facts(),
      reports: [
        ...facts().reports.filter(({ kind }) => kind === 'master'),
        {
          node: 's',
          kind: 'state',
          host: 's',
          age_ms: 0,
          logs: [{ log: 'state-log', ensemble: lone, replicas: [] }],
        },
      ],
    },
    /more failures than the state/,
  ],
}

test('missing backups are named while a server is down, unless that one has told of its own', () => {
  const services = [{ ...reporting({}).services![0]!, has_backup: true }]
  const noticeOf = (given: Facts) =>
    judge({ ...given, services }).notices.find(({ code }) => code === 'no-backups')
  const down = facts({ down: ['c'] })
  assert.match(noticeOf(down)?.next, 'If that is set on c already, bring that server back')

  const { reports } = facts({ server: { c: { backups: { overdue: false } } } })
  const last = { ...reports.find(({ node }) => node === 'daemon-c')!, age_ms: 600_000 }
  assert.is(noticeOf({ ...down, reports: [...down.reports, last] }), undefined)
})

test('nobody is told to keep the data that is lost', () => {
  const [db] = service('DATA_UNREACHABLE').services!
  const services = [{ ...db!, unrestored: [{ index: 0, lost: 1 }] }]
  const { next } = judge({ ...facts(), services }).problems.at(-1)!
  assert.match(next, /restore-data FILE db.*wait for it: its data is newer than the backup/)
  assert.not.match(next, 'backup accept')

  const [shop] = reporting({}).services!
  const provisional = { ...shop!, unrestored: [{ index: 0, lost: 1, homes: ['shop-0-aaaaaaaa'] }] }
  assert.match(judge({ ...facts(), services: [provisional] }).problems[0]!.next, 'wait for it')
})

test('an unfinished copy is to be removed and made again, because no backup has its name', () => {
  const copy = { ...reporting({}).services![0]!, unrestored: [{ index: 0, lost: 1, homes: [] }] }
  const { next } = judge({ ...facts(), services: [copy] }).problems[0]!
  assert.match(next, /may run empty.*with --as, run "meseta service rm shop && .*restore again/)
})

test('a volume that was left by an adoption is not called the older one', () => {
  const unused_volumes = [{ ...unused, superseded: true }]
  const services = [{ ...reporting({}).services![0]!, unused_volumes }]
  assert.match(judge({ ...facts(), services }).notices[0]!.cause, /each may have writes that the/)
})

test('an unused volume whose age is unknown may be newer than the backup', () => {
  const { age_ms: _, ...ageless } = unused
  const services = [{ ...reporting({}).services![0]!, unused_volumes: [ageless] }]
  assert.match(judge({ ...facts(), services }).notices[0]!.cause, /unknown age.*may be newer/)
})

test('a cluster whose replicas all vote is healthy', () => {
  const { healthy, notices, servers } = judge(facts())
  assert.equal([healthy, notices], [true, []])
  assert.equal(new Set(servers.map(({ status }) => status)), new Set(['ready']))
})

const page = new URL('../../docs/operate/troubleshooting.md', import.meta.url)
const manual = readFileSync(page, 'utf8')

for (const code of Object.keys(severities) as Code[]) {
  test(`${code} is found alone, with its cause and next step, and is in the manual`, () => {
    const [given, text, ...also] = rows[code]
    const { healthy, problems, notices } = judge(given)
    const all = [...problems, ...notices]
    assert.equal([...new Set(all.map((each) => each.code))], [code, ...also])
    assert.match(`${all[0]?.cause} ${all[0]?.next}`, text)
    assert.is(healthy, severities[code] === 'notice')
    assert.match(manual, `\`${code}\``)
  })
}

function nextOf(given: Facts, code: Code): string {
  const { problems, notices } = judge(given)
  return [...problems, ...notices].find((each) => each.code === code)?.next ?? `no ${code}`
}

test('replicas may share a host as long as a majority is elsewhere, or there is no other host', () => {
  const next = (...given: Parameters<typeof replicasOn>) =>
    nextOf(replicasOn(...given), 'quorum-on-one-host')
  for (const hosts of ['a', 'abc', 'abcab']) assert.match(next([...hosts]), /^no /)
  assert.match(next([...'aaa'], 1), /^no /)
  assert.is(next([...'abcaa']), 'Run "meseta service move shop 4".')
  assert.is(next([...'aba'], 2), 'Add a third host, and run "meseta service move shop 2".')
  assert.match(next([...'aaa'], 3, true), /same_host/)
})

const noSpace = { code: 'NO_SPACE', path: '/d', message: 'ENOSPC' }
const mostAreFull = facts({
  sees: (_, of) => (of === 'a' ? undefined : { status: 'RETURNING', disk_error: noSpace }),
})
const allAreDrained: Facts = {
  ...facts(),
  agents: { active: 0, agents: [{ id: 'S1', hostname: 'w', state: 'deactivated' }] },
}

test('without a quorum, nobody is told to remove a server, which would be refused', () => {
  const next = nextOf(rows['no-quorum'][0], 'server-down')
  assert.match(next, 'init --address')
  assert.not.match(next, 'server rm')
})

test('if full disks cost the quorum, nobody is told to restore a backup', () => {
  assert.match(nextOf(mostAreFull, 'no-quorum'), 'when their disks work')
  assert.match(nextOf(mostAreFull, 'disk-full'), 'Free space on b')
})

test('if all agents are out of service, the next step activates one', () => {
  assert.match(nextOf(allAreDrained, 'no-agents'), 'agent activate S1')
})

test('the only server is told which replica it has lost, and to restore a backup', () => {
  const sees = (_by, _of, kind) => (kind === 'scheduler' ? { status: 'EMPTY' } : undefined)
  const [first, ...others] = judge(facts({ names: ['a'], sees })).problems
  assert.match(first?.next, /files in \S+server\/scheduler.*"meseta init --from-backup FILE --yes"/)
  assert.equal(others, [])
})

test('only a server that has others is told of --peers', () => {
  const alone = facts({ names: ['a'], server: { a: { new_address: 'z' } } })
  assert.match(nextOf(rows['address-lost'][0], 'address-lost'), '--peers')
  assert.match(nextOf(alone, 'address-lost'), /init --address z" on a\.$/)
})

const codesOf = (given: Facts) => judge(given).problems.map(({ code }) => code)
const byHand = (given: Facts): Facts => ({
  ...given,
  reports: given.reports.filter((each) => !each.server),
})
const leaderless = ({ reports }: Facts): Facts => ({ reports })
const adviceFor = (given: Facts) => `${judge(given).problems.map(({ next }) => next)}`

test('advice that cannot be undone waits until a silence has lasted', () => {
  const drastic = /server rm|log replace|backup save|Restoring|agent gone/
  const situations = (silent_ms: number) =>
    [facts({ down: ['c'], silent_ms }), leaderless(facts({ down: ['b', 'c'], silent_ms }))]
      // A new leader has no reports of servers yet.
      .flatMap((given) => [given, byHand(given)])
      .map(adviceFor)
  for (const advice of situations(10_000)) assert.not.match(advice, drastic)
  for (const advice of situations(600_000)) assert.match(advice, drastic)
  for (const state of ['awaited', 'disconnected'] as const)
    assert.not.match(adviceFor(agent({ state })), drastic)
})

test('nobody is told to restore while the servers run, however long their nodes hang', () => {
  const hangs = { status: silent, silent_ms: 600_000 }
  const sees = (_: string, of: string, kind: string) =>
    of !== 'a' && kind === 'master' ? hangs : undefined
  const { reports } = facts({ sees })
  const given = { reports: reports.filter(({ node }) => !/master-[bc]/.test(node)) }
  assert.ok(codesOf(given).includes('no-quorum'))
  assert.not.match(adviceFor(given), 'backup')
})

test('one silent scheduler is one problem, whether it is the only one or the leader of three', () => {
  const { reports, ...rest } = facts({ names: ['a'] })
  const aged = reports.map((each) => (each.kind === 'scheduler' ? { ...each, age_ms: 1e6 } : each))
  const only: Facts = { ...rest, reports: aged, scheduler: 'silent' }
  const leader: Facts = { ...ofC({ status: silent }), scheduler: 'silent' }
  for (const given of [only, byHand(only), leader, { ...only, scheduler: 'none' as const }]) {
    assert.equal(codesOf(given), ['scheduler-silent'])
    assert.not.match(adviceFor(given), /backup|log replace/)
  }
})

test("a server's agent is no second problem, and neither is the loss of the only agent", () => {
  const ofServer = { id: 'S1', hostname: 'c', state: 'unreachable' } as const
  assert.equal(codesOf(facts({ down: ['c'], agents: [ofServer] })), ['server-down'])
  assert.equal(codesOf(facts({ agents: [ofServer] })), ['agent-unreachable'])
  const withDisk = (total: number) => {
    const full_disk = { path: '/e', total, free: 0 }
    return facts({ ...disk(0), agents: [{ ...ofServer, state: 'active', full_disk }] })
  }
  assert.equal(codesOf(withDisk(20 * gb)), ['disk-full'])
  assert.equal(codesOf(withDisk(500 * gb)), ['disk-full', 'agent-disk-full'])
  const { problems } = judge({ ...facts(), agents: { active: 0, agents: [ofServer] } })
  assert.equal(
    problems.map(({ cause }) => cause),
    ['no active agent: the agent c is unreachable'],
  )
})

test('a server whose disk hangs is not ready, until its report is old', () => {
  const hangs = (age_ms: number) => judge(failing({ check: 'disk', target: '/d' }, facts(), age_ms))
  const { problems, servers } = hangs(20_000)
  assert.match(
    `${problems[0]?.cause} ${problems[0]?.next}`,
    /c cannot write.*Make \/d writable on c/,
  )
  assert.is(servers.at(-1)?.status, 'degraded')
  assert.ok(hangs(60_000).healthy)
})

test('a host that is down is not also unreachable, but a silent agent has its disk named', () => {
  const away = (hostname: string) => agent({ hostname, state: 'disconnected' })
  assert.equal(codesOf(failing(peer, away('w'))), ['agent-disconnected'])
  assert.equal(codesOf(failing({ check: 'names' }, away('c.example'))), ['agent-disconnected'])
  assert.equal(codesOf(failing({ check: 'disk' }, away('c'))), [
    'disk-failed',
    'agent-disconnected',
  ])
})

test('a service that fails by itself, or still has an instance, leaves the cluster healthy', () => {
  for (const given of [service('INSTANCE_FAILED'), service('NO_ROOM'), service('DATA_LOST', 1)])
    assert.equal(codesOf(given), [])
})

const without_unit = { directory: '/my data', config: '/my data/config.toml' }

test('the advice names the directory of the server on which it is to be typed', () => {
  const next = nextOf(facts({ down: ['c'], server: { a: { without_unit } } }), 'server-down')
  assert.match(next, `"meseta server rm c --yes --dir '/my data'" on a`)
  const alone = facts({ down: ['b', 'c'], server: { a: { without_unit } } })
  assert.match(nextOf(alone, 'server-down'), '--address ADDRESS --dir ITS-DIR" there')
  assert.not.match(nextOf(alone, 'server-down'), '/my data')
  const moved = facts({ server: { a: { without_unit }, c: { new_address: 'z' } } })
  assert.match(nextOf(moved, 'address-lost'), '"meseta init --address z" on c')
})

test('a member gets the same verdict, without names of servers, addresses or files', () => {
  for (const [given] of Object.values(rows)) {
    if (given.agents === undefined) continue
    const { scheduler, services, without_proxy, ...known } = given
    const { healthy, problems } = judge({ ...given, reports: [], verdict: verdictOf(known) })
    assert.is(healthy, judge(given).healthy)
    assert.equal(new Set(problems.map(({ code }) => code)), new Set(codesOf(given)))
    for (const { code, cause, next } of problems) {
      assert.not.match(cause, new RegExp(`\\b[bc]\\b|^${code}$`))
      // Members look after the states of their own services.
      if (!(code in nodeProblems)) assert.match(next, /^Tell an operator|^See "meseta service info/)
    }
  }
})

/** The commands in the advice for all situations, with servers and set up by hand. */
const advised = [...Object.values(rows).map(([given]) => given), mostAreFull, allAreDrained]
  .flatMap((given) => [given, byHand(given)])
  .map(judge)
  .flatMap(({ problems, notices }) => [...problems, ...notices])
  .flatMap(({ next }) => [...next.matchAll(/"meseta ([^"]*)"/g)].map(([, line = '']) => line))

test('the command line accepts every command in the advice', async () => {
  const commands = await allCommands()
  const terminal = { ...systemTerminal(), out() {}, err() {} }
  const parse = (line: string) => {
    const argv = line.split(' ')
    const named = commands.filter(({ name }) => name === argv[0])
    const program = buildProgram({ terminal, exit() {} }, named)
    const disarm = (each: Command): unknown =>
      each.commands.length > 0 ? each.commands.map(disarm) : each.action(() => undefined)
    disarm(program)
    return program.parseAsync(argv, { from: 'user' }).then(
      () => [],
      (error: Error) => [`meseta ${line}: ${error.message}`],
    )
  }
  const refused = async (lines: string[]) => (await Promise.all(lines.map(parse))).flat()
  const wrong = [
    'agnt ls',
    'agent',
    'agent lose S1',
    'agent gone',
    'agent gone S1 S2',
    'init --adress z',
  ]
  assert.is((await refused(wrong)).length, wrong.length)

  const lines = [...new Set(advised)]
  assert.ok(lines.length > 15, 'the advice names commands')
  assert.equal(await refused(lines), [])
})

test('advice to save a backup says how to protect its keys, or the command would refuse', () => {
  const saves = advised.filter((line) => line.startsWith('backup save'))
  assert.ok(saves.length > 0)
  for (const line of saves) assert.match(line, /--unencrypted|--passphrase-file/)
})

/** The silent agents according to a leader with these answers, which refuses other calls. */
async function silentWith(answers: Record<string, object>, refusal = 'INVALID_MESSAGE') {
  const request = async (_: string, call: unknown) =>
    answers[(call as { type: string }).type] ?? Promise.reject(new CommandError(refusal, refusal))
  return [...(await silentAgents({ request, subjects: subjects('meseta') }))]
}

test('an agent is silent from the loss of its connection until it is unreachable', async () => {
  const states = ['active', 'deactivated', 'disconnected', 'awaited', 'unreachable']
  const get_agent_health = { active: 1, agents: states.map((state) => ({ id: state, state })) }
  const ids = await silentWith({ GET_AGENT_HEALTH: { get_agent_health } })
  assert.equal(ids, ['disconnected', 'awaited'])
})

test('without a leader, no agent counts as silent', async () => {
  assert.equal(await silentWith({}, 'NO_RESPONDERS'), [])
})

test('a backup that has not reached the cluster does not blame its directory', () => {
  const backups = {
    dir: '/b',
    overdue: true,
    code: 'CONNECTION_FAILED',
    failure: 'no broker answers',
  }
  const [problem] = judge(facts({ server: { c: { backups } } })).problems
  assert.match(`${problem?.next}`, /^Run "meseta doctor" on c\. The settings/)
})

test('the advice to repeat a restore names a newer volume first', () => {
  const state = { ...reporting({}).services![0]!, unrestored: [{}], unused_volumes: [unused] }
  const [{ next }] = judge({ ...facts(), services: [state] }).problems
  assert.match(
    next,
    /newer than your backup: "meseta service adopt shop 2 --volume v1".*restore-data/,
  )
})

test('a full disk is named with its contents, and the command for the largest comes first', () => {
  const mb = 2 ** 20
  const none = { running_sandboxes: 0, replaced_data: 0, images: 0 }
  const contents = { ...none, volumes: 200 * mb, ended_sandboxes: 690 * mb }
  const [{ cause, next }] = judge(
    agent({ full_disk: { path: '/d', total: 1000 * mb, free: 0, contents } }),
  ).problems
  assert.match(
    cause,
    '690 MB of sandboxes of ended tasks, 200 MB of volumes, 110 MB of other files',
  )
  assert.match(next, /disk\. "meseta agent prune S1 --sandboxes".*service move/)
  assert.not.match(next, 'images')
})

test('after a restore of the cluster, it warns that an unused volume keeps a running service from restarting', () => {
  const given = service('DATA_IN_DOUBT', 2)
  const services = [{ ...given.services![0]!, unused_volumes: [unused] }]
  const [{ code, cause, next }] = judge({ ...given, services }).notices
  assert.is(code, 'volume-unused')
  assert.match(cause, 'no task of it starts or restarts until you choose a volume')
  assert.match(next, '"meseta backup status"')
})

test.run()
