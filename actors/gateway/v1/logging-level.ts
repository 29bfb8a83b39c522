/**
 * GET_LOGGING_LEVEL and SET_LOGGING_LEVEL: the log level of the leading master's node, or of an
 * agent's.
 */

import { parseDuration } from '../../../src/base/input/duration.ts'
import { parsePid } from '../../../src/runtime/index.ts'
import { authorize } from '../access/viewers.ts'
import type { GatewayContext } from '../context.ts'
import { Query } from '../http/query.ts'
import { empty, invalid, refused, text } from '../http/responses.ts'

/** Mesos' levels: 0 is normal, and higher ones log more. */
const levels = ['info', 'debug', 'trace'] as const

interface LevelCall {
  readonly type?: unknown
  readonly set_logging_level?: {
    readonly level?: unknown
    readonly duration?: { readonly nanoseconds?: unknown } | null
  } | null
}

/** @throws CallRefused NO_LEADER */
export function leadingPid({ leader, subjects }: GatewayContext): string {
  const leading = leader()
  if (leading !== undefined) return leading.pid
  throw refused('NO_LEADER', { cluster: subjects.cluster })
}

/**
 * The answer, without a type after a change; undefined for any other call. Rejects with
 * CallRefused.
 * @param pidOf an actor on the node
 */
export async function loggingLevel(
  { type, set_logging_level: change }: LevelCall,
  pidOf: () => string | Promise<string>,
  deps: GatewayContext,
): Promise<Record<string, unknown> | undefined> {
  if (type !== 'GET_LOGGING_LEVEL' && type !== 'SET_LOGGING_LEVEL') return undefined
  const { cluster, subjects } = deps
  const { node } = parsePid(await pidOf())
  const subject = subjects.nodeLog(node)
  if (type === 'SET_LOGGING_LEVEL') {
    try {
      authorize(deps, 'set_log_level')
    } catch (error) {
      cluster.audit({ call: type, of: node, refused: 'DENIED' })
      throw error
    }
    const level = Number(change?.level ?? Number.NaN)
    const forMs = Math.ceil(Number(change?.duration?.nanoseconds ?? Number.NaN) / 1e6)
    if (!(level >= 0) || !(forMs >= 1 && forMs < 2 ** 31))
      throw invalid('set_logging_level: needs a level and a duration of at most 24 days')
    const name = levels[Math.min(Math.floor(level), levels.length - 1)]
    await cluster.call(subject, { lines: 0, level: name, level_for_ms: forMs })
    cluster.audit({ call: type, of: node, details: name })
    return {}
  }
  const { level } = await cluster.call(subject, { lines: 0 })
  const number = Math.max(0, levels.indexOf(level as (typeof levels)[number]))
  return { type, get_logging_level: { level: number } }
}

/**
 * `/logging/toggle?level=1&duration=10mins`, or without fields to read the level. Rejects with
 * CallRefused. Unlike Mesos, it does not accept changes by GET, which any web page can make a
 * browser send.
 * @param pidOf an actor on the node
 */
export async function toggleLogging(
  { method, url }: Request,
  pidOf: () => string | Promise<string>,
  deps: GatewayContext,
): Promise<Response> {
  const query = new Query({ method, url })
  const level = query.integer('level', 0)
  const duration = query.text('duration')
  if (level === undefined && duration === undefined) {
    const answer = await loggingLevel({ type: 'GET_LOGGING_LEVEL' }, pidOf, deps)
    const { get_logging_level } = answer as { get_logging_level: { level: number } }
    return text(200, String(get_logging_level.level))
  }
  if (method !== 'POST') return text(405, 'Send changes by POST.', { allow: 'POST' })
  const lasts = parseDuration(duration ?? '')
  if (level === undefined || !lasts.ok)
    return text(400, 'Name both, as in level=1&duration=10mins.')
  const set_logging_level = { level, duration: { nanoseconds: lasts.value * 1e6 } }
  await loggingLevel({ type: 'SET_LOGGING_LEVEL', set_logging_level }, pidOf, deps)
  return empty(200)
}
