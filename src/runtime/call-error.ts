/** A refused request, or the reason why a framework has ended. */
export class CallError extends Error {
  readonly code: string
  /** What to do about it. */
  readonly advice: string
  /** What an actor has added to its refusal. */
  declare readonly details?: unknown
  constructor(code: string, message: string, advice: string, details?: unknown) {
    super(message)
    this.name = 'CallError'
    this.code = code
    this.advice = advice
    if (details !== undefined) this.details = details
  }
}
