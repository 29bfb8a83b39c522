/** A promise of our own code is broken. This is a bug, so no retry may hide it. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError'
}

/** An assertion that stays on in production. @param promise a sentence that says what must hold */
export function invariant(holds: unknown, promise: string): asserts holds {
  if (!holds) throw new InvariantError(`broken invariant: ${promise}`)
}
