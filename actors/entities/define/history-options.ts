/**
 * Checks and reads two options of `entity()`. An entity's *history* is the list of its last turns,
 * which is stored with the entity (store/history.ts).
 *
 * Example: `{ history: 50, historyBodies: ['PAY'] }` keeps the last 50 turns. Turns for `PAY` keep
 * the body of their message, and other turns keep none, because a body may hold personal data.
 */
import { HISTORY_LENGTH_MAX } from '../../../protocol/entities/history.ts'
import type { TypeOptions } from './definition.ts'
import type { Hosted } from './turn.ts'

type HistorySettings = Pick<TypeOptions, 'history' | 'historyBodies'>

/**
 * Why the options are wrong, or undefined if they are right. A name in `historyBodies` must be a
 * message of the type, because a misspelt name would silently keep no bodies.
 * @param declared the messages that the type takes, by name
 */
export function historyProblem(
  { history = 0, historyBodies = false }: HistorySettings,
  declared: Hosted['declared'],
): string | undefined {
  if (!Number.isInteger(history) || history < 0 || history > HISTORY_LENGTH_MAX)
    return `history must be the number of turns to keep, from 0 to ${HISTORY_LENGTH_MAX}`
  if (typeof historyBodies !== 'boolean' && !Array.isArray(historyBodies))
    return 'historyBodies must be true, or a list of the names of events'
  if (historyBodies !== false && history === 0) return 'historyBodies needs history'
  const names = typeof historyBodies === 'boolean' ? [] : historyBodies
  const stray = names.findIndex((name) => typeof name !== 'string' || !declared.has(name))
  if (stray < 0) return undefined
  return `historyBodies has ${String(names[stray])}, but the type takes only ${[...declared.keys()].join(', ')}`
}

/**
 * The checked options in the form that the host uses. By default, no turns and no bodies are kept.
 */
export function historyOf({
  history = 0,
  historyBodies,
}: HistorySettings): Pick<Hosted, 'historyMax' | 'historyBodies'> {
  return {
    historyMax: history,
    historyBodies: historyBodies === true || new Set(historyBodies || []),
  }
}
