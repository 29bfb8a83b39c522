/** What the restores of services (restore.ts) mean for tasks, transfers and the state of a service. */
import type { ReplacedData, Unrestored, WorkRestore } from '../../../protocol/work/index.ts'
import type { LaunchHook } from '../core/groups.ts'
import { servicePrefix } from '../core/workload.ts'
import { bindingOf } from './holders.ts'
import { holdersOfTask } from './mounts.ts'
import {
  type LostData,
  type OpenRestore,
  type Replaced,
  restoreNameOf,
  type Snapshot,
  type Swap,
} from './restore.ts'
import type { DataState } from './state.ts'
import { type Data, type Holder, includesHolder, isSameHolder } from './subjects.ts'

/** Longer than any restore. Failures of a health check count as soon as it has passed once. */
const GRACE_SECONDS = 86_400

/** Snapshots go with their volumes, so they count only while their holder has those. */
export function isCurrent(state: DataState, { holder, binding }: Data): boolean {
  return bindingOf(state, holder)?.id === binding.id
}

/** Its holders have other volumes now. It comes back with the former ones, if they are adopted. */
export function isOnFormerVolumes(state: DataState, { snapshots }: Replaced): boolean {
  return snapshots.length > 0 && !snapshots.some((each) => isCurrent(state, each))
}

/** Undefined unless it has provisional volumes, or waits for them. */
export function lostDataOf({ restores }: DataState, holder: Holder): LostData | undefined {
  return [...restores.values()]
    .flatMap(({ record }) => record.lost ?? [])
    .find((each) => isSameHolder(each.holder, holder))
}

/** The data on which no task may run, because its contents or its volumes are being exchanged. */
export function heldByRestores(state: DataState): Holder[] {
  const all = [...state.restores.values()]
  const returning = all.flatMap(({ record }) => record.lost ?? []).filter(({ failure }) => failure)
  return all
    .flatMap(({ record: { open, reverts } }): readonly Swap[] => [
      ...(open?.phase === 'switching' ? open.swaps : []),
      ...reverts,
    ])
    .flatMap((swap) => (isCurrent(state, swap) ? swap.holder : []))
    .concat(returning.map(({ holder }) => holder))
}

/**
 * The name of the service whose restore may still exchange some of this data.
 * @param except the id of a restore
 */
export function restorerOf(
  state: DataState,
  holders: readonly Holder[],
  except?: string,
): string | undefined {
  const isAsked = (swap: Swap) => includesHolder(holders, swap.holder) && isCurrent(state, swap)
  return [...state.restores.values()].find(
    ({ record: { open, reverts }, isWaiting }) =>
      (open !== undefined && open.id !== except && open.swaps.some(isAsked)) ||
      // If that agent is lost, a restore elsewhere is the way out.
      (!isWaiting && reverts.some(isAsked)),
  )?.record.name
}

/** The snapshots of replaced data that the service or the named storage could get back. */
export function usableSnapshots(state: DataState, name: string, data: Replaced): Snapshot[] {
  const template = state.workloads.get(servicePrefix + name)?.templateToLaunch()
  const mounted = template === undefined ? [] : holdersOfTask(name, template, 0)
  const isUsed = (holder: Holder) =>
    'service' in holder ||
    includesHolder(mounted, holder) ||
    name === restoreNameOf({ name: holder.storage, named_storage: true })
  return data.snapshots.filter((each) => isCurrent(state, each) && isUsed(each.holder))
}

/** Empty if none of it can come back. The replicas of a state are of use only together. */
export function describeReplaced(state: DataState, data: Replaced): ReplacedData[] {
  if (data.is_replicated && !data.snapshots.every((each) => isCurrent(state, each))) return []
  const hosts = data.snapshots.flatMap((each) => (isCurrent(state, each) ? each.binding.host : []))
  const { number, replaced_ms } = data
  return hosts.length === 0
    ? []
    : [{ number, replaced: replaced_ms / 1000, hosts: [...new Set(hosts)] }]
}

/** The field `replaced` of a service or of named storage. @param name of the record */
export function replacedOf(state: DataState, name: string): { readonly replaced?: ReplacedData[] } {
  const all = state.restores.get(name)?.record.replaced ?? []
  const replaced = all.flatMap((data) => describeReplaced(state, data))
  return replaced.length > 0 ? { replaced } : {}
}

/**
 * The fields about restores in the state of a service.
 * @param marked the data that a restore in place has left unfinished
 * @param isListed lists feed the cluster's health, for which a restore that goes well is not a problem
 */
export function restoreStateOf(
  state: DataState,
  name: string,
  marked: Unrestored[] | undefined,
  isListed: boolean,
): { readonly unrestored?: Unrestored[]; readonly replaced?: ReplacedData[] } {
  const { open, reverts = [], lost = [] } = state.restores.get(name)?.record ?? {}
  const swaps = [...(open && hasSwitched(open) && !isListed ? open.swaps : []), ...reverts]
  const changing = [...swaps.filter((swap) => isCurrent(state, swap)), ...(marked ? [] : lost)].map(
    ({ holder }) => ('index' in holder ? { index: holder.index } : {}),
  )
  const unrestored = [...(marked ?? []), ...changing]
  return { ...(unrestored.length > 0 && { unrestored }), ...replacedOf(state, name) }
}

export function hasSwitched({ phase }: Pick<WorkRestore, 'phase'>): boolean {
  return phase !== 'preparing' && phase !== 'checking'
}

export function isProvisional(lost: readonly LostData[] = [], index: number): boolean {
  return lost.some(({ holder }) => 'storage' in holder || holder.index === index)
}

/** An instance that is to load data gets no traffic, and its health check does not end it. */
export function restoreHook(state: DataState): LaunchHook {
  const loads = (open: OpenRestore, index: number) =>
    (open.source === 'dump' || open.source === 'state') &&
    hasSwitched(open) &&
    open.swaps.some(({ holder }) => 'storage' in holder || holder.index === index)
  return {
    obstacleOf: () => undefined,
    addTo(info, { name, run }, task) {
      const record = run === undefined ? state.restores.get(name)?.record : undefined
      if (isProvisional(record?.lost, task.index)) task.restoring = 'copy'
      const open = record?.open
      if (open === undefined || !loads(open, task.index)) return info
      task.restoring = open.is_empty ? 'empty' : 'copy'
      const { command, health_check } = info
      const mark = { name: 'MESETA_RESTORING', type: 'VALUE', value: '1' } as const
      const variables = [...(command?.environment?.variables ?? []), mark]
      return {
        ...info,
        ...(command && open.is_empty && { command: { ...command, environment: { variables } } }),
        ...(health_check && {
          health_check: { ...health_check, grace_period_seconds: GRACE_SECONDS },
        }),
      }
    },
  }
}
