/** Which messages a machine takes in its current state. Guide: docs/develop/statecharts.md. */
import type { AnyMachineSnapshot } from 'xstate'

/** Carried by a state's `meta`. */
export interface Accepts {
  readonly accepts: readonly string[]
  /** These wait for a later state, unless an active state accepts them. */
  readonly defers?: readonly string[]
}

export type Admission = 'accepted' | 'deferred' | 'refused'

const bySnapshot = new WeakMap<AnyMachineSnapshot, ReadonlyMap<string, Admission>>()

/** The lists of all active states count. */
export function admissionOf(snapshot: AnyMachineSnapshot, message: string): Admission {
  let known = bySnapshot.get(snapshot)
  if (known === undefined) {
    const metas = Object.values(snapshot.getMeta()) as Array<Partial<Accepts> | undefined>
    const named = (list: keyof Accepts, admission: Admission) =>
      metas.flatMap((meta) => meta?.[list] ?? []).map((name) => [name, admission] as const)
    known = new Map([...named('defers', 'deferred'), ...named('accepts', 'accepted')])
    bySnapshot.set(snapshot, known)
  }
  return known.get(message) ?? 'refused'
}
