/** What the tasks of a team are refused, and which users a launch may have. */

import { teamSettingsOf, teamUserProblem } from '../../../actors/agent/tasks/teams.ts'
import type { TeamSettings } from '../../../actors/containers/config.ts'
import { mappedPortProblem } from '../../../actors/containers/confinement.ts'
import type { HostSupport } from '../../../actors/containers/host/support.ts'
import type { PrivilegesConfig } from '../../../actors/containers/isolators/privileges.ts'
import { targetOf } from '../../../actors/containers/isolators/volumes.ts'
import { planOf } from '../../../actors/containers/pipeline.ts'
import { isolatorConfig } from '../../../actors/containers/plan.ts'
import { runsAs, teamConfigOf } from '../../../actors/containers/user.ts'
import type { Team } from '../../../protocol/access/teams.ts'
import type { ContainerInfo, Resource, TaskInfo } from '../../../protocol/v1/index.ts'
import { allCapabilities, boundingCapabilities } from '../../../src/containers/images/index.ts'
import type { Host } from '../../../src/runtime/index.ts'
import { noAcls } from '../../../src/security/acl/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('confinement')

const shop: Team = {
  name: 'shop',
  user: { name: 'team-shop', uid: 1_900_000_001 },
  own_user: true,
  users: [],
  new_privileges: false,
  capabilities: [],
  memory_limit: true,
  processes: 100,
  hosts: [],
}
const ofTeam = (changes: Partial<Team> = {}): TeamSettings => ({
  isInTeam: true,
  team: { ...shop, ...changes },
  users: [shop.user],
})
const ofFile: TeamSettings = { isInTeam: true, users: [] }
const framework = { name: 'f', user: 'root' }
const mesos = { image: { type: 'DOCKER', docker: { name: '/image.tar' } } } as const
const memory: Resource = { name: 'mem', type: 'SCALAR', scalar: { value: 64 } }
const noGroups = { mem: 'no control groups', pids: 'no control groups' }

interface Given extends Pick<TaskInfo, 'limits'> {
  readonly user?: string
  readonly container?: Partial<ContainerInfo>
  readonly missing?: HostSupport['missing']
  readonly agent?: Partial<HostSupport['rights']>
}

/** The rights of a task, or why it is refused. */
function rightsOf(
  teams: TeamSettings,
  { user = 'team-shop', limits, missing, agent, ...given }: Given = {},
) {
  const command = { user }
  const container = { type: 'MESOS' as const, ...given.container }
  const own = teamConfigOf({ command, container, framework, switchUser: true, teams })
  const rights = {
    noNewPrivileges: false,
    profiles: '/p',
    profile: '',
    isRoot: true,
    limitsMax: { memlock: 65_536 },
    ...agent,
  }
  const rest = { images: { store: '/images' }, disk: {}, gpus: { cards: [] }, networks: {} }
  const support = {
    missing: { ...noGroups, ...missing },
    rights,
    ...rest,
  } as unknown as HostSupport
  const plan = planOf({ command, container, resources: [memory], limits, ...own }, support, {
    sandbox: '/s',
    control: '/s',
  })
  return plan.ok ? isolatorConfig<PrivilegesConfig>(plan.value, 'rights')?.rights : plan.error
}

const none = { capabilities: { bounding: [], effective: [] }, noNewPrivileges: true }

test('a team from a file gains nothing, unless its task runs as root', () => {
  assert.equal(rightsOf(ofFile, { user: 'shop' }), none)
  assert.is(rightsOf(ofFile, { user: 'root' }), undefined)
  const container = { mesos, linux_info: boundingCapabilities(true, ['SYS_ADMIN']) }
  assert.match(
    String(rightsOf(ofFile, { user: 'shop', container })),
    /SYS_ADMIN only if they run as root/,
  )
})

test('what Mesos accepts is planned, unless the rules of a team forbid it', () => {
  const port_mappings = [{ host_port: 31_000, container_port: 8888 }]
  const rlimits = [0, 1].map((soft) => ({ type: 'RLMT_CORE' as const, soft, hard: 1 }))
  const volumes = [{ mode: 'RW' as const, container_path: '/var/lib/db', host_path: 'data' }]
  const accepted: Partial<ContainerInfo>[] = [
    {
      network_infos: [{ port_mappings, groups: ['a'], ip_addresses: [{ ip_address: '10.0.0.1' }] }],
    },
    { hostname: 'web' },
    { rlimit_info: { rlimits } },
    { volumes },
  ]
  const outside = { isInTeam: false, users: [] }
  for (const container of accepted)
    assert.not.type(rightsOf(outside, { container }), 'string', JSON.stringify(container))
  const onHost = { network_infos: [{ name: 'host', port_mappings }] }
  assert.match(String(rightsOf(outside, { container: onHost })), /need a network of the task/)
  const unnamed = { type: 'MESOS' as const, network_infos: [{ port_mappings }] }
  assert.match(mappedPortProblem(unnamed, []) ?? '', /31000 is not among the ports/)
})

