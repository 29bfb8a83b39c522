/** The processors of a rank of `meseta mpi` if the user names none. Pure. */
import type { AgentState } from '../../../protocol/v1/state.ts'
import { amountsOf } from '../../terminal/amounts.ts'

/** The smallest part of a processor that a rank gets. */
const LEAST = 0.01

/**
 * One processor, or the largest equal part of one with which all tasks fit on the agents. One if
 * they never fit, so that the user is told what is missing.
 */
export function shareOfRank(
  agents: ReadonlyArray<Pick<AgentState, 'active' | 'total_resources'>>,
  { tasks, perTask }: { readonly tasks: number; readonly perTask: number },
): number {
  const cpus = agents
    .filter(({ active }) => active)
    .map(({ total_resources }) => (amountsOf(total_resources).get('cpus') ?? 0) / 1000)
  for (let parts = 1; parts <= 1 / LEAST; parts++) {
    const share = Math.floor(100 / parts) / 100
    // Rounded, because 3 * 0.1 is more than 0.3.
    const needed = Math.round(share * perTask * 1000) / 1000
    const places = cpus.reduce((sum, each) => sum + Math.floor(each / needed), 0)
    if (places >= tasks) return share
  }
  return 1
}
