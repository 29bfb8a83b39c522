/** Why a benchmark has no result. */
export class BenchError extends Error {
  readonly code = 'BENCH_FAILED'
  /** What to do next; may be empty. */
  readonly advice: string

  constructor(message: string, advice = '') {
    super(message)
    this.name = 'BenchError'
    this.advice = advice
  }
}
