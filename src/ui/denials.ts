/** Masters and agents name a missing permission as the ACLs do. The pages say what it is for. */

const openShell = 'open a shell in this task'

/** By action. Other actions read well without their underscores, such as `drain_agents`. */
const wordsByAction: Readonly<Record<string, string>> = {
  teardown_frameworks: "end this framework's tasks or offers",
  update_quotas: 'change the quota of this role',
  update_weights: 'change the weight of this role',
  access_sandboxes: 'read the files of this task',
  access_mesos_logs: 'read the logs of nodes',
  get_endpoints: 'see these measurements',
  mark_agents_gone: 'mark agents as gone',
  get_maintenance_schedules: 'see the maintenance schedule',
  get_maintenance_statuses: 'see the maintenance schedule',
  update_maintenance_schedules: 'schedule maintenance',
  start_maintenances: 'start maintenance',
  stop_maintenances: 'stop maintenance',
  launch_nested_container_sessions_as_user: openShell,
  launch_nested_container_sessions_under_parent_with_user: openShell,
  attach_containers_input: openShell,
  attach_containers_output: openShell,
}

/** An action with its object, up to the reason or the end of the sentence. */
const denial = /(?<= may not )([a-z]+(?:_[a-z]+)+)(?: (.+?))?(?=: |\.$)/

/** @example inPageWords('bob may not use_role ads.') // 'bob may not work in the role ads.' */
export function inPageWords(message: string): string {
  return message.replace(denial, (_, action: string, object?: string) => wordsFor(action, object))
}

function wordsFor(action: string, object = '*'): string {
  if (action === 'use_role')
    return object === '*'
      ? "see or change anything outside the team's roles"
      : `work in the role ${object}`
  if (action === 'run_tasks') return `run tasks as ${object === '*' ? 'any user' : object}`
  if (action === 'mount_host_paths') return `mount the host path ${object}`
  return wordsByAction[action] ?? action.replaceAll('_', ' ')
}
