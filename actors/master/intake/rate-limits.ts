/**
 * Rate limits by principal. All frameworks of a principal share its rate, and all unlisted
 * principals share the default rate. Calls above the rate wait in order, up to the capacity. An
 * idle principal does not accumulate turns.
 */
import { MesetaError } from '../../../protocol/errors.ts'
import { RateLimits } from '../../../protocol/v1/rate-limits.ts'
import type { Disk } from '../../../src/runtime/index.ts'
import { readJsonSetting } from '../../../src/settings/json-setting.ts'

/** One rate, and the items that wait for their turn. */
export interface Limiter<T> {
  /** Unique; names its timer. */
  readonly name: string
  /** Time between turns. */
  readonly intervalMs: number
  /** Maximum number of waiting items. */
  readonly capacity: number
  readonly waiting: T[]
  /** The next turn, on the monotonic clock. */
  nextMs: number
}

/** The limiters of one set of rates. */
export interface Limiters<T> {
  /** `undefined`: listed without a limit. */
  readonly byPrincipal: ReadonlyMap<string, Limiter<T> | undefined>
  /** For all other principals. */
  readonly fallback: Limiter<T> | undefined
}

/** `capacityMax` applies to limits without a capacity. */
export function limitersOf<T>(rates: RateLimits, capacityMax: number): Limiters<T> {
  const { limits = [], aggregate_default_qps, aggregate_default_capacity } = rates
  const limiter = (name: string, qps: number | undefined, capacity = capacityMax) =>
    qps === undefined
      ? undefined
      : { name, intervalMs: 1000 / qps, capacity, waiting: [] as T[], nextMs: 0 }
  return {
    byPrincipal: new Map(
      limits.map(({ principal, qps, capacity }) => [
        principal,
        limiter(`rate of principal ${principal}`, qps, capacity),
      ]),
    ),
    fallback: limiter('rate by default', aggregate_default_qps, aggregate_default_capacity),
  }
}

/** The limiter for the calls of a principal, if there is one. */
export function limiterOf<T>(
  { byPrincipal, fallback }: Limiters<T>,
  principal: string | undefined,
): Limiter<T> | undefined {
  if (principal === undefined || !byPrincipal.has(principal)) return fallback
  return byPrincipal.get(principal)
}

/** Accepts the item at once, queues it, or rejects it for lack of room. */
export function admit<T>(limiter: Limiter<T>, item: T, nowMs: number): 'turn' | 'waits' | 'full' {
  if (limiter.waiting.length === 0 && limiter.nextMs <= nowMs) {
    limiter.nextMs = nowMs + limiter.intervalMs
    return 'turn'
  }
  if (limiter.waiting.length >= limiter.capacity) return 'full'
  limiter.waiting.push(item)
  return 'waits'
}

/** Removes the items whose turn has come. There may be several if the timer was late. */
export function takeTurns<T>(limiter: Limiter<T>, nowMs: number): T[] {
  const { waiting, intervalMs, nextMs } = limiter
  if (nextMs > nowMs) return []
  const due = waiting.splice(0, 1 + Math.floor((nowMs - nextMs) / intervalMs))
  limiter.nextMs = nextMs + due.length * intervalMs
  return due
}

/**
 * Reads the option: Mesos' RateLimits document as JSON, or the path of a file with it. '' means no
 * limits.
 * @throws MesetaError USAGE that describes the error
 */
export async function readRateLimits(
  option: string,
  disk: Pick<Disk, 'readFile'>,
): Promise<RateLimits> {
  const rates = (await readJsonSetting('rate_limits', option, disk)) ?? {}
  const problem = RateLimits.check(rates) ?? ratesProblem(rates as RateLimits)
  if (problem !== undefined) throw new MesetaError('USAGE', { problem })
  return rates as RateLimits
}

function ratesProblem({ limits = [], ...rest }: RateLimits): string | undefined {
  const { aggregate_default_qps: qps, aggregate_default_capacity: capacity } = rest
  const seen = new Set<string>()
  for (const [index, limit] of limits.entries()) {
    const fieldPath = `rate_limits.limits.${index}`
    if (seen.has(limit.principal))
      return `${fieldPath}.principal: duplicate principal ${limit.principal}`
    seen.add(limit.principal)
    const problem = rateProblem(fieldPath, '', limit.qps, limit.capacity)
    if (problem !== undefined) return problem
  }
  return rateProblem('rate_limits', 'aggregate_default_', qps, capacity)
}

function rateProblem(
  fieldPath: string,
  prefix: string,
  qps: number | undefined,
  capacity: number | undefined,
): string | undefined {
  if (qps !== undefined && qps <= 0) return `${fieldPath}.${prefix}qps: must be above 0`
  if (capacity === undefined || qps !== undefined) return undefined
  return `${fieldPath}.${prefix}capacity: requires ${prefix}qps`
}
