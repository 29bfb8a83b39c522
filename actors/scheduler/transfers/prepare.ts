/** Finds the sources of a transfer, and chooses and reserves its targets. */

import type { Failure } from '../../../protocol/errors.ts'
import { CreateVolumes, ReserveResources } from '../../../protocol/operator/index.ts'
import type { Result } from '../../../protocol/result.ts'
import type { Resource } from '../../../protocol/v1/index.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { attributePattern } from '../../../src/resources/attribute-pattern.ts'
import { hasLiveMounts } from '../../../src/workloads/import/compose/site.ts'
import { idOf, type SurveyedAgent } from '../core/survey.ts'
import type { Member } from '../data/colocation.ts'
import { splitText } from '../data/explain.ts'
import { bindingOf, declaredSizes } from '../data/holders.ts'
import type { DataState } from '../data/state.ts'
import { commandFor, holderText, includesHolder, onlyHostOf, titleOf } from '../data/subjects.ts'
import {
  type Part,
  partsOf,
  subjectOf,
  type Transfer,
  type TransferRecord,
} from '../data/transfer.ts'
import { agentOf, volumeIds } from '../data/volumes/on-agents.ts'
import { serviceOf } from '../services/workload.ts'
import { colocationOf, folderIn, type TransferRequest } from './parts.ts'
import { type Destination, placesFor, type WantedVolumes } from './places.ts'
import { agentsNow, answers, findSource, globalHostOf } from './sources.ts'
import { request, type Steps, saveRecord, TransferFailure } from './steps.ts'

const LISTED_MAX = 5

/**
 * The request, and the rights of its caller. They are not stored, because no later leader needs
 * them.
 */
export interface Order extends TransferRequest {
  /** The caller has the rights of root. */
  readonly isTrusted: boolean
  /** The caller belongs to a team, whose quota applies to the new volumes. */
  readonly isMember: boolean
}

/**
 * The parts that have storage of their own. An instance that mounts only named storage has none.
 */
export function partsWithStorage(state: DataState, record: TransferRecord): Part[] {
  return partsOf(record).filter((part) => foldersOf(state, record, part).length > 0)
}

/** A removed service has no document, so a save takes all the volumes that it has left. */
function foldersOf(state: DataState, { kind }: TransferRecord, part: Part): string[] {
  const isRemoved = 'service' in part && serviceOf(state, part.service) === undefined
  const volumes =
    kind === 'save' && isRemoved ? bindingOf(state, part)?.volumes : declaredSizes(state, part)
  return Object.keys(volumes ?? {})
}

/**
 * Sets `source` and `target` of each part, stores the record, and reserves the new volumes. A save
 * has no target. A restore uses the present volumes where it can, and a move always gets new
 * volumes. Returns false if there is nothing to do.
 * @throws TransferFailure
 */
