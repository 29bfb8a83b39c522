/**
 * What a team needs for each field of a document (src/security/acl/classification.ts). The scheduler
 * applies the checks that stand here, so that it refuses a document whose tasks the agents would refuse.
 * It checks users, paths of the host, routes and storage in actors/scheduler/api/. Pure.
 */
import type { LinuxInfo } from '../../protocol/v1/container.ts'
import {
  type Classification,
  type Denial,
  free,
  lackOf,
  needs,
  optionChecks,
  type Scope,
} from '../security/acl/index.ts'
import type { JobDocument } from './job-spec.ts'
import { boundsOf, type LinuxFields, linuxInfoOf } from './linux-spec.ts'
import type { ServiceDocument } from './service-spec.ts'
import type { TaskDocument } from './task-spec.ts'

/** The check of an option of the container, for the field that it comes from. */
const asOption =
  (check: (info: LinuxInfo, scope: Scope) => Denial[]) => (task: LinuxFields, scope: Scope) =>
    check(linuxInfoOf(task), scope)

/** The hard limits that systemd gives a service. Only an agent knows its own, and checks the others. */
const usualLimits: Readonly<Record<string, number>> = { memlock: 8 * 2 ** 20, nice: 0, rtprio: 0 }

function raisedLimits({ ulimits = {} }: LinuxFields, { team }: Scope): Denial[] {
  return Object.entries(ulimits)
    .filter(([name, limit]) => boundsOf(limit)[1] > (usualLimits[name.toLowerCase()] ?? Infinity))
    .flatMap(([name]) => lackOf(`a higher ulimit ${name}`, 'SYS_RESOURCE', team))
}

function addedCapabilities({ added_capabilities }: LinuxInfo, { team, hasImage }: Scope): Denial[] {
  const added = added_capabilities?.capabilities ?? []
  const capabilities = added.filter((each) => !team?.capabilities.includes(each))
  if (capabilities.length === 0) {
    const isWithheld =
      !hasImage && added.includes('MKNOD') && !team?.capabilities.includes('SYS_ADMIN')
    return isWithheld ? [{ problem: 'asks for MKNOD, which a team gets only in an image' }] : []
  }
  const what = `${capabilities.length === 1 ? 'capability' : 'capabilities'} ${capabilities.join(', ')}`
  const problem = `asks for the ${what}, which the team ${team?.name} may not have`
  return [{ problem, capabilities }]
}

/** An agent accepts from a team only the name of the profile that `default` gives anyway. */
function chosenFilter(info: LinuxInfo, scope: Scope): Denial[] {
  const name = info.seccomp?.profile_name
  if (name === undefined || scope.team?.seccomp === false) return optionChecks.seccomp(info, scope)
  const problem = `asks for the seccomp profile ${name}, but a team must use the default one`
  return [{ problem, option: '--no-seccomp' }]
}

function memoryLimit(
  { mem, limits }: Pick<TaskDocument, 'mem' | 'limits'>,
  { team }: Scope,
): Denial[] {
  const limit = limits?.mem ?? mem
  if (!team?.memory_limit || (limit !== 'none' && limit <= mem)) return []
  const problem = `has a limit above its mem of ${mem} MB, but the team ${team.name} holds each task to that: raise mem instead`
  return [{ problem, option: '--no-memory-limit' }]
}

function processLimit({ limits }: Pick<TaskDocument, 'limits'>, { team }: Scope): Denial[] {
  const limit = limits?.pids ?? 0
  if (!team?.processes || (limit !== 'none' && limit <= team.processes)) return []
  const problem = `has a limit for pids above the ${team.processes} of the team ${team.name}`
  return [{ problem, option: '--processes COUNT' }]
}

