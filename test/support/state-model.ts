/** A variable of a state as a sequential object, for `isLinearizable`. */
import type { Model, Operation } from './linearizability.ts'

export type Input =
  { readonly type: 'fetch' } | { readonly type: 'store' | 'expunge'; readonly from: string }

export interface Output {
  readonly changed: boolean
  /** The resulting version. */
  readonly version: string
}

export type Change = Operation<Input, Output>

/**
 * A variable is represented by its version. After a change with an unknown outcome the version is
 * `~`, until an answer shows a version that no known change produced.
 */
export function variable(history: readonly Change[]): Model<string, Input, Output> {
  const given = new Set<string>([''])
  for (const { output } of history) if (output?.changed) given.add(output.version)
  const is = (now: string, version: string) =>
    now === version || (now === '~' && !given.has(version))
  return {
    initial: '',
    step(now, input, output) {
      if (input.type === 'fetch') {
        return output !== undefined && is(now, output.version) ? output.version : undefined
      }
      if (output?.changed === false) {
        // Removing a missing variable changes nothing.
        const isVain = input.type === 'expunge' && input.from === ''
        const isOther = isVain || output.version !== input.from
        return is(now, output.version) && isOther ? output.version : undefined
      }
      // The operation had no effect.
      if (!is(now, input.from)) return output === undefined ? now : undefined
      return output?.version ?? (input.type === 'expunge' ? '' : '~')
    },
  }
}
