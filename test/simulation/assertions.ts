/** The rule of all worlds that no `invariant` of the product fails. */
import { observeInvariants } from '../../src/base/invariant.ts'
import { Violation } from './history.ts'
import { assertionRule } from './outcome.ts'

/** Keeps the first broken assertion in `world.trouble`, until the returned function is called. */
export function watchAssertions(world: { trouble: Error | undefined }): () => void {
  return observeInvariants(({ stack }) => {
    world.trouble ??= new Violation(assertionRule, String(stack))
  })
}