/** Init tasks and sidecars have these too. */
export const taskFieldsOfTeams: Classification<TaskDocument> = {
  user: needs('--users'),
  image_user: needs('--users'),
  volumes: needs('mount_host_paths'),
  devices: needs('mount_host_paths'),
  privileged: needs('--capabilities', asOption(optionChecks.privileged)),
  sysctls: needs('--capabilities', asOption(optionChecks.sysctls)),
  group_add: needs('--capabilities', asOption(optionChecks.group_add)),
  tmpfs: needs('--no-memory-limit', asOption(optionChecks.tmpfs)),
  shm_size: needs('--no-memory-limit', asOption(optionChecks.shm_size)),
  seccomp: needs('--no-seccomp', asOption(chosenFilter)),
  ulimits: needs('--capabilities', raisedLimits),
  cap_add: needs('--capabilities', asOption(addedCapabilities)),
  limits: needs('--no-memory-limit', (task, scope) => [
    ...memoryLimit(task, scope),
    ...processLimit(task, scope),
  ]),
  cpus: needs('offer'),
  mem: needs('offer'),
  disk: needs('offer'),
  storage: needs('offer'),
  command: free,
  args: free,
  image: free,
  fetch: free,
  inputs: free,
  env: free,
  port_variables: free,
  // Its role's secrets.
  secrets: free,
  files: {
    source: free,
    content: free,
    substitute: free,
    executable: free,
    read_only: free,
    into_storage: free,
  },
  workdir: free,
  stop_signal: free,
  cap_drop: free,
  no_new_privileges: free,
  read_only: free,
  init_process: free,
  output_max: free,
  shared: free,
  after_main: free,
  health: {
    http: free,
    tcp: free,
    command: free,
    port: free,
    interval: free,
    start_interval: free,
    timeout: free,
    failures: free,
    grace: free,
  },
}

const { after_main, health, ...common } = taskFieldsOfTeams
const init = { ...common, after_main, ports: free } as const

const instance = {
  ...common,
  health,
  init,
  sidecar: { ...init, health, before_init: free, restart: free },
  // The commands run in the instances of the same version, as their user.
  gpus: needs<unknown>('offer'),
  ports: { host: needs<unknown>('offer'), to: free, service: free, protocol: free, private: free },
  net: free,
  private_ports: free,
  all_ports: free,
  // A shared network opens nothing to another team.
  project_networks: { own: free, shared: free, internal: free },
  hostname: free,
  domainname: free,
  extra_hosts: free,
  dns: free,
  dns_search: free,
  module: free,
  module_include: free,
  hang_timeout: free,
  // The login of a task reaches only its role.
  login: free,
  labels: free,
  description: free,
  // A class counts only within a role.
  class: free,
  place: { spread: free, on: free, not_on: free, max_per: free, same_host: free, sticky: free },
  // The masters bound it where another team waits.
  kill_grace: free,
  pull_policy: free,
} as const

const route = {
  hosts: needs<unknown>('--hosts'),
  path: needs<unknown>('--hosts'),
  listen: needs<unknown>('--hosts'),
  kind: free,
  port: free,
  address: free,
  sticky: free,
  header: free,
  drain: free,
  tls: free,
  cert_resolver: free,
  protocol: free,
} as const

export const serviceFieldsOfTeams: Classification<ServiceDocument> = {
  ...instance,
  backup: { data: free, stop: free, dump: free, restore: free, empty: free },
  route,
  routes: route,
  count: free,
  mode: free,
  aliases: free,
  reachable_from: free,
  state_replicas: free,
  after: { service: free, on: free },
  restart: free,
  restart_max: free,
  scale: {
    min: free,
    max: free,
    target: { cpu: free, mem: free },
    down_after: free,
    give_back_after: free,
    // Both run in a task of the same role.
    demand: free,
    retire: free,
    run_in: free,
    interval: free,
    timeout: free,
  },
  update: {
    canary: free,
    traffic: free,
    surge: free,
    min_available: free,
    healthy_after: free,
    deadline: free,
    failures: free,
    on_failure: free,
  },
}

export const jobFieldsOfTeams: Classification<JobDocument> = {
  ...instance,
  backup: { data: free },
  schedule: free,
  after: { job: free, on: free },
  zone: free,
  count: free,
  each: free,
  parallelism: free,
  together: free,
  concurrency: free,
  overlap: free,
  start_within: free,
  time_limit: free,
  task_time_limit: free,
  warn_signal: free,
  warn_before: free,
  headroom: { cpus: free, mem: free, gpus: free, count: free },
  retries: free,
  keep: free,
}