test("a volume's path may end with a slash", () => {
  const target = (container_path: string) => targetOf({ mode: 'RW', container_path }, '/sandbox')
  assert.equal(target('./data/'), { ok: true, value: '/sandbox/data' })
  assert.not.ok(target('../').ok)
})

test("root in a team has only the team's capabilities", () => {
  const rights = rightsOf(ofTeam({ capabilities: ['SETUID'] }), { user: 'root' })
  assert.equal(rights, { capabilities: { bounding: ['SETUID'] }, noNewPrivileges: true })
})

test('a task has a capability of its team only if it asks for it', () => {
  const teams = ofTeam({ capabilities: ['NET_RAW', 'KILL'] })
  for (const image of [{}, { mesos }]) {
    const linux_info = boundingCapabilities('mesos' in image, ['NET_RAW'])
    const rights = rightsOf(teams, {
      container: { ...image, linux_info },
    }) as PrivilegesConfig['rights']
    assert.equal(rights.capabilities, { bounding: ['NET_RAW', 'KILL'], effective: ['NET_RAW'] })
  }
})

test('without an image, which keeps it from the disks, a team never has MKNOD', () => {
  const teams = ofTeam({ capabilities: ['MKNOD', 'KILL'] })
  const linux_info = boundingCapabilities(false, ['MKNOD'])
  assert.match(String(rightsOf(teams, { container: { linux_info } })), 'MKNOD only in an image')
  assert.equal(rightsOf(teams, { user: 'root' }).capabilities, { bounding: ['KILL'] })
})

const memlock = { rlimit_info: { rlimits: [{ type: 'RLMT_MEMLOCK' as const }] } }
const refusals: ReadonlyArray<readonly [string, Given, RegExp]> = [
  [
    'docker',
    { container: { type: 'DOCKER', docker: { image: 'x', privileged: true } } },
    /type DOCKER/,
  ],
  [
    'an effective capability',
    { container: { linux_info: { effective_capabilities: { capabilities: ['KILL'] } } } },
    /meseta team set shop --capabilities KILL/,
  ],
  [
    "the host's processes",
    { container: { mesos, linux_info: { share_pid_namespace: true } } },
    /cannot share/,
  ],
  [
    "the host's memory",
    { container: { mesos, linux_info: { ipc_mode: 'SHARE_PARENT' } } },
    /cannot share/,
  ],
  [
    'all system calls',
    {
      container: { mesos, linux_info: { seccomp: { unconfined: true } } },
      agent: { profile: 'p.json' },
    },
    /no seccomp filter.* --no-seccomp/,
  ],
  [
    'another profile of the agent',
    { container: { mesos, linux_info: { seccomp: { profile_name: 'lax.json' } } } },
    /profile seccomp.json, not lax.json; .* --no-seccomp/,
  ],
  [
    'a profile of its own',
    { container: { mesos, linux_info: { seccomp: { profile: '{}' } } } },
    /profile of its own.* --no-seccomp/,
  ],
  [
    'a higher rlimit',
    { container: memlock },
    /memlock above the agent's 65536; .* --capabilities SYS_RESOURCE/,
  ],
  [
    'more memory than it requests',
    { limits: { mem: { value: 65 } } },
    /here 64 MB: .* --no-memory-limit/,
  ],
  ['more processes', { limits: { pids: { value: 'Infinity' } } }, /100 processes .* --processes/],
  [
    'a host that can neither limit nor measure',
    { agent: { limitsMax: {} } },
    /--no-memory-limit --processes none/,
  ],
]
for (const [what, given, message] of refusals)
  test(`a team is refused ${what}`, () => assert.match(String(rightsOf(ofTeam(), given)), message))

test('an agent that cannot drop capabilities runs the tasks that can never have any', () => {
  const missing = { capabilities: 'it does not run as root', mounts: 'it does not run as root' }
  assert.equal(rightsOf(ofTeam(), { missing }), { noNewPrivileges: true, umask: 0o027 })
  assert.match(String(rightsOf(ofTeam(), { missing, user: 'root' })), /need limits/)
})

test('a team maps only ports of its task', () => {
  const container = {
    type: 'MESOS' as const,
    network_infos: [{ port_mappings: [{ host_port: 22, container_port: 22 }] }],
  }
  const ports = (begin: number): Resource[] => [
    { name: 'ports', type: 'RANGES', ranges: { range: [{ begin, end: 99 }] } },
  ]
  assert.is(mappedPortProblem(container, ports(22)), undefined)
  assert.match(mappedPortProblem(container, ports(23)) ?? '', /host port 22/)
})

test('an agent that is not root says how a team can do without its user', async () => {
  const host = { user: async () => ({ name: 'agent', uid: 1000 }) } as unknown as Host
  const user = await runsAs(
    { command: { user: 'team-shop' }, framework, switchUser: true, teams: ofTeam() },
    host,
  )
  assert.match(
    user.ok ? '' : user.error,
    /runs as agent, not as root; .*meseta team set shop --no-own-user/,
  )
})

