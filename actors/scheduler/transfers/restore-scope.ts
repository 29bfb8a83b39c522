/** Decides which data is set aside before a dump or a state is loaded. */
import { shortName } from '../../../protocol/work/names.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { namedMounts } from '../../../src/workloads/storage.ts'
import { admit } from '../data/admit.ts'
import { claimsOn } from '../data/claims.ts'
import { explainClaim } from '../data/explain.ts'
import { bindingOf, isReplica, tasksOfHolders, usersOf } from '../data/holders.ts'
import { holdersOfTask } from '../data/mounts.ts'
import type { OpenRestore } from '../data/restore.ts'
import { restorerOf } from '../data/restores.ts'
import type { DataState } from '../data/state.ts'
import { type Data, type Holder, isSameHolder, titleOf } from '../data/subjects.ts'
import { isUnderWay, transfersWith } from '../data/transfer.ts'
import { agentOf, presentOn } from '../data/volumes/on-agents.ts'
import { isGlobal } from '../services/global.ts'
import { indexesOf } from '../services/scaling/indexes.ts'
import { type ServiceWorkload, serviceOf } from '../services/workload.ts'
import { agentsNow } from './sources.ts'
import { type Steps, TransferFailure } from './steps.ts'

/** The present data cannot be set aside, but nothing has failed. */
export class CannotKeep extends TransferFailure {}

/**
 * The data that the restore sets aside, so that a revert can bring it back.
 * @throws CannotKeep if the restore could only overwrite the data
 * @throws TransferFailure if the restore must fail
 */
export function* dataToKeep(state: DataState, name: string, open: OpenRestore): Steps<Data[]> {
  const agents = yield* agentsNow(state)
  const workload = serviceOf(state, name)
  if (workload === undefined) throw new TransferFailure('the service was removed')
  // Only the volumes that may have a replica are emptied. The backup has nothing for the others.
  const emptiesState = open.is_empty && open.source === 'state'
  const holders = emptiesState
    ? holdersOfState(state, workload)
    : holdersToKeep(state, workload, open)
  requireUndisturbed(state, holders, open)
  const all = holders.flatMap((holder) => {
    const binding = bindingOf(state, holder)
    if (!binding?.used && open.is_replicated)
      throw new CannotKeep(
        `${titleOf(holder)} has no replica yet, and would get ahead of the others`,
      )
    if (!binding?.used) return []
    const agent = agentOf(agents, binding)
    if (agent === undefined) throw new TransferFailure(`${binding.host} does not answer`)
    if (!agent.active && tasksOfHolders(state, [holder]).length > 0)
      throw new CannotKeep(`${binding.host} is out of service, so no task could start there again`)
    const volumes = emptiesState ? { data: binding.volumes.data ?? 0 } : binding.volumes
    return { holder, binding: presentOn(agent, { ...binding, volumes }) }
  })
  if (all.length === 0) throw new CannotKeep('it has no storage of its own')
  if (open.stop_problem !== undefined) throw new CannotKeep(open.stop_problem)
  if (workload.awaited().length > 0 && workload.document.members.length > 0)
    throw new CannotKeep('a service in its "after" is not ready, so it could not start again')
  return all
}

/** @throws TransferFailure if something else may change this data, or if it may be outdated */
export function requireUndisturbed(
  state: DataState,
  holders: readonly Holder[],
  { id }: OpenRestore,
): void {
  const other = restorerOf(state, holders, id)
  if (other !== undefined) throw new TransferFailure(`a restore of ${other} is under way`)
  const transfer = transfersWith(state.transfers, holders).find(
    (each) => each.record.kind !== 'save' && isUnderWay(each),
  )
  if (transfer !== undefined)
    throw new TransferFailure(`a transfer (${transfer.record.kind}) of its data is under way`)
  const claim = admit(claimsOn(state, holders), { to: 'copy' })
  if (claim?.by === 'doubt') throw new CannotKeep(explainClaim(claim).message)
}

/** @throws TransferFailure if the load would go into data that its caller has found lost */
export function requireOtherVolumes(state: DataState, name: string, open: OpenRestore): void {
  const workload = serviceOf(state, name)
  const indexes = open.indexes ?? [0, ...Object.keys(workload?.document.homes ?? {}).map(Number)]
  for (const index of indexes)
    for (const holder of workload ? holdersOfTask(name, workload.templateToLaunch(), index) : []) {
      const binding = bindingOf(state, holder)
      if (binding !== undefined && open.lost?.includes(binding.id))
        throw new TransferFailure(`it has its former volumes on ${binding.host} again`)
    }
}

/** The replicas, and the other instances that have run: they may have been replicas once. */
function holdersOfState(state: DataState, { document: service }: ServiceWorkload): Holder[] {
  return indexesOf(service)
    .map((index) => ({ service: service.name, index }))
    .filter((holder) => isReplica(state, holder) || bindingOf(state, holder)?.used)
}

/**
 * The instances that load data, and the named storage that they write to. Storage that others write
 * to as well is left out, because a revert would undo their writes.
 */
function holdersToKeep(state: DataState, workload: ServiceWorkload, open: OpenRestore): Holder[] {
  const service = workload.document
  const template = workload.templateToLaunch()
  const all = isGlobal(service)
    ? (service.hosts ?? []).map(({ index }) => index)
    : indexesOf(service)
  const holders = (open.indexes ?? all).flatMap((index) =>
    holdersOfTask(service.name, template, index),
  )
  return holders.filter((holder, at) => {
    if ('service' in holder) return true
    if (holders.findIndex((each) => isSameHolder(each, holder)) < at) return false
    if (!writesTo(template, holder.storage)) return false
    const other = usersOf(state, [holder]).find(
      (user) => user !== workload && writesTo(user.templateToLaunch(), holder.storage),
    )
    if (other === undefined) return true
    open.in_place = true
    open.notes.push(
      `warning: ${titleOf(holder)} is not set aside, because ${other.document.name} writes to it too`,
    )
    return false
  })
}

export function writesTo(template: Template, storage: string): boolean {
  return tasksOf(template)
    .flatMap(namedMounts)
    .some(([, { name, read_only }]) => name === shortName(storage) && !read_only)
}
