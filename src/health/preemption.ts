/** Victims of preemption that keep another role waiting. */
import type { OverdueVictim } from '../../protocol/operator/index.ts'
import { listed, type Problem, problem } from './problems.ts'

export function preemptionProblems([first, ...others]: readonly OverdueVictim[]): Problem[] {
  if (first === undefined) return []
  const { kind, id, hostname, for_role, overdue_ms } = first
  const more = others.length > 0 ? `; also overdue: ${listed(others.map((each) => each.id))}` : ''
  const cause = `the ${kind} ${id} on ${hostname} is preempted for the role ${for_role}, and should have ended ${Math.round(overdue_ms / 1000)} s ago${more}`
  const end =
    kind === 'task' ? `Run "meseta task kill ${id} --grace-ms 0". If it stays, look` : 'Look'
  const next = `${end} for a process that hangs on ${hostname}.`
  return [problem('preemption-overdue', undefined, cause, next)]
}
