/**
 * Events about deployments. The scheduler does not publish any, but it keeps the last deployments of
 * each service, so polling also finds those that began and ended in between.
 */
import { isDeepStrictEqual } from 'node:util'
import { LRUCache } from 'lru-cache'
import { GetServices, type WorkDeployment } from '../../../protocol/work/index.ts'
import { appOf, idOf, type Service } from './app-definition.ts'
import { planOf, removalPlan } from './changes.ts'
import { currentTime, type Dependencies, pathsOf, serviceNamed } from './dependencies.ts'
import { deploymentId, type Plan, planDocument, removalId } from './deployment-state.ts'
import type { GroupDeployment } from './group-deployments.ts'
import { planForPython } from './python-client.ts'

export const deploymentEvents = [
  'api_post_event',
  'app_terminated_event',
  'deployment_failed',
  'deployment_info',
  'deployment_step_failure',
  'deployment_step_success',
  'deployment_success',
  'group_change_success',
] as const

type Publish = (type: (typeof deploymentEvents)[number], event: object) => void
type Outcome = Pick<WorkDeployment, 'outcome' | 'reason'>

const pollMs = 1000
const removalsMax = 10_000

/** What exists when a stream begins. Only the ends of its deployments are published. */
interface Baseline {
  readonly services: readonly Service[]
  readonly groups: readonly GroupDeployment[]
}

/** Publishes deployments until the returned function is called. */
export function watchDeployments(
  baseline: Baseline,
  deps: Dependencies,
  tell: Publish,
  forPython: boolean,
): () => void {
  const watcher = new Watcher(baseline, deps, tell, forPython)
  let timer: unknown
  let isStopped = false
  // A scheduler may be taking over, so a failure is not reported.
  const next = () => {
    if (!isStopped) timer = deps.clock.setTimeout(() => watcher.poll().then(next, next), pollMs)
  }
  next()
  return () => {
    isStopped = true
    deps.clock.clearTimeout(timer)
  }
}

class Watcher {
  readonly #deps: Dependencies
  readonly #tell: Publish
  readonly #forPython: boolean
  /** By name, as they were when their deployments last changed. */
  readonly #services: Map<string, Service>
  readonly #seenGroups: WeakSet<GroupDeployment>
  /** Deployments in progress, with their parts. A deployment of one service is its own part. */
  readonly #open = new Map<Plan, ReadonlyMap<string, string>>()
  /** A removal through this gateway is noticed in two ways. */
  readonly #removals = new LRUCache<string, true>({ max: removalsMax })

  constructor(
    { services, groups }: Baseline,
    deps: Dependencies,
    tell: Publish,
    forPython: boolean,
  ) {
    this.#deps = deps
    this.#tell = tell
    this.#forPython = forPython
    this.#services = new Map(services.map((each) => [each.state.name, each]))
    this.#seenGroups = new WeakSet(groups)
    const watch = (plan: Plan, parts: ReadonlyMap<string, string>) => {
      if (this.#outcomeOf(parts).outcome === undefined) this.#open.set(plan, parts)
    }
    for (const each of services)
      watch(planOf(each), new Map([[each.state.name, deploymentId(each)]]))
    for (const each of groups) watch(each, each.parts)
  }

  async poll(): Promise<void> {
    // Taken first, so that the services that are read next have the parts of these.
    const groups = this.#deps.groupDeployments.all
    const { services } = (await this.#deps.ask(GetServices, {})).get_services
    const present = new Set(services.map(({ name }) => name))
    for (const [name, service] of this.#services) if (!present.has(name)) this.#onRemoved(service)
    for (const state of services) {
      const known = this.#services.get(state.name)
      if (known !== undefined && isDeepStrictEqual(known.state.deployment, state.deployment))
        continue
      const service = await serviceNamed(state.name, this.#deps)
      if (service === undefined) continue
      if (known !== undefined && removalId(known) !== removalId(service)) this.#onRemoved(known)
      this.#onChanged(service)
    }
    for (const each of groups.filter((each) => !this.#seenGroups.has(each))) {
      this.#seenGroups.add(each)
      const { group: groupId, version, id, parts } = each
      if (groupId !== undefined) this.#tell('group_change_success', { groupId, version })
      if (!this.#removals.has(id)) this.#begin(each, parts)
      if (parts.size === 0) this.#removals.set(id, true)
    }
    this.#endFinished()
  }

  #onChanged(service: Service): void {
    const { name } = service.state
    const seen = this.#services.get(name)?.deployments.at(-1)?.started ?? -1
    this.#services.set(name, service)
    this.#endFinished()
    for (const deployment of service.deployments.filter(({ started }) => started > seen)) {
      const appDefinition = appOf(service, pathsOf([...this.#services.values()]))
      this.#tell('api_post_event', { clientIp: '', uri: `/v2/apps${idOf(service)}`, appDefinition })
      const plan = planOf(service, deployment)
      this.#begin(plan, new Map([[name, plan.id]]))
    }
  }

  #onRemoved(service: Service): void {
    this.#services.delete(service.state.name)
    this.#endFinished()
    this.#tell('app_terminated_event', { appId: idOf(service) })
    const plan = removalPlan(service, currentTime(this.#deps))
    if (!this.#removals.has(plan.id)) this.#begin(plan, new Map())
    this.#removals.set(plan.id, true)
  }

  #begin(plan: Plan, parts: ReadonlyMap<string, string>): void {
    this.#tell('deployment_info', this.#stepOf(plan))
    this.#open.set(plan, parts)
    this.#endFinished()
  }

  #endFinished(): void {
    for (const [each, parts] of this.#open) {
      const { outcome, reason = outcome } = this.#outcomeOf(parts)
      if (outcome === undefined) continue
      this.#open.delete(each)
      const step = this.#stepOf(each)
      const event = { id: each.id, plan: step.plan }
      this.#tell(outcome === 'done' ? 'deployment_step_success' : 'deployment_step_failure', step)
      if (outcome === 'done') this.#tell('deployment_success', event)
      else this.#tell('deployment_failed', { ...event, reason })
    }
  }

  /** None until all parts have ended; then the outcome of the first one that did not succeed. */
  #outcomeOf(parts: ReadonlyMap<string, string>): Outcome {
    const all = [...parts].map(([name, id]): Outcome => {
      const service = this.#services.get(name)
      const found = service?.deployments.find((each) => deploymentId(service, each) === id)
      return found ?? { outcome: service === undefined ? 'cancelled' : 'replaced' }
    })
    if (all.some(({ outcome }) => outcome === undefined)) return {}
    return all.find(({ outcome }) => outcome !== 'done') ?? { outcome: 'done' }
  }

  #stepOf(plan: Plan) {
    const document = planDocument(plan)
    const currentStep = document.steps.at(-1) ?? { actions: [] }
    return { plan: this.#forPython ? planForPython(document) : document, currentStep }
  }
}
