/** Each field of a task is free for a team or needs a permission, and the permissions are enforced. */
import type { HostSupport } from '../../../actors/containers/host/support.ts'
import { mappedPortProblem, teamConfigOf } from '../../../actors/containers/index.ts'
import { containerProblem } from '../../../actors/containers/pipeline.ts'
import { permissionsForTask } from '../../../actors/master/access/permissions.ts'
import { needsOfCall } from '../../../actors/scheduler/api/needs.ts'
import { lacksOfSettings } from '../../../actors/scheduler/api/team-documents.ts'
import { TaskInfo } from '../../../protocol/v1/task.ts'
import { volumeOfFiles } from '../../../protocol/work/task-files.ts'
import { allCapabilities } from '../../../src/containers/images/index.ts'
import { newTeam } from '../../../src/registry/teams.ts'
import { free, Guard } from '../../../src/security/acl/classification.ts'
import { aclsOfPolicy, mayDo } from '../../../src/security/acl/index.ts'
import { taskInfoFields } from '../../../src/security/acl/team-fields.ts'
import { job, service } from '../../../src/workloads/spec.ts'
import { jobFieldsOfTeams, serviceFieldsOfTeams } from '../../../src/workloads/team-fields.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('fields of teams')

const isTable = (entry) => entry !== undefined && entry !== free && !(entry instanceof Guard)

/** The fields on which a schema and its classification disagree. */
function mismatches(schema, entry, path = '') {
  if (entry instanceof Guard) return []
  const { properties } = schema.items ?? schema.additionalProperties ?? schema
  if (properties === undefined) return entry === free ? [] : [path]
  if (!isTable(entry)) return [path]
  return Object.keys({ ...properties, ...entry }).flatMap((name) =>
    name in properties
      ? mismatches(properties[name], entry[name], `${path}.${name}`)
      : `${path}.${name}`,
  )
}

test('every field of a TaskInfo and its ContainerInfo is classified', () => {
  assert.equal(mismatches(TaskInfo, taskInfoFields), [])
})

test('a new field is noticed, also deep inside one that is free', () => {
  const schema = JSON.parse(JSON.stringify(TaskInfo))
  schema.properties.container.properties.linux_info.properties.host_users = { type: 'boolean' }
  schema.properties.name = { properties: { alias: { type: 'string' } } }
  assert.equal(mismatches(schema, taskInfoFields), ['.name', '.container.linux_info.host_users'])
})

const nested = (path, value) => path.reduceRight((inner, name) => ({ [name]: inner }), value)
const maps = ['init', 'sidecar', 'ports', 'files']

/** A parser names its fields when it meets one that resembles none of them. */
function parsedFields(parser, path) {
  const { error } = parser.read(nested(path, { qqqqqqqqqqqqqqqq: 1 }))
  const found = error.find((each) => each.path.at(-1) === 'qqqqqqqqqqqqqqqq')
  return found.problem.split('known fields are ')[1].split(', ').sort()
}

function checkTable(parser, table, path = []) {
  assert.equal(Object.keys(table).sort(), parsedFields(parser, path), `fields of ${path.join('.')}`)
  for (const [name, entry] of Object.entries(table))
    if (isTable(entry))
      checkTable(parser, entry, [...path, name, ...(maps.includes(name) ? ['a'] : [])])
}

test('every field of a service and of a job is classified', () => {
  checkTable(service, serviceFieldsOfTeams)
  checkTable(job, jobFieldsOfTeams)
})

/** The paths of the guarded fields, with their permissions. */
function guardsIn(table, prefix = '') {
  return Object.entries(table).flatMap(([name, entry]) => {
    if (entry instanceof Guard) return [[prefix + name, entry.needs]]
    return entry === free ? [] : guardsIn(entry, `${prefix}${name}.`)
  })
}

const anyPath = { principals: { values: ['ann'] }, paths: { type: 'ANY' } }
const grants = {
  '--users': { settings: { users: ['root'] } },
  '--capabilities': { settings: { capabilities: [...allCapabilities] } },
  '--no-seccomp': { settings: { seccomp: false } },
  '--no-memory-limit': { settings: { memory_limit: false } },
  mount_host_paths: { rules: { mount_host_paths: [anyPath] } },
}

