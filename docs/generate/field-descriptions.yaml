# What the AsyncAPI document says about the fields that authors of frameworks and executors use.
# A key is a channel (for all of its messages), a message, or a named schema. Below it are the paths
# of fields, and `.` for the schema itself. A test fails if a field of these lacks a description.

ErrorReply:
  error.code: A stable code from the reference of errors, such as INVALID_MESSAGE. Accept unknown ones.
  error.message: For people. Its wording may change.
  error.details: The values that the message names.

# Calls of frameworks

frameworkCall:
  framework_id: The framework, as in the subject.
  stream_id: From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance.
frameworkCall.SUBSCRIBE:
  framework_id: Must equal subscribe.framework_info.id. Without both, send the call to the subject of the framework "new", and the master chooses an id.
  subscribe.suppressed_roles: Roles that get no offers until REVIVE. The default role is "*".
  subscribe.requests: As in REQUEST, for the first offers.
  subscribe.reuse_id: If the framework with this id was removed, starts a new one with the id. Set it only until the first SUBSCRIBE has succeeded.
  subscribe.compact_offers: If present, even if empty, OFFERS may have offers.compact.
  subscribe.compact_offers.cache_size: How many agents, and how many allocations, the subscriber keeps. All their numbers are below it.
  subscribe.report_dropped_calls: Asks for the event CALL_DROPPED.
frameworkCall.ACCEPT:
  accept.offer_ids: At least one offer. All must be for one agent and one role.
  accept.operations: Carried out in order. Resources that they do not use count as declined.
frameworkCall.DECLINE:
  decline.offer_ids: Offers that have ended are skipped.
  decline.offer_ranges: Further offers, with consecutive ids. Only for a master that has sent compact offers.
  decline.offer_ranges.id_prefix: As in the compact offers.
  decline.offer_ranges.first: The number that follows the prefix in the first id.
  decline.offer_ranges.count: The number of offers.
frameworkCall.REVIVE:
  revive.roles: Absent or empty, all roles of the framework.
frameworkCall.SUPPRESS:
  suppress.roles: Absent or empty, all roles of the framework.
frameworkCall.KILL:
  kill.agent_id: If present, it must be the agent of the task.
  kill.kill_policy: Replaces the policy of the task.
frameworkCall.ACKNOWLEDGE:
  acknowledge.uuid: The 16 bytes of the status, unchanged. In MessagePack they must be binary, not a list or a string of raw bytes.
frameworkCall.ACKNOWLEDGE_OPERATION_STATUS:
  acknowledge_operation_status.uuid: The 16 bytes in uuid.value of the status.
frameworkCall.RECONCILE:
  reconcile.tasks: Each gets an UPDATE without a uuid, also if the master does not know it. Absent or empty, all active tasks get one.
frameworkCall.RECONCILE_OPERATIONS:
  reconcile_operations.operations: Absent or empty, all operations that the master knows.
frameworkCall.MESSAGE:
  message.data: Any bytes.
frameworkCall.REQUEST:
  request.requests: At most 100. They replace those of the previous REQUEST.
  request.dry_run: Only checks the requests. The previous ones stay in effect.
  request.waiting: Whether these tasks wait, so that the master may preempt others for them. The default is true, except with dry_run. With both, the tasks wait and offers are not restricted.
frameworkCall.READ_TASK_FILE:
  read_task_file.path: Relative to the task's sandbox, such as stdout.
  read_task_file.offset: The first byte to return. The default is 0.
  read_task_file.length: The most bytes to return.
  read_task_file.wait_ms: At the end of the file, how long to wait for more while the task runs. The default is 0.
frameworkCall.READ_TASK_FILE.reply:
  size: Of the whole file. For stdout and stderr, it counts the bytes that were rotated away.
  offset: Where data begins. It is later than requested if the output before it was rotated away.
  data: The bytes.
  ended: Everything has been read, and the task has ended.
frameworkCall.LIST_TASK_FILES:
  list_task_files.path: A directory, relative to the task's sandbox.
  list_task_files.after: The field next of the previous answer.
frameworkCall.LIST_TASK_FILES.reply:
  entries.name: Without its directory.
  entries.kind: What the entry itself is. Links are not followed.
  entries.size: In bytes.
  entries.modified: Seconds since the Unix epoch.
  next: Present if there are more entries.
