/**
 * Teams and other users of a host, on real agents that run as root. The tests share one cluster, which
 * begins with the program that writes format 2. The host of its second agent has no control groups.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Team } from '../../protocol/access/teams.ts'
import { LaunchNestedContainer, WaitNestedContainer } from '../../protocol/operator/containers.ts'
import { AddTeam, GetAgents, GetHealth } from '../../protocol/operator/index.ts'
import type { Offer, Resource, TaskInfo, TaskStatus } from '../../protocol/v1/index.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import { type Connected, connectScheduler } from '../../src/framework/index.ts'
import { clusterFor, mesetaCommand } from '../support/cluster.ts'
import { dockerArchive, hasImages } from '../support/image.ts'
import { Running } from '../support/meseta.ts'
import { imagesProblem } from '../support/needs.ts'
import { release } from '../support/released.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('isolation')
const asRoot = test.skipIf(imagesProblem())
const slow = { timeoutMs: 120_000 }
const withoutCgroups = [
  'unshare',
  '--mount',
  'sh',
  '-c',
  'umount -Rl /sys/fs/cgroup; exec "$@"',
  'sh',
]
const cluster = clusterFor(test, {
  agents: 2,
  program: (await release('0.2.0')).command,
  launcher: (name) => (name === 'agent-2' && hasImages ? withoutCgroups : []),
  masterFlags: { 'lease-ms': 4000 },
  agentFlags: {
    'kill-tasks-on-stop': false,
    'switch-user': true,
    // That program's master crashes if an agent repeats the status of an operation.
    'update-retry-min-ms': 15_000,
    'update-retry-max-ms': 15_000,
  },
})

interface Wanted extends Pick<TaskInfo, 'container' | 'limits' | 'health_check'> {
  readonly role?: string
  readonly user?: string
  readonly on?: string
  readonly uris?: readonly string[]
  /** Id of a new volume at `data`. */
  readonly volume?: string
  /** The command is that of a custom executor. */
  readonly isExecutor?: boolean
}

const frameworkId = 'tenants'
const offers = new Map<string, Offer>()
const statuses = new Map<string, TaskStatus>()
let connected: Connected | undefined
let tasks = 0

async function connect(): Promise<void> {
  await connected?.close()
  offers.clear()
  const capabilities = [{ type: 'MULTI_ROLE' }, { type: 'RESERVATION_REFINEMENT' }] as const
  const framework = {
    name: frameworkId,
    user: 'root',
    roles: ['ops', 'shop', 'lab'],
    capabilities: [...capabilities],
  }
  connected = await connectScheduler({
    servers: cluster().servers,
    ...cluster().login,
    framework: {
      ...framework,
      id: { value: frameworkId },
      failover_timeout: 3600,
      checkpoint: true,
    },
    callbacks: {
      offers(given) {
        for (const offer of given) offers.set(offer.id.value, offer)
      },
      update: (status) => void statuses.set(status.task_id.value, status),
    },
  })
}

async function offerFor(role: string, hostname: string): Promise<Offer> {
  const fits = ({ allocation_info, resources = [], ...offer }: Offer) =>
    offer.hostname === hostname &&
    allocation_info?.role === role &&
    resources.some(({ name, scalar }) => name === 'cpus' && (scalar?.value ?? 0) > 1)
  connected?.driver.suppress()
  connected?.driver.revive([role])
  return until(
    () => {
      const all = [...offers.values()]
      offers.clear()
      const found = all.find(fits)
      connected?.driver.decline(
        all.filter((each) => each !== found),
        { refuse_seconds: 0 },
      )
      return found
    },
    { what: `an offer of ${hostname} for ${role}` },
  )
}