export function* prepare(state: DataState, transfer: Transfer, order: Order): Steps<boolean> {
  const { record } = transfer
  const { kind } = record
  const selected = kind === 'save' ? order.only : undefined
  const isWanted = (part: Part, folder: string) =>
    selected?.includes(folderIn(record, part, folder)) ?? true
  // The document may have dropped a selected volume.
  const hasWanted = (part: Part) => {
    const { used, volumes = {} } = bindingOf(state, part) ?? {}
    return used === true && Object.keys(volumes).some((folder) => isWanted(part, folder))
  }
  const parts = selected ? partsOf(record).filter(hasWanted) : partsWithStorage(state, record)
  if (parts.length === 0)
    throw new TransferFailure(`${selected ? 'it' : 'its group'} has no data yet`, 'NOT_FOUND')
  const agents = yield* agentsNow(state)
  for (const part of parts) {
    const source = yield* findSource(state, record, part, agents)
    if (source === undefined) continue
    const volumes = Object.entries(source.volumes).filter(([folder]) => isWanted(part, folder))
    part.source = { ...source, volumes: Object.fromEntries(volumes) }
  }
  const data = parts.flatMap((holder) => (holder.source ? { holder, binding: holder.source } : []))
  const from = onlyHostOf(data)
  if (from === undefined && data.length > 0) throw new TransferFailure(`it ${splitText(data)}`)
  if (kind === 'move' && order.to === from?.agent_id) {
    record.notes.push(`it was already on ${from?.host}`)
    return false
  }
  if (kind === 'save') {
    yield* saveRecord(state, transfer)
    return true
  }
  const isPartOfRestore = record.restore !== undefined
  const all = wantedFor(state, record, parts, order)
  const subject = subjectOf(record)
  const to = globalHostOf(state, subject, order.to) ?? groupHostOf(state, record, agents, order.to)
  // A restore writes into the present volumes if they are on the right host, and hold the data.
  const mayStay = kind === 'restore' && from && (to ?? from.agent_id) === from.agent_id
  const fitting = all.filter(({ part, sizes }) =>
    Object.keys(sizes).every(
      (folder) =>
        (part.source?.volumes[folder] ?? -1) * mebibyte >=
        (isPartOfRestore ? 0 : (order.volumes?.[folderIn(record, part, folder)] ?? 0)),
    ),
  )
  const staying = mayStay && (isPartOfRestore || fitting.length === all.length) ? fitting : []
  for (const { part, sizes } of staying) {
    const { source } = part as Required<Part>
    const volumes = Object.entries(source.volumes).filter(([each]) => Object.hasOwn(sizes, each))
    part.target = { ...source, volumes: Object.fromEntries(volumes) }
  }
  const wanted = all.filter((each) => !staying.includes(each))
  if (kind === 'restore') keepOtherSources(record, wanted)
  if (wanted.length === 0) {
    yield* saveRecord(state, transfer)
    return true
  }
  const only = staying.length > 0 ? from?.agent_id : to
  const candidates = agents.filter((agent) =>
    only === undefined
      ? kind === 'restore' || idOf(agent) !== from?.agent_id
      : idOf(agent) === only,
  )
  const place = yield* choose(state, record, wanted, candidates, from?.agent_id)
  for (const [part, binding] of place.bindings) part.target = binding
  if (place.unfit.length > 0)
    record.notes.push(
      `warning: the data is on ${place.host}, where not everything that uses it can run (${place.unfit.join(', ')}). Remove the cause, or use "meseta service move"`,
    )
  // The record is stored first, so that a new leader can free whatever is reserved.
  yield* saveRecord(state, transfer)
  yield* reserve(state, place, order.isMember ? record.by : undefined)
  return true
}

/**
 * Forgets the sources that are not also targets. The cleanup deletes a source whose part has got
 * other volumes, but a restore must delete no data.
 */
function keepOtherSources(record: TransferRecord, moving: readonly WantedVolumes[]): void {
  for (const part of partsOf(record).filter(({ target }) => target === undefined)) {
    const [volume] = part.source?.used ? Object.values(volumeIds(part.source)) : []
    if (volume !== undefined && moving.some((each) => each.part === part))
      record.notes.push(
        `${titleOf(part)} gets new volumes, and its former data stays on ${part.source?.host}. "${commandFor('adopt', part)} --volume ${volume}" brings it back, and "meseta status" says how to delete it`,
      )
    if (volume !== undefined || record.restore !== undefined) delete part.source
  }
}

/**
 * The agent to which the subject must go because other data of its colocation is there, or else
 * `to`.
 */
function groupHostOf(
  state: DataState,
  record: TransferRecord,
  agents: readonly SurveyedAgent[],
  to: string | undefined,
): string | undefined {
  const parts = partsOf(record)
  const others = (colocationOf(state, subjectOf(record))?.data ?? []).flatMap(
    ({ holder, binding }) => {
      const agent = agentOf(agents, binding)
      const isLeft = agent?.active && !includesHolder(parts, holder)
      return isLeft ? { holder, binding, id: idOf(agent) } : []
    },
  )
  const [first] = others
  if (first === undefined || others.some(({ id }) => id === to)) return to
  if (to === undefined) return first.id
  throw new TransferFailure(
    `it must be on ${first.binding.host} with ${holderText(first.holder)}: leave out --to, and move the group before or afterwards`,
  )
}

