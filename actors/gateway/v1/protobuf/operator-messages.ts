/**
 * Messages of operators.
 * notation.ts describes the notation.
 */
/** Package mesos.v1.master. */
export const masterMessages = `
enum Call.Type: UNKNOWN=0 GET_HEALTH=1 GET_FLAGS=2 GET_VERSION=3 GET_METRICS=4 GET_LOGGING_LEVEL=5
  SET_LOGGING_LEVEL=6 LIST_FILES=7 READ_FILE=8 GET_STATE=9 GET_AGENTS=10 GET_FRAMEWORKS=11
  GET_EXECUTORS=12 GET_OPERATIONS=33 GET_TASKS=13 GET_ROLES=14 GET_WEIGHTS=15 UPDATE_WEIGHTS=16
  GET_MASTER=17 SUBSCRIBE=18 RESERVE_RESOURCES=19 UNRESERVE_RESOURCES=20 CREATE_VOLUMES=21
  DESTROY_VOLUMES=22 GROW_VOLUME=34 SHRINK_VOLUME=35 GET_MAINTENANCE_STATUS=23
  GET_MAINTENANCE_SCHEDULE=24 UPDATE_MAINTENANCE_SCHEDULE=25 START_MAINTENANCE=26
  STOP_MAINTENANCE=27 DRAIN_AGENT=37 DEACTIVATE_AGENT=38 REACTIVATE_AGENT=39 GET_QUOTA=28
  UPDATE_QUOTA=36 SET_QUOTA=29 REMOVE_QUOTA=30 TEARDOWN=31 MARK_AGENT_GONE=32
Call.GetMetrics: 1 timeout DurationInfo
Call.SetLoggingLevel: 1 level uint32!; 2 duration DurationInfo!
Call.ListFiles: 1 path string!
Call.ReadFile: 1 path string!; 2 offset uint64!; 3 length uint64
Call.UpdateWeights: 1 weight_infos WeightInfo*
Call.ReserveResources: 1 agent_id AgentID!; 3 source Resource*; 2 resources Resource*
Call.UnreserveResources: 1 agent_id AgentID!; 2 resources Resource*
Call.CreateVolumes: 1 agent_id AgentID!; 2 volumes Resource*
Call.DestroyVolumes: 1 agent_id AgentID!; 2 volumes Resource*
Call.GrowVolume: 1 agent_id AgentID; 2 volume Resource!; 3 addition Resource!
Call.ShrinkVolume: 1 agent_id AgentID; 2 volume Resource!; 3 subtract Value.Scalar!
Call.UpdateMaintenanceSchedule: 1 schedule maintenance.Schedule!
Call.StartMaintenance: 1 machines MachineID*
Call.StopMaintenance: 1 machines MachineID*
Call.DrainAgent: 1 agent_id AgentID!; 2 max_grace_period google.protobuf.Duration;
  3 mark_gone bool
Call.DeactivateAgent: 1 agent_id AgentID!
Call.ReactivateAgent: 1 agent_id AgentID!
Call.UpdateQuota: 1 force bool; 2 quota_configs quota.QuotaConfig*
Call.SetQuota: 1 quota_request quota.QuotaRequest!
Call.RemoveQuota: 1 role string!
Call.Teardown: 1 framework_id FrameworkID!
Call.MarkAgentGone: 1 agent_id AgentID!
Call: 1 type Type; 2 get_metrics GetMetrics; 3 set_logging_level SetLoggingLevel;
  4 list_files ListFiles; 5 read_file ReadFile; 6 update_weights UpdateWeights;
  7 reserve_resources ReserveResources; 8 unreserve_resources UnreserveResources;
  9 create_volumes CreateVolumes; 10 destroy_volumes DestroyVolumes; 18 grow_volume GrowVolume;
  19 shrink_volume ShrinkVolume; 11 update_maintenance_schedule UpdateMaintenanceSchedule;
  12 start_maintenance StartMaintenance; 13 stop_maintenance StopMaintenance;
  21 drain_agent DrainAgent; 22 deactivate_agent DeactivateAgent;
  23 reactivate_agent ReactivateAgent; 20 update_quota UpdateQuota; 16 teardown Teardown;
  17 mark_agent_gone MarkAgentGone; 14 set_quota SetQuota; 15 remove_quota RemoveQuota
enum Response.Type: UNKNOWN=0 GET_HEALTH=1 GET_FLAGS=2 GET_VERSION=3 GET_METRICS=4
  GET_LOGGING_LEVEL=5 LIST_FILES=6 READ_FILE=7 GET_STATE=8 GET_AGENTS=9 GET_FRAMEWORKS=10
  GET_EXECUTORS=11 GET_OPERATIONS=19 GET_TASKS=12 GET_ROLES=13 GET_WEIGHTS=14 GET_MASTER=15
  GET_MAINTENANCE_STATUS=16 GET_MAINTENANCE_SCHEDULE=17 GET_QUOTA=18
Response.GetHealth: 1 healthy bool!
Response.GetFlags: 1 flags Flag*
Response.GetVersion: 1 version_info VersionInfo!
Response.GetMetrics: 1 metrics Metric*
Response.GetLoggingLevel: 1 level uint32!
Response.ListFiles: 1 file_infos FileInfo*
Response.ReadFile: 1 size uint64!; 2 data bytes!
Response.GetState: 1 get_tasks GetTasks; 2 get_executors GetExecutors;
  3 get_frameworks GetFrameworks; 4 get_agents GetAgents
Response.GetAgents.Agent.ResourceProvider: 1 resource_provider_info ResourceProviderInfo!;
  2 total_resources Resource*
Response.GetAgents.Agent: 1 agent_info AgentInfo!; 2 active bool!; 12 deactivated bool;
  3 version string!; 4 pid string; 5 registered_time TimeInfo; 6 reregistered_time TimeInfo;
  7 total_resources Resource*; 8 allocated_resources Resource*; 9 offered_resources Resource*;
  10 capabilities AgentInfo.Capability*; 11 resource_providers ResourceProvider*;
  13 drain_info DrainInfo; 14 estimated_drain_start_time TimeInfo
Response.GetAgents: 1 agents Agent*; 2 recovered_agents AgentInfo*
Response.GetFrameworks.Framework: 1 framework_info FrameworkInfo!; 2 active bool!;
  3 connected bool!; 11 recovered bool!; 4 registered_time TimeInfo; 5 reregistered_time TimeInfo;
  6 unregistered_time TimeInfo; 7 offers Offer*; 8 inverse_offers InverseOffer*;
  9 allocated_resources Resource*; 10 offered_resources Resource*;
  12 offer_constraints scheduler.OfferConstraints
Response.GetFrameworks: 1 frameworks Framework*; 2 completed_frameworks Framework*;
  3 recovered_frameworks FrameworkInfo*
Response.GetExecutors.Executor: 1 executor_info ExecutorInfo!; 2 agent_id AgentID!
Response.GetExecutors: 1 executors Executor*; 2 orphan_executors Executor*
Response.GetOperations: 1 operations Operation*
Response.GetTasks: 1 pending_tasks Task*; 2 tasks Task*; 5 unreachable_tasks Task*;
  3 completed_tasks Task*; 4 orphan_tasks Task*
Response.GetRoles: 1 roles Role*
Response.GetWeights: 1 weight_infos WeightInfo*
Response.GetMaster: 1 master_info MasterInfo; 2 start_time double; 3 elected_time double
Response.GetMaintenanceStatus: 1 status maintenance.ClusterStatus!
Response.GetMaintenanceSchedule: 1 schedule maintenance.Schedule!
Response.GetQuota: 1 status quota.QuotaStatus!
Response: 1 type Type; 2 get_health GetHealth; 3 get_flags GetFlags; 4 get_version GetVersion;
  5 get_metrics GetMetrics; 6 get_logging_level GetLoggingLevel; 7 list_files ListFiles;
  8 read_file ReadFile; 9 get_state GetState; 10 get_agents GetAgents;
  11 get_frameworks GetFrameworks; 12 get_executors GetExecutors; 20 get_operations GetOperations;
  13 get_tasks GetTasks; 14 get_roles GetRoles; 15 get_weights GetWeights;
  16 get_master GetMaster; 17 get_maintenance_status GetMaintenanceStatus;
  18 get_maintenance_schedule GetMaintenanceSchedule; 19 get_quota GetQuota
enum Event.Type: UNKNOWN=0 SUBSCRIBED=1 TASK_ADDED=2 TASK_UPDATED=3 AGENT_ADDED=4 AGENT_REMOVED=5
  FRAMEWORK_ADDED=6 FRAMEWORK_UPDATED=7 FRAMEWORK_REMOVED=8 HEARTBEAT=9
Event.Subscribed: 1 get_state Response.GetState; 2 heartbeat_interval_seconds double
Event.TaskAdded: 1 task Task!
Event.TaskUpdated: 1 framework_id FrameworkID!; 2 status TaskStatus!; 3 state TaskState!
Event.FrameworkAdded: 1 framework Response.GetFrameworks.Framework!
Event.FrameworkUpdated: 1 framework Response.GetFrameworks.Framework!
Event.FrameworkRemoved: 1 framework_info FrameworkInfo!
Event.AgentAdded: 1 agent Response.GetAgents.Agent!
Event.AgentRemoved: 1 agent_id AgentID!
Event: 1 type Type; 2 subscribed Subscribed; 3 task_added TaskAdded; 4 task_updated TaskUpdated;
  5 agent_added AgentAdded; 6 agent_removed AgentRemoved; 7 framework_added FrameworkAdded;
  8 framework_updated FrameworkUpdated; 9 framework_removed FrameworkRemoved
`

