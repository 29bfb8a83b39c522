/** Replicated states of services that have lost their quorum, or would lose it with one host. */
import type { ServiceState, StateReplicas } from '../../protocol/work/index.ts'
import type { Facts } from './facts.ts'
import { listed, type Problem, problem } from './problems.ts'

/** With fewer, some host has too many replicas, whatever their number is. */
const HOSTS_MIN = 3

/** How many replicas a state can lose. */
function spareReplicas(count: number): number {
  return Math.floor((count - 1) / 2)
}

export function quorumNotices({ services = [], agents }: Facts): Problem[] {
  const away = agents?.agents.filter(({ state }) => state !== 'active') ?? []
  const hosts = (agents?.active ?? 0) + away.length
  return services.flatMap((service) => {
    const { name, replicas } = service
    if (lacksQuorum(service)) {
      const cause = `the state of the service ${name} has no quorum, so it and its entities do not answer`
      return problem('no-quorum', name, cause, regainQuorum(name))
    }
    const risk = quorumRisk({ name, replicas }, hosts)
    if (risk === undefined) return []
    return problem('quorum-on-one-host', name, `the service ${name} ${risk.cause}`, risk.next)
  })
}

/** A program that fails everywhere is its owner's matter. */
function lacksQuorum({ reasons = [], keeps_failing, available }: ServiceState): boolean {
  return reasons.some(({ code }) => code === 'NO_QUORUM') && !(keeps_failing && available === 0)
}

export function regainQuorum(service: string): string {
  return `Bring its other replicas back: "meseta service info ${service}" says where they are. If they are lost for good, run "meseta backup save FILE --stale" to save a replica that is left, and then "meseta backup restore-data FILE ${service} --force". If none is left, restore your last backup.`
}

/**
 * `cause` follows the name of the service. A single replica and a single host promise nothing.
 * @param hosts the number of all hosts of the cluster
 */
export function quorumRisk(
  { name, replicas }: { name: ServiceState['name']; replicas: StateReplicas | undefined },
  hosts: number,
): Pick<Problem, 'cause' | 'next'> | undefined {
  if (replicas === undefined || replicas.count === 1 || hosts < 2) return undefined
  const { count, placed, tied } = replicas
  const spare = spareReplicas(count)
  const crowded = [...Map.groupBy(placed, ({ hostname }) => hostname)].filter(
    ([, own]) => own.length > spare,
  )
  const [first] = crowded
  if (first === undefined) return undefined
  const [host, own] = first
  const cause = `has ${own.length} of the ${count} replicas of its state on ${host}, so the loss of that host would stop it`
  if (tied) return { cause, next: TIED_ADVICE }
  const moves = own.slice(spare).map(({ index }) => `"meseta service move ${name} ${index}"`)
  const run = hosts < HOSTS_MIN ? 'Add a third host, and run' : 'Run'
  return { cause, next: `${run} ${listed(moves)}.` }
}

/**
 * For a document: the risk that its replicas have now, or will have once they are placed. Follows the
 * name of the service.
 * @param room by host, how many more instances fit there
 */
export function quorumWarning(
  name: string,
  replicas: StateReplicas,
  hosts: number,
  room: ReadonlyMap<string, number>,
): string | undefined {
  const { count, placed, tied } = replicas
  const risk = quorumRisk({ name, replicas }, hosts)
  if (risk !== undefined) return `${risk.cause}. ${risk.next}`
  if (count === 1 || hosts < 2 || placed.length === count) return undefined
  const outcome = 'the loss of one host would stop it'
  if (tied) return `will have all replicas of its state on one host, so ${outcome}. ${TIED_ADVICE}`
  const places = new Map(room)
  for (const { hostname } of placed) places.set(hostname, (places.get(hostname) ?? 0) + 1)
  const safe = places.values().reduce((sum, each) => sum + Math.min(each, spareReplicas(count)), 0)
  if (places.size === 0 || safe >= count) return undefined
  return `has room on too few hosts for the ${count} replicas of its state, so ${outcome}. Add a host or make room, and then use "meseta service move ${name} INDEX". "meseta status" names the replica`
}

const TIED_ADVICE =
  'Its place.same_host or its named storage keeps all instances on one host. Remove that from its document, and then use "meseta service move".'
