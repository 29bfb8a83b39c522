/** Replaced data takes room on its hosts until somebody deletes it. */
import type { ServiceState } from '../../protocol/work/index.ts'
import { timestamp } from '../terminal/times.ts'
import { type Problem, problem } from './problems.ts'

export function replacedNotices({
  name,
  replaced = [],
}: Pick<ServiceState, 'name' | 'replaced'>): Problem[] {
  if (replaced.length === 0) return []
  const all = replaced.map(
    ({ number, replaced: seconds, hosts }) =>
      `number ${number} from ${timestamp(seconds * 1000)} on ${hosts.join(', ')}`,
  )
  const cause = `${name} keeps the data that a restore has replaced: ${all.join('; ')}`
  const next = `"meseta backup undo ${name}${all.length > 1 ? ' NUMBER' : ''}" brings it back, and "meseta backup discard ${name}" deletes it.`
  return [problem('data-replaced', name, cause, next)]
}
