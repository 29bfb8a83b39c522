/** Reads the messages between a master and the user's frameworks, which a benchmark overhears. */
import { decode } from '../../protocol/encoding/codec.ts'
import { serialIn } from '../../protocol/scheduler/compact-offers.ts'
import {
  type Call,
  type Event,
  type EventOf,
  validateCall,
  validateEvent,
} from '../../protocol/scheduler/index.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'

/** Undefined if it is malformed. With `types`, it saves decoding most messages of other types. */
export function readCall(data: Uint8Array, types?: readonly Call['type'][]): Call | undefined {
  const decoded = mayBe(data, types) ? decode(data) : undefined
  const call = decoded?.ok ? validateCall(decoded.value.value) : undefined
  return call?.ok ? call.value : undefined
}

export function readEvent(data: Uint8Array, types?: readonly Event['type'][]): Event | undefined {
  const decoded = mayBe(data, types) ? decode(data) : undefined
  const event = decoded?.ok ? validateEvent(decoded.value.value) : undefined
  return event?.ok ? event.value : undefined
}

function mayBe(data: Uint8Array, types: readonly string[] | undefined): boolean {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length)
  return types?.some((type) => bytes.includes(type)) ?? true
}

export function offerIdsIn({ offers: { offers = [], compact } }: EventOf<'OFFERS'>): string[] {
  if (compact === undefined) return offers.map(({ id }) => id.value)
  return compact.agents.map((_, at) => `${compact.id_prefix}${compact.first + at}`)
}

export function answersOffer(call: Call, id: string): boolean {
  const isNamed = (ids: readonly { value: string }[] = []) => ids.some(({ value }) => value === id)
  if (call.type === 'ACCEPT') return isNamed(call.accept.offer_ids)
  if (call.type !== 'DECLINE') return false
  const { offer_ids, offer_ranges = [] } = call.decline
  return (
    isNamed(offer_ids) ||
    offer_ranges.some(({ id_prefix, first, count }) => {
      const serial = serialIn(id, id_prefix) ?? -1
      return first <= serial && serial < first + count
    })
  )
}

export function tasksIn(call: Call): TaskInfo[] {
  const operations = call.type === 'ACCEPT' ? (call.accept.operations ?? []) : []
  return operations.flatMap(
    ({ launch, launch_group }) => launch?.task_infos ?? launch_group?.task_group.tasks ?? [],
  )
}
