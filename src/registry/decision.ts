/** The effect of an operation on the contents of the registry. */
import type { RegistryOperation } from '../../protocol/master/registrar.ts'
import type { Change, Contents } from './contents.ts'

export type Decision =
  | { readonly outcome: 'changed'; readonly changes: readonly Change[] }
  /** The contents already match the operation. */
  | { readonly outcome: 'unchanged' }
  /**
   * The contents conflict with the operation. `because` is a clause for the operator, without a
   * full stop.
   */
  | { readonly outcome: 'refused'; readonly because: string }

type OperationOf<Type extends RegistryOperation['type']> = Extract<
  RegistryOperation,
  { type: Type }
>

/** Decisions for operations of these types. They read the contents and change nothing. */
export type Decisions<Type extends RegistryOperation['type']> = {
  readonly [T in Type]: (contents: Contents, operation: OperationOf<T>) => Decision
}

export function changed(changes: readonly Change[]): Decision {
  return changes.length > 0 ? { outcome: 'changed', changes } : unchanged
}

/** The changes that a decision writes. */
export function changesOf(decision: Decision): readonly Change[] {
  return decision.outcome === 'changed' ? decision.changes : []
}

export const unchanged: Decision = { outcome: 'unchanged' }

export function refused(because: string): Decision {
  return { outcome: 'refused', because }
}
