import type { ServiceState } from '../../protocol/work/index.ts'

type Counts = Pick<ServiceState, 'count' | 'available' | 'completed'>

/**
 * The state of a service for people. Programs rely on the values of `state`, so that lacks
 * `failing`, `failed` and `completed`.
 */
export function shownState(service: ServiceState): string {
  const { state, keeps_failing, running, completed, failed } = service
  if (failed !== undefined && running === 0) return 'failed'
  if (state === 'running' && running === 0 && completed !== undefined) return 'completed'
  return state === 'starting' && keeps_failing === true ? 'failing' : state
}

/** Whether some instances are neither available nor completed. */
export function lacksInstances({ count, available, completed = 0 }: Counts): boolean {
  return available + completed < count
}

/** The fields of a service that runs well. Any other field, also a new one, may matter to its health. */
const routineFields: ReadonlySet<string> = new Set<keyof ServiceState>([
  'name',
  'owner',
  'description',
  'count',
  'running',
  'available',
  'completed',
  'version',
  'state',
  'logins',
  'preemptions',
  'demand',
  'deployment',
  'outcome',
])

/** Whether the verdict on a cluster may depend on the service. */
export function isNotable(service: ServiceState): boolean {
  return lacksInstances(service) || Object.keys(service).some((key) => !routineFields.has(key))
}

/** As in `2 of 3 available`, or `1 of 1 completed`. */
export function availabilityText({ count, available, completed = 0 }: Counts): string {
  if (completed > 0 && available === 0) return `${completed} of ${count} completed`
  const more = completed > 0 ? `, ${completed} completed` : ''
  return available > count
    ? `${available} available, ${count} wanted${more}`
    : `${available} of ${count} available${more}`
}