frameworkCall.UPDATE_FRAMEWORK:
  update_framework.suppressed_roles: Replaces the list of roles that get no offers.
frameworkCall.DISCONNECT:
  stream_id: The subscription to end. The call is refused if another instance has taken over.

Accepted:
  .: The call was accepted. Events report its results.
SubscribeReply:
  .: The answer to SUBSCRIBE. The event SUBSCRIBED may arrive before it.
  subscribed: As in the event SUBSCRIBED. Always present.
  subscribed.heartbeat_interval_seconds: &heartbeat How often the master sends HEARTBEAT. Subscribe again after three intervals without an event.
  subscribed.preemption: &preemption What the master preempts tasks for. Absent if it does not.
  subscribed.preemption_optional: &optional The master obeys never_preempts in a request.
  subscribed.nomination_timeout_ms: &nomination The longest that the master keeps room for a large task. Absent if that is a day.
  stream_id: Identifies this subscription. Put it into your calls, and ignore events that have another one. Always present.
  call_subject: The subject for all further calls.
  event_subject: The subject of the events. The master makes no offers until somebody listens there.
  epoch: The term of this master. Each new leader has a higher one.
RequestReply:
  .: The answer to REQUEST.
  unsatisfiable: Requests that no current agent can satisfy. They stay in effect, because a suitable agent may join.
UnsatisfiableRequest:
  index: The position of the request in the call, from 0.
  reason: For people.

# Events for frameworks

frameworkEvent:
  epoch: The term of the master. Ignore an event with a lower one than you have seen.
  stream_id: Ignore an event whose stream is not that of your last SUBSCRIBE.
frameworkEvent.SUBSCRIBED:
  subscribed.heartbeat_interval_seconds: *heartbeat
  subscribed.preemption: *preemption
  subscribed.preemption_optional: *optional
  subscribed.nomination_timeout_ms: *nomination
frameworkEvent.OFFERS:
  offers.offers: Answer each with ACCEPT or DECLINE.
  offers.compact: Instead of offers, for a subscription with compact_offers. The master may still send whole ones.
frameworkEvent.MESSAGE:
  message.data: Any bytes.
frameworkEvent.FAILURE:
  failure.executor_id: Absent if the agent was lost.
  failure.status: As from waitpid, the exit code times 256, or the number of the signal. -1 if it is unknown.
frameworkEvent.ERROR:
  error.message: For people.
  error.code: FRAMEWORK_REMOVED after a teardown by an operator, or RATE_LIMITED if calls were dropped. Absent if another instance has taken over.

DroppedCall:
  .: A call that the master has dropped, or a part of one that it has ignored.
  call: The type of the call. Absent if the master could not read it.
  partial: True if the master has carried out the rest of the call.
  code: An error code, such as INVALID_MESSAGE.
  field: The path of the field at fault.
  message: For people. It says what was expected, and the type and size that came, but quotes no value.
  count: How often this has happened.
  time: When it last happened.

# Executors

executorEvent:
  mark: Opaque. Keep that of the last event for the next SUBSCRIBE.
executorCall.SUBSCRIBE:
  subscribe.unacknowledged_tasks: The tasks without any acknowledged update.
  subscribe.unacknowledged_updates: The updates without an acknowledgement.
executorCall.UPDATE:
  update.status: It needs a new uuid of 16 bytes, and the source SOURCE_EXECUTOR.
executorCall.MESSAGE:
  message.data: Any bytes.
executorCall.HEARTBEAT:
  idle: Meseta only. If true, the agent shuts the executor down, unless it has an unfinished task.
executorEvent.ACKNOWLEDGED:
  acknowledged.uuid: That of the update.
executorEvent.MESSAGE:
  message.data: Any bytes.
executorEvent.ERROR:
  error.message: For people.
executorEvent.HEARTBEAT:
  resubscribe: If true, send SUBSCRIBE again.

# Documents

FrameworkID:
  .: The id of a framework.
  value: At most 255 bytes, without white space, control characters or any of . * > % / \. It must not be "new".
TaskID:
  .: The id of a task, which its framework chooses.
  value: &id At most 255 bytes, without control characters, / or \. It must not be empty, "." or "..".