/** Resolves with the id of the task. */
async function launch(value: string, wanted: Wanted = {}): Promise<string> {
  const {
    role = 'ops',
    user = role === 'ops' ? 'root' : `team-${role}`,
    on = 'agent-1',
    uris = [],
    volume,
    isExecutor,
    ...rest
  } = wanted
  const offer = await offerFor(role, on)
  const amount = (name: string, value: number): Resource => ({
    name,
    type: 'SCALAR',
    scalar: { value },
    allocation_info: { role },
  })
  const reserved: Resource = { ...amount('disk', 10), reservations: [{ type: 'DYNAMIC', role }] }
  const disk = {
    persistence: { id: volume ?? '' },
    volume: { mode: 'RW', container_path: 'data' },
  } as const
  const volumes = volume === undefined ? [] : [{ ...reserved, disk }]
  const id = `task-${++tasks}`
  const command = { value, user, uris: uris.map((value) => ({ value })) }
  const task: TaskInfo = {
    name: id,
    task_id: { value: id },
    agent_id: offer.agent_id,
    ...rest,
    resources: [amount('cpus', 0.1), amount('mem', 64), ...volumes],
    ...(isExecutor ? { executor: { executor_id: { value: id }, command } } : { command }),
  }
  const creation = [
    { type: 'RESERVE' as const, reserve: { resources: [reserved] } },
    { type: 'CREATE' as const, create: { volumes } },
  ]
  const operations = [
    ...(volume === undefined ? [] : creation),
    { type: 'LAUNCH' as const, launch: { task_infos: [task] } },
  ]
  connected?.driver.accept([offer], operations, { refuse_seconds: 0 })
  return id
}

function ended(id: string): Promise<TaskStatus> {
  const last = () => [statuses.get(id)].find((status) => status && isTerminal(status.state))
  return until(last, { what: `the end of ${id}` })
}

async function stop(id: string): Promise<void> {
  connected?.driver.kill(id)
  await ended(id)
}

function filesIn(...args: string[]): string[] {
  const roots = ['agent-1', 'agent-2'].map((name) => join(cluster().directory, name))
  return spawnSync('find', [...roots, ...args], { encoding: 'utf8' })
    .stdout.split('\n')
    .filter(Boolean)
}

function outputOf(id: string, name = 'stdout'): string {
  return filesIn('-type', 'f', '-path', `*/executors/${id}/runs/*/${name}`)
    .map((path) => readFileSync(path, 'utf8'))
    .join('')
    .trim()
}

/** The output of a command that succeeds. */
async function said(command: string, wanted: Wanted = {}): Promise<string> {
  const id = await launch(command, wanted)
  const { state, message } = await ended(id)
  assert.is(state, 'TASK_FINISHED', `${message}\n${outputOf(id, 'stderr')}`)
  return outputOf(id)
}

async function failureOf(command: string, wanted: Wanted): Promise<string> {
  const { state, message = '' } = await ended(await launch(command, wanted))
  assert.is.not(state, 'TASK_FINISHED')
  return message
}

async function started(command: string, wanted: Wanted = {}): Promise<string> {
  const id = await launch(`${command}; echo ready; exec sleep 600`, wanted)
  // Its output may come before the status that names its container.
  const isReady = () => statuses.get(id)?.state === 'TASK_RUNNING' && outputOf(id).endsWith('ready')
  await until(isReady, { what: `the start of ${id}` })
  return id
}

/** The marked words that a user of the host can read, who knows the path of every file. */
function readableBy(uid: number): string[] {
  const args = ['-sahoE', 'private-[a-z]+', ...filesIn('-type', 'f')]
  const { stdout } = spawnSync('grep', args, { uid, gid: uid, encoding: 'utf8' })
  return [...new Set(stdout.split('\n').filter(Boolean))].sort()
}

/** The agents get the settings before the next task, because both come from the leader. */
async function setTeam(name: string, settings: Partial<Team> = {}): Promise<void> {
  await cluster().client.master(AddTeam, { add_team: { name, settings } })
}

/** The directories with ids of frameworks or tasks that other users can list. */
const listable = () =>
  filesIn('-regex', '.*/slaves/[^/]*/frameworks\\(/[^/]*/executors\\)?', '-perm', '/044')

const stranger = 4242
const asNobody = 'setpriv --reuid=65534 --regid=65534 --clear-groups'
const inImage = (name: string) =>
  ({ type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name } } } }) as const
const statusOf = (names: string) => `grep -E '^(${names}):' /proc/self/status | cut -f2 | xargs`
const noCapabilities = '0000000000000000'