/** Package mesos.v1.agent. */
export const agentMessages = `
enum Call.Type: UNKNOWN=0 GET_HEALTH=1 GET_FLAGS=2 GET_VERSION=3 GET_METRICS=4 GET_LOGGING_LEVEL=5
  SET_LOGGING_LEVEL=6 LIST_FILES=7 READ_FILE=8 GET_STATE=9 GET_CONTAINERS=10 GET_FRAMEWORKS=11
  GET_EXECUTORS=12 GET_OPERATIONS=31 GET_TASKS=13 GET_AGENT=20 GET_RESOURCE_PROVIDERS=26
  LAUNCH_NESTED_CONTAINER=14 WAIT_NESTED_CONTAINER=15 KILL_NESTED_CONTAINER=16
  REMOVE_NESTED_CONTAINER=21 LAUNCH_NESTED_CONTAINER_SESSION=17 ATTACH_CONTAINER_INPUT=18
  ATTACH_CONTAINER_OUTPUT=19 LAUNCH_CONTAINER=22 WAIT_CONTAINER=23 KILL_CONTAINER=24
  REMOVE_CONTAINER=25 ADD_RESOURCE_PROVIDER_CONFIG=27 UPDATE_RESOURCE_PROVIDER_CONFIG=28
  REMOVE_RESOURCE_PROVIDER_CONFIG=29 MARK_RESOURCE_PROVIDER_GONE=32 PRUNE_IMAGES=30
Call.GetMetrics: 1 timeout DurationInfo
Call.SetLoggingLevel: 1 level uint32!; 2 duration DurationInfo!
Call.ListFiles: 1 path string!
Call.ReadFile: 1 path string!; 2 offset uint64!; 3 length uint64
Call.GetContainers: 1 show_nested bool; 2 show_standalone bool
Call.LaunchNestedContainer: 1 container_id ContainerID!; 2 command CommandInfo;
  3 container ContainerInfo
Call.WaitNestedContainer: 1 container_id ContainerID!
Call.KillNestedContainer: 1 container_id ContainerID!; 2 signal int32
Call.RemoveNestedContainer: 1 container_id ContainerID!
Call.LaunchNestedContainerSession: 1 container_id ContainerID!; 2 command CommandInfo;
  3 container ContainerInfo
enum Call.AttachContainerInput.Type: UNKNOWN=0 CONTAINER_ID=1 PROCESS_IO=2
Call.AttachContainerInput: 1 type Type; 2 container_id ContainerID; 3 process_io ProcessIO
Call.AttachContainerOutput: 1 container_id ContainerID!
Call.LaunchContainer: 1 container_id ContainerID!; 2 command CommandInfo; 3 resources Resource*;
  4 container ContainerInfo; 5 limits map:Value.Scalar
Call.WaitContainer: 1 container_id ContainerID!
Call.KillContainer: 1 container_id ContainerID!; 2 signal int32
Call.RemoveContainer: 1 container_id ContainerID!
Call.AddResourceProviderConfig: 1 info ResourceProviderInfo!
Call.UpdateResourceProviderConfig: 1 info ResourceProviderInfo!
Call.RemoveResourceProviderConfig: 1 type string!; 2 name string!
Call.MarkResourceProviderGone: 1 resource_provider_id ResourceProviderID!
Call.PruneImages: 1 excluded_images Image*
Call: 1 type Type; 2 get_metrics GetMetrics; 3 set_logging_level SetLoggingLevel;
  4 list_files ListFiles; 5 read_file ReadFile; 20 get_containers GetContainers;
  6 launch_nested_container LaunchNestedContainer; 7 wait_nested_container WaitNestedContainer;
  8 kill_nested_container KillNestedContainer; 12 remove_nested_container RemoveNestedContainer;
  9 launch_nested_container_session LaunchNestedContainerSession;
  10 attach_container_input AttachContainerInput;
  11 attach_container_output AttachContainerOutput; 13 launch_container LaunchContainer;
  14 wait_container WaitContainer; 15 kill_container KillContainer;
  16 remove_container RemoveContainer; 17 add_resource_provider_config AddResourceProviderConfig;
  18 update_resource_provider_config UpdateResourceProviderConfig;
  19 remove_resource_provider_config RemoveResourceProviderConfig;
  22 mark_resource_provider_gone MarkResourceProviderGone; 21 prune_images PruneImages
enum Response.Type: UNKNOWN=0 GET_HEALTH=1 GET_FLAGS=2 GET_VERSION=3 GET_METRICS=4
  GET_LOGGING_LEVEL=5 LIST_FILES=6 READ_FILE=7 GET_STATE=8 GET_CONTAINERS=9 GET_FRAMEWORKS=10
  GET_EXECUTORS=11 GET_OPERATIONS=17 GET_TASKS=12 GET_AGENT=14 GET_RESOURCE_PROVIDERS=16
  WAIT_NESTED_CONTAINER=13 WAIT_CONTAINER=15
Response.GetHealth: 1 healthy bool!
Response.GetFlags: 1 flags Flag*
Response.GetVersion: 1 version_info VersionInfo!
Response.GetMetrics: 1 metrics Metric*
Response.GetLoggingLevel: 1 level uint32!
Response.ListFiles: 1 file_infos FileInfo*
Response.ReadFile: 1 size uint64!; 2 data bytes!
Response.GetState: 1 get_tasks GetTasks; 2 get_executors GetExecutors;
  3 get_frameworks GetFrameworks
Response.GetContainers.Container: 1 framework_id FrameworkID; 2 executor_id ExecutorID;
  3 executor_name string; 4 container_id ContainerID!; 5 container_status ContainerStatus;
  6 resource_statistics ResourceStatistics
Response.GetContainers: 1 containers Container*
Response.GetFrameworks.Framework: 1 framework_info FrameworkInfo!
Response.GetFrameworks: 1 frameworks Framework*; 2 completed_frameworks Framework*
Response.GetExecutors.Executor: 1 executor_info ExecutorInfo!
Response.GetExecutors: 1 executors Executor*; 2 completed_executors Executor*
Response.GetOperations: 1 operations Operation*
Response.GetTasks: 1 pending_tasks Task*; 2 queued_tasks Task*; 3 launched_tasks Task*;
  4 terminated_tasks Task*; 5 completed_tasks Task*
Response.GetAgent: 1 agent_info AgentInfo; 2 drain_config DrainConfig;
  3 estimated_drain_start_time TimeInfo
Response.GetResourceProviders.ResourceProvider: 1 resource_provider_info ResourceProviderInfo!;
  2 total_resources Resource*
Response.GetResourceProviders: 1 resource_providers ResourceProvider*
Response.WaitNestedContainer: 1 exit_status int32; 2 state TaskState; 3 reason TaskStatus.Reason;
  4 limitation TaskResourceLimitation; 5 message string
Response.WaitContainer: 1 exit_status int32; 2 state TaskState; 3 reason TaskStatus.Reason;
  4 limitation TaskResourceLimitation; 5 message string
Response: 1 type Type; 2 get_health GetHealth; 3 get_flags GetFlags; 4 get_version GetVersion;
  5 get_metrics GetMetrics; 6 get_logging_level GetLoggingLevel; 7 list_files ListFiles;
  8 read_file ReadFile; 9 get_state GetState; 10 get_containers GetContainers;
  11 get_frameworks GetFrameworks; 12 get_executors GetExecutors; 18 get_operations GetOperations;
  13 get_tasks GetTasks; 15 get_agent GetAgent; 17 get_resource_providers GetResourceProviders;
  14 wait_nested_container WaitNestedContainer; 16 wait_container WaitContainer
enum ProcessIO.Type: UNKNOWN=0 DATA=1 CONTROL=2
enum ProcessIO.Data.Type: UNKNOWN=0 STDIN=1 STDOUT=2 STDERR=3
ProcessIO.Data: 1 type Type; 2 data bytes
enum ProcessIO.Control.Type: UNKNOWN=0 TTY_INFO=1 HEARTBEAT=2
ProcessIO.Control.Heartbeat: 1 interval DurationInfo
ProcessIO.Control: 1 type Type; 2 tty_info TTYInfo; 3 heartbeat Heartbeat
ProcessIO: 1 type Type; 2 data Data; 3 control Control
`

/** Package mesos.v1.quota. */
export const quotaMessages = `
QuotaInfo: 1 role string; 2 principal string; 3 guarantee Resource*
QuotaRequest: 1 force bool; 2 role string; 3 guarantee Resource*
QuotaConfig: 1 role string!; 2 guarantees map:Value.Scalar; 3 limits map:Value.Scalar
QuotaStatus: 1 infos QuotaInfo*; 2 configs QuotaConfig*
`

/** Package mesos.v1.maintenance. */
export const maintenanceMessages = `
Window: 1 machine_ids MachineID*; 2 unavailability Unavailability!
Schedule: 1 windows Window*
ClusterStatus.DrainingMachine: 1 id MachineID!; 2 statuses allocator.InverseOfferStatus*
ClusterStatus: 1 draining_machines DrainingMachine*; 2 down_machines MachineID*
`

/** Package mesos.v1.allocator. */
export const allocatorMessages = `
enum InverseOfferStatus.Status: UNKNOWN=1 ACCEPT=2 DECLINE=3
InverseOfferStatus: 1 status Status!; 2 framework_id FrameworkID!; 3 timestamp TimeInfo!
`
