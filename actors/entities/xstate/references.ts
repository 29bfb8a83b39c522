/**
 * References to the actors of an entity, such as the result of `spawn` in a context.
 *
 * The actors of an entity exist for one turn. The next turn builds new actors from the stored
 * state. So a value that outlasts its turn names an actor by its *session*, an id that is the same
 * in every turn. A stored value holds a `StoredReference`. A promise or callback, which runs
 * between turns, holds a `Reference`.
 */
import { isPlain, STANDS_FOR } from '../store/data.ts'
import type { Actor, Event, Snapshot, System } from './internals.ts'

/** The `id` and the `sessionId` of the entity's own machine. */
export const ROOT = 'entity'

/** XState's own persisted form of a reference, with the session added. Format 5 has no session. */
export interface StoredReference {
  readonly xstate$$type: 1
  readonly id: string
  readonly session?: string
}

/** The key that every encoded `StoredReference` contains. */
const MARK = Buffer.from('xstate$$type')
/** No value that can be stored is nested deeper, so `replaced` does not look further. */
const DEPTH_MAX = 64

/**
 * What the author's code gets in place of an XState actor: for the root machine, and for any actor
 * that is used between turns. `send` passes the event to the given system.
 */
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

  /** A listener is a function, and could not be stored for the turns in which its actor changes. */
  subscribe(): never {
    throw new TypeError(`a listener to ${this.id} cannot be stored: let that actor send events`)
  }

  on(): never {
    return this.subscribe()
  }
}

/** The root machine during a turn. The encoder stores a mark for it, in place of its fields. */
export class RootReference extends Reference {
  get [STANDS_FOR](): string {
    return 'root'
  }
}

/** Tests the shape, because an actor may come from a project's own copy of XState. */
export function isActor(value: object): value is Actor {
  return 'sessionId' in value && 'getSnapshot' in value && 'system' in value
}

export function isStoredReference(value: object): value is StoredReference {
  return (value as StoredReference).xstate$$type === 1
}

/**
 * False if an encoded value certainly has no reference, which saves a walk through the decoded
 * value. A string that contains `xstate$$type` also gives true, and then only costs that walk.
 */
export function mayHaveReferences({ buffer, byteOffset, length }: Uint8Array): boolean {
  return Buffer.from(buffer, byteOffset, length).includes(MARK)
}

/**
 * Returns `whole` with each object that `isFound` accepts replaced. `whole` itself does not change,
 * and only the containers that lead to a replaced object are copied.
 *
 * Example: in `{ a: [ref], b: { n: 1 } }`, the outer object and `a` are copied, and `b` is shared.
 *
 * The search enters arrays, plain objects, Maps and Sets, but no instances of other classes.
 */
export function replaced<T, Found extends object>(
  whole: T,
  isFound: (value: object) => value is Found,
  replace: (found: Found) => unknown,
): T {
  const seen = new Map<object, unknown>()
  const visit = (value: unknown, depth: number): unknown => {
    if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) return value
    if (isFound(value)) return replace(value)
    // An object first stands for itself, so that a cycle ends here. An object that is held twice is
    // rebuilt once.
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