asRoot('an upgrade closes all that exists, and running tasks keep their access', slow, async () => {
  chmodSync(cluster().directory, 0o755)
  await connect()
  const go = join(cluster().directory, 'go')
  const work = (name: string, data = 'data') =>
    `echo private-${name}; echo private-${name}data > ${data}/db; echo ready; until [ -e ${go} ]; do sleep 0.1; done; echo again > $MESOS_SANDBOX/${data}/db`
  const running = [
    await launch(work('root'), { volume: 'of-root' }),
    await launch(work('user'), { volume: 'of-user', user: 'daemon' }),
    await launch(
      `install -d -o nobody data/own; exec ${asNobody} sh -c '${work('dropped', 'data/own')}'`,
      { volume: 'of-dropped' },
    ),
  ]
  await said('echo private-ended')
  await until(() => running.every((id) => outputOf(id).endsWith('ready')), { what: 'the tasks' })
  assert.ok(readableBy(stranger).includes('private-userdata'))
  assert.ok(listable().length > 0)

  await cluster().replaceAll(mesetaCommand())
  await cluster().agentsActive(2)
  await connect()
  await until(() => readableBy(stranger).length === 0, { what: 'closed files' })
  await until(() => listable().length === 0, { what: 'hidden ids' })
  writeFileSync(go, '')
  for (const id of running)
    assert.is((await ended(id)).state, 'TASK_FINISHED', outputOf(id, 'stderr'))
  const role = join(cluster().directory, 'agent-1/volumes/roles/ops')
  await until(() => (statSync(role).mode & 0o777) === 0o700, { what: 'the closed volumes' })
})

asRoot('a task cannot list the tasks and frameworks of its host', slow, async () => {
  const command = 'ls ../../.. ../../../../.. 2>&1 | grep -c denied'
  assert.is(await said(command, { user: 'daemon', on: 'agent-2' }), '2')
  assert.equal(listable(), [])
})

asRoot('a task of root can become another user, and nobody else gets its files', slow, async () => {
  const own =
    'cd /; echo private-own > $MESOS_SANDBOX/data/own/db; cat $MESOS_SANDBOX/data/own/db $MESOS_SANDBOX/conf'
  const command = `echo private-conf > conf; install -d -o nobody data/own; ${asNobody} sh -c '${own}'`
  assert.is(await said(command, { volume: 'drops' }), 'private-own\nprivate-conf')
  assert.equal(readableBy(stranger), [])
  assert.not(readableBy(65_534).includes('private-own'))
})

asRoot('a user reaches its own sandboxes and volumes, and no other user does', slow, async () => {
  const id = await started('echo private-mine > data/db; cat $MESOS_SANDBOX/data/db', {
    user: 'daemon',
    volume: 'mine',
  })
  const [output = ''] = filesIn('-type', 'f', '-path', `*/executors/${id}/runs/*/stdout`)
  assert.is(await said(`head -n 1 ${output}`, { user: 'daemon' }), 'private-mine')
  assert.is(
    await said('head -n 1 stdout.copy', { user: 'daemon', uris: [copyOf(output)] }),
    'private-mine',
  )
  assert.match(await failureOf(`cat ${output}`, { user: 'bin' }), /status 1/)
  assert.equal(readableBy(stranger), [])
  await stop(id)
})

function copyOf(path: string): string {
  const copy = join(cluster().directory, 'stdout.copy')
  symlinkSync(path, copy)
  return copy
}

asRoot(
  'a team has a user that programs can look up, with a home, and no privileges',
  slow,
  async () => {
    await setTeam('shop')
    await setTeam('lab')
    const who =
      'id -un; id -gn; [ "$HOME" = "$MESOS_SANDBOX" ] && echo > "$HOME/file" && echo > data/file'
    assert.is(await said(who, { role: 'shop', volume: 'plain' }), 'team-shop\nteam-shop')
    const container = inImage(dockerArchive({}))
    assert.is(await said(who, { role: 'shop', volume: 'image', container }), 'team-shop\nteam-shop')
    const rights = await said(statusOf('Umask|CapEff|CapBnd|NoNewPrivs'), { role: 'shop' })
    assert.is(rights, `0027 ${noCapabilities} ${noCapabilities} 1`)
    assert.match(
      await failureOf('true', { role: 'lab', user: 'team-shop' }),
      /only for tasks in the role shop/,
    )
  },
)