/** The volumes that get data, with the size in MB that each gets if it is created anew. */
function wantedFor(
  state: DataState,
  record: TransferRecord,
  parts: readonly Part[],
  { volumes = {}, isTrusted }: Order,
): WantedVolumes[] {
  const given = record.kind === 'restore' ? volumes : undefined
  // The service may have changed since its backup.
  const isPartOfRestore = record.restore !== undefined
  const unknown = new Set(Object.keys(given ?? {}))
  const all = parts.map((part) => {
    const declared = declaredSizes(state, part)
    const present = part.source?.volumes ?? {}
    const sizes: Record<string, number> = {}
    for (const folder of Object.keys(given === undefined ? present : { ...declared, ...present })) {
      const name = folderIn(record, part, folder)
      const own = [declared, present].filter((each) => Object.hasOwn(each, folder))
      const size = Math.max(...own.map((each) => each[folder] ?? 0))
      if (given !== undefined && !unknown.delete(name)) {
        if (isPartOfRestore || !Object.hasOwn(declared, folder)) continue
        throw new TransferFailure(`the file has no data for the volume ${name}`)
      }
      const bytes = given?.[name] ?? 0
      if (bytes > size * mebibyte) {
        const problem = `the volume ${name} has room for ${size} MB, but the data takes ${Math.ceil(bytes / mebibyte)} MB: raise "storage" in the service's document`
        if (!isPartOfRestore || !isTrusted) throw new TransferFailure(problem)
        record.notes.push(`warning: ${problem}`)
      }
      sizes[folder] = size
    }
    return { part, sizes }
  })
  const [first] = unknown
  if (first !== undefined) throw new TransferFailure(`the service has no volume ${first}`)
  return isPartOfRestore ? all.filter(({ sizes }) => Object.keys(sizes).length > 0) : all
}

/** Returns the best agent that has room and answers. `preferred` goes first. */
function* choose(
  state: DataState,
  record: TransferRecord,
  wanted: readonly WantedVolumes[],
  candidates: readonly SurveyedAgent[],
  preferred: string | undefined,
): Steps<Destination> {
  const members = colocationOf(state, subjectOf(record))?.members ?? []
  // After a loss, the data matters more than that all of the group can run.
  const { places, reasons } = placesFor(state, candidates, wanted, members, record.kind === 'move')
  const rank = ({ agent_id }: Destination) => (agent_id === preferred ? 0 : 1)
  for (const place of places.toSorted((a, b) => rank(a) - rank(b)).slice(0, LISTED_MAX)) {
    if (yield* answers(state, place.agent_id)) return place
    reasons.unshift(`${place.host}: does not answer`)
  }
  const pinned = members.filter((each) => isPinned(each, candidates)).map(({ name }) => name)
  if (record.kind === 'move' && pinned.length > 0)
    throw new TransferFailure(
      `the live folders of ${pinned.join(', ')} keep its group on their machine: run "meseta plan" with the Compose file there, which says how to replace them`,
    )
  const listed = reasons.slice(0, LISTED_MAX).join('; ') || 'there is no other agent'
  const what = members.length > 0 ? 'its group and their' : 'the instance and its'
  throw new TransferFailure(`no host has room for ${what} volumes (${listed})`)
}

/**
 * Whether a member mounts folders beside a Compose file, on a host that is not among these agents.
 */
function isPinned({ template, place }: Member, agents: readonly SurveyedAgent[]): boolean {
  if (!hasLiveMounts(template) || place.on.host === undefined) return false
  const matches = attributePattern(place.on.host)
  return matches.ok && !agents.some(({ agent_info }) => matches.value(agent_info.hostname))
}

/**
 * Reserves the destination's resources, and creates its volumes. The scheduler has no offer of
 * them, so it uses an operator's calls.
 */
function* reserve({ cx }: DataState, place: Destination, principal: string | undefined): Steps {
  const agent_id = { value: place.agent_id }
  const plain = (list: readonly Resource[] = []) =>
    list.map(({ allocation_info: _, ...resource }) => resource)
  for (const { reserve, create } of place.operations) {
    const outcome: Result<object, Failure> = yield* reserve === undefined
      ? request(cx, { principal }, CreateVolumes, {
          create_volumes: { agent_id, volumes: plain(create?.volumes) },
        })
      : request(cx, { principal }, ReserveResources, {
          reserve_resources: { agent_id, resources: plain(reserve.resources) },
        })
    if (outcome.ok) continue
    const { message, code } = outcome.error
    throw new TransferFailure(
      `cannot reserve room for a second copy on ${place.host}: ${message}`,
      code,
    )
  }
}
