/** What a service learns from the rest of the scheduler. */
import type { SchedulerState } from '../state.ts'
import { isServed } from './workload.ts'

export function serviceContext(state: SchedulerState): (name: string) => boolean | undefined {
  return isServed(state)
}
