/**
 * Documents with the largest legal value of every field. A field without a limit of its own can fill
 * a whole document, so each such field has a document to itself.
 */
import { stream } from '../../../src/adapters/index.ts'
import type { Field } from '../../../src/workloads/fields.ts'
import { isTable } from '../../../src/workloads/literal.ts'
import { RULES_MAX } from '../../../src/workloads/traffic.ts'
import { pick } from '../chance.ts'

type Document = Record<string, unknown>

/** Most of what a document and a message can hold. */
const FULL_BYTES = 950_000
/** A full document takes seconds, so the seed chooses one of each kind, and `npm run fuzz` reaches them all. */
const SMALL_BYTES = 2000
const MOST = Number.MAX_SAFE_INTEGER
export const FOREVER = `${292 * 365}d`
const HUGE = '1000000TB'

/** Small enough to start anywhere. */
export const tiny = { command: 'sleep infinity', user: 'nobody', cpus: 0.01, mem: 1 }
const image = { image: 'docker://example.com/app' }

/** As many as fit. */
function many<T>(bytes: number, item: (id: string) => T): T[] {
  const count = Math.floor(bytes / (JSON.stringify(item('x10000')).length + 1))
  return Array.from({ length: count }, (_, index) => item(`x${index.toString(36)}`))
}

const manyOf = (bytes: number, value: unknown, prefix = '') =>
  Object.fromEntries(many(bytes, (id) => [prefix + id, value]))

const longNames = (count, length) =>
  Array.from({ length: count }, (_, index) => String(index).padStart(length, 'n'))
const long = (bytes: number) => 'x'.repeat(bytes)

/** A full table of these has nearly as many instructions as it may. */
const PATTERN = 'x{0,24}'
const rules = (value: unknown) =>
  Object.fromEntries(Array.from({ length: RULES_MAX }, (_, index) => [`r${index}`, value]))

const health = {
  interval: 0,
  start_interval: 0,
  timeout: FOREVER,
  grace: FOREVER,
  failures: 2 ** 32 - 1,
}

/** Fields of the main task that init tasks and sidecars have too. */
const ofTasks = (bytes: number): Document[] => [
  { command: `sleep infinity ${long(bytes)}` },
  { command: ['sleep'], args: ['infinity', long(bytes)] },
  { image: `docker://example.com/${'x'.repeat(200)}`, image_user: true },
  { volumes: many(bytes, (id) => `/${id}:${id}`) },
  { fetch: many(bytes, (id) => `/${id}`) },
  { inputs: manyOf(bytes, 'https://example.com/a') },
  {
    cpus: 1e9,
    mem: HUGE,
    disk: HUGE,
    limits: { cpus: 'none', mem: 'none', disk: HUGE, pids: 'none' },
  },
  { env: manyOf(bytes, ''), port_variables: true, output_max: 'none', stop_signal: 'SIGCONT' },
  { secrets: manyOf(bytes, 'large') },
  { files: manyOf(bytes, { content: '', substitute: true, executable: true }) },
  { user: long(bytes) },
  { workdir: `/${long(bytes)}` },
  { cap_add: 'ALL', cap_drop: 'ALL', ulimits: { nofile: '-1' }, no_new_privileges: true },
  { ...image, tmpfs: manyOf(bytes, '', '/'), read_only: true, shm_size: HUGE, init_process: true },
  {
    ...image,
    seccomp: JSON.stringify({
      defaultAction: 'SCMP_ACT_ALLOW',
      syscalls: [{ names: many(bytes / 2, (id) => id), action: 'SCMP_ACT_ERRNO' }],
    }),
  },
  { ...image, sysctls: { 'kernel.shmmax': String(MOST) }, privileged: true },
  { ...image, devices: many(bytes, (id) => `/dev/${id}`) },
  { ...image, group_add: many(bytes, (id) => id) },
]

const parts = (fields: Document) =>
  Object.fromEntries(
    Array.from({ length: 8 }, (_, index) => [`${fields.key}${index}`, fields.part]),
  )
const named = { data: { name: 'n'.repeat(100), size: HUGE, read_only: true, subpath: 'a' } }
const part = { ...tiny, ...image, shared: '/shared', storage: named }

const ofBoth = (bytes: number): Document[] => [
  ...ofTasks(bytes),
  {
    command: undefined,
    module: 'a.mjs',
    hang_timeout: FOREVER,
    files: { 'a.mjs': { content: long(bytes) } },
  },
  { command: undefined, module: 'a.mjs', module_include: ['a'] },
  { gpus: 1000, login: ['actors', 'framework'], class: 'preferred', kill_grace: FOREVER },
  { ports: many(bytes, (id) => id).slice(0, 30_000), private_ports: false },
  { ports: manyOf(bytes, { host: 31_000, service: 65_535, protocol: 'udp', private: true }) },
  {
    ...image,
    net: 'bridge',
    all_ports: true,
    hostname: 'h'.repeat(64),
    domainname: 'd'.repeat(253),
  },
  { ...image, extra_hosts: manyOf(bytes, '10.0.0.1') },
  { ...image, dns: many(bytes, () => '10.0.0.1') },
  { ...image, dns_search: many(bytes, (id) => id) },
  { ports: ['p'], health: { ...health, http: `/${long(bytes)}`, port: 'p' } },
  { ports: ['p'], health: { ...health, tcp: 'p' } },
  { health: { ...health, command: `sleep infinity ${long(bytes)}` } },
  { labels: manyOf(bytes, '') },
  { description: long(bytes) },
  {
    net: 'bridge',
    labels: { 'com.docker.compose.project': 'p' },
    project_networks: { own: longNames(32, 128), shared: longNames(32, 128), internal: true },
  },
  { ...image, pull_policy: 'every_999999999w' },
  { place: { on: rules(PATTERN), not_on: rules(PATTERN), max_per: rules(MOST), spread: 'host' } },
  { place: { same_host: 'h'.repeat(100), sticky: false }, storage: named },
  {
    ...image,
    shared: '/shared',
    init: parts({ key: 'i', part: { ...part, after_main: true } }),
    sidecar: parts({
      key: 's',
      part: { ...part, before_init: true, restart: 'always', health: { command: 'true' } },
    }),
  },
]

