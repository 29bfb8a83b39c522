/** A promise of our own code is broken. This is a bug, so no retry may hide it. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError'
}

const observers = new Set<(error: InvariantError) => void>()

/** An assertion that stays on in production. @param promise a sentence that says what must hold */
export function invariant(holds: unknown, promise: string): asserts holds {
  if (!holds) throw broken(promise)
}

function broken(promise: string): InvariantError {
  const error = new InvariantError(`broken invariant: ${promise}`)
  for (const observer of observers) observer(error)
  return error
}

/**
 * Tells a simulation of each broken invariant, which a supervisor or a `catch` would hide from it.
 * @returns a function that ends the observation
 */
export function observeInvariants(observer: (error: InvariantError) => void): () => void {
  observers.add(observer)
  return () => void observers.delete(observer)
}
