/** Marathon's deployments and versions of an app are the deployments of its service. Pure. */
import type { WorkDeployment, WorkTask } from '../../../protocol/work/index.ts'
import type { Service } from './app.ts'

/** A time of the scheduler, as Marathon writes it. */
export function timeOf(seconds: number): string {
  return new Date(Math.round(seconds * 1000)).toISOString()
}

export function lastDeployment({ deployments }: Pick<Service, 'deployments'>): WorkDeployment {
  return deployments.at(-1) as WorkDeployment
}

export function isDeploying(service: Service): boolean {
  return lastDeployment(service).outcome === undefined
}

/** The same at every gateway. */
export function deploymentId(service: Service, { started } = lastDeployment(service)): string {
  return `${service.state.name}.${Math.round(started * 1000)}`
}

/** Of the deployment that removes the app. */
export function removalId({ state, created }: Service): string {
  return `${state.name}.${Math.round(created * 1000)}.removed`
}

/** The first of the deployments at the end that differ only in their counts. */
export function lastConfigChange(deployments: readonly WorkDeployment[]): WorkDeployment {
  const { version } = deployments.at(-1) as WorkDeployment
  const before = deployments.findLastIndex((each) => each.version !== version)
  return deployments[before + 1] as WorkDeployment
}

export function versionFieldsOf(deployments: WorkDeployment[]) {
  const version = timeOf(lastDeployment({ deployments }).started)
  const lastConfigChangeAt = timeOf(lastConfigChange(deployments).started)
  return { version, versionInfo: { lastScalingAt: version, lastConfigChangeAt } }
}

/** The version that the app had when the task was launched. */
export function versionOfTask(
  { deployments }: Service,
  { version, launched }: Pick<WorkTask, 'version' | 'launched'>,
): string {
  const own = deployments.filter((each) => each.version === version)
  const deployment = own.findLast(({ started }) => started <= launched) ?? own[0]
  return timeOf(deployment?.started ?? launched)
}

export interface Action {
  readonly action: `${'Start' | 'Scale' | 'Restart' | 'Stop'}Application`
  readonly app: string
}

/** One after the other. Marathon creates an app without instances, and then scales it. */
export function actionsOf(
  app: string,
  { deployments }: Service,
  deployment: WorkDeployment,
): Action[] {
  const scale: Action = { action: 'ScaleApplication', app }
  if (deployment.number === 1) return [{ action: 'StartApplication', app }, scale]
  const previous = deployments.find(({ number }) => number === deployment.number - 1)
  return previous?.version === deployment.version
    ? [scale]
    : [{ action: 'RestartApplication', app }]
}

export interface Plan {
  readonly id: string
  readonly version: string
  readonly actions: readonly Action[]
}

/** Apps are changed at the same time, so there are two steps at most. */
export function planDocument({ id, version, actions }: Plan) {
  const isStart = ({ action }: Action) => action === 'StartApplication'
  const current = actions.filter((each) => !isStart(each))
  const steps = [actions.filter(isStart), current]
    .filter(({ length }) => length > 0)
    .map((each) => ({ actions: each }))
  return {
    id,
    version,
    affectedApps: [...new Set(actions.map(({ app }) => app))],
    affectedPods: [],
    steps,
    currentActions: current.map((each) => ({ ...each, readinessCheckResults: [] })),
    currentStep: steps.length,
    totalSteps: steps.length,
  }
}