function shopWith(permissions) {
  const all = permissions.map((name) => grants[name])
  const team = Object.assign(newTeam('shop'), ...all.map(({ settings }) => settings))
  const document = Object.assign({}, ...all.map(({ rules }) => rules))
  const members = [{ name: 'ann', teams: ['shop'] }]
  const acls = aclsOfPolicy({ teams: [team], members, acls: { document } }).value
  const may = (permission) =>
    mayDo({ acls, authenticate: true }, { principal: 'ann', kind: 'operator' }, permission)
  return { team, acls, may }
}

const support = {
  missing: {},
  rights: { profiles: '/p', profile: '', isRoot: true, limitsMax: { memlock: 65_536 } },
  images: { store: '/images' },
  disk: {},
  gpus: { cards: [] },
  networks: {},
} as unknown as HostSupport
const inImage = { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: '/a.tar' } } } }

/** Whether the master and the agent both accept a task of Ann's framework. */
function launches({ command = {}, container: given, limits }, permissions) {
  const { team, may } = shopWith(permissions)
  const framework = { name: 'f', user: 'team-shop', principal: 'ann' }
  const container = { ...inImage, ...given }
  const teams = { isInTeam: true, team, users: [team.user] }
  const ofTeam = teamConfigOf({ command, container, framework, switchUser: true, teams })
  const resources = [{ name: 'mem', type: 'SCALAR', scalar: { value: 64 } }]
  return (
    permissionsForTask({ info: framework }, { command, container }).every(may) &&
    mappedPortProblem(container, resources) === undefined &&
    containerProblem({ command, container, resources, limits, ...ofTeam }, support) === undefined
  )
}

/** Refused with all other permissions, and accepted with all. */
function checkGuard(path, permission, isAccepted) {
  const all = Object.keys(grants)
  // Root controls the host, so it may also mount its paths.
  const implying = permission === 'mount_host_paths' ? [permission, '--users'] : [permission]
  assert.not.ok(isAccepted(all.filter((each) => !implying.includes(each))), `${path} without it`)
  assert.is(isAccepted(all), permission !== 'never', `${path} with ${permission}`)
}

const capability = { capabilities: ['SYS_ADMIN'] }
const volume = (fields) => ({ volumes: [{ mode: 'RO', container_path: '/a', ...fields }] })
const imageWith = (docker) => ({ type: 'DOCKER', docker: { name: '/a.tar', ...docker } })
const images = {
  appc: { type: 'APPC', appc: { name: 'a' } },
  'docker.credential': imageWith({ credential: { principal: 'a' } }),
}
const options = {
  privileged: true,
  capability_info: capability,
  bounding_capabilities: capability,
  effective_capabilities: capability,
  added_capabilities: capability,
  sysctls: [{ key: 'kernel.shmmax', value: '1' }],
  group_add: ['0'],
  tmpfs: [{ path: '/a', options: ['size=1g'] }],
  shm_size: 1024,
  seccomp: { unconfined: true },
  devices: [{ host_path: '/dev/fuse' }],
  share_pid_namespace: true,
  ipc_mode: 'SHARE_PARENT',
}
const containers = Object.fromEntries([
  ...Object.entries(options).map(([name, value]) => [
    `linux_info.${name}`,
    { linux_info: { [name]: value } },
  ]),
  ...Object.entries(images).flatMap(([name, image]) => [
    [`mesos.image.${name}`, { mesos: { image } }],
    [`volumes.image.${name}`, volume({ image })],
  ]),
  ['type', { type: 'DOCKER' }],
  ['docker', { type: 'DOCKER', docker: { image: 'a' } }],
  ['volumes.host_path', volume({ host_path: '/etc' })],
  ['volumes.source.host_path', volume({ source: { host_path: { path: '/etc' } } })],
  ['volumes.source.csi_volume', volume({ source: { csi_volume: { plugin_name: 'a' } } })],
  ['rlimit_info', { rlimit_info: { rlimits: [{ type: 'RLMT_MEMLOCK' }] } }],
  ['image_user', { image_user: true }],
])
const tasks = {
  limits: { limits: { mem: { value: 65 } } },
  'command.user': { command: { user: 'root' } },
  ...Object.fromEntries(
    Object.entries(containers).map(([path, container]) => [`container.${path}`, { container }]),
  ),
}

/** Offers and routes depend on the rest of the cluster: test/actors has their tests. */
const isOfSettings = ([, permission]) => permission !== 'offer' && permission !== '--hosts'