ExecutorID:
  .: The id of an executor, which its framework chooses.
  value: *id
OfferID:
  .: The id of an offer or an inverse offer, valid for one answer.
  value: Chosen by the master.
AgentID:
  .: The id of an agent.
  value: Chosen by the master.
OperationID:
  .: The id of an operation, which its framework chooses.
  value: At most 1,024 bytes.
UUID:
  value: 16 bytes.
TimeInfo:
  .: A point in time.
  nanoseconds: Since the Unix epoch. It needs 64 bits.
DurationInfo:
  .: A length of time.
  nanoseconds: It needs 64 bits.
Unavailability:
  .: Planned maintenance.
  duration: Absent if it has no end.
Label:
  key: Keys may repeat.
  value: Absent is not the same as empty.

FrameworkInfo:
  .: The description of a framework.
  user: The Unix user of its tasks, unless a command names another. It cannot change.
  name: For people.
  id: Any instance that subscribes with this id takes over.
  failover_timeout: For how many seconds its tasks keep running while it is disconnected.
  checkpoint: Whether its tasks survive a restart of their agent. It cannot be turned off again.
  role: Its role. Only without the capability MULTI_ROLE.
  roles: Its roles. Only with the capability MULTI_ROLE.
  hostname: Where its scheduler runs, for people.
  principal: Who it acts as. With a login, the master fills it in. It cannot change.
  webui_url: A page to which the web UI links.
  capabilities: What it understands. PARTITION_AWARE gives precise task states instead of TASK_LOST.
  offer_filters: For each role, the least that an offer must contain.
Filters:
  .: How long unused resources are not offered again.
  refuse_seconds: With 0 they may come back at once. A negative number means the default, and the maximum is a year.
Request:
  .: Tasks of one kind that the framework wants to launch.
  agent_id: Only on this agent.
  resources: What one task needs. For any ports, give their number as a scalar.
  count: The number of tasks. Absent, as many as fit.
  role: Absent, every role of the framework.
  attribute_constraints: Only agents that meet all of these.
  together: The tasks are useful only if all run at the same time.
  max_per_agent: The master keeps room for at most this many tasks of a gang on one agent.
  priority: The tasks may take room that is kept for the framework's requests with a lower one. The default is 0.
  never_preempts: The master may keep room for the tasks, but kills none for them.
  self_ordered: The framework keeps room for its large tasks against its own, so the master keeps it only while other frameworks overtake them.
  service: The tasks are instances of a service, which may take kept room. The master believes this only of the cluster's own scheduler.

Offer:
  .: Resources of one agent, for one role of one framework.
  agent_id: Each task on this offer repeats it.
  hostname: The host of the agent.
  resources: A name may occur several times, for example reserved and unreserved.
  attributes: The operator's description of the agent.
  lent: Only in GET_OFFERS. Other frameworks may be offered these resources too.
  missing_features: The optional features that the agent lacks.
  declared_features: The features that an agent has only if they are listed here.
  executor_ids: The framework's executors on the agent.
  allocation_info: Only for frameworks with MULTI_ROLE.
CompactOffers:
  .: Offers whose agents and allocations are sent once, and named by numbers from then on.
  sequence: Counts these events from 1 in each subscription. Ignore one that you have had, and subscribe again if one is missing.
  id_prefix: The id of the offer at index i is this, followed by first + i in decimal.
  first: The number in the id of the first offer.
  agents: For each offer, the number of its agent.
  allocations: For each offer, the number of its allocation.
  changes: Parts to store before the offer at their index is read. Sorted by index.
  changes.index: The position of the offer in agents and allocations.
  changes.agent: The fields of an Offer that describe its agent. It replaces the whole earlier part.
  changes.allocation: The other fields of an Offer, without its ids. It replaces the whole earlier part.
InverseOffer:
  .: A request to give back an agent before its maintenance, or resources for which a role waits.
  resources: Absent, the whole agent.
  preemption: Present if tasks are killed at unavailability.start, whatever the answer.
  preemption.role: The role that waits.
  preemption.task_ids: The tasks that are killed, unless as much has become free on the agent by then.
