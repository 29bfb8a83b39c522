/**
 * Tries, from this host, what users depend on: its disks, the names of services, its bridge, its proxy, and
 * the way to the instances on other hosts. The daemon repeats that (reporting.ts), and `doctor` does it once.
 */
import { createHash } from 'node:crypto'
import { accessSync, constants, readFileSync, statfsSync } from 'node:fs'
import { hostname } from 'node:os'
import { isFull } from '../../../protocol/agent/disk-space.ts'
import { checkTextMax, type FailedCheck } from '../../../protocol/hosts/checks.ts'
import type { NameTable } from '../../../protocol/network/names.ts'
import { splitRoute } from '../../../protocol/network/routes.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { GetRoutes } from '../../../protocol/work/index.ts'
import { lastingAddresses } from '../../adapters/system/own-addresses.ts'
import { parseHostPort } from '../../base/input/address.ts'
import { readList } from '../../base/paging.ts'
import { type ClusterClient, connectCluster } from '../../cluster/connection.ts'
import type { ResolverStatus } from '../../names/directory.ts'
import { resolverIn } from '../../names/range.ts'
import { followingResidents, type Resident } from '../../names/residents.ts'
import { isLoopback } from '../../security/servers/server.ts'
import type { Host } from '../files/host.ts'
import { agentDirectory, resolverFiles } from '../files/identity.ts'
import { proxyListen } from '../files/programs.ts'
import { policyProblem } from './network-policy.ts'
import {
  askProxy,
  askResolver,
  askResolverFrom,
  knockFrom,
  reachInstance,
  requireBridge,
  requireForwarding,
  writeToDisk,
} from './probes.ts'

export type Outcome = Omit<FailedCheck, 'error'> & { readonly error?: string }

type Check = Omit<FailedCheck, 'error'> & { attempt(): Promise<void> }

interface Instance {
  readonly service: string
  readonly address: string
  readonly port: number
  readonly isHttp?: boolean
}

/** In a larger cluster, each host tries its own share of the others. */
const peersMax = 32
const routesMs = 3000

export class HostChecks {
  readonly #host: Host
  /** With the login of the host's proxy. */
  #client: ClusterClient | undefined

  constructor(host: Host) {
    this.#host = host
  }

  /** @param directories the directories of nodes that the daemon does not run */
  async run(directories: readonly string[] = []): Promise<Outcome[]> {
    const host = this.#host
    const { agent, proxy } = host.file ?? {}
    const own = [host.path('server'), ...(agent ? [agentDirectory(host)] : [])]
    const names = agent ? namesOf(host) : undefined
    const residents = agent ? residentsOf(host) : []
    const instances = [...instancesIn(names?.table), ...(proxy ? await this.#routed() : [])]
    const peers = peerChecks(instances)
    const checks = [
      ...[...new Set([...own, ...directories])].filter(isToBeWritten).map(diskCheck),
      ...(names ? [namesCheck(names.status, residents)] : []),
      ...(agent ? policyChecks(host, names) : []),
      ...bridgeChecks(residents, peers[0]?.target),
      ...(proxy ? proxyChecks(host) : []),
      ...peers,
    ]
    return Promise.all(checks.map(outcomeOf))
  }

  async close(): Promise<void> {
    const client = this.#client
    this.#client = undefined
    await client?.close()
  }

  /** None without a scheduler, which has a problem of its own. */
  async #routed(): Promise<Instance[]> {
    const { connection, proxyCredentials: nats_credentials } = this.#host
    try {
      this.#client ??= await connectCluster({ ...connection, nats_credentials })
      const { request, subjects } = this.#client
      const { get_routes } = await readList(async (paging) => {
        const call = { type: GetRoutes.name, ...paging }
        return (await request(subjects.workRoutes, call, routesMs)) as Reply<typeof GetRoutes>
      })
      return get_routes.routes
        .flatMap(splitRoute)
        .filter(({ kind }) => kind !== 'udp')
        .flatMap(({ service, kind, targets }) =>
          targets.map((each) => ({ ...each, service, isHttp: kind === 'http' })),
        )
    } catch {
      // The servers or the login may have changed.
      await this.close()
      return []
    }
  }
}

/** For a server that no leader hears: its own disk may be the cause. */
export async function failedDisks(host: Host): Promise<FailedCheck[]> {
  const checks = [host.path('server')].filter(isToBeWritten).map(diskCheck)
  return (await Promise.all(checks.map(outcomeOf))).filter(hasFailed)
}

export const hasFailed = (outcome: Outcome): outcome is FailedCheck => outcome.error !== undefined

function outcomeOf({ attempt, ...check }: Check): Promise<Outcome> {
  return attempt().then(
    () => check,
    ({ message }: Error) => ({ ...check, error: message.slice(0, checkTextMax) }),
  )
}

/** Not a directory that this user may not write to, or a full disk, which has a problem of its own. */
function isToBeWritten(path: string): boolean {
  try {
    const { blocks, bavail, bsize } = statfsSync(path)
    accessSync(path, constants.W_OK)
    return !isFull({ path, total: blocks * bsize, free: bavail * bsize })
  } catch (error) {
    return !['ENOENT', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')
  }
}

function diskCheck(path: string): Check {
  return { check: 'disk', target: path, attempt: () => writeToDisk(path) }
}

/** Undefined while no service has a name. */
function namesOf(host: Host) {
  const files = resolverFiles(host)
  const table = documentIn<NameTable>(files.table)
  return table && { table, status: documentIn<ResolverStatus>(files.status) }
}

function documentIn<Document>(path: string): Document | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8'))
  } catch {
    return undefined
  }
}