test('a framework of a team gets each guarded field only with its permission', () => {
  assert.ok(launches({}, []))
  for (const [path, permission] of guardsIn(taskInfoFields).filter(isOfSettings)) {
    const task = tasks[path.replace(/^executor\./, '')]
    assert.ok(task, `${path} needs an example in this test`)
    checkGuard(path, permission, (permissions) => launches(task, permissions))
  }
})

/** Whether the scheduler accepts Ann's service. */
function applies(fields, permissions) {
  const { acls, may } = shopWith(permissions)
  const read = service.read({ image: 'docker://a', user: 'team-shop', ...fields })
  assert.ok(read.ok, JSON.stringify(read.error))
  const call = {
    type: 'APPLY_WORK',
    apply_work: { work: { service: { 'shop/a': read.value }, job: {} } },
  }
  const none = new Map()
  const state = { workloads: none, retainedVolumes: none, namedStorage: none, roles: { main: '*' } }
  const caller = { principal: 'ann', acls, defaultUser: 'root', defaultRole: '*' }
  const needed = needsOfCall(state, undefined, caller, call).flatMap(([, each]) => each)
  return (
    needed.every(([permission]) => may(permission)) && lacksOfSettings(call, acls, '*').length === 0
  )
}

const documents = {
  user: 'root',
  image_user: true,
  volumes: ['/etc:/a:ro'],
  devices: ['/dev/fuse'],
  privileged: true,
  sysctls: { 'kernel.shmmax': '1' },
  group_add: ['0'],
  tmpfs: ['/a:size=1g'],
  shm_size: '1GB',
  seccomp: 'unconfined',
  ulimits: { memlock: -1 },
  cap_add: ['SYS_ADMIN'],
  limits: { mem: '1GB' },
}

test('a document of a team gets each guarded field only with its permission, in each of its tasks', () => {
  assert.ok(applies({}, []))
  for (const [path, permission] of guardsIn(serviceFieldsOfTeams).filter(isOfSettings)) {
    const [name, kind] = path.split('.').reverse()
    assert.ok(name in documents, `${path} needs an example in this test`)
    const field = { [name]: documents[name] }
    const part = { image: 'docker://a', user: 'team-shop', ...field }
    const fields = kind === undefined ? field : { [kind]: { a: part } }
    assert.not.ok(applies(fields, []), `${path} by default`)
    checkGuard(path, permission, (permissions) => applies(fields, permissions))
  }
})

test('a document of a team names a seccomp profile only if the team may choose one', () => {
  assert.ok(applies({ seccomp: 'default' }, []))
  assert.not.ok(applies({ seccomp: 'strict.json' }, []))
  assert.ok(applies({ seccomp: 'strict.json' }, ['--no-seccomp']))
})

test('a document without an image is refused MKNOD, as its task would be', () => {
  const { acls, team } = shopWith([])
  team.capabilities.push('MKNOD')
  const lacks = (fields) => {
    const work = {
      service: { 'shop/a': service.read({ cap_add: ['MKNOD'], ...fields }).value },
      job: {},
    }
    return lacksOfSettings({ type: 'APPLY_WORK', apply_work: { work } }, acls, '*')
  }
  assert.equal(lacks({ image: 'docker://a' }), [])
  assert.match(lacks({ command: 'true' })[0].line, 'only in an image')
})

test('a team gets its sent files, but no volume of another driver', () => {
  assert.ok(launches({ container: { volumes: [volumeOfFiles('/a', { content: 'text' })] } }, []))
  const source = { type: 'DOCKER_VOLUME', docker_volume: { driver: 'local', name: 'a' } }
  assert.not.ok(launches({ container: volume({ source }) }, Object.keys(grants)))
})

test("a team may read the host's time zone, and nothing else of the host", () => {
  const mounts = (host_path, mode) => [
    applies({ volumes: [`${host_path}:/a:${mode.toLowerCase()}`] }, []),
    launches({ container: volume({ host_path, mode }) }, []),
  ]
  for (const path of ['/etc/localtime', '/etc/timezone']) {
    assert.equal(mounts(path, 'RO'), [true, true])
    assert.equal(mounts(path, 'RW'), [false, false])
  }
  assert.equal(mounts('/etc/localtime/../shadow', 'RO'), [false, false])
})

test.run()