Resource:
  .: An amount of one resource. To use a reserved one or a volume, copy it from the offer and change only the amount.
  name: Such as cpus, mem (in MB), disk (in MB), gpus or ports.
  type: Says which of scalar, ranges and set is present.
  role: For frameworks without RESERVATION_REFINEMENT, the role for which it is reserved, or "*".
  reservation: For the same frameworks, present if the reservation is dynamic.
  reservations: For frameworks with RESERVATION_REFINEMENT, the stack of reservations, bottom first.
  disk: Describes a persistent volume, or the source of a disk.
  revocable: Present if the agent may take it back.
  shared: Present if several tasks may use this volume at once.
Value.Scalar:
  value: Counted in thousandths. In MessagePack a whole number travels as an integer, so read both integers and floats.
Value.Range:
  begin: The first number.
  end: The last number, which is included.
Resource.AllocationInfo:
  role: The role to which the resources are offered.
Offer.Operation:
  .: One use of accepted offers.
  type: Its payload is the field of the same name in lower case. Without a known type, the operation has no effect.
  id: Asks for UPDATE_OPERATION_STATUS events. Launches must not have one.
  reserve.resources: As they shall be, with their new reservation.
  create.volumes: Reserved disk, with disk.persistence and disk.volume.
  create_disk.target_profile: As in Mesos.

TaskInfo:
  .: A task to launch.
  name: For people.
  agent_id: That of the offer.
  resources: A part of the offer.
  executor: In LAUNCH, give either this or command.
  command: What the task runs.
  container: Its image, volumes and network.
  health_check: The task is killed if this keeps failing.
  check: Its results are only reported, in check_status.
  data: Any bytes, for a custom executor.
  max_completion_time: The task is killed after this long.
  time_warning: Sends a signal some time before max_completion_time is over.
  time_warning.signal: The name of the signal.
  limits: By the name of a resource, the most that the task may use beyond its resources.
  limits.value: A number, or the text "Infinity".
  lifecycle: For all tasks of a group but the last, which is its main task. They then start in order and end in reverse.
  lifecycle.type: INIT must finish before the next task starts. SIDECAR must run, and be healthy if it has a check.
  lifecycle.may_finish: The group goes on if this sidecar exits with 0.
  lifecycle.may_fail: The group also goes on if the program of this sidecar fails.
  lifecycle.after_main: It starts after the main task. The agent needs the feature after_main.
CommandInfo:
  .: A command. Its texts must be UTF-8.
  uris: Files to fetch into the sandbox before it starts.
  shell: If true, value goes to /bin/sh -c. If false, value is the program.
  value: The command line, or the program.
  arguments: Without a shell, the whole argv, including the name of the program.
  user: Absent, the user of the framework.
KillPolicy:
  .: A kill sends SIGTERM, and SIGKILL after the grace period.
  grace_period: The default is 3 s.
  drain_delay: How long the task goes on when its agent drains, so that its framework can replace it first.
  drain_last: When its agent drains, the task goes on until those without this field have ended.
ExecutorInfo:
  .: The program that runs tasks on an agent.
  type: DEFAULT is the agent's own executor for LAUNCH_GROUP, and has no command.
  resources: What the executor itself needs, besides its tasks.
  name: For people.
  source: Deprecated.
  data: Any bytes, for the executor.
  reuse: Meseta only, in LAUNCH. If an executor with this id runs on the agent, the task goes to it, and only `command.user` must be the same. If none runs and the command is missing, the task is dropped.
TaskStatus:
  .: The state of a task. Expect duplicates.
  message: For people.
  source: Who has made this status.
  reason: Why the state has changed, or why the status was sent.
  data: Any bytes, from a custom executor.
  timestamp: Seconds since the Unix epoch.
  first_timestamp: In a list of statuses, the time of the first of several with this state.
  uuid: 16 bytes. If it is present, send ACKNOWLEDGE with it, or the task's next status never comes.
  healthy: The result of its health check, if it has one.
  labels: The label exit_status has the exit code of a command, or 128 + n for signal n.
  container_status: Its network_infos have the address of the task.
  limitation: The resources whose limit it has exceeded.
  usage: What it has used. Only in the last status of a task whose command has run.
OperationStatus:
  .: The state of an operation with an id.
  message: For people.
  converted_resources: What the operation has made.
  uuid: If it is present, send ACKNOWLEDGE_OPERATION_STATUS with its value.