function residentsOf(host: Host): Resident[] {
  const bootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  return followingResidents(resolverFiles(host).residents, bootId)()
}

function namesCheck(
  { range, problem }: Partial<ResolverStatus> = {},
  residents: readonly Resident[],
): Check {
  const attempt = async () => {
    if (range === undefined || problem !== undefined)
      throw new Error(problem ?? 'the resolver has not started')
    await askResolver(resolverIn(range))
    const namespace = namespaceIn(residents)
    if (namespace !== undefined) await askResolverFrom(namespace, resolverIn(range))
  }
  return { check: 'names', target: '', attempt }
}

/** None while no service is closed to anybody. */
function policyChecks(
  host: Host,
  { table, status }: Partial<ReturnType<typeof namesOf>> = {},
): Check[] {
  const isNeeded = table?.entries.some(({ policy }) => policy && !policy.open)
  const problem = policyProblem(
    resolverFiles(host),
    isNeeded ? table : undefined,
    status?.policy,
    Date.now(),
  )
  if (problem === undefined && !isNeeded) return []
  const attempt = async () => {
    if (problem !== undefined) throw new Error(problem)
  }
  return [{ check: 'policy', target: '', attempt }]
}

/** @param peer the address of another host */
function bridgeChecks(residents: readonly Resident[], peer?: string): Check[] {
  const target = residents.find((each) => each.gateway)?.gateway
  if (target === undefined) return []
  const namespace = namespaceIn(residents)
  const connect = async () => (namespace && peer ? knockFrom(namespace, peer) : undefined)
  return [
    { check: 'bridge', target, attempt: () => requireBridge(target) },
    { check: 'forwarding', target, attempt: requireForwarding },
    { check: 'egress', target, attempt: connect },
  ]
}

function namespaceIn(residents: readonly Resident[]): string | undefined {
  return residents.find((each) => each.namespace)?.namespace
}

function proxyChecks(host: Host): Check[] {
  const listen = proxyListen(host)
  const { host: address = '', port } = parseHostPort(listen) ?? {}
  if (!port) return []
  const local = { '0.0.0.0': '127.0.0.1', '::': '::1' }[address] ?? address
  return [{ check: 'proxy', target: listen, attempt: () => askProxy(local, port) }]
}

function instancesIn(table: NameTable | undefined): Instance[] {
  return (table?.entries ?? []).flatMap(({ service, targets = [] }) =>
    targets.flatMap((each) =>
      each.protocol === 'tcp' && each.weight > 0 ? { ...each, service } : [],
    ),
  )
}

/** One instance for each address. The choice among many differs between hosts, and lasts. */
function peerChecks(instances: readonly Instance[]): Check[] {
  const own = hostname()
  const local = lastingAddresses().map(({ address }) => address)
  return [...new Map(instances.map((each) => [each.address, each])).values()]
    .map((each) => ({
      ...each,
      rank: createHash('sha256')
        .update(own + each.address)
        .digest(),
    }))
    .sort((a, b) => a.rank.compare(b.rank))
    .slice(0, peersMax)
    .filter(({ address }) => !isLoopback(address) && !local.includes(address))
    .map(({ service, address, port, isHttp = false }) => ({
      check: 'peer',
      target: address,
      service,
      attempt: () => reachInstance(address, port, isHttp),
    }))
}
