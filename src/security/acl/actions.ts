/**
 * The vocabulary of Mesos' ACLs: its actions, and for each the field of a rule that names the
 * objects. Some objects, such as agents, have no names in rules: there a rule allows the action or
 * does not.
 */
const byObject = {
  roles: [
    ...['register_frameworks', 'reserve_resources', 'create_volumes', 'resize_volumes'],
    ...['get_quotas', 'update_quotas', 'view_roles', 'update_weights'],
    ...['create_block_disks', 'destroy_block_disks', 'create_mount_disks', 'destroy_mount_disks'],
    'destroy_raw_disks',
  ],
  users: [
    ...['run_tasks', 'view_frameworks', 'view_tasks', 'view_executors', 'access_sandboxes'],
    ...['view_containers', 'attach_containers_input', 'attach_containers_output'],
    ...['launch_nested_containers_as_user', 'launch_nested_containers_under_parent_with_user'],
    'launch_nested_container_sessions_as_user',
    'launch_nested_container_sessions_under_parent_with_user',
    ...['kill_nested_containers', 'wait_nested_containers', 'remove_nested_containers'],
    ...['launch_standalone_containers', 'kill_standalone_containers', 'wait_standalone_containers'],
    ...['remove_standalone_containers', 'view_standalone_containers'],
  ],
  framework_principals: ['teardown_frameworks'],
  reserver_principals: ['unreserve_resources'],
  creator_principals: ['destroy_volumes'],
  agents: [
    ...['register_agents', 'drain_agents', 'deactivate_agents', 'reactivate_agents'],
    'mark_agents_gone',
  ],
  machines: [
    ...['get_maintenance_schedules', 'update_maintenance_schedules', 'start_maintenances'],
    ...['stop_maintenances', 'get_maintenance_statuses'],
  ],
  // Mesos has no rules for host paths.
  paths: ['get_endpoints', 'mount_host_paths'],
  logs: ['access_mesos_logs'],
  flags: ['view_flags'],
  level: ['set_log_level'],
  images: ['prune_images'],
  resource_providers: [
    ...['modify_resource_provider_configs', 'mark_resource_providers_gone'],
    'view_resource_providers',
  ],
} as const

export type ObjectField = keyof typeof byObject
export type Action = (typeof byObject)[ObjectField][number]

/** The field that names the objects, by action. */
export const actions: ReadonlyMap<string, ObjectField> = new Map(
  Object.entries(byObject).flatMap(([field, names]) =>
    names.map((name) => [name, field as ObjectField] as const),
  ),
)
