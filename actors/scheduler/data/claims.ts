/** The table of claims: who holds which data, and how. admit.ts decides what each claim excludes. */
import type { Template } from '../../../src/workloads/spec.ts'
import { pathsOf, sharedDataOf } from '../../../src/workloads/uses.ts'
import { type Write, writesOf } from '../../../src/workloads/writes.ts'
import type { Workload } from '../core/workload.ts'
import type { Claim, TaskClaim, TransferClaim, WriterClaim } from './admit.ts'
import { doubtAbout } from './explain.ts'
import { holdersOfTask, removedTasksOn } from './mounts.ts'
import { heldByRestores } from './restores.ts'
import type { DataState } from './state.ts'
import { type Holder, includesHolder } from './subjects.ts'
import { partsOf } from './transfer.ts'

/** All claims on these volumes. Tasks' claims come last, because they end by themselves. */
export function claimsOn(state: DataState, holders: readonly Holder[]): Claim[] {
  const isAsked = (holder: Holder) => includesHolder(holders, holder)
  return [
    ...transferClaims(state).filter(({ holder }) => isAsked(holder)),
    ...holders.flatMap((holder) => state.doubts?.claimsOn(holder) ?? []),
    ...state.taskClaims.filter(({ data }) => isAsked({ storage: data })),
  ]
}

/** The claims on the volumes of a task, and on its workload's choice of storage. */
export function claimsOnTask(
  state: DataState,
  workload: Workload,
  template: Template,
  index: number,
): Claim[] {
  const text = doubtAbout(workload)
  const claims = claimsOn(state, holdersOfTask(workload.document.name, template, index))
  return text === undefined ? claims : [{ by: 'doubt', text }, ...claims]
}

export function claimsOnPaths({ taskClaims }: DataState, template: Template): Claim[] {
  const paths = taskClaims.length === 0 ? [] : pathsOf(template)
  return taskClaims.filter(({ data }) => paths.includes(data))
}

export function transferClaims(state: DataState): TransferClaim[] {
  const by = 'transfer' as const
  return [
    ...[...state.transfers.values()].flatMap(({ heldMs, record }) =>
      heldMs === undefined
        ? []
        : partsOf(record).map((holder) => ({ by, holder, kind: record.kind })),
    ),
    ...heldByRestores(state).map((holder) => ({ by, holder, kind: 'restore' as const })),
  ]
}

/** The claims of removed workloads, and of instances whose workload has left their data. */
export function currentTaskClaims(state: DataState): TaskClaim[] {
  const { namedStorage, removedWriters, workloads } = state
  const by = 'task' as const
  return [
    ...Object.values(removedWriters).flatMap(({ task, paths }) =>
      paths.map((data) => ({ by, data, task })),
    ),
    ...[...namedStorage].flatMap(([data, storage]) =>
      removedTasksOn(storage).map((task) => ({ by, data, task })),
    ),
    ...[...workloads.values()].flatMap(outgoingClaims),
  ]
}

export function outgoingClaims(workload: Workload): TaskClaim[] {
  const { record, document } = workload
  const rollout = workload.rollout?.()
  return (rollout?.outgoing() ?? []).flatMap((task) =>
    sharedDataOf(document.name, workload.templateOf(task))
      .filter((data) => rollout?.isStopping(task) || !wantedData(workload).includes(data))
      .map((data) => ({ by: 'task', data, task, record })),
  )
}

/** What the document of a workload writes to, unless it wants no tasks. */
export function writerClaims(workload: Workload, document = workload.document): WriterClaim[] {
  const [{ template, place, count }] = workload.wanted(document)
  const writes = writesOf(document.name, { ...template, place, count } as Write['document'])
  const hosts =
    writes.length > 0 ? [...new Set([...workload.members()].map(({ host }) => host))] : []
  return writes.map((write) => ({ by: 'writer', write, hosts }))
}

export function wantedData(workload: Workload): string[] {
  return sharedDataOf(workload.document.name, workload.wanted()[0].template)
}
