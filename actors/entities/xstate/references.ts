/** References to the actors of an entity, in stored values and in events that leave or enter a turn. */
import { isPlain, STANDS_FOR } from '../store/data.ts'
import type { Actor, Event, Snapshot, System } from './internals.ts'

/** The `id` and the `sessionId` of the entity's own machine. */
export const ROOT = 'entity'

/** XState's own form, and the session of the actor. Release 0.5 stored no session. */
export interface StoredReference {
  readonly xstate$$type: 1
  readonly id: string
  readonly session?: string
}

const MARK = Buffer.from('xstate$$type')
/** No value that can be stored is deeper. */
const DEPTH_MAX = 64

/** A reference to the root, or one that is used outside a turn. */
export class Reference implements Actor {
  readonly id: string
  readonly sessionId: string
  readonly getSnapshot: () => Snapshot
  readonly #system: System

  constructor(id: string, sessionId: string, system: System, getSnapshot: () => Snapshot) {
    this.id = id
    this.sessionId = sessionId
    this.getSnapshot = getSnapshot
    this.#system = system
  }

  get system(): System {
    return this.#system
  }

  readonly send = (event: Event): void => this.#system.relay(this, event)

  subscribe(): never {
    throw new TypeError(`a listener to ${this.id} cannot be stored: let that actor send events`)
  }

  on(): never {
    return this.subscribe()
  }
}

export class RootReference extends Reference {
  get [STANDS_FOR](): string {
    return 'root'
  }
}

export function isActor(value: object): value is Actor {
  return 'sessionId' in value && 'getSnapshot' in value && 'system' in value
}

export function isStoredReference(value: object): value is StoredReference {
  return (value as StoredReference).xstate$$type === 1
}

/** False if the encoded value certainly has none. */
export function mayHaveReferences({ buffer, byteOffset, length }: Uint8Array): boolean {
  return Buffer.from(buffer, byteOffset, length).includes(MARK)
}

/** Replaces the objects of one kind in a value. It copies only what contains one. */
export function replaced<T, Found extends object>(
  whole: T,
  isFound: (value: object) => value is Found,
  replace: (found: Found) => unknown,
): T {
  const seen = new Map<object, unknown>()
  const visit = (value: unknown, depth: number): unknown => {
    if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) return value
    if (isFound(value)) return replace(value)
    if (!seen.has(value)) seen.set(value, value).set(value, rebuilt(value, depth + 1))
    return seen.get(value)
  }
  const rebuilt = (value: object, depth: number): object => {
    const isCollection = value instanceof Map || value instanceof Set
    if (!isCollection && !Array.isArray(value) && !isPlain(value)) return value
    const before = isCollection ? [...value] : Array.isArray(value) ? value : Object.values(value)
    const after = before.map((item) => visit(item, depth))
    if (after.every((item, index) => Object.is(item, before[index]))) return value
    if (isCollection) return value instanceof Map ? new Map(after as never) : new Set(after)
    if (Array.isArray(value)) return after
    const fields = Object.fromEntries(Object.keys(value).map((key, index) => [key, after[index]]))
    return Object.setPrototypeOf(fields, Object.getPrototypeOf(value))
  }
  return visit(whole, 0) as T
}
