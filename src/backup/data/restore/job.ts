/** What the machine (machine.ts) is to do for one service, and the checks before it begins. */
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { defined } from '../../../base/defined.ts'
import { describeService, listInstances } from '../../../submit/client.ts'
import type { ServiceDocument } from '../../../workloads/spec.ts'
import { findCommand } from '../dump.ts'
import { replicasOf } from './facts.ts'
import { InstanceWatch } from './instances.ts'
import type { Request } from './open-restore.ts'
import type { Loss } from './plan.ts'
import type { Restorer, Step } from './ports.ts'

/** The service gets all of the steps, or none. */
export interface Job {
  readonly restorer: Restorer
  readonly request: Request
  readonly document: ServiceDocument
  /** None for an undo. */
  readonly steps: readonly Step[]
  /** The instances that should be available on the new data, because they were on the old. */
  readonly working: readonly number[]
  /** The data that it replaces has no value. */
  readonly discards: boolean
  readonly loadAfterMs?: number | undefined
}

/**
 * It fails before any instance stops, if it can tell that the load would.
 * @param lost the ids of the places whose data it must not replace
 */
export async function prepareJob(
  restorer: Restorer,
  steps: readonly Step[],
  loss: Loss,
  lost: readonly string[],
): Promise<Job> {
  const { client, service } = restorer
  const first = steps[0] as Step
  const { source } = first.saved
  const described = await describeService(client, service)
  const document = described.document as ServiceDocument
  const indexes = steps.flatMap(({ index }) => index ?? [])
  const available = (await listInstances(client, service))
    .filter(({ state }) => state === 'available')
    .map(({ index }) => index)
    .filter((index) => indexes.length === 0 || indexes.includes(index))
  if (source !== 'storage')
    await prepareLoad(restorer, steps, described.service.count, document, loss)
  const discards = loss === 'all'
  const replicas = replicasOf(first, document)
  const empty = !discards && (await first.contents.hasLostQuorum(replicas))
  const request = defined({
    source,
    lost: [...lost],
    empty: empty || undefined,
    indexes: indexes.length > 0 ? indexes : undefined,
  })
  const working = empty ? [...Array(replicas).keys()] : discards ? [] : available
  return { restorer, request, document, steps, working, discards }
}

async function prepareLoad(
  restorer: Restorer,
  steps: readonly Step[],
  count: number,
  { state_replicas = 1 }: ServiceDocument,
  loss: Loss,
): Promise<void> {
  const { source } = (steps[0] as Step).saved
  if (count === 0) throw new CommandError('CONFLICT', 'its count is 0', 'Scale it up first.')
  const replicas = [...Array(Math.min(state_replicas, count)).keys()]
  const indexes = source === 'state' ? replicas : steps.map(({ index }) => index)
  // Their first start gives them volumes.
  if (loss !== 'none')
    await new InstanceWatch(restorer).awaitServers(indexes, {
      patienceMs: () => 0,
      isOnTrial: false,
    })
  for (const { index } of source === 'dump' ? steps : [])
    await findCommand({ ...restorer, index }, 'restore').catch((error) => {
      if (codeOf(error) !== 'NOT_RUNNING') throw error
    })
}
