/** The services that run under Docker and under Meseta. */

/** `team` has the default settings, and `trusted` those of `trustedCapabilities` and root. */
export type Owner = 'operator' | 'team' | 'trusted'

export const trustedCapabilities = [
  ...['AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL', 'MKNOD', 'NET_ADMIN'],
  ...['NET_BIND_SERVICE', 'NET_RAW', 'SETFCAP', 'SETGID', 'SETPCAP', 'SETUID', 'SYS_CHROOT'],
]

export interface Case {
  /** Keys of a Compose service. */
  readonly keys: Readonly<Record<string, unknown>>
  /** Who runs it besides the operator. */
  readonly teams: readonly Owner[]
}

const by =
  (...teams: Owner[]) =>
  (keys: Case['keys']): Case => ({ keys, teams })
const operator = by()
const team = by('team')
const trusted = by('trusted')

const disk = '$LOOP'

export const cases: Readonly<Record<string, Case>> = {
  defaults: by('team', 'trusted')({}),
  process: team({
    entrypoint: ['/probe'],
    command: ['stay'],
    working_dir: '/tmp',
    env_file: ['variables'],
    init: true,
  }),
  'user-name': trusted({ user: 'app' }),
  'user-number': trusted({ user: '1234' }),
  'user-group': trusted({ user: 'app:audio' }),
  'group-add': trusted({ user: 'app', group_add: ['audio', '777'] }),
  'cap-add': trusted({ cap_add: ['NET_ADMIN', 'MKNOD'], volumes: ['made:/mnt/data'] }),
  'cap-add-user': trusted({ cap_add: ['NET_ADMIN'], user: 'app' }),
  'cap-add-calls': operator({ cap_add: ['SYS_ADMIN', 'SYS_PTRACE', 'SYS_NICE', 'SYSLOG'] }),
  'cap-drop': trusted({ cap_drop: ['NET_RAW', 'SYS_CHROOT', 'AUDIT_WRITE'] }),
  'cap-drop-all': trusted({ cap_drop: ['ALL'], cap_add: ['CHOWN'] }),
  privileged: operator({ privileged: true }),
  'no-new-privileges': trusted({ security_opt: ['no-new-privileges:true'] }),
  unconfined: operator({ security_opt: ['seccomp:unconfined', 'apparmor:unconfined'] }),
  profile: operator({ security_opt: ['seccomp:profile.json'] }),
  device: trusted({ devices: [`${disk}:/dev/given`] }),
  'device-read': trusted({ devices: [`${disk}:/dev/given:r`], cap_add: ['MKNOD'] }),
  'device-volume': trusted({ volumes: [`${disk}:/mnt/disk:ro`] }),
  'read-only': team({ read_only: true, tmpfs: ['/mnt/memory'] }),
  tmpfs: team({ tmpfs: ['/mnt/memory:exec,size=8m,mode=750,uid=1000'], shm_size: '16m' }),
  'tmpfs-volume': team({
    volumes: [{ type: 'tmpfs', target: '/mnt/memory', tmpfs: { size: 8 * 2 ** 20 } }],
  }),
  volume: team({ volumes: ['data:/mnt/data'] }),
  secret: team({ secrets: ['key'] }),
  'volumes-from': operator({ volumes_from: ['volume:ro'] }),
  folder: trusted({ volumes: ['./folder:/mnt/data', './folder/file:/mnt/file:ro'] }),
  'folder-read-only': trusted({
    volumes: [{ type: 'bind', source: './folder', target: '/mnt/data', read_only: true }],
  }),
  ulimits: team({ ulimits: { nofile: { soft: 100, hard: 200 }, core: 0, nproc: 3000 } }),
  limits: team({ cpus: 0.5, mem_limit: '64m', mem_reservation: '64m' }),
  'deploy-limits': team({ deploy: { resources: { limits: { cpus: '0.5', memory: '64m' } } } }),
  sysctls: trusted({ sysctls: { 'net.core.somaxconn': 321 } }),
  'sysctls-ipc': operator({ sysctls: { 'kernel.msgmax': 4321 } }),
  names: team({
    hostname: 'one',
    domainname: 'shop.example',
    extra_hosts: ['db.example:192.0.2.1'],
    dns_search: ['lab.example'],
  }),
  'host-network': team({ network_mode: 'host' }),
  dns: operator({ network_mode: 'host', dns: ['127.0.0.9'] }),
  'no-network': team({ network_mode: 'none' }),
  main: team({}),
  sidecar: team({ network_mode: 'service:main' }),
}

/** Beside the Compose file. */
export const projectFiles = {
  variables: 'A=b',
  key: 'k',
  'folder/file': '',
  'profile.json': JSON.stringify({
    defaultAction: 'SCMP_ACT_ALLOW',
    syscalls: [{ names: ['chmod'], action: 'SCMP_ACT_ERRNO' }],
  }),
}

/** JSON is YAML too. Both sides read the same file, and differ only in `IMAGE`. */
export function composeFile(owner: Owner): string {
  const services = Object.entries(cases)
    .filter(([, { teams }]) => owner === 'operator' || teams.includes(owner))
    .map(([name, { keys }]) => [name, { image: '$IMAGE', environment: ['DISK'], ...keys }])
  return JSON.stringify({
    services: Object.fromEntries(services),
    volumes: { data: {}, made: {} },
    secrets: { key: { file: 'key' } },
  })
}

/** The keys that the conversion reads, and that need no case. */
export const uncompared = [
  // Every case has them.
  ...['image', 'environment'],
  // They say when and where a container runs, and how others reach it.
  ...['build', 'platform', 'profiles', 'extends', 'labels', 'x-meseta', 'scale', 'depends_on'],
  ...['restart', 'healthcheck', 'pre_start', 'stop_signal', 'stop_grace_period'],
  ...['ports', 'expose', 'networks', 'links', 'container_name'],
  ...['deploy.mode', 'deploy.replicas', 'deploy.placement', 'deploy.update_config'],
  ...['deploy.restart_policy', 'deploy.resources.reservations'],
  // They change nothing in the container.
  ...['pull_policy', 'volumes.bind', 'volumes.consistency'],
  // Docker needs a real card, and Debian's Compose lacks the others.
  ...['gpus', 'configs', 'volumes.tmpfs.mode'],
]
