/** Resources as text: parses `--resources`, and formats resources for logs and error messages. */
import Type from 'typebox'
import { Compile } from 'typebox/compile'
import { err, ok } from '../../protocol/result.ts'
import {
  type DiskInfo,
  type ReservationInfo,
  Resource,
  type ValueType,
} from '../../protocol/v1/resources.ts'
import { parseJsonText } from '../base/input/json-text.ts'
import type { Resources } from './collection.ts'
import { parseEntries, refuse } from './entries.ts'
import { type Checked, type Fault, fault, firstFault } from './fault.ts'
import { upgrade } from './formats.ts'
import { isDynamicallyReserved, isPersistentVolume, isRevocable } from './resource.ts'
import { validateResource } from './validation.ts'
import { formatValue, parseResourceValue } from './value-text.ts'

const compileList = () => Compile(Type.Array(Resource))
/** Compiled at its first use, because every command loads this module. */
let documentList: ReturnType<typeof compileList> | undefined

/**
 * Parses `--resources`: `cpus:4;mem(eng):8192;ports:[31000-32000]`, or a JSON array of Mesos v1 `Resource`
 * documents. The list is canonical but not merged. It keeps amounts of 0, because a name with 0 is not
 * detected.
 *
 * Refuses violations of R1-R13, and resources that a command line cannot have:
 * volumes, revocable resources, dynamic reservations, and one name with two types.
 */
export function parseResources(text: string, defaultRole = '*'): Checked<Resource[]> {
  if (!text.trimStart().startsWith('[')) return parseSimple(text, defaultRole)
  const list = parseJson(text)
  if (!list.ok) return list
  const problem = firstFault(list.value, '', validateResource)
  if (problem !== undefined) return err(problem)
  const canonical = list.value.map((resource) => upgrade(withRole(resource, defaultRole)))
  const restricted = commandLineFault(canonical)
  return restricted === undefined ? ok(canonical) : err(restricted)
}

/** The identity and value of a resource on one line, for people. */
export function formatResource(resource: Resource): string {
  const { allocation_info, reservations = [], disk } = resource
  const parts = [resource.name]
  if (allocation_info !== undefined) parts.push(`(allocated: ${allocation_info.role ?? ''})`)
  if (reservations.length > 0) {
    parts.push(`(reservations: [${reservations.map(formatReservation).join(',')}])`)
  }
  if (disk !== undefined) parts.push(`[${formatDisk(disk)}]`)
  if (resource.revocable !== undefined) parts.push('{REV}')
  if (resource.shared !== undefined) parts.push('<SHARED>')
  return `${parts.join('')}:${formatValue(resource)}`
}

/** `cpus:4; mem:8192`; `nothing` for an empty collection. */
export function formatResources(collection: Resources): string {
  return collection.length === 0 ? 'nothing' : collection.map(formatResource).join('; ')
}

function parseJson(text: string): Checked<Resource[]> {
  let document: unknown
  try {
    document = parseJsonText(text)
  } catch (error) {
    return err(fault('PARSE', '', `not a JSON array: ${(error as Error).message}`))
  }
  documentList ??= compileList()
  if (documentList.Check(document)) return ok(document)
  const [first] = documentList.Errors(document)
  const place = (first?.instancePath ?? '').replace(/^\//, '').replaceAll('/', '.')
  return err(fault('PARSE', place, first?.message ?? 'must be an array of resources'))
}

function parseSimple(text: string, defaultRole: string): Checked<Resource[]> {
  const entries = parseEntries(text)
  if (!entries.ok) return entries
  const list: Resource[] = []
  const types = new Map<string, ValueType>()
  for (const { text: entry, name, role = defaultRole, value } of entries.value) {
    const parsed = parseResourceValue(name, value)
    if (!parsed.ok) return refuse(entry, parsed.error)
    const resource = { name, role, ...parsed.value }
    const problem = validateResource(resource)
    if (problem !== undefined) return refuse(entry, problem.message, problem.rule)
    const type = types.get(name) ?? resource.type
    if (type !== resource.type) return refuse(entry, `'${name}' is ${type} in another entry`)
    types.set(name, type)
    list.push(upgrade(resource))
  }
  return ok(list)
}

function withRole(resource: Resource, role: string): Resource {
  const hasRole = resource.role !== undefined || (resource.reservations ?? []).length > 0
  return hasRole ? resource : { ...resource, role }
}

function commandLineFault(list: readonly Resource[]): Fault | undefined {
  const types = new Map<string, string>()
  return firstFault(list, '', (resource) => {
    if (isPersistentVolume(resource)) return unfit('disk.persistence', 'persistent volumes')
    if (isRevocable(resource)) return unfit('revocable', 'revocable resources')
    if (isDynamicallyReserved(resource)) return unfit('reservations', 'dynamic reservations')
    const type = types.get(resource.name) ?? resource.type
    types.set(resource.name, type)
    if (type === resource.type) return undefined
    return fault(
      'PARSE',
      'type',
      `'${resource.name}' must not be both ${type} and ${resource.type}`,
    )
  })
}

function unfit(place: string, what: string): Fault {
  return fault('PARSE', place, `${what} cannot be given on the command line`)
}

function formatReservation({ type, role, principal, labels }: ReservationInfo): string {
  const parts = [type ?? 'UNKNOWN', role ?? '']
  if (principal !== undefined) parts.push(principal)
  if (labels !== undefined) {
    const pairs = (labels.labels ?? []).map(({ key, value }) =>
      value === undefined ? key : `${key}: ${value}`,
    )
    parts.push(`{${pairs.join(', ')}}`)
  }
  return `(${parts.join(',')})`
}

/** `MOUNT:/mnt/a,v1:/data`: the source, the persistence id and the mount point. */
function formatDisk({ source, persistence, volume }: DiskInfo): string {
  const parts: string[] = []
  if (source !== undefined) {
    const detail = source.path?.root ?? source.mount?.root ?? source.id ?? source.profile
    parts.push(detail === undefined ? source.type : `${source.type}:${detail}`)
  }
  if (persistence !== undefined) {
    const path = volume === undefined ? '' : `:${volume.container_path}`
    parts.push(`${persistence.id}${path}`)
  }
  return parts.join(',')
}