test("a team's user is for its role, the roles below it, and admins", () => {
  const acls = {
    ...noAcls,
    teamRoles: new Map([
      ['shop', shop],
      ['shop/dev', { ...shop, name: 'shop/dev', user: { name: 'team-shop-dev', uid: 7 } }],
      ['lab', undefined],
    ]),
  }
  const mayUse = (role: string, principal?: string) => {
    const task = {
      command: { user: 'team-shop' },
      resources: [{ ...memory, allocation_info: { role } }],
    } as TaskInfo
    const settings = teamSettingsOf(acls, {
      framework_info: { ...framework, ...(principal && { principal }) },
      tasks: [task],
    })
    return teamUserProblem(acls, settings, 'team-shop') === undefined
  }
  assert.equal([mayUse('shop', 'ann'), mayUse('shop/web', 'ann'), mayUse('*')], [true, true, true])
  assert.equal([mayUse('lab'), mayUse('*', 'spark')], [false, false])
  // In a team below it, only services and jobs keep it.
  assert.equal([mayUse('shop/dev'), mayUse('shop/dev', 'spark')], [true, false])
})

const inImage = (linux_info: ContainerInfo['linux_info']): Given => ({
  container: { mesos, ...(linux_info && { linux_info }) },
})
const sysctl = (key: string) => ({ sysctls: [{ key, value: '1' }] })

test('an option of a container needs the capability that could do the same, also when nested', () => {
  const cases = [
    [sysctl('net.core.somaxconn'), 'NET_ADMIN'],
    [sysctl('kernel.shmmax'), 'SYS_RESOURCE'],
    [{ group_add: ['0'] }, 'SETGID'],
    [{ privileged: true }, 'ALL'],
  ] satisfies Array<[ContainerInfo['linux_info'], string]>
  for (const [option, needed] of cases) {
    const given = inImage(option)
    const nested = { ...ofTeam(), within: { sandbox: '/t', control: '/t' } }
    for (const teams of [ofTeam(), nested])
      assert.match(String(rightsOf(teams, given)), `team set shop --capabilities ${needed}"`)
    assert.match(String(rightsOf(ofFile, { ...given, user: 'shop' })), 'only if they run as root')
    const capabilities = needed === 'ALL' ? [...allCapabilities] : [needed]
    assert.type(rightsOf(ofTeam({ capabilities }), given), 'object')
  }
  const harmless = { read_only: true, init_process: true, tmpfs: [{ path: '/tmp' }] }
  const openPorts = sysctl('net.ipv4.ip_unprivileged_port_start')
  assert.equal(rightsOf(ofTeam(), inImage({ ...harmless, ...openPorts })), none)
})

test("a team's file systems in memory are no larger than its memory", () => {
  const tmpfs = (size: string) => ({ tmpfs: [{ path: '/a', options: [`size=${size}`] }] })
  for (const option of [tmpfs('65m'), tmpfs('0'), tmpfs('1%'), { shm_size: 65 }, { shm_size: 0 }]) {
    assert.match(String(rightsOf(ofTeam(), inImage(option))), 'team set shop --no-memory-limit')
    assert.equal(rightsOf(ofTeam({ memory_limit: false }), inImage(option)), none)
  }
  assert.equal(rightsOf(ofTeam(), inImage({ ...tmpfs('64m'), shm_size: 64 })), none)
})

test('privileged does not lead around the capabilities that an agent gives', () => {
  const given = { ...inImage({ privileged: true }), user: 'root', agent: { bounding: ['KILL'] } }
  assert.match(String(rightsOf(ofFile, given)), 'this agent does not give tasks the capability')
})

test('an agent checks the options that a framework sends', () => {
  const refusal = (given: Given) => String(rightsOf(ofFile, { ...given, user: 'root' }))
  const cases = [
    [{ tmpfs: [{ path: '/a', options: ['size=1m,rbind'] }] }, 'not one of a tmpfs'],
    [{ tmpfs: [{ path: '/a/../proc' }] }, 'must be an absolute path'],
    [sysctl('kernel.core_pattern'), 'set it on the host'],
    [{ devices: [{ host_path: '/dev/shm/link' }] }, 'needs a path in /dev'],
    [{ group_add: ['a:b'] }, 'not the name or number of a group'],
  ] satisfies Array<[ContainerInfo['linux_info'], string]>
  for (const [option, problem] of cases) assert.match(refusal(inImage(option)), problem)
  assert.match(refusal({ container: { linux_info: { read_only: true } } }), 'without an image')
  const missing = { init: 'it needs tini' }
  assert.match(refusal({ ...inImage({ init_process: true }), missing }), 'it needs tini')
})

test('an agent without SYS_RESOURCE says that it cannot raise a limit', () => {
  const container = { rlimit_info: { rlimits: [{ type: 'RLMT_MEMLOCK' as const }] } }
  const asking = (held: string[]) => rightsOf(ofFile, { user: 'root', container, agent: { held } })
  assert.match(String(asking([])), /memlock to unlimited.*at most 65536.*LimitMEMLOCK=/)
  assert.equal(asking(['SYS_RESOURCE']), { limits: { memlock: {} } })
})

test.run()
