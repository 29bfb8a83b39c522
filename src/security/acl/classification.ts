/**
 * A classification mirrors a type, and says for each of its fields what a team needs for it. Only a
 * single value can be free, so a new field does not compile until somebody has decided on it. Pure.
 */
import type { Team } from '../../../protocol/access/teams.ts'

/**
 * An option of `meseta team set`, or an action of the ACLs. With `offer`, a team has what the masters
 * give its role, within its quota.
 */
export type TeamPermission =
  | '--users'
  | '--capabilities'
  | '--no-seccomp'
  | '--no-memory-limit'
  | '--hosts'
  | 'mount_host_paths'
  | 'offer'
  | 'never'

/** What a team's settings must gain. */
export interface Grant {
  readonly users?: readonly string[]
  /** May have `ALL`. */
  readonly capabilities?: readonly string[]
  readonly option?: '--no-memory-limit' | '--no-seccomp' | '--member-users' | '--processes COUNT'
}

/** What a task asks for, and its team may not have. */
export interface Denial extends Grant {
  /** The end of a sentence about the task. */
  readonly problem: string
}

export interface Excess extends Denial {
  readonly field: string
}

export interface Scope {
  /** Undefined for a team from a file, which has no capabilities. */
  readonly team: Team | undefined
  /** What the task requests; undefined if it shares the memory of another. */
  readonly memoryMb: number | undefined
  readonly hasImage: boolean
}

/** It gives a task no right, and takes nothing from another team. */
export const free = 'free'

/** A field that needs a permission, at least for some values. That covers all fields inside it. */
export class Guard<Owner> {
  readonly needs: TeamPermission
  readonly check: ((owner: Owner, scope: Scope) => readonly Denial[]) | undefined

  constructor(needs: TeamPermission, check?: Guard<Owner>['check']) {
    this.needs = needs
    this.check = check
  }
}

/** @param check absent where the check needs more than the team, such as the rules or the offer */
export function needs<Owner>(
  permission: TeamPermission,
  check?: Guard<Owner>['check'],
): Guard<Owner> {
  return new Guard(permission, check)
}

/** The objects with named fields in a value: itself, or the items of a list or a map. */
type Tables<Value> = Value extends Uint8Array
  ? never
  : Value extends ReadonlyArray<infer Item>
    ? Tables<Item>
    : Value extends object
      ? string extends keyof Value
        ? Tables<Value[keyof Value]>
        : Value
      : never

type Entry<Table, Owner> =
  Guard<Owner> | ([Table] extends [never] ? typeof free : Classification<Table>)

export type Classification<Table> = {
  readonly [Field in keyof Required<Table>]: Entry<Tables<Table[Field]>, Table>
}

/** What the guards of a classification find in a value. It follows objects and lists, but not maps. */
export function excessesIn<Table extends object>(
  classification: Classification<Table>,
  value: Table,
  scope: Scope,
): Excess[] {
  return Object.entries<unknown>(classification).flatMap(([field, entry]) => {
    const given = value[field as keyof Table]
    if (given === undefined || entry === free) return []
    if (entry instanceof Guard)
      return (entry.check?.(value, scope) ?? []).map((denial) => ({ ...denial, field }))
    return [given]
      .flat()
      .filter((each) => typeof each === 'object' && each !== null)
      .flatMap((each) => excessesIn<object>(entry as object, each, scope))
  })
}