asRoot(
  'a custom executor of a team is confined like its tasks, and reaches its volume',
  slow,
  async () => {
    const command = `id -un > data/who; cat $MESOS_SANDBOX/data/who; ${statusOf('CapBnd|NoNewPrivs')}; echo private-custom > data/db`
    const id = await launch(command, { role: 'shop', volume: 'custom', isExecutor: true })
    await ended(id)
    assert.is(outputOf(id), `team-shop\n${noCapabilities} 1`, outputOf(id, 'stderr'))
    assert.equal(readableBy(stranger), [])
  },
)

asRoot("a team's task, its health check and its sessions see only their user", slow, async () => {
  const users = 'ps -eo user:20= | sort -u | xargs'
  assert.match(await said(users, { user: 'daemon' }), /root/, 'outside teams')
  await setTeam('lab', { users: ['daemon'] })
  // Only the team's own user has mounts that a check or a session joins.
  for (const [role, user] of [
    ['shop', 'team-shop'],
    ['lab', 'daemon'],
  ] as const) {
    const command = { value: `${users} > checked.new; mv checked.new checked` }
    const health_check = { type: 'COMMAND', command, delay_seconds: 0.2 } as const
    const waiting = 'until [ -e checked ]; do sleep 0.1; done'
    const id = await started(`${users}; ${waiting}; cat checked`, { role, user, health_check })
    assert.is(outputOf(id), `${user}\n${user}\nready`)
    const session = new Running(['task', 'exec', id, '--', 'sh', '-c', users], {
      MESETA_NATS_URL: cluster().natsUrl,
    })
    assert.is((await session.ended).stdout, `${user}\n`)
    await stop(id)
  }
  await setTeam('lab', { users: [] })
  const executor = await launch(users, { role: 'shop', isExecutor: true })
  await ended(executor)
  assert.is(outputOf(executor), 'team-shop')
})

asRoot("an image gives a team neither root nor the host's devices", slow, async () => {
  const layer = temporaryDirectory('layer')
  chmodSync(layer, 0o755)
  execFileSync('install', ['-m', '4755', '/bin/id', join(layer, 'setuid-id')])
  execFileSync('mknod', ['-m', '666', join(layer, 'null'), 'c', '1', '3'])
  execFileSync('mknod', ['-m', '666', join(layer, 'disk'), 'b', '240', '0'])
  const container = inImage(dockerArchive({}, layer))
  const command = '/setuid-id -un; ls -d /null /disk 2> /dev/null; true'
  assert.is(await said(command, { role: 'shop', container }), 'team-shop\n/null')
})

asRoot('links in a fetched archive do not lead root to files of the host', slow, async () => {
  const folder = temporaryDirectory('links')
  chmodSync(folder, 0o755)
  const file = join(folder, 'file')
  const empty = join(folder, 'empty')
  writeFileSync(file, '')
  mkdirSync(empty)
  const archiveWith = (name: string, target: string) => {
    symlinkSync(target, join(folder, name))
    execFileSync('tar', ['-cf', join(folder, `${name}.tar`), '-C', folder, name])
    return [join(folder, `${name}.tar`)]
  }
  const uris = archiveWith('stdout', file)
  for (const more of [{}, { container: inImage(dockerArchive({})) }])
    assert.match(await failureOf('true', { role: 'shop', uris, ...more }), /cannot open output/)
  assert.is(statSync(file).uid, 0)
  const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'SELF', path: 'own' } } as const
  const container = {
    type: 'MESOS' as const,
    volumes: [{ mode: 'RW' as const, container_path: '/mnt', source }],
  }
  assert.match(
    await failureOf('true', { role: 'shop', container, uris: archiveWith('own', empty) }),
    /own is a link/,
  )
})

asRoot("a team's own mounts over the host's programs and files give it nothing", slow, async () => {
  const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'SELF', path: 'own' } } as const
  const volumes = ['/usr/sbin', '/proc'].map((container_path) => ({
    mode: 'RW' as const,
    container_path,
    source,
  }))
  assert.is(
    await said('ls /usr/sbin /proc | grep -vc "^$\\|:"; id -un', {
      role: 'shop',
      container: { type: 'MESOS', volumes },
    }),
    '0\nteam-shop',
  )
})

