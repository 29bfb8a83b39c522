/** The options of an agent. Most defaults match Mesos. */
import Type, { type Static } from 'typebox'

const ms = (defaultMs: number, description: string) =>
  Type.Integer({ minimum: 0, default: defaultMs, description: `${description}, ms` })

export const AgentOptions = Type.Object({
  work_dir: Type.String({
    default: '/var/lib/meseta/agent',
    description: 'directory for sandboxes and checkpoints; only one agent can use it at a time',
  }),
  resources: Type.String({
    default: '',
    description:
      'resources to offer, as in cpus:4;mem:8192;ports:[31000-32000], or the path of a file with them; those left out are detected',
    path: 'or-text',
  }),
  default_role: Type.String({
    default: '*',
    description: 'role to which all resources are reserved that name none, also detected ones',
    placeholder: 'ROLE',
  }),
  attributes: Type.String({
    default: '',
    description: 'attributes of this agent, as in rack:r7;zone:b',
  }),
  reconfiguration_policy: Type.Optional(
    Type.Enum(['additive', 'equal'], {
      default: 'additive',
      description:
        'how --resources and --attributes may change at a restart: additive, they may grow; equal, not at all',
    }),
  ),
  fault_domain: Type.String({
    default: '',
    description: 'REGION/ZONE of this agent',
    placeholder: 'REGION/ZONE',
  }),
  hostname: Type.String({
    default: '',
    description: 'host name shown in offers; default: the name of this host',
  }),
  former_hostnames: Type.Optional(
    Type.Array(Type.String(), {
      description:
        'earlier names of this host, whose agent it replaces; default: those in machine.json',
      placeholder: 'NAME',
    }),
  ),
  ip: Type.String({
    default: '',
    description:
      "IP address of this agent, also reported for tasks without a separate address; default: the host's address",
    placeholder: 'ADDRESS',
  }),
  advertise_ip: Type.String({
    default: '',
    description:
      'IP address for HTTP clients of this agent, if it differs from its own (see gateway --agents)',
    placeholder: 'ADDRESS',
  }),
  advertise_port: Type.Integer({
    minimum: 1,
    maximum: 65_535,
    default: 5051,
    description:
      'port for HTTP clients of this agent (see gateway --agents), shown in offers and lists of agents',
  }),
  switch_user: Type.Boolean({
    default: true,
    description:
      'if the agent runs as root, run tasks as the user of their command or framework instead of root',
  }),
  kill_tasks_on_stop: Type.Boolean({
    default: false,
    description:
      'when the agent is stopped, kill all tasks first and report how they ended; otherwise they keep running, unless the host shuts down',
  }),
  authenticate: Type.Boolean({
    default: false,
    description:
      'the broker identifies callers, as configured by "meseta security"; --acls then limits what operators may do on this agent',
  }),
  acls: Type.String({
    default: '',
    description:
      "access to tasks on this agent: Mesos' ACL document as JSON, or the path of a file with it; default: no rules",
    placeholder: 'JSON|FILE',
    path: 'or-json',
  }),
  nats_url: Type.String({
    default: '',
    description:
      'address of the broker for executors, and for tasks with a login; default: MESETA_NATS_URL, or loopback',
  }),
  registration_backoff_ms: ms(1000, 'longest wait before the first registration attempt'),
  executor_registration_timeout_ms: ms(60_000, 'time a new executor has to subscribe'),
  executor_reregistration_timeout_ms: ms(
    2000,
    'time executors have to resubscribe after the agent restarts',
  ),
  executor_shutdown_grace_ms: ms(
    10_000,
    'time between SHUTDOWN and SIGKILL, unless the executor or task has its own',
  ),
  stop_grace_max_ms: Type.Integer({
    minimum: 0,
    // systemd forces a shutdown after half an hour.
    maximum: 1_500_000,
    default: 600_000,
    description:
      'longest grace period of a task when the host shuts down, or with --kill-tasks-on-stop, ms',
  }),
  executor_heartbeat_ms: ms(15_000, 'interval of heartbeats to executors'),
  recovery_timeout_ms: ms(900_000, 'how long executors wait for their agent to come back'),
  update_retry_min_ms: ms(10_000, 'first delay before an unacknowledged status update is resent'),
  update_retry_max_ms: ms(
    600_000,
    'longest delay before an unacknowledged status update is resent',
  ),
  gc_delay_ms: ms(604_800_000, 'how long sandboxes of terminated executors are kept'),
  gc_disk_headroom: Type.Number({
    minimum: 0,
    maximum: 1,
    default: 0.1,
    description: 'fraction of the disk to keep free; sandboxes are removed earlier if needed',
  }),
  resource_estimator: Type.String({
    default: 'noop',
    description:
      'resource estimator, which decides what is offered as revocable: noop, fixed, usage, or the path of a module',
  }),
  oversubscribed_resources: Type.String({
    default: '',
    onlyWith: 'resource_estimator=fixed',
    description: 'revocable resources offered by the fixed estimator, as in cpus:2;mem:1024',
  }),
  oversubscription_headroom: Type.Number({
    minimum: 0,
    maximum: 1,
    default: 0.1,
    onlyWith: 'resource_estimator=usage',
    description: 'fraction of cpus and memory that the usage estimator keeps in reserve',
  }),
  qos_controller: Type.String({
    default: 'noop',
    description:
      'QoS controller, which decides which executors on revocable resources to kill: noop, usage, or the path of a module',
  }),
  qos_threshold: Type.Number({
    minimum: 0,
    maximum: 1,
    default: 0.9,
    onlyWith: 'qos_controller=usage',
    description: 'fraction of cpus or memory in use at which the usage controller starts to kill',
  }),
  oversubscribed_resources_interval_ms: ms(
    15_000,
    'how often the estimator and the QoS controller run',
  ),
  disk_watch_interval_ms: ms(60_000, 'how often disk usage is checked'),
  task_output_max: Type.Number({
    minimum: 0,
    default: 0,
    description:
      'size in MB at which stdout and stderr of a task are rotated, except for jobs; the previous file is kept as stdout.1. 0: never',
  }),
  output_times_interval_ms: ms(
    10_000,
    'how often the agent records the length of task outputs, for "meseta task logs --since"; 0: never',
  ),
})
export type AgentOptions = Static<typeof AgentOptions>
