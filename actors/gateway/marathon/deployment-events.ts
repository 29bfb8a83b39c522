/**
 * Events about deployments. The scheduler does not publish any, so the states of services are
 * compared. A service that is not in its wanted state is being deployed, and the end is a success
 * or a failure.
 */
import { GetServices, type ServiceState } from '../../../protocol/work.ts'
import { appOf, idOf } from './app-definition.ts'
import { type Dependencies, serviceNamed } from './dependencies.ts'
import { deploymentOf, isDeploying } from './deployment-state.ts'
import { deploymentDocument } from './deployments.ts'

export const deploymentEvents = [
  'api_post_event',
  'app_terminated_event',
  'deployment_failed',
  'deployment_info',
  'deployment_success',
] as const

type Publish = (type: (typeof deploymentEvents)[number], event: object) => void

const pollMs = 1000

interface Deployment {
  readonly id: string
  readonly version: number
  readonly plan: object
}

/** Publishes deployments until the returned function is called. */
export function watchDeployments(deps: Dependencies, tell: Publish): () => void {
  const running = new Map<string, Deployment>()
  const apps = new Map<string, string>()
  let isFirst = true
  let timer: unknown
  let isStopped = false
  const look = async () => {
    const { services } = (await deps.ask(GetServices, {})).get_services
    for (const state of services) {
      const { name } = state
      const before = running.get(name)
      const isSame = isDeploying(state) && before?.id === deploymentOf(state)
      if (before !== undefined && !isSame) {
        running.delete(name)
        end(before, state, tell)
      }
      if (isSame || (!isDeploying(state) && apps.has(name))) continue
      const service = await serviceNamed(name, deps)
      if (service === undefined) continue
      apps.set(name, idOf(service))
      if (!isDeploying(service.state)) continue
      const id = deploymentOf(service.state)
      const plan = deploymentDocument(service)
      running.set(name, { id, version: service.state.version, plan })
      // Deployments that already exist when a stream begins have been reported before.
      if (isFirst) continue
      const appDefinition = appOf(service, (other) => `/${other}`)
      tell('api_post_event', { clientIp: '', uri: `/v2/apps${appDefinition.id}`, appDefinition })
      tell('deployment_info', { plan, currentStep: { actions: [] } })
    }
    const present = new Set(services.map(({ name }) => name))
    for (const [name, appId] of apps) {
      if (present.has(name)) continue
      apps.delete(name)
      running.delete(name)
      tell('app_terminated_event', { appId })
    }
    isFirst = false
  }
  const again = () => {
    if (isStopped) return
    // A scheduler may be taking over, so nothing is reported for now.
    const next = () => {
      if (!isStopped) timer = deps.clock.setTimeout(again, pollMs)
    }
    look().then(next, next)
  }
  again()
  return () => {
    isStopped = true
    if (timer !== undefined) deps.clock.clearTimeout(timer)
  }
}

function end({ id, version, plan }: Deployment, { outcome }: ServiceState, tell: Publish): void {
  const isFailed = outcome?.version === version && outcome.reason !== 'done'
  if (isFailed) tell('deployment_failed', { id, plan, reason: outcome.reason })
  else tell('deployment_success', { id, plan })
}
