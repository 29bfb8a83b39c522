/** Finds services and jobs that the agents have no room for. Pure. */

import type { QuotaConfig } from '../../protocol/v1/index.ts'
import type { WorkTask } from '../../protocol/work/index.ts'
import { attributePattern } from '../resources/attribute-pattern.ts'
import { inRanges, isInSubtree, portRanges } from '../resources/index.ts'
import { amountsOf, amountText } from '../terminal/amounts.ts'
import { minimumAvailable } from '../workloads/budget.ts'
import { attributeOf } from '../workloads/fit/attributes.ts'
import { featuresOf, missingFeature } from '../workloads/fit/features.ts'
import { type AgentDescription, needsOf, Vacancy } from '../workloads/fit/vacancy.ts'
import { hostPorts } from '../workloads/network.ts'
import { lastingAmounts, launchAmounts } from '../workloads/parts.ts'
import type { JobDocument, ServiceDocument } from '../workloads/spec.ts'
import { ownStorage } from '../workloads/storage.ts'
import { obstacleText } from './tasks/feasibility.ts'

type Agents = readonly AgentDescription[]

/** What the active agents could run if they were idle. It reads them once for all documents. */
export class Capacity {
  readonly #agents: Agents
  /** One agent for each different list of features. */
  readonly #kinds: Agents
  /** The most that one agent has of each resource, in thousandths. */
  readonly #most = new Map<string, number>()
  /** By `NAME=PATTERN`, or by the number of a port. */
  readonly #isOffered = new Map<string | number, boolean>()

