/** Counters of an agent since its start, under Mesos' names. All exist from the start, as 0. */
const names = [
  'slave/tasks_finished',
  'slave/tasks_failed',
  'slave/tasks_killed',
  'slave/tasks_lost',
  'slave/tasks_gone',
  'slave/tasks_error',
  'slave/valid_status_updates',
  'slave/invalid_status_updates',
  'slave/valid_framework_messages',
  'slave/invalid_framework_messages',
  'slave/executors_terminated',
  'slave/executors_preempted',
  'slave/container_launch_errors',
  'slave/gc/path_removals_succeeded',
  'slave/gc/path_removals_failed',
] as const

export type Counts = { [Name in (typeof names)[number]]: number }

export function zeroCounts(): Counts {
  return Object.fromEntries(names.map((name) => [name, 0])) as Counts
}

/** Counts the end of a task. Ignores states that Mesos does not count on agents. */
export function countEnd(counts: Counts, state: string): void {
  const name = state.toLowerCase().replace(/^task_/, 'slave/tasks_')
  if (Object.hasOwn(counts, name)) counts[name as keyof Counts]++
}