asRoot('each setting of a team relaxes only its own part', slow, async () => {
  const added = { capabilities: ['NET_BIND_SERVICE' as const] }
  const wanted = {
    role: 'lab',
    container: { type: 'MESOS' as const, linux_info: { added_capabilities: added } },
  }
  assert.match(
    await failureOf('true', wanted),
    /meseta team set lab --capabilities NET_BIND_SERVICE/,
  )
  await setTeam('lab', added)
  const rights = statusOf('CapEff|CapBnd|NoNewPrivs')
  assert.is(await said(rights, wanted), '0000000000000400 0000000000000400 1')
  await setTeam('lab', { capabilities: [], new_privileges: true })
  assert.is(await said(rights, { role: 'lab' }), `${noCapabilities} ${noCapabilities} 0`)
  const limits = { mem: { value: 'Infinity' as const } }
  assert.match(
    await failureOf('true', { role: 'lab', limits }),
    /meseta team set lab --no-memory-limit/,
  )
  await setTeam('lab', { memory_limit: false })
  assert.is(await said(`${hog(0)}; echo held`, { role: 'lab', limits }), 'held')
})

function hog(seconds: number): string {
  return `perl -e 'my $x = "x" x $ARGV[0]; sleep ${seconds}' 100000000`
}

/** Prints how many of 100 processes it could start. If that is all, it waits to be killed. */
const forks = `perl -e 'my @all = map { my $pid = fork; if (defined $pid && !$pid) { sleep 600; exit } $pid // () } 1 .. 100; sleep 600 if @all == 100; print scalar @all; kill 9, @all'`

for (const [on, how] of [
  ['agent-1', 'with control groups'],
  ['agent-2', 'without control groups'],
] as const) {
  asRoot(`memory and processes are limited ${how}, also beside the task`, slow, async () => {
    await setTeam('shop', { processes: 30 })
    const wanted = { role: 'shop', on }
    assert.match(
      await failureOf(`(setsid ${hog(600)} &); sleep 600`, wanted),
      /Memory limit exceeded: limit 64 MB/,
    )
    const bomb = await launch(forks, wanted)
    const { message = '' } = await ended(bomb)
    assert.ok(
      Number(outputOf(bomb)) < 40 && (outputOf(bomb) !== '' || /Process limit/.test(message)),
      message,
    )

    if (on === 'agent-2')
      assert.is(await said("bash -c 'ulimit -u'", wanted), '480', 'room for later tasks')

    const session = await started('true', wanted)
    const nested = await started('true', wanted)
    await cluster().kill(on)
    await cluster().start(on)
    await cluster().agentsActive(2)
    const { get_agents } = await cluster().client.master(GetAgents)
    const agent =
      get_agents.agents.find(({ agent_info }) => agent_info.hostname === on)?.agent_info.id
        ?.value ?? ''
    // The master may not have noticed the kill, and an agent listens only once it has registered.
    await until(() => cluster().client.agent(agent, GetHealth), { what: `${on} to answer` })
    const exec = (command: string) =>
      new Running(['task', 'exec', session, '--', 'sh', '-c', command], {
        MESETA_NATS_URL: cluster().natsUrl,
      }).ended
    const { stdout, stderr } = await exec(`id -un; ${statusOf('CapBnd|NoNewPrivs')}`)
    assert.is(
      stdout,
      `team-shop\n${noCapabilities} 1\n`,
      `${stderr}${statuses.get(session)?.message}`,
    )
    await exec(hog(600))
    assert.match((await ended(session)).message ?? '', /Memory limit exceeded/)

    const parent = statuses.get(nested)?.container_status?.container_id ?? { value: '' }
    const nest = (value: string, command: string) =>
      cluster().client.agent(agent, LaunchNestedContainer, {
        launch_nested_container: { container_id: { value, parent }, command: { value: command } },
      })
    await nest('who', '[ "$(id -un)" = team-shop ] && echo > "$HOME/file"')
    const wait_nested_container = { container_id: { value: 'who', parent }, wait_ms: 20_000 }
    const answer = await cluster().client.agent(agent, WaitNestedContainer, {
      wait_nested_container,
    })
    assert.is(answer.wait_nested_container.exit_status, 0)
    await nest('hog', hog(600))
    assert.match((await ended(nested)).message ?? '', /Memory limit exceeded/)
  })
}

test.after(async () => {
  await connected?.close()
})

test.run()