const ports = { ports: ['p'] }
const route = { port: 'p', sticky: true, drain: FOREVER, protocol: 'h2c' }
const times = { down_after: FOREVER, give_back_after: FOREVER, interval: 1, timeout: '24h' }

const ofServices = (bytes: number): Document[] => [
  { count: 10_000, storage: HUGE, restart: 'on-failure', restart_max: Number.MAX_SAFE_INTEGER },
  { mode: 'global' },
  {
    command: undefined,
    module: 'a.mjs',
    files: { 'a.mjs': { content: '' } },
    count: 7,
    state_replicas: 7,
    hang_timeout: FOREVER,
    storage: 1,
  },
  { aliases: many(bytes, (id) => id) },
  { ports: ['p'], reachable_from: longNames(100, 32).map((each) => Array(4).fill(each).join('/')) },
  { aliases: many(bytes, (id) => [id, ...Array(3).fill('a'.repeat(63))].join('.')) },
  {
    storage: 1,
    backup: { data: 'dump', stop: false, dump: long(bytes), restore: 'true', empty: true },
  },
  { after: many(bytes, (id) => id) },
  { cpus: 1e9, scale: { min: 10_000, max: 10_000, target: { cpu: 100, mem: 100 } } },
  {
    cpus: 1e9,
    scale: { max: 10_000, demand: long(bytes), retire: 'true', run_in: 'other', ...times },
  },
  { ...ports, route: { ...route, hosts: many(bytes, (id) => id), cert_resolver: 'acme' } },
  { ...ports, route: { hosts: 'lab.example', path: `/${long(bytes)}`, tls: 'large' } },
  { ...ports, route: { kind: 'http', listen: 65_535, address: many(bytes, () => '10.0.0.1') } },
  { ...ports, route: { listen: 65_534, header: rules(PATTERN) } },
  {
    ...ports,
    routes: Array.from({ length: Math.floor(bytes / 190) }, (_, index) => `r${index}.example`),
  },
  {
    update: {
      canary: MOST,
      traffic: 100,
      surge: MOST,
      min_available: MOST,
      failures: MOST,
      healthy_after: FOREVER,
      deadline: FOREVER,
      on_failure: 'pause',
    },
  },
]

const ofJobs = (bytes: number): Document[] => [
  { cpus: 1e9, count: 100_000, parallelism: MOST, retries: 100, keep: 1000, time_limit: FOREVER },
  { count: 10_000, together: true },
  { backup: { data: 'none' } },
  { count: 100_000, each: `meseta:${'0'.repeat(64)}/list` },
  {
    cpus: 1e9,
    schedule: '* * * * *',
    zone: 'Pacific/Kiritimati',
    overlap: 'allow',
    concurrency: 1000,
    start_within: FOREVER,
  },
  { after: many(bytes, (job) => ({ job, on: 'success' })) },
  { task_time_limit: '3650d', warn_signal: 'SIGUSR1', warn_before: '3649d' },
  { headroom: { cpus: 1e9, mem: HUGE, gpus: 1000, count: MOST } },
]

function documentsOf(bytes: number): Record<'service' | 'job', Document[]> {
  const both = ofBoth(bytes)
  const whole = (own: Document[]) => [...both, ...own].map((fields) => ({ ...tiny, ...fields }))
  return { service: whole(ofServices(bytes)), job: whole(ofJobs(bytes)) }
}

export function greedyDocuments(seed: number): ReturnType<typeof documentsOf> {
  const all = documentsOf(SMALL_BYTES)
  const full = documentsOf(FULL_BYTES)
  const random = stream(String(seed), 'greedy')
  for (const kind of ['service', 'job'] as const) {
    const isGrowing = (at: number) => JSON.stringify(all[kind][at]).length > SMALL_BYTES / 2
    const at = pick(random, [...all[kind].keys()].filter(isGrowing))
    all[kind][at] = full[kind][at] as Document
  }
  return all
}

/** Their fields are among those of the main task and of `route`, or stand with them above. */
const repeating = ['init', 'sidecar', 'routes']

/** The paths of the fields that none of the values has. */
export function missingFields(
  { fields = {} }: Field<unknown>,
  values: readonly unknown[],
): string[] {
  return Object.entries(fields).flatMap(([name, field]) => {
    const given = values.flat().flatMap((value) => (isTable(value) ? [value[name]] : []))
    if (given.every((value) => value === undefined)) return name
    if (repeating.includes(name)) return []
    return missingFields(field, given).map((path) => `${name}.${path}`)
  })
}