  constructor(all: Agents) {
    this.#agents = all.filter(({ active }) => active)
    const featuresText = ({ agent_info }: AgentDescription) => JSON.stringify(agent_info.features)
    this.#kinds = [...new Map(this.#agents.map((agent) => [featuresText(agent), agent])).values()]
    for (const { total_resources } of this.#agents)
      for (const [name, millis] of amountsOf(total_resources))
        this.#most.set(name, Math.max(millis, this.#most.get(name) ?? 0))
  }

  /** What is too much for any of them. */
  findUnplaceable(document: ServiceDocument | JobDocument): string | undefined {
    if (this.#agents.length === 0) return undefined
    const features = featuresOf(document)
    const missing = new Set(
      this.#kinds.map(({ agent_info }) => missingFeature(agent_info, features)),
    )
    if (!missing.has(undefined)) return `fits on no agent: needs ${[...missing].join('; ')}`
    for (const name of ['cpus', 'mem', 'disk', 'gpus'] as const) {
      const wanted = (launchAmounts(document)[name] ?? 0) * 1000
      const most = this.#most.get(name) ?? 0
      if (wanted > most) {
        const text = (millis: number) => amountText(name, millis)
        return `fits on no agent: wants ${text(wanted)} of ${name}, and none has more than ${text(most)}`
      }
    }
    for (const [name, wanted] of Object.entries(document.place.on)) {
      const isThere = (agent: AgentDescription) =>
        matches(wanted, attributeOf(agent.agent_info, name))
      if (!this.#some(`${name}=${wanted}`, isThere))
        return `fits on no agent: none has the ${name} ${wanted}`
    }
    const port = Object.values(hostPorts(document.ports)).find(
      (number) =>
        number > 0 &&
        !this.#some(number, (agent) => inRanges(portRanges(agent.total_resources), number)),
    )
    return port === undefined
      ? undefined
      : `fits on no agent: wants port ${port}, which none of them offers; see --resources in "meseta start agent --help"`
  }

  #some(key: string | number, offers: (agent: AgentDescription) => boolean): boolean {
    return this.#isOffered.getOrInsertComputed(key, () => this.#agents.some(offers))
  }
}

export interface RoleDemand {
  readonly role: string
  readonly document: ServiceDocument | JobDocument
  /** The tasks that must run at once. */
  readonly count: number
}

/**
 * Which limit a service or job exceeds, however idle its role is.
 * @param beside the services that must run with it
 */
export function quotaWarning(
  own: RoleDemand,
  beside: readonly RoleDemand[],
  quotas: readonly QuotaConfig[],
): string | undefined {
  for (const { role, limits = {} } of quotas.filter(({ role }) => isInSubtree(own.role, role))) {
    const others = beside.filter((each) => isInSubtree(each.role, role))
    for (const name of ['cpus', 'mem', 'disk', 'gpus'] as const) {
      const limit = Math.round((limits[name]?.value ?? Number.POSITIVE_INFINITY) * 1000)
      const alone = millisOf(own, name)
      const together = others.reduce((sum, each) => sum + millisOf(each, name), alone)
      if (alone === 0 || together <= limit) continue
      const [wanted, how] = alone > limit ? [alone, ''] : [together, ' with the services above']
      return `exceeds the quota of the role ${role}: wants ${amountText(name, wanted)} of ${name}${how}, and the limit is ${amountText(name, limit)}`
    }
  }
  return undefined
}

type QuotaInUse = QuotaConfig & { readonly consumed?: QuotaConfig['limits'] }

/** Which limit leaves no room for one more instance. */
function quotaObstacle(
  document: ServiceDocument,
  quotas: readonly QuotaInUse[],
): string | undefined {
  for (const { role, limits = {}, consumed = {} } of quotas) {
    for (const name of ['cpus', 'mem', 'disk', 'gpus'] as const) {
      const left = (limits[name]?.value ?? Number.POSITIVE_INFINITY) - (consumed[name]?.value ?? 0)
      if (millisOf({ role, document, count: 1 }, name) > Math.max(0, Math.round(left * 1000)))
        return `not enough ${name} left in the quota of ${role}`
    }
  }
  return undefined
}

function millisOf({ document, count }: RoleDemand, name: 'cpus' | 'mem' | 'disk' | 'gpus'): number {
  // Revocable resources are outside the quota.
  if (document.class === 'spare') return 0
  const volumes = name === 'disk' ? Object.values(ownStorage(document) ?? {}) : []
  const each = volumes.reduce((sum, size) => sum + size, lastingAmounts(document)[name] ?? 0)
  return Math.round(each * 1000) * count
}

function matches(pattern: string, value: string | undefined): boolean {
  const compiled = attributePattern(pattern)
  return value !== undefined && (!compiled.ok || compiled.value(value))
}

/** For an update that fits on no agent: whether it takes down an instance that works. */
export function outageWarning(name: string, document: ServiceDocument): string | undefined {
  const { count = 1, update } = document
  const endsFirst = ownStorage(document) !== undefined || minimumAvailable(update, count) < count
  if (count === 0 || !endsFirst) return undefined
  return `may stop an old instance first, and then wait without it. To undo the update: meseta service revert ${name}`
}

/**
 * Why an update to this document cannot proceed: no new instance fits beside the old ones, and the
 * budget lets none of them end first.
 * @param quotas those that apply to its role
 */
export function findNoRoom(
  document: ServiceDocument,
  instances: ReadonlyArray<Pick<WorkTask, 'agent_id' | 'state'>>,
  agents: Agents,
  quotas: readonly QuotaInUse[] = [],
): string | undefined {
  const { count = 1, mode, update, place } = document
  if (mode === 'global') return undefined
  const running = instances.filter(({ state }) => state !== 'ending')
  const minimum = minimumAvailable(update, count)
  const isServing = running.some(({ state }) => state === 'available')
  const mayEndFirst = running.length > minimum && update.canary === 0
  if (ownStorage(document) !== undefined || count === 0 || !isServing || mayEndFirst)
    return undefined
  const all = new Map(agents.map((agent) => [agent.agent_info.id?.value, new Vacancy(agent)]))
  const allowed = [...all.values()].filter(
    (each) =>
      each.isActive &&
      Object.entries(place.on).every(([name, wanted]) =>
        matches(wanted, each.valueOf(name) ?? ''),
      ) &&
      !Object.entries(place.not_on).some(([name, wanted]) => matches(wanted, each.valueOf(name))),
  )
  let isOnlyBusy = false
  const obstacles = allowed.map((vacancy) => {
    const [full] = Object.entries(place.max_per).filter(([name, most]) => {
      const value = vacancy.valueOf(name)
      return (
        running.filter(({ agent_id }) => all.get(agent_id)?.valueOf(name) === value).length >= most
      )
    })
    if (full !== undefined) return `place.max_per.${full[0]} is ${full[1]}`
    const { obstacles } = vacancy.fit(needsOf(document))
    const [first] = obstacles
    isOnlyBusy ||= obstacles.every(({ kind }) => kind === 'amount')
    // Without amounts, so that agents have the same reasons.
    return first?.kind === 'amount' ? `not enough free ${first.name}` : first && obstacleText(first)
  })
  const hasHost = obstacles.length === 0 || obstacles.includes(undefined)
  const quota = quotaObstacle(document, quotas)
  if (hasHost && quota === undefined) return undefined
  const causes = [...new Set(hasHost ? [] : obstacles), ...(quota ? [quota] : [])].join('; ')
  const remedy = quota === undefined ? 'add an agent' : 'make room in the quota'
  const [problem, setting] =
    update.canary > 0
      ? [`no canary fits beside the old instances (${causes})`, 'canary = 0']
      : [
          `no new instance fits beside the old ones (${causes}), and all of them must stay available`,
          `min_available = ${count - 1}`,
        ]
  // The master keeps what jobs free, so such an update usually needs no downtime.
  return isOnlyBusy
    ? `cannot be updated until other tasks end: ${problem}. If none will end, set update.${setting}, or ${remedy}`
    : `cannot be updated: ${problem}. Set update.${setting}, or ${remedy}`
}
