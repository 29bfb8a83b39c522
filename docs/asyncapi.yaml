asyncapi: "3.0.0"
info:
  title: "Meseta"
  version: "1.0.0"
  description: "Subjects and messages of a Meseta cluster on NATS. A payload that begins with \"{\" is JSON and is answered in JSON; any other one is MessagePack (plain maps). Bytes are binary in MessagePack and Base64 text in JSON. In MessagePack a whole number is an integer, also in a field of the type \"number\". Unknown fields are ignored, and null counts as absent. Ids within subjects are percent-encoded where they hold \".\", \"*\", \">\", \"%\", blanks or control characters. {cluster} is \"meseta\" unless chosen otherwise."
defaultContentType: "application/msgpack"
channels:
  frameworkCall:
    address: "{cluster}.framework.{framework_id}.call"
    description: "Calls of a framework to the leading master; framework_id is \"new\" until it has one."
    parameters:
      cluster: {}
      framework_id: {}
    messages:
      SUBSCRIBE:
        $ref: "#/components/messages/frameworkCall.SUBSCRIBE"
      TEARDOWN:
        $ref: "#/components/messages/frameworkCall.TEARDOWN"
      ACCEPT:
        $ref: "#/components/messages/frameworkCall.ACCEPT"
      DECLINE:
        $ref: "#/components/messages/frameworkCall.DECLINE"
      ACCEPT_INVERSE_OFFERS:
        $ref: "#/components/messages/frameworkCall.ACCEPT_INVERSE_OFFERS"
      DECLINE_INVERSE_OFFERS:
        $ref: "#/components/messages/frameworkCall.DECLINE_INVERSE_OFFERS"
      REVIVE:
        $ref: "#/components/messages/frameworkCall.REVIVE"
      SUPPRESS:
        $ref: "#/components/messages/frameworkCall.SUPPRESS"
      KILL:
        $ref: "#/components/messages/frameworkCall.KILL"
      SHUTDOWN:
        $ref: "#/components/messages/frameworkCall.SHUTDOWN"
      ACKNOWLEDGE:
        $ref: "#/components/messages/frameworkCall.ACKNOWLEDGE"
      ACKNOWLEDGE_OPERATION_STATUS:
        $ref: "#/components/messages/frameworkCall.ACKNOWLEDGE_OPERATION_STATUS"
      RECONCILE:
        $ref: "#/components/messages/frameworkCall.RECONCILE"
      RECONCILE_OPERATIONS:
        $ref: "#/components/messages/frameworkCall.RECONCILE_OPERATIONS"
      MESSAGE:
        $ref: "#/components/messages/frameworkCall.MESSAGE"
      REQUEST:
        $ref: "#/components/messages/frameworkCall.REQUEST"
      UPDATE_FRAMEWORK:
        $ref: "#/components/messages/frameworkCall.UPDATE_FRAMEWORK"
      DISCONNECT:
        $ref: "#/components/messages/frameworkCall.DISCONNECT"
      READ_TASK_FILE:
        $ref: "#/components/messages/frameworkCall.READ_TASK_FILE"
      LIST_TASK_FILES:
        $ref: "#/components/messages/frameworkCall.LIST_TASK_FILES"
  frameworkEvent:
    address: "{cluster}.framework.{framework_id}.event"
    description: "Events for a framework. The framework is connected while it subscribes to this subject."
    parameters:
      cluster: {}
      framework_id: {}
    messages:
      SUBSCRIBED:
        $ref: "#/components/messages/frameworkEvent.SUBSCRIBED"
      OFFERS:
        $ref: "#/components/messages/frameworkEvent.OFFERS"
      INVERSE_OFFERS:
        $ref: "#/components/messages/frameworkEvent.INVERSE_OFFERS"
      RESCIND:
        $ref: "#/components/messages/frameworkEvent.RESCIND"
      RESCIND_INVERSE_OFFER:
        $ref: "#/components/messages/frameworkEvent.RESCIND_INVERSE_OFFER"
      UPDATE:
        $ref: "#/components/messages/frameworkEvent.UPDATE"
      UPDATE_OPERATION_STATUS:
        $ref: "#/components/messages/frameworkEvent.UPDATE_OPERATION_STATUS"
      MESSAGE:
        $ref: "#/components/messages/frameworkEvent.MESSAGE"
      FAILURE:
        $ref: "#/components/messages/frameworkEvent.FAILURE"
      ERROR:
        $ref: "#/components/messages/frameworkEvent.ERROR"
      HEARTBEAT:
        $ref: "#/components/messages/frameworkEvent.HEARTBEAT"
      CALL_DROPPED:
        $ref: "#/components/messages/frameworkEvent.CALL_DROPPED"
  offerEvent:
    address: "{cluster}.offers.{framework_id}"
    description: "A framework's offers, published to operators while WATCH_OFFERS lasts."
    parameters:
      cluster: {}
      framework_id: {}
    messages:
      OFFERS:
        $ref: "#/components/messages/offerEvent.OFFERS"
      RESCIND:
        $ref: "#/components/messages/offerEvent.RESCIND"
  executorCall:
    address: "{cluster}.executor.{agent_id}.{framework_id}.{executor_id}.{container_id}.call"
    description: "Calls of an executor to its agent."
    parameters:
      cluster: {}
      agent_id: {}
      framework_id: {}
      executor_id: {}
      container_id: {}
    messages:
      SUBSCRIBE:
        $ref: "#/components/messages/executorCall.SUBSCRIBE"
      UPDATE:
        $ref: "#/components/messages/executorCall.UPDATE"
      MESSAGE:
        $ref: "#/components/messages/executorCall.MESSAGE"
      HEARTBEAT:
        $ref: "#/components/messages/executorCall.HEARTBEAT"
  executorEvent:
    address: "{cluster}.executor.{agent_id}.{framework_id}.{executor_id}.{container_id}.event"
    description: "Events for an executor. The executor is connected while it subscribes to this subject."
    parameters:
      cluster: {}
      agent_id: {}
      framework_id: {}
      executor_id: {}
      container_id: {}
    messages:
      SUBSCRIBED:
        $ref: "#/components/messages/executorEvent.SUBSCRIBED"
      LAUNCH:
        $ref: "#/components/messages/executorEvent.LAUNCH"
      LAUNCH_GROUP:
        $ref: "#/components/messages/executorEvent.LAUNCH_GROUP"
      KILL:
        $ref: "#/components/messages/executorEvent.KILL"
      ACKNOWLEDGED:
        $ref: "#/components/messages/executorEvent.ACKNOWLEDGED"
      MESSAGE:
        $ref: "#/components/messages/executorEvent.MESSAGE"
      SHUTDOWN:
        $ref: "#/components/messages/executorEvent.SHUTDOWN"
      ERROR:
        $ref: "#/components/messages/executorEvent.ERROR"
      HEARTBEAT:
        $ref: "#/components/messages/executorEvent.HEARTBEAT"
  masterCall:
    address: "{cluster}.master.call"
    description: "Calls of operators to the leading master."
    parameters:
      cluster: {}
    messages:
      GET_HEALTH:
        $ref: "#/components/messages/masterCall.GET_HEALTH"
      GET_FLAGS:
        $ref: "#/components/messages/masterCall.GET_FLAGS"
      GET_VERSION:
        $ref: "#/components/messages/masterCall.GET_VERSION"
      GET_METRICS:
        $ref: "#/components/messages/masterCall.GET_METRICS"
      GET_STATE:
        $ref: "#/components/messages/masterCall.GET_STATE"
      GET_SUMMARY:
        $ref: "#/components/messages/masterCall.GET_SUMMARY"
      GET_AGENTS:
        $ref: "#/components/messages/masterCall.GET_AGENTS"
      GET_FRAMEWORKS:
        $ref: "#/components/messages/masterCall.GET_FRAMEWORKS"
      GET_EXECUTORS:
        $ref: "#/components/messages/masterCall.GET_EXECUTORS"
      GET_TASKS:
        $ref: "#/components/messages/masterCall.GET_TASKS"
      GET_ROLES:
        $ref: "#/components/messages/masterCall.GET_ROLES"
      GET_OFFERS:
        $ref: "#/components/messages/masterCall.GET_OFFERS"
      RESCIND_OFFERS:
        $ref: "#/components/messages/masterCall.RESCIND_OFFERS"
      WATCH_OFFERS:
        $ref: "#/components/messages/masterCall.WATCH_OFFERS"
      EXPLAIN_OFFERS:
        $ref: "#/components/messages/masterCall.EXPLAIN_OFFERS"
      GET_OFFER_GRANTS:
        $ref: "#/components/messages/masterCall.GET_OFFER_GRANTS"
      UPDATE_OFFER_GRANT:
        $ref: "#/components/messages/masterCall.UPDATE_OFFER_GRANT"
      REMOVE_OFFER_GRANT:
        $ref: "#/components/messages/masterCall.REMOVE_OFFER_GRANT"
      GET_MASTER:
        $ref: "#/components/messages/masterCall.GET_MASTER"
      GET_ACLS:
        $ref: "#/components/messages/masterCall.GET_ACLS"
      TEARDOWN:
        $ref: "#/components/messages/masterCall.TEARDOWN"
      KILL_TASK:
        $ref: "#/components/messages/masterCall.KILL_TASK"
      GET_OPERATIONS:
        $ref: "#/components/messages/masterCall.GET_OPERATIONS"
      RESERVE_RESOURCES:
        $ref: "#/components/messages/masterCall.RESERVE_RESOURCES"
      UNRESERVE_RESOURCES:
        $ref: "#/components/messages/masterCall.UNRESERVE_RESOURCES"
      CREATE_VOLUMES:
        $ref: "#/components/messages/masterCall.CREATE_VOLUMES"
      DESTROY_VOLUMES:
        $ref: "#/components/messages/masterCall.DESTROY_VOLUMES"
      GROW_VOLUME:
        $ref: "#/components/messages/masterCall.GROW_VOLUME"
      SHRINK_VOLUME:
        $ref: "#/components/messages/masterCall.SHRINK_VOLUME"
      DRAIN_AGENT:
        $ref: "#/components/messages/masterCall.DRAIN_AGENT"
      DEACTIVATE_AGENT:
        $ref: "#/components/messages/masterCall.DEACTIVATE_AGENT"
      REACTIVATE_AGENT:
        $ref: "#/components/messages/masterCall.REACTIVATE_AGENT"
      MARK_AGENT_GONE:
        $ref: "#/components/messages/masterCall.MARK_AGENT_GONE"
      GET_MAINTENANCE_SCHEDULE:
        $ref: "#/components/messages/masterCall.GET_MAINTENANCE_SCHEDULE"
      GET_MAINTENANCE_STATUS:
        $ref: "#/components/messages/masterCall.GET_MAINTENANCE_STATUS"
      UPDATE_MAINTENANCE_SCHEDULE:
        $ref: "#/components/messages/masterCall.UPDATE_MAINTENANCE_SCHEDULE"
      START_MAINTENANCE:
        $ref: "#/components/messages/masterCall.START_MAINTENANCE"
      STOP_MAINTENANCE:
        $ref: "#/components/messages/masterCall.STOP_MAINTENANCE"
      GET_QUOTA:
        $ref: "#/components/messages/masterCall.GET_QUOTA"
      UPDATE_QUOTA:
        $ref: "#/components/messages/masterCall.UPDATE_QUOTA"
      GET_WEIGHTS:
        $ref: "#/components/messages/masterCall.GET_WEIGHTS"
      UPDATE_WEIGHTS:
        $ref: "#/components/messages/masterCall.UPDATE_WEIGHTS"
      REMOVE_WEIGHTS:
        $ref: "#/components/messages/masterCall.REMOVE_WEIGHTS"
      GET_TEAMS:
        $ref: "#/components/messages/masterCall.GET_TEAMS"
      ADD_TEAM:
        $ref: "#/components/messages/masterCall.ADD_TEAM"
      REMOVE_TEAM:
        $ref: "#/components/messages/masterCall.REMOVE_TEAM"
      ADD_MEMBER:
        $ref: "#/components/messages/masterCall.ADD_MEMBER"
      REMOVE_MEMBER:
        $ref: "#/components/messages/masterCall.REMOVE_MEMBER"
      FORGET_MEMBER:
        $ref: "#/components/messages/masterCall.FORGET_MEMBER"
      SET_ACLS:
        $ref: "#/components/messages/masterCall.SET_ACLS"
      END_SESSIONS:
        $ref: "#/components/messages/masterCall.END_SESSIONS"
      REPORT_HEALTH:
        $ref: "#/components/messages/masterCall.REPORT_HEALTH"
      GET_HEALTH_REPORTS:
        $ref: "#/components/messages/masterCall.GET_HEALTH_REPORTS"
      GET_AGENT_HEALTH:
        $ref: "#/components/messages/masterCall.GET_AGENT_HEALTH"
      GET_USAGE:
        $ref: "#/components/messages/masterCall.GET_USAGE"
      GET_AUDIT:
        $ref: "#/components/messages/masterCall.GET_AUDIT"
      REPORT_AUDIT:
        $ref: "#/components/messages/masterCall.REPORT_AUDIT"
  agentCall:
    address: "{cluster}.agent.{agent_id}.call"
    description: "Calls of operators to an agent."
    parameters:
      cluster: {}
      agent_id: {}
    messages:
      GET_HEALTH:
        $ref: "#/components/messages/agentCall.GET_HEALTH"
      GET_FLAGS:
        $ref: "#/components/messages/agentCall.GET_FLAGS"
      GET_VERSION:
        $ref: "#/components/messages/agentCall.GET_VERSION"
      GET_METRICS:
        $ref: "#/components/messages/agentCall.GET_METRICS"
      GET_STATE:
        $ref: "#/components/messages/agentCall.GET_STATE"
      GET_AGENT:
        $ref: "#/components/messages/agentCall.GET_AGENT"
      GET_TASKS:
        $ref: "#/components/messages/agentCall.GET_TASKS"
      GET_EXECUTORS:
        $ref: "#/components/messages/agentCall.GET_EXECUTORS"
      GET_FRAMEWORKS:
        $ref: "#/components/messages/agentCall.GET_FRAMEWORKS"
      GET_CONTAINERS:
        $ref: "#/components/messages/agentCall.GET_CONTAINERS"
      GET_OPERATIONS:
        $ref: "#/components/messages/agentCall.GET_OPERATIONS"
      LIST_FILES:
        $ref: "#/components/messages/agentCall.LIST_FILES"
      READ_FILE:
        $ref: "#/components/messages/agentCall.READ_FILE"
      FOLLOW_FILE:
        $ref: "#/components/messages/agentCall.FOLLOW_FILE"
      OPEN_SESSION:
        $ref: "#/components/messages/agentCall.OPEN_SESSION"
      READ_SESSION:
        $ref: "#/components/messages/agentCall.READ_SESSION"
      WRITE_SESSION:
        $ref: "#/components/messages/agentCall.WRITE_SESSION"
      LAUNCH_CONTAINER:
        $ref: "#/components/messages/agentCall.LAUNCH_CONTAINER"
      WAIT_CONTAINER:
        $ref: "#/components/messages/agentCall.WAIT_CONTAINER"
      KILL_CONTAINER:
        $ref: "#/components/messages/agentCall.KILL_CONTAINER"
      REMOVE_CONTAINER:
        $ref: "#/components/messages/agentCall.REMOVE_CONTAINER"
      LAUNCH_NESTED_CONTAINER:
        $ref: "#/components/messages/agentCall.LAUNCH_NESTED_CONTAINER"
      WAIT_NESTED_CONTAINER:
        $ref: "#/components/messages/agentCall.WAIT_NESTED_CONTAINER"
      KILL_NESTED_CONTAINER:
        $ref: "#/components/messages/agentCall.KILL_NESTED_CONTAINER"
      REMOVE_NESTED_CONTAINER:
        $ref: "#/components/messages/agentCall.REMOVE_NESTED_CONTAINER"
      PRUNE_IMAGES:
        $ref: "#/components/messages/agentCall.PRUNE_IMAGES"
      COMPARE_DIRECTORY:
        $ref: "#/components/messages/agentCall.COMPARE_DIRECTORY"
      GET_SANDBOXES:
        $ref: "#/components/messages/agentCall.GET_SANDBOXES"
  workCall:
    address: "{cluster}.work.call"
    description: "Calls of operators to the scheduler of services and jobs."
    parameters:
      cluster: {}
    messages:
      APPLY_WORK:
        $ref: "#/components/messages/workCall.APPLY_WORK"
      GET_SERVICES:
        $ref: "#/components/messages/workCall.GET_SERVICES"
      GET_SERVICE:
        $ref: "#/components/messages/workCall.GET_SERVICE"
      GET_VERSIONS:
        $ref: "#/components/messages/workCall.GET_VERSIONS"
      GET_NEWEST_IMAGES:
        $ref: "#/components/messages/workCall.GET_NEWEST_IMAGES"
      READ_IMAGE:
        $ref: "#/components/messages/workCall.READ_IMAGE"
      GET_INSTANCES:
        $ref: "#/components/messages/workCall.GET_INSTANCES"
      GET_INSTANCE_PORTS:
        $ref: "#/components/messages/workCall.GET_INSTANCE_PORTS"
      RETRY_SERVICE:
        $ref: "#/components/messages/workCall.RETRY_SERVICE"
      MARK_RESTORE:
        $ref: "#/components/messages/workCall.MARK_RESTORE"
      SCALE_SERVICE:
        $ref: "#/components/messages/workCall.SCALE_SERVICE"
      PROMOTE_SERVICE:
        $ref: "#/components/messages/workCall.PROMOTE_SERVICE"
      REVERT_SERVICE:
        $ref: "#/components/messages/workCall.REVERT_SERVICE"
      CANCEL_DEPLOYMENT:
        $ref: "#/components/messages/workCall.CANCEL_DEPLOYMENT"
      RESTART_SERVICE:
        $ref: "#/components/messages/workCall.RESTART_SERVICE"
      REBALANCE_SERVICE:
        $ref: "#/components/messages/workCall.REBALANCE_SERVICE"
      REMOVE_SERVICE:
        $ref: "#/components/messages/workCall.REMOVE_SERVICE"
      GET_ROUTES:
        $ref: "#/components/messages/workCall.GET_ROUTES"
      SHARE_TRAFFIC:
        $ref: "#/components/messages/workCall.SHARE_TRAFFIC"
      GET_STORAGE:
        $ref: "#/components/messages/workCall.GET_STORAGE"
      FORGET_STORAGE:
        $ref: "#/components/messages/workCall.FORGET_STORAGE"
      GET_NAMED_STORAGE:
        $ref: "#/components/messages/workCall.GET_NAMED_STORAGE"
      CREATE_STORAGE:
        $ref: "#/components/messages/workCall.CREATE_STORAGE"
      FORGET_NAMED_STORAGE:
        $ref: "#/components/messages/workCall.FORGET_NAMED_STORAGE"
      START_TRANSFER:
        $ref: "#/components/messages/workCall.START_TRANSFER"
      CONTINUE_TRANSFER:
        $ref: "#/components/messages/workCall.CONTINUE_TRANSFER"
      START_RESTORE:
        $ref: "#/components/messages/workCall.START_RESTORE"
      CONTINUE_RESTORE:
        $ref: "#/components/messages/workCall.CONTINUE_RESTORE"
      DISCARD_REPLACED_DATA:
        $ref: "#/components/messages/workCall.DISCARD_REPLACED_DATA"
      START_PROVISIONAL_VOLUMES:
        $ref: "#/components/messages/workCall.START_PROVISIONAL_VOLUMES"
      CONTINUE_PROVISIONAL_VOLUMES:
        $ref: "#/components/messages/workCall.CONTINUE_PROVISIONAL_VOLUMES"
      GET_JOBS:
        $ref: "#/components/messages/workCall.GET_JOBS"
      GET_JOB:
        $ref: "#/components/messages/workCall.GET_JOB"
      GET_RUN:
        $ref: "#/components/messages/workCall.GET_RUN"
      GET_RUN_TASKS:
        $ref: "#/components/messages/workCall.GET_RUN_TASKS"
      START_JOB:
        $ref: "#/components/messages/workCall.START_JOB"
      RETRY_RUN:
        $ref: "#/components/messages/workCall.RETRY_RUN"
      UPDATE_RUN:
        $ref: "#/components/messages/workCall.UPDATE_RUN"
      FOLLOW_RUNS:
        $ref: "#/components/messages/workCall.FOLLOW_RUNS"
      PAUSE_JOB:
        $ref: "#/components/messages/workCall.PAUSE_JOB"
      STOP_RUN:
        $ref: "#/components/messages/workCall.STOP_RUN"
      REMOVE_JOB:
        $ref: "#/components/messages/workCall.REMOVE_JOB"
      SEND_FILE:
        $ref: "#/components/messages/workCall.SEND_FILE"
      GET_FILE:
        $ref: "#/components/messages/workCall.GET_FILE"
      SUBMIT_RUN:
        $ref: "#/components/messages/workCall.SUBMIT_RUN"
      GET_SUBMISSION:
        $ref: "#/components/messages/workCall.GET_SUBMISSION"
      GET_OWNED_RUNS:
        $ref: "#/components/messages/workCall.GET_OWNED_RUNS"
      RELEASE_RUNS:
        $ref: "#/components/messages/workCall.RELEASE_RUNS"
      GET_SECRETS:
        $ref: "#/components/messages/workCall.GET_SECRETS"
      SET_SECRET:
        $ref: "#/components/messages/workCall.SET_SECRET"
      REMOVE_SECRET:
        $ref: "#/components/messages/workCall.REMOVE_SECRET"
      LEASE_LOGIN:
        $ref: "#/components/messages/workCall.LEASE_LOGIN"
      GET_QUEUE:
        $ref: "#/components/messages/workCall.GET_QUEUE"
      GET_SCHEDULER:
        $ref: "#/components/messages/workCall.GET_SCHEDULER"
  workEvent:
    address: "{cluster}.work.event"
    description: "Changes of the routes to services, for proxies, and scaling by demand."
    parameters:
      cluster: {}
    messages:
      ROUTE_CHANGED:
        $ref: "#/components/messages/workEvent.ROUTE_CHANGED"
      ROUTE_REMOVED:
        $ref: "#/components/messages/workEvent.ROUTE_REMOVED"
      SERVICE_SCALED:
        $ref: "#/components/messages/workEvent.SERVICE_SCALED"
      SCALING_FAILED:
        $ref: "#/components/messages/workEvent.SCALING_FAILED"
      SCALING_RESUMED:
        $ref: "#/components/messages/workEvent.SCALING_RESUMED"
  workRoutes:
    address: "{cluster}.work.routes"
    description: "Requests of proxies for the routes to services, and for their certificates."
    parameters:
      cluster: {}
    messages:
      GET_ROUTES:
        $ref: "#/components/messages/workRoutes.GET_ROUTES"
      GET_CERTIFICATE:
        $ref: "#/components/messages/workRoutes.GET_CERTIFICATE"
  workLogins:
    address: "{cluster}.work.logins"
    description: "Requests of servers for the logins of tasks."
    parameters:
      cluster: {}
    messages:
      GET_TASK_LOGINS:
        $ref: "#/components/messages/workLogins.GET_TASK_LOGINS"
  workFile:
    address: "{cluster}.work.file"
    description: "Requests of agents for files that were sent with a job."
    parameters:
      cluster: {}
    messages:
      GET_SENT_FILE:
        $ref: "#/components/messages/workFile.GET_SENT_FILE"
  workNames:
    address: "{cluster}.work.names"
    description: "Requests of agents for the names of services, and their reports of refused connections."
    parameters:
      cluster: {}
    messages:
      GET_NAMES:
        $ref: "#/components/messages/workNames.GET_NAMES"
      REPORT_REFUSALS:
        $ref: "#/components/messages/workNames.REPORT_REFUSALS"
  namesEvent:
    address: "{cluster}.names.event"
    description: "Changes of the names of services, for agents."
    parameters:
      cluster: {}
    messages:
      NAMES_CHANGED:
        $ref: "#/components/messages/namesEvent.NAMES_CHANGED"
  clusterEvent:
    address: "{cluster}.events.{kind}.{id}"
    description: "Events of the cluster, for anyone. kind: task, agent, framework or leader."
    parameters:
      cluster: {}
      kind: {}
      id: {}
    messages:
      TASK_ADDED:
        $ref: "#/components/messages/clusterEvent.TASK_ADDED"
      TASK_UPDATED:
        $ref: "#/components/messages/clusterEvent.TASK_UPDATED"
      AGENT_ADDED:
        $ref: "#/components/messages/clusterEvent.AGENT_ADDED"
      AGENT_REMOVED:
        $ref: "#/components/messages/clusterEvent.AGENT_REMOVED"
      AGENT_GONE:
        $ref: "#/components/messages/clusterEvent.AGENT_GONE"
      AGENT_DRAINING:
        $ref: "#/components/messages/clusterEvent.AGENT_DRAINING"
      AGENT_UPDATED:
        $ref: "#/components/messages/clusterEvent.AGENT_UPDATED"
      AGENT_UNREACHABLE:
        $ref: "#/components/messages/clusterEvent.AGENT_UNREACHABLE"
      AGENT_DISCONNECTED:
        $ref: "#/components/messages/clusterEvent.AGENT_DISCONNECTED"
      AGENT_REREGISTERED:
        $ref: "#/components/messages/clusterEvent.AGENT_REREGISTERED"
      FRAMEWORK_ADDED:
        $ref: "#/components/messages/clusterEvent.FRAMEWORK_ADDED"
      FRAMEWORK_UPDATED:
        $ref: "#/components/messages/clusterEvent.FRAMEWORK_UPDATED"
      FRAMEWORK_DISCONNECTED:
        $ref: "#/components/messages/clusterEvent.FRAMEWORK_DISCONNECTED"
      FRAMEWORK_REMOVED:
        $ref: "#/components/messages/clusterEvent.FRAMEWORK_REMOVED"
      PREEMPTION_STARTED:
        $ref: "#/components/messages/clusterEvent.PREEMPTION_STARTED"
      PREEMPTION_ENDED:
        $ref: "#/components/messages/clusterEvent.PREEMPTION_ENDED"
      LEADER_ELECTED:
        $ref: "#/components/messages/clusterEvent.LEADER_ELECTED"
  leader:
    address: "{cluster}.leader"
    description: "Asks for the leading master. Any payload will do."
    parameters:
      cluster: {}
    messages: {}
  replies:
    address: null
    description: "The reply subject that a request names."
    messages:
      ErrorReply:
        $ref: "#/components/messages/ErrorReply"
      frameworkCall.SUBSCRIBE.reply:
        $ref: "#/components/messages/frameworkCall.SUBSCRIBE.reply"
      frameworkCall.TEARDOWN.reply:
        $ref: "#/components/messages/frameworkCall.TEARDOWN.reply"
      frameworkCall.ACCEPT.reply:
        $ref: "#/components/messages/frameworkCall.ACCEPT.reply"
      frameworkCall.DECLINE.reply:
        $ref: "#/components/messages/frameworkCall.DECLINE.reply"
      frameworkCall.ACCEPT_INVERSE_OFFERS.reply:
        $ref: "#/components/messages/frameworkCall.ACCEPT_INVERSE_OFFERS.reply"
      frameworkCall.DECLINE_INVERSE_OFFERS.reply:
        $ref: "#/components/messages/frameworkCall.DECLINE_INVERSE_OFFERS.reply"
      frameworkCall.REVIVE.reply:
        $ref: "#/components/messages/frameworkCall.REVIVE.reply"
      frameworkCall.SUPPRESS.reply:
        $ref: "#/components/messages/frameworkCall.SUPPRESS.reply"
      frameworkCall.KILL.reply:
        $ref: "#/components/messages/frameworkCall.KILL.reply"
      frameworkCall.SHUTDOWN.reply:
        $ref: "#/components/messages/frameworkCall.SHUTDOWN.reply"
      frameworkCall.ACKNOWLEDGE.reply:
        $ref: "#/components/messages/frameworkCall.ACKNOWLEDGE.reply"
      frameworkCall.ACKNOWLEDGE_OPERATION_STATUS.reply:
        $ref: "#/components/messages/frameworkCall.ACKNOWLEDGE_OPERATION_STATUS.reply"
      frameworkCall.RECONCILE.reply:
        $ref: "#/components/messages/frameworkCall.RECONCILE.reply"
      frameworkCall.RECONCILE_OPERATIONS.reply:
        $ref: "#/components/messages/frameworkCall.RECONCILE_OPERATIONS.reply"
      frameworkCall.MESSAGE.reply:
        $ref: "#/components/messages/frameworkCall.MESSAGE.reply"
      frameworkCall.REQUEST.reply:
        $ref: "#/components/messages/frameworkCall.REQUEST.reply"
      frameworkCall.UPDATE_FRAMEWORK.reply:
        $ref: "#/components/messages/frameworkCall.UPDATE_FRAMEWORK.reply"
      frameworkCall.DISCONNECT.reply:
        $ref: "#/components/messages/frameworkCall.DISCONNECT.reply"
      frameworkCall.READ_TASK_FILE.reply:
        $ref: "#/components/messages/frameworkCall.READ_TASK_FILE.reply"
      frameworkCall.LIST_TASK_FILES.reply:
        $ref: "#/components/messages/frameworkCall.LIST_TASK_FILES.reply"
      executorCall.SUBSCRIBE.reply:
        $ref: "#/components/messages/executorCall.SUBSCRIBE.reply"
      executorCall.UPDATE.reply:
        $ref: "#/components/messages/executorCall.UPDATE.reply"
      executorCall.MESSAGE.reply:
        $ref: "#/components/messages/executorCall.MESSAGE.reply"
      executorCall.HEARTBEAT.reply:
        $ref: "#/components/messages/executorCall.HEARTBEAT.reply"
      masterCall.GET_HEALTH.reply:
        $ref: "#/components/messages/masterCall.GET_HEALTH.reply"
      masterCall.GET_FLAGS.reply:
        $ref: "#/components/messages/masterCall.GET_FLAGS.reply"
      masterCall.GET_VERSION.reply:
        $ref: "#/components/messages/masterCall.GET_VERSION.reply"
      masterCall.GET_METRICS.reply:
        $ref: "#/components/messages/masterCall.GET_METRICS.reply"
      masterCall.GET_STATE.reply:
        $ref: "#/components/messages/masterCall.GET_STATE.reply"
      masterCall.GET_SUMMARY.reply:
        $ref: "#/components/messages/masterCall.GET_SUMMARY.reply"
      masterCall.GET_AGENTS.reply:
        $ref: "#/components/messages/masterCall.GET_AGENTS.reply"
      masterCall.GET_FRAMEWORKS.reply:
        $ref: "#/components/messages/masterCall.GET_FRAMEWORKS.reply"
      masterCall.GET_EXECUTORS.reply:
        $ref: "#/components/messages/masterCall.GET_EXECUTORS.reply"
      masterCall.GET_TASKS.reply:
        $ref: "#/components/messages/masterCall.GET_TASKS.reply"
      masterCall.GET_ROLES.reply:
        $ref: "#/components/messages/masterCall.GET_ROLES.reply"
      masterCall.GET_OFFERS.reply:
        $ref: "#/components/messages/masterCall.GET_OFFERS.reply"
      masterCall.RESCIND_OFFERS.reply:
        $ref: "#/components/messages/masterCall.RESCIND_OFFERS.reply"
      masterCall.WATCH_OFFERS.reply:
        $ref: "#/components/messages/masterCall.WATCH_OFFERS.reply"
      masterCall.EXPLAIN_OFFERS.reply:
        $ref: "#/components/messages/masterCall.EXPLAIN_OFFERS.reply"
      masterCall.GET_OFFER_GRANTS.reply:
        $ref: "#/components/messages/masterCall.GET_OFFER_GRANTS.reply"
      masterCall.UPDATE_OFFER_GRANT.reply:
        $ref: "#/components/messages/masterCall.UPDATE_OFFER_GRANT.reply"
      masterCall.REMOVE_OFFER_GRANT.reply:
        $ref: "#/components/messages/masterCall.REMOVE_OFFER_GRANT.reply"
      masterCall.GET_MASTER.reply:
        $ref: "#/components/messages/masterCall.GET_MASTER.reply"
      masterCall.GET_ACLS.reply:
        $ref: "#/components/messages/masterCall.GET_ACLS.reply"
      masterCall.TEARDOWN.reply:
        $ref: "#/components/messages/masterCall.TEARDOWN.reply"
      masterCall.KILL_TASK.reply:
        $ref: "#/components/messages/masterCall.KILL_TASK.reply"
      masterCall.GET_OPERATIONS.reply:
        $ref: "#/components/messages/masterCall.GET_OPERATIONS.reply"
      masterCall.RESERVE_RESOURCES.reply:
        $ref: "#/components/messages/masterCall.RESERVE_RESOURCES.reply"
      masterCall.UNRESERVE_RESOURCES.reply:
        $ref: "#/components/messages/masterCall.UNRESERVE_RESOURCES.reply"
      masterCall.CREATE_VOLUMES.reply:
        $ref: "#/components/messages/masterCall.CREATE_VOLUMES.reply"
      masterCall.DESTROY_VOLUMES.reply:
        $ref: "#/components/messages/masterCall.DESTROY_VOLUMES.reply"
      masterCall.GROW_VOLUME.reply:
        $ref: "#/components/messages/masterCall.GROW_VOLUME.reply"
      masterCall.SHRINK_VOLUME.reply:
        $ref: "#/components/messages/masterCall.SHRINK_VOLUME.reply"
      masterCall.DRAIN_AGENT.reply:
        $ref: "#/components/messages/masterCall.DRAIN_AGENT.reply"
      masterCall.DEACTIVATE_AGENT.reply:
        $ref: "#/components/messages/masterCall.DEACTIVATE_AGENT.reply"
      masterCall.REACTIVATE_AGENT.reply:
        $ref: "#/components/messages/masterCall.REACTIVATE_AGENT.reply"
      masterCall.MARK_AGENT_GONE.reply:
        $ref: "#/components/messages/masterCall.MARK_AGENT_GONE.reply"
      masterCall.GET_MAINTENANCE_SCHEDULE.reply:
        $ref: "#/components/messages/masterCall.GET_MAINTENANCE_SCHEDULE.reply"
      masterCall.GET_MAINTENANCE_STATUS.reply:
        $ref: "#/components/messages/masterCall.GET_MAINTENANCE_STATUS.reply"
      masterCall.UPDATE_MAINTENANCE_SCHEDULE.reply:
        $ref: "#/components/messages/masterCall.UPDATE_MAINTENANCE_SCHEDULE.reply"
      masterCall.START_MAINTENANCE.reply:
        $ref: "#/components/messages/masterCall.START_MAINTENANCE.reply"
      masterCall.STOP_MAINTENANCE.reply:
        $ref: "#/components/messages/masterCall.STOP_MAINTENANCE.reply"
      masterCall.GET_QUOTA.reply:
        $ref: "#/components/messages/masterCall.GET_QUOTA.reply"
      masterCall.UPDATE_QUOTA.reply:
        $ref: "#/components/messages/masterCall.UPDATE_QUOTA.reply"
      masterCall.GET_WEIGHTS.reply:
        $ref: "#/components/messages/masterCall.GET_WEIGHTS.reply"
      masterCall.UPDATE_WEIGHTS.reply:
        $ref: "#/components/messages/masterCall.UPDATE_WEIGHTS.reply"
      masterCall.REMOVE_WEIGHTS.reply:
        $ref: "#/components/messages/masterCall.REMOVE_WEIGHTS.reply"
      masterCall.GET_TEAMS.reply:
        $ref: "#/components/messages/masterCall.GET_TEAMS.reply"
      masterCall.ADD_TEAM.reply:
        $ref: "#/components/messages/masterCall.ADD_TEAM.reply"
      masterCall.REMOVE_TEAM.reply:
        $ref: "#/components/messages/masterCall.REMOVE_TEAM.reply"
      masterCall.ADD_MEMBER.reply:
        $ref: "#/components/messages/masterCall.ADD_MEMBER.reply"
      masterCall.REMOVE_MEMBER.reply:
        $ref: "#/components/messages/masterCall.REMOVE_MEMBER.reply"
      masterCall.FORGET_MEMBER.reply:
        $ref: "#/components/messages/masterCall.FORGET_MEMBER.reply"
      masterCall.SET_ACLS.reply:
        $ref: "#/components/messages/masterCall.SET_ACLS.reply"
      masterCall.END_SESSIONS.reply:
        $ref: "#/components/messages/masterCall.END_SESSIONS.reply"
      masterCall.REPORT_HEALTH.reply:
        $ref: "#/components/messages/masterCall.REPORT_HEALTH.reply"
      masterCall.GET_HEALTH_REPORTS.reply:
        $ref: "#/components/messages/masterCall.GET_HEALTH_REPORTS.reply"
      masterCall.GET_AGENT_HEALTH.reply:
        $ref: "#/components/messages/masterCall.GET_AGENT_HEALTH.reply"
      masterCall.GET_USAGE.reply:
        $ref: "#/components/messages/masterCall.GET_USAGE.reply"
      masterCall.GET_AUDIT.reply:
        $ref: "#/components/messages/masterCall.GET_AUDIT.reply"
      masterCall.REPORT_AUDIT.reply:
        $ref: "#/components/messages/masterCall.REPORT_AUDIT.reply"
      agentCall.GET_HEALTH.reply:
        $ref: "#/components/messages/agentCall.GET_HEALTH.reply"
      agentCall.GET_FLAGS.reply:
        $ref: "#/components/messages/agentCall.GET_FLAGS.reply"
      agentCall.GET_VERSION.reply:
        $ref: "#/components/messages/agentCall.GET_VERSION.reply"
      agentCall.GET_METRICS.reply:
        $ref: "#/components/messages/agentCall.GET_METRICS.reply"
      agentCall.GET_STATE.reply:
        $ref: "#/components/messages/agentCall.GET_STATE.reply"
      agentCall.GET_AGENT.reply:
        $ref: "#/components/messages/agentCall.GET_AGENT.reply"
      agentCall.GET_TASKS.reply:
        $ref: "#/components/messages/agentCall.GET_TASKS.reply"
      agentCall.GET_EXECUTORS.reply:
        $ref: "#/components/messages/agentCall.GET_EXECUTORS.reply"
      agentCall.GET_FRAMEWORKS.reply:
        $ref: "#/components/messages/agentCall.GET_FRAMEWORKS.reply"
      agentCall.GET_CONTAINERS.reply:
        $ref: "#/components/messages/agentCall.GET_CONTAINERS.reply"
      agentCall.GET_OPERATIONS.reply:
        $ref: "#/components/messages/agentCall.GET_OPERATIONS.reply"
      agentCall.LIST_FILES.reply:
        $ref: "#/components/messages/agentCall.LIST_FILES.reply"
      agentCall.READ_FILE.reply:
        $ref: "#/components/messages/agentCall.READ_FILE.reply"
      agentCall.FOLLOW_FILE.reply:
        $ref: "#/components/messages/agentCall.FOLLOW_FILE.reply"
      agentCall.OPEN_SESSION.reply:
        $ref: "#/components/messages/agentCall.OPEN_SESSION.reply"
      agentCall.READ_SESSION.reply:
        $ref: "#/components/messages/agentCall.READ_SESSION.reply"
      agentCall.WRITE_SESSION.reply:
        $ref: "#/components/messages/agentCall.WRITE_SESSION.reply"
      agentCall.LAUNCH_CONTAINER.reply:
        $ref: "#/components/messages/agentCall.LAUNCH_CONTAINER.reply"
      agentCall.WAIT_CONTAINER.reply:
        $ref: "#/components/messages/agentCall.WAIT_CONTAINER.reply"
      agentCall.KILL_CONTAINER.reply:
        $ref: "#/components/messages/agentCall.KILL_CONTAINER.reply"
      agentCall.REMOVE_CONTAINER.reply:
        $ref: "#/components/messages/agentCall.REMOVE_CONTAINER.reply"
      agentCall.LAUNCH_NESTED_CONTAINER.reply:
        $ref: "#/components/messages/agentCall.LAUNCH_NESTED_CONTAINER.reply"
      agentCall.WAIT_NESTED_CONTAINER.reply:
        $ref: "#/components/messages/agentCall.WAIT_NESTED_CONTAINER.reply"
      agentCall.KILL_NESTED_CONTAINER.reply:
        $ref: "#/components/messages/agentCall.KILL_NESTED_CONTAINER.reply"
      agentCall.REMOVE_NESTED_CONTAINER.reply:
        $ref: "#/components/messages/agentCall.REMOVE_NESTED_CONTAINER.reply"
      agentCall.PRUNE_IMAGES.reply:
        $ref: "#/components/messages/agentCall.PRUNE_IMAGES.reply"
      agentCall.COMPARE_DIRECTORY.reply:
        $ref: "#/components/messages/agentCall.COMPARE_DIRECTORY.reply"
      agentCall.GET_SANDBOXES.reply:
        $ref: "#/components/messages/agentCall.GET_SANDBOXES.reply"
      workCall.APPLY_WORK.reply:
        $ref: "#/components/messages/workCall.APPLY_WORK.reply"
      workCall.GET_SERVICES.reply:
        $ref: "#/components/messages/workCall.GET_SERVICES.reply"
      workCall.GET_SERVICE.reply:
        $ref: "#/components/messages/workCall.GET_SERVICE.reply"
      workCall.GET_VERSIONS.reply:
        $ref: "#/components/messages/workCall.GET_VERSIONS.reply"
      workCall.GET_NEWEST_IMAGES.reply:
        $ref: "#/components/messages/workCall.GET_NEWEST_IMAGES.reply"
      workCall.READ_IMAGE.reply:
        $ref: "#/components/messages/workCall.READ_IMAGE.reply"
      workCall.GET_INSTANCES.reply:
        $ref: "#/components/messages/workCall.GET_INSTANCES.reply"
      workCall.GET_INSTANCE_PORTS.reply:
        $ref: "#/components/messages/workCall.GET_INSTANCE_PORTS.reply"
      workCall.RETRY_SERVICE.reply:
        $ref: "#/components/messages/workCall.RETRY_SERVICE.reply"
      workCall.MARK_RESTORE.reply:
        $ref: "#/components/messages/workCall.MARK_RESTORE.reply"
      workCall.SCALE_SERVICE.reply:
        $ref: "#/components/messages/workCall.SCALE_SERVICE.reply"
      workCall.PROMOTE_SERVICE.reply:
        $ref: "#/components/messages/workCall.PROMOTE_SERVICE.reply"
      workCall.REVERT_SERVICE.reply:
        $ref: "#/components/messages/workCall.REVERT_SERVICE.reply"
      workCall.CANCEL_DEPLOYMENT.reply:
        $ref: "#/components/messages/workCall.CANCEL_DEPLOYMENT.reply"
      workCall.RESTART_SERVICE.reply:
        $ref: "#/components/messages/workCall.RESTART_SERVICE.reply"
      workCall.REBALANCE_SERVICE.reply:
        $ref: "#/components/messages/workCall.REBALANCE_SERVICE.reply"
      workCall.REMOVE_SERVICE.reply:
        $ref: "#/components/messages/workCall.REMOVE_SERVICE.reply"
      workCall.GET_ROUTES.reply:
        $ref: "#/components/messages/workCall.GET_ROUTES.reply"
      workCall.SHARE_TRAFFIC.reply:
        $ref: "#/components/messages/workCall.SHARE_TRAFFIC.reply"
      workCall.GET_STORAGE.reply:
        $ref: "#/components/messages/workCall.GET_STORAGE.reply"
      workCall.FORGET_STORAGE.reply:
        $ref: "#/components/messages/workCall.FORGET_STORAGE.reply"
      workCall.GET_NAMED_STORAGE.reply:
        $ref: "#/components/messages/workCall.GET_NAMED_STORAGE.reply"
      workCall.CREATE_STORAGE.reply:
        $ref: "#/components/messages/workCall.CREATE_STORAGE.reply"
      workCall.FORGET_NAMED_STORAGE.reply:
        $ref: "#/components/messages/workCall.FORGET_NAMED_STORAGE.reply"
      workCall.START_TRANSFER.reply:
        $ref: "#/components/messages/workCall.START_TRANSFER.reply"
      workCall.CONTINUE_TRANSFER.reply:
        $ref: "#/components/messages/workCall.CONTINUE_TRANSFER.reply"
      workCall.START_RESTORE.reply:
        $ref: "#/components/messages/workCall.START_RESTORE.reply"
      workCall.CONTINUE_RESTORE.reply:
        $ref: "#/components/messages/workCall.CONTINUE_RESTORE.reply"
      workCall.DISCARD_REPLACED_DATA.reply:
        $ref: "#/components/messages/workCall.DISCARD_REPLACED_DATA.reply"
      workCall.START_PROVISIONAL_VOLUMES.reply:
        $ref: "#/components/messages/workCall.START_PROVISIONAL_VOLUMES.reply"
      workCall.CONTINUE_PROVISIONAL_VOLUMES.reply:
        $ref: "#/components/messages/workCall.CONTINUE_PROVISIONAL_VOLUMES.reply"
      workCall.GET_JOBS.reply:
        $ref: "#/components/messages/workCall.GET_JOBS.reply"
      workCall.GET_JOB.reply:
        $ref: "#/components/messages/workCall.GET_JOB.reply"
      workCall.GET_RUN.reply:
        $ref: "#/components/messages/workCall.GET_RUN.reply"
      workCall.GET_RUN_TASKS.reply:
        $ref: "#/components/messages/workCall.GET_RUN_TASKS.reply"
      workCall.START_JOB.reply:
        $ref: "#/components/messages/workCall.START_JOB.reply"
      workCall.RETRY_RUN.reply:
        $ref: "#/components/messages/workCall.RETRY_RUN.reply"
      workCall.UPDATE_RUN.reply:
        $ref: "#/components/messages/workCall.UPDATE_RUN.reply"
      workCall.FOLLOW_RUNS.reply:
        $ref: "#/components/messages/workCall.FOLLOW_RUNS.reply"
      workCall.PAUSE_JOB.reply:
        $ref: "#/components/messages/workCall.PAUSE_JOB.reply"
      workCall.STOP_RUN.reply:
        $ref: "#/components/messages/workCall.STOP_RUN.reply"
      workCall.REMOVE_JOB.reply:
        $ref: "#/components/messages/workCall.REMOVE_JOB.reply"
      workCall.SEND_FILE.reply:
        $ref: "#/components/messages/workCall.SEND_FILE.reply"
      workCall.GET_FILE.reply:
        $ref: "#/components/messages/workCall.GET_FILE.reply"
      workCall.SUBMIT_RUN.reply:
        $ref: "#/components/messages/workCall.SUBMIT_RUN.reply"
      workCall.GET_SUBMISSION.reply:
        $ref: "#/components/messages/workCall.GET_SUBMISSION.reply"
      workCall.GET_OWNED_RUNS.reply:
        $ref: "#/components/messages/workCall.GET_OWNED_RUNS.reply"
      workCall.RELEASE_RUNS.reply:
        $ref: "#/components/messages/workCall.RELEASE_RUNS.reply"
      workCall.GET_SECRETS.reply:
        $ref: "#/components/messages/workCall.GET_SECRETS.reply"
      workCall.SET_SECRET.reply:
        $ref: "#/components/messages/workCall.SET_SECRET.reply"
      workCall.REMOVE_SECRET.reply:
        $ref: "#/components/messages/workCall.REMOVE_SECRET.reply"
      workCall.LEASE_LOGIN.reply:
        $ref: "#/components/messages/workCall.LEASE_LOGIN.reply"
      workCall.GET_QUEUE.reply:
        $ref: "#/components/messages/workCall.GET_QUEUE.reply"
      workCall.GET_SCHEDULER.reply:
        $ref: "#/components/messages/workCall.GET_SCHEDULER.reply"
      workRoutes.GET_ROUTES.reply:
        $ref: "#/components/messages/workRoutes.GET_ROUTES.reply"
      workRoutes.GET_CERTIFICATE.reply:
        $ref: "#/components/messages/workRoutes.GET_CERTIFICATE.reply"
      workLogins.GET_TASK_LOGINS.reply:
        $ref: "#/components/messages/workLogins.GET_TASK_LOGINS.reply"
      workFile.GET_SENT_FILE.reply:
        $ref: "#/components/messages/workFile.GET_SENT_FILE.reply"
      workNames.GET_NAMES.reply:
        $ref: "#/components/messages/workNames.GET_NAMES.reply"
      leader.reply:
        $ref: "#/components/messages/leader.reply"
operations:
  frameworkCall.SUBSCRIBE:
    action: "receive"
    summary: "Registers a framework, or an instance that takes over from another one under its id."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/SUBSCRIBE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.SUBSCRIBE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.TEARDOWN:
    action: "receive"
    summary: "Ends the framework and kills its tasks."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/TEARDOWN"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.TEARDOWN.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.ACCEPT:
    action: "receive"
    summary: "Uses offers of one agent to launch tasks, reserve resources or create volumes. Declines the rest."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/ACCEPT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.ACCEPT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.DECLINE:
    action: "receive"
    summary: "Declines offers for a while."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/DECLINE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.DECLINE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.ACCEPT_INVERSE_OFFERS:
    action: "receive"
    summary: "Promises to leave the agents before their maintenance begins."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/ACCEPT_INVERSE_OFFERS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.ACCEPT_INVERSE_OFFERS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.DECLINE_INVERSE_OFFERS:
    action: "receive"
    summary: "Refuses to leave the agents."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/DECLINE_INVERSE_OFFERS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.DECLINE_INVERSE_OFFERS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.REVIVE:
    action: "receive"
    summary: "Clears the filters and the suppression of the named roles, or of all."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/REVIVE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.REVIVE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.SUPPRESS:
    action: "receive"
    summary: "Stops offers to the named roles (or to all) until REVIVE."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/SUPPRESS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.SUPPRESS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.KILL:
    action: "receive"
    summary: "Kills a task."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/KILL"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.KILL.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.SHUTDOWN:
    action: "receive"
    summary: "Shuts an executor down."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/SHUTDOWN"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.SHUTDOWN.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.ACKNOWLEDGE:
    action: "receive"
    summary: "Acknowledges a status update, which releases the task's next one."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/ACKNOWLEDGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.ACKNOWLEDGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.ACKNOWLEDGE_OPERATION_STATUS:
    action: "receive"
    summary: "Acknowledges the status of an operation."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/ACKNOWLEDGE_OPERATION_STATUS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.ACKNOWLEDGE_OPERATION_STATUS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.RECONCILE:
    action: "receive"
    summary: "Asks for the state of the named tasks, or of all known ones."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/RECONCILE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.RECONCILE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.RECONCILE_OPERATIONS:
    action: "receive"
    summary: "Asks for the status of the named operations, or of all known ones."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/RECONCILE_OPERATIONS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.RECONCILE_OPERATIONS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.MESSAGE:
    action: "receive"
    summary: "Sends data to an executor, delivered at most once."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/MESSAGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.MESSAGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.REQUEST:
    action: "receive"
    summary: "Describes the next tasks. The framework is offered only matching resources until its next REQUEST or subscription. An empty list removes the restriction."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/REQUEST"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.REQUEST.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.UPDATE_FRAMEWORK:
    action: "receive"
    summary: "Changes the framework's description, roles and constraints."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/UPDATE_FRAMEWORK"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.UPDATE_FRAMEWORK.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.DISCONNECT:
    action: "receive"
    summary: "Ends one subscription. The framework's failover time-out starts, and its tasks keep running."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/DISCONNECT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.DISCONNECT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.READ_TASK_FILE:
    action: "receive"
    summary: "Returns up to 1 MB of a file in the sandbox of one of its tasks. Send it as a request."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/READ_TASK_FILE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.READ_TASK_FILE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkCall.LIST_TASK_FILES:
    action: "receive"
    summary: "Lists a directory in the sandbox of one of its tasks, by name. Send it as a request."
    channel:
      $ref: "#/channels/frameworkCall"
    messages:
      - $ref: "#/channels/frameworkCall/messages/LIST_TASK_FILES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/frameworkCall.LIST_TASK_FILES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  frameworkEvent.SUBSCRIBED:
    action: "send"
    summary: "The framework is subscribed."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/SUBSCRIBED"
  frameworkEvent.OFFERS:
    action: "send"
    summary: "Offers resources to the framework."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/OFFERS"
  frameworkEvent.INVERSE_OFFERS:
    action: "send"
    summary: "Requests to give back agents."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/INVERSE_OFFERS"
  frameworkEvent.RESCIND:
    action: "send"
    summary: "An offer is no longer valid."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/RESCIND"
  frameworkEvent.RESCIND_INVERSE_OFFER:
    action: "send"
    summary: "An inverse offer is no longer valid."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/RESCIND_INVERSE_OFFER"
  frameworkEvent.UPDATE:
    action: "send"
    summary: "The status of a task. Acknowledge it exactly if it has a uuid."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/UPDATE"
  frameworkEvent.UPDATE_OPERATION_STATUS:
    action: "send"
    summary: "The status of an operation. Acknowledge it exactly if it has a uuid."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/UPDATE_OPERATION_STATUS"
  frameworkEvent.MESSAGE:
    action: "send"
    summary: "Data from an executor, delivered at most once."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/MESSAGE"
  frameworkEvent.FAILURE:
    action: "send"
    summary: "An executor ended (all three fields), or an agent was lost (agent_id alone)."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/FAILURE"
  frameworkEvent.ERROR:
    action: "send"
    summary: "The subscription has ended. This is the last event."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/ERROR"
  frameworkEvent.HEARTBEAT:
    action: "send"
    summary: "Sent regularly, so that both sides notice a lost connection."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/HEARTBEAT"
  frameworkEvent.CALL_DROPPED:
    action: "send"
    summary: "The master has dropped a call or ignored a part of one. Only for a subscription with report_dropped_calls."
    channel:
      $ref: "#/channels/frameworkEvent"
    messages:
      - $ref: "#/channels/frameworkEvent/messages/CALL_DROPPED"
  offerEvent.OFFERS:
    action: "send"
    summary: "Offers resources to the framework."
    channel:
      $ref: "#/channels/offerEvent"
    messages:
      - $ref: "#/channels/offerEvent/messages/OFFERS"
  offerEvent.RESCIND:
    action: "send"
    summary: "An offer is no longer valid."
    channel:
      $ref: "#/channels/offerEvent"
    messages:
      - $ref: "#/channels/offerEvent/messages/RESCIND"
  executorCall.SUBSCRIBE:
    action: "receive"
    summary: "Registers an executor. After a reconnection the call includes everything that the agent has not acknowledged."
    channel:
      $ref: "#/channels/executorCall"
    messages:
      - $ref: "#/channels/executorCall/messages/SUBSCRIBE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/executorCall.SUBSCRIBE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  executorCall.UPDATE:
    action: "receive"
    summary: "Reports the status of a task. Repeat it until ACKNOWLEDGED arrives."
    channel:
      $ref: "#/channels/executorCall"
    messages:
      - $ref: "#/channels/executorCall/messages/UPDATE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/executorCall.UPDATE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  executorCall.MESSAGE:
    action: "receive"
    summary: "Sends data to the framework, delivered at most once."
    channel:
      $ref: "#/channels/executorCall"
    messages:
      - $ref: "#/channels/executorCall/messages/MESSAGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/executorCall.MESSAGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  executorCall.HEARTBEAT:
    action: "receive"
    summary: "Keeps the connection alive. Ids are ignored."
    channel:
      $ref: "#/channels/executorCall"
    messages:
      - $ref: "#/channels/executorCall/messages/HEARTBEAT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/executorCall.HEARTBEAT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  executorEvent.SUBSCRIBED:
    action: "send"
    summary: "The executor is registered."
    channel:
      $ref: "#/channels/executorEvent"
    messages:
      - $ref: "#/channels/executorEvent/messages/SUBSCRIBED"
  executorEvent.LAUNCH:
    action: "send"
    summary: "Tells the executor to start a task."
    channel:
      $ref: "#/channels/executorEvent"
    messages:
      - $ref: "#/channels/executorEvent/messages/LAUNCH"
  executorEvent.LAUNCH_GROUP:
    action: "send"
    summary: "Tells the executor to start a group of tasks."
    channel:
      $ref: "#/channels/executorEvent"
    messages:
      - $ref: "#/channels/executorEvent/messages/LAUNCH_GROUP"
  executorEvent.KILL:
    action: "send"
    summary: "Tells the executor to kill a task."
    channel:
      $ref: "#/channels/executorEvent"
    messages:
      - $ref: "#/channels/executorEvent/messages/KILL"
  executorEvent.ACKNOWLEDGED:
    action: "send"
    summary: "The agent has stored this update. The framework may not have received it yet."
    channel:
      $ref: "#/channels/executorEvent"
    messages:
      - $ref: "#/channels/executorEvent/messages/ACKNOWLEDGED"
  executorEvent.MESSAGE:
    action: "send"
    summary: "Data from the framework, delivered at most once."
    channel:
      $ref: "#/channels/executorEvent"
    messages:
      - $ref: "#/channels/executorEvent/messages/MESSAGE"
  executorEvent.SHUTDOWN:
    action: "send"
    summary: "Tells the executor to end all tasks and exit. The container is destroyed after a grace period."
    channel:
      $ref: "#/channels/executorEvent"
    messages:
      - $ref: "#/channels/executorEvent/messages/SHUTDOWN"
  executorEvent.ERROR:
    action: "send"
    summary: "Tells the executor to exit because of an error."
    channel:
      $ref: "#/channels/executorEvent"
    messages:
      - $ref: "#/channels/executorEvent/messages/ERROR"
  executorEvent.HEARTBEAT:
    action: "send"
    summary: "Sent regularly, so that both sides notice a lost connection."
    channel:
      $ref: "#/channels/executorEvent"
    messages:
      - $ref: "#/channels/executorEvent/messages/HEARTBEAT"
  masterCall.GET_HEALTH:
    action: "receive"
    summary: "Asks whether it is healthy."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_HEALTH"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_HEALTH.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_FLAGS:
    action: "receive"
    summary: "Its settings."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_FLAGS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_FLAGS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_VERSION:
    action: "receive"
    summary: "Its version."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_VERSION"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_VERSION.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_METRICS:
    action: "receive"
    summary: "All metrics by name."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_METRICS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_METRICS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_STATE:
    action: "receive"
    summary: "Agents, frameworks, executors and tasks in one answer."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_STATE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_STATE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_SUMMARY:
    action: "receive"
    summary: "The totals of the agents, tasks and resources that GET_STATE lists."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_SUMMARY"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_SUMMARY.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_AGENTS:
    action: "receive"
    summary: "The agents and their resources."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_AGENTS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_AGENTS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_FRAMEWORKS:
    action: "receive"
    summary: "All frameworks, including ended ones."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_FRAMEWORKS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_FRAMEWORKS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_EXECUTORS:
    action: "receive"
    summary: "Executors other than those of plain commands."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_EXECUTORS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_EXECUTORS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_TASKS:
    action: "receive"
    summary: "The tasks: active, unreachable and completed."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_TASKS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_TASKS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_ROLES:
    action: "receive"
    summary: "Roles, their weights, frameworks and resources."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_ROLES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_ROLES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_OFFERS:
    action: "receive"
    summary: "All pending offers."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_OFFERS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_OFFERS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.RESCIND_OFFERS:
    action: "receive"
    summary: "Rescinds offers and frees their resources."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/RESCIND_OFFERS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.RESCIND_OFFERS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.WATCH_OFFERS:
    action: "receive"
    summary: "Publishes the events OFFERS and RESCIND of all frameworks on another subject too."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/WATCH_OFFERS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.WATCH_OFFERS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.EXPLAIN_OFFERS:
    action: "receive"
    summary: "Explains for each agent why it is or is not offered to a framework."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/EXPLAIN_OFFERS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.EXPLAIN_OFFERS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_OFFER_GRANTS:
    action: "receive"
    summary: "The grants of exclusive offers."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_OFFER_GRANTS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_OFFER_GRANTS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.UPDATE_OFFER_GRANT:
    action: "receive"
    summary: "Grants exclusive offers, or changes a grant. Rescinds the offers that this affects."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/UPDATE_OFFER_GRANT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.UPDATE_OFFER_GRANT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.REMOVE_OFFER_GRANT:
    action: "receive"
    summary: "Ends a grant of exclusive offers, and rescinds its offers."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/REMOVE_OFFER_GRANT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.REMOVE_OFFER_GRANT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_MASTER:
    action: "receive"
    summary: "The leading master, and when it was elected."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_MASTER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_MASTER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_ACLS:
    action: "receive"
    summary: "The ACL document of the leading master."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_ACLS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_ACLS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.TEARDOWN:
    action: "receive"
    summary: "Ends a framework and kills its tasks."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/TEARDOWN"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.TEARDOWN.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.KILL_TASK:
    action: "receive"
    summary: "Kills a task as if its framework had done so."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/KILL_TASK"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.KILL_TASK.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_OPERATIONS:
    action: "receive"
    summary: "Operations that are under way or not yet acknowledged."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_OPERATIONS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_OPERATIONS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.RESERVE_RESOURCES:
    action: "receive"
    summary: "Reserves resources of an agent, and rescinds conflicting offers."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/RESERVE_RESOURCES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.RESERVE_RESOURCES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.UNRESERVE_RESOURCES:
    action: "receive"
    summary: "Removes the top reservation from unused resources."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/UNRESERVE_RESOURCES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.UNRESERVE_RESOURCES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.CREATE_VOLUMES:
    action: "receive"
    summary: "Creates persistent volumes from reserved disk space."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/CREATE_VOLUMES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.CREATE_VOLUMES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.DESTROY_VOLUMES:
    action: "receive"
    summary: "Destroys unused persistent volumes and their data. The disk space stays reserved."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/DESTROY_VOLUMES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.DESTROY_VOLUMES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GROW_VOLUME:
    action: "receive"
    summary: "Adds reserved disk space to an unused volume."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GROW_VOLUME"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GROW_VOLUME.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.SHRINK_VOLUME:
    action: "receive"
    summary: "Removes disk space from an unused volume."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/SHRINK_VOLUME"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.SHRINK_VOLUME.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.DRAIN_AGENT:
    action: "receive"
    summary: "Ends the tasks of an agent, and launches no more there until it is reactivated."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/DRAIN_AGENT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.DRAIN_AGENT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.DEACTIVATE_AGENT:
    action: "receive"
    summary: "Stops offers from an agent. Its tasks continue."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/DEACTIVATE_AGENT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.DEACTIVATE_AGENT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.REACTIVATE_AGENT:
    action: "receive"
    summary: "Offers the resources of a deactivated or drained agent again."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/REACTIVATE_AGENT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.REACTIVATE_AGENT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.MARK_AGENT_GONE:
    action: "receive"
    summary: "Marks an agent as gone for good, together with its tasks."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/MARK_AGENT_GONE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.MARK_AGENT_GONE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_MAINTENANCE_SCHEDULE:
    action: "receive"
    summary: "Planned and current maintenance."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_MAINTENANCE_SCHEDULE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_MAINTENANCE_SCHEDULE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_MAINTENANCE_STATUS:
    action: "receive"
    summary: "Machines that are draining or down, and the frameworks' answers."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_MAINTENANCE_STATUS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_MAINTENANCE_STATUS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.UPDATE_MAINTENANCE_SCHEDULE:
    action: "receive"
    summary: "Replaces the schedule; frameworks are asked to give the agents back."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/UPDATE_MAINTENANCE_SCHEDULE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.UPDATE_MAINTENANCE_SCHEDULE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.START_MAINTENANCE:
    action: "receive"
    summary: "Begins the maintenance of scheduled machines: their agents are removed, and cannot register."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/START_MAINTENANCE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.START_MAINTENANCE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.STOP_MAINTENANCE:
    action: "receive"
    summary: "Ends the maintenance of machines: their agents may register again."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/STOP_MAINTENANCE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.STOP_MAINTENANCE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_QUOTA:
    action: "receive"
    summary: "The quotas of roles, and what is charged to them."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_QUOTA"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_QUOTA.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.UPDATE_QUOTA:
    action: "receive"
    summary: "Sets the quotas of the named roles, all of them or none."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/UPDATE_QUOTA"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.UPDATE_QUOTA.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_WEIGHTS:
    action: "receive"
    summary: "The weights that are set for roles."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_WEIGHTS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_WEIGHTS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.UPDATE_WEIGHTS:
    action: "receive"
    summary: "Sets the weights of the named roles. Rescinds offers if a role is in use."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/UPDATE_WEIGHTS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.UPDATE_WEIGHTS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.REMOVE_WEIGHTS:
    action: "receive"
    summary: "Resets the weights of roles to those of the option --weights, or to 1."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/REMOVE_WEIGHTS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.REMOVE_WEIGHTS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_TEAMS:
    action: "receive"
    summary: "The teams and their members. A member gets only her own teams."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_TEAMS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_TEAMS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.ADD_TEAM:
    action: "receive"
    summary: "Adds a team, or changes the given settings of one."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/ADD_TEAM"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.ADD_TEAM.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.REMOVE_TEAM:
    action: "receive"
    summary: "Removes a team, and its members from it."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/REMOVE_TEAM"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.REMOVE_TEAM.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.ADD_MEMBER:
    action: "receive"
    summary: "Adds a login to a team. From then on, it is limited to its teams."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/ADD_MEMBER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.ADD_MEMBER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.REMOVE_MEMBER:
    action: "receive"
    summary: "Removes a login from a team."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/REMOVE_MEMBER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.REMOVE_MEMBER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.FORGET_MEMBER:
    action: "receive"
    summary: "Makes a login that has left all its teams an ordinary one again."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/FORGET_MEMBER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.FORGET_MEMBER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.SET_ACLS:
    action: "receive"
    summary: "Stores the ACL document of the cluster, or removes it if none is given."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/SET_ACLS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.SET_ACLS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.END_SESSIONS:
    action: "receive"
    summary: "Ends the sessions that a login has in tasks, on all connected agents."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/END_SESSIONS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.END_SESSIONS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.REPORT_HEALTH:
    action: "receive"
    summary: "Tells what a node sees of its replicas, its disk and the other servers. Only for nodes."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/REPORT_HEALTH"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.REPORT_HEALTH.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_HEALTH_REPORTS:
    action: "receive"
    summary: "The last report of each node, and what the leader sees of the other masters now. A login that may not read metrics gets only the verdict."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_HEALTH_REPORTS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_HEALTH_REPORTS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_AGENT_HEALTH:
    action: "receive"
    summary: "The agents that are not active, also the unreachable ones, and those with a full disk or another time."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_AGENT_HEALTH"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_AGENT_HEALTH.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_USAGE:
    action: "receive"
    summary: "Hours of CPU, memory and GPUs in a period, by role, owner and job."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_USAGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_USAGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.GET_AUDIT:
    action: "receive"
    summary: "The audit records of the cluster, as many as fit into one answer."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/GET_AUDIT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.GET_AUDIT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  masterCall.REPORT_AUDIT:
    action: "receive"
    summary: "Hands over the audit records of a node, or of the command of an admin."
    channel:
      $ref: "#/channels/masterCall"
    messages:
      - $ref: "#/channels/masterCall/messages/REPORT_AUDIT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/masterCall.REPORT_AUDIT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_HEALTH:
    action: "receive"
    summary: "Asks whether it is healthy."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_HEALTH"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_HEALTH.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_FLAGS:
    action: "receive"
    summary: "Its settings."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_FLAGS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_FLAGS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_VERSION:
    action: "receive"
    summary: "Its version."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_VERSION"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_VERSION.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_METRICS:
    action: "receive"
    summary: "All metrics by name."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_METRICS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_METRICS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_STATE:
    action: "receive"
    summary: "Frameworks, executors and tasks of the agent."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_STATE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_STATE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_AGENT:
    action: "receive"
    summary: "The agent's description of itself."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_AGENT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_AGENT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_TASKS:
    action: "receive"
    summary: "The tasks of the agent."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_TASKS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_TASKS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_EXECUTORS:
    action: "receive"
    summary: "The executors of the agent."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_EXECUTORS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_EXECUTORS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_FRAMEWORKS:
    action: "receive"
    summary: "The frameworks on the agent."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_FRAMEWORKS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_FRAMEWORKS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_CONTAINERS:
    action: "receive"
    summary: "The containers of the agent and their resource usage."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_CONTAINERS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_CONTAINERS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_OPERATIONS:
    action: "receive"
    summary: "Operations that are under way or not yet acknowledged."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_OPERATIONS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_OPERATIONS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.LIST_FILES:
    action: "receive"
    summary: "The files of a directory of a sandbox: /frameworks/FRAMEWORK/executors/EXECUTOR/runs/latest, or below it. A command task is its own executor. Each answer has the paths for further calls and for READ_FILE."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/LIST_FILES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.LIST_FILES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.READ_FILE:
    action: "receive"
    summary: "Bytes of a file of a sandbox, at most 65536 at a time."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/READ_FILE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.READ_FILE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.FOLLOW_FILE:
    action: "receive"
    summary: "Bytes of a file of a sandbox, at most 1000000 at a time. At the end of the file, the answer comes when more was written, when the task has ended, or after `wait_ms`. Ask for several parts at once to read a large file fast."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/FOLLOW_FILE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.FOLLOW_FILE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.OPEN_SESSION:
    action: "receive"
    summary: "Runs a command beside a task: in its container, as its user, with its variables."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/OPEN_SESSION"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.OPEN_SESSION.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.READ_SESSION:
    action: "receive"
    summary: "Returns the output of the command from these offsets on, and discards earlier output."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/READ_SESSION"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.READ_SESSION.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.WRITE_SESSION:
    action: "receive"
    summary: "Sends input to the command. Each call has one kind of input."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/WRITE_SESSION"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.WRITE_SESSION.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.LAUNCH_CONTAINER:
    action: "receive"
    summary: "Starts a standalone container or, with a `parent`, a nested one. Answered when it runs or has failed to start."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/LAUNCH_CONTAINER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.LAUNCH_CONTAINER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.WAIT_CONTAINER:
    action: "receive"
    summary: "Waits for the end of a container and returns its exit status."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/WAIT_CONTAINER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.WAIT_CONTAINER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.KILL_CONTAINER:
    action: "receive"
    summary: "Sends a signal, by default SIGKILL, to the first process of a container."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/KILL_CONTAINER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.KILL_CONTAINER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.REMOVE_CONTAINER:
    action: "receive"
    summary: "Removes an ended container and its sandbox."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/REMOVE_CONTAINER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.REMOVE_CONTAINER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.LAUNCH_NESTED_CONTAINER:
    action: "receive"
    summary: "Like LAUNCH_CONTAINER, for a nested container."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/LAUNCH_NESTED_CONTAINER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.LAUNCH_NESTED_CONTAINER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.WAIT_NESTED_CONTAINER:
    action: "receive"
    summary: "As WAIT_CONTAINER."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/WAIT_NESTED_CONTAINER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.WAIT_NESTED_CONTAINER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.KILL_NESTED_CONTAINER:
    action: "receive"
    summary: "As KILL_CONTAINER."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/KILL_NESTED_CONTAINER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.KILL_NESTED_CONTAINER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.REMOVE_NESTED_CONTAINER:
    action: "receive"
    summary: "As REMOVE_CONTAINER."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/REMOVE_NESTED_CONTAINER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.REMOVE_NESTED_CONTAINER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.PRUNE_IMAGES:
    action: "receive"
    summary: "Removes the images that no container uses, other than the excluded ones."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/PRUNE_IMAGES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.PRUNE_IMAGES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.COMPARE_DIRECTORY:
    action: "receive"
    summary: "Tells whether the agent runs on the machine of the caller, and sees the same directory at a path."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/COMPARE_DIRECTORY"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.COMPARE_DIRECTORY.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  agentCall.GET_SANDBOXES:
    action: "receive"
    summary: "The newest 1000 executors of these frameworks that have a sandbox, and whose ids begin with a prefix."
    channel:
      $ref: "#/channels/agentCall"
    messages:
      - $ref: "#/channels/agentCall/messages/GET_SANDBOXES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/agentCall.GET_SANDBOXES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.APPLY_WORK:
    action: "receive"
    summary: "Creates or updates these services and jobs. Others are not changed."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/APPLY_WORK"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.APPLY_WORK.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_SERVICES:
    action: "receive"
    summary: "The services and their status."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_SERVICES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_SERVICES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_SERVICE:
    action: "receive"
    summary: "One service with its document."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_SERVICE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_SERVICE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_VERSIONS:
    action: "receive"
    summary: "The last versions of a service, oldest first."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_VERSIONS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_VERSIONS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_NEWEST_IMAGES:
    action: "receive"
    summary: "Has an agent look up the images of a service, which can take two minutes. RESTART_SERVICE takes them."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_NEWEST_IMAGES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_NEWEST_IMAGES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.READ_IMAGE:
    action: "receive"
    summary: "Has an agent read the configuration of an image in a registry, with the logins that a service of this name would get."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/READ_IMAGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.READ_IMAGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_INSTANCES:
    action: "receive"
    summary: "The tasks of a service."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_INSTANCES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_INSTANCES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_INSTANCE_PORTS:
    action: "receive"
    summary: "The ports of the instances of all services."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_INSTANCE_PORTS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_INSTANCE_PORTS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.RETRY_SERVICE:
    action: "receive"
    summary: "Starts failed instances now, without waiting for the end of their back-off."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/RETRY_SERVICE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.RETRY_SERVICE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.MARK_RESTORE:
    action: "receive"
    summary: "Records that a restore of the data of a service begins or is done. Backups leave that data out meanwhile."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/MARK_RESTORE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.MARK_RESTORE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.SCALE_SERVICE:
    action: "receive"
    summary: "Sets the number of instances of a service."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/SCALE_SERVICE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.SCALE_SERVICE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.PROMOTE_SERVICE:
    action: "receive"
    summary: "Approves the canaries and continues the update."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/PROMOTE_SERVICE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.PROMOTE_SERVICE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.REVERT_SERVICE:
    action: "receive"
    summary: "Returns to an earlier version; by default to the last one that worked."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/REVERT_SERVICE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.REVERT_SERVICE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.CANCEL_DEPLOYMENT:
    action: "receive"
    summary: "Ends the current deployment of a service without going back. An update is paused."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/CANCEL_DEPLOYMENT"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.CANCEL_DEPLOYMENT.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.RESTART_SERVICE:
    action: "receive"
    summary: "Replaces all instances step by step, as in an update. They keep their images, and get the current secrets."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/RESTART_SERVICE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.RESTART_SERVICE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.REBALANCE_SERVICE:
    action: "receive"
    summary: "Moves instances step by step to the hosts that have the fewest."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/REBALANCE_SERVICE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.REBALANCE_SERVICE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.REMOVE_SERVICE:
    action: "receive"
    summary: "Removes a service and ends its instances."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/REMOVE_SERVICE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.REMOVE_SERVICE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_ROUTES:
    action: "receive"
    summary: "The routes of all services, for proxies."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_ROUTES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_ROUTES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.SHARE_TRAFFIC:
    action: "receive"
    summary: "Sets each version's share of a service's traffic, in percent. Without shares every instance gets the same."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/SHARE_TRAFFIC"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.SHARE_TRAFFIC.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_STORAGE:
    action: "receive"
    summary: "The locations of a service's data, even if the service was removed."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_STORAGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_STORAGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.FORGET_STORAGE:
    action: "receive"
    summary: "Lets instances start with empty volumes. The old volumes remain until they are destroyed."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/FORGET_STORAGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.FORGET_STORAGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_NAMED_STORAGE:
    action: "receive"
    summary: "All named storage, also if nothing mounts it."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_NAMED_STORAGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_NAMED_STORAGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.CREATE_STORAGE:
    action: "receive"
    summary: "Declares named storage, so that documents can mount it without a size. Its first task decides its host."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/CREATE_STORAGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.CREATE_STORAGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.FORGET_NAMED_STORAGE:
    action: "receive"
    summary: "Removes named storage that nothing mounts. Its volume remains until it is destroyed."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/FORGET_NAMED_STORAGE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.FORGET_NAMED_STORAGE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.START_TRANSFER:
    action: "receive"
    summary: "Begins to save, restore or move the storage of an instance, or gives it volumes that exist."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/START_TRANSFER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.START_TRANSFER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.CONTINUE_TRANSFER:
    action: "receive"
    summary: "Exchanges a piece of the data, or cancels a transfer. It waits a moment for news."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/CONTINUE_TRANSFER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.CONTINUE_TRANSFER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.START_RESTORE:
    action: "receive"
    summary: "Begins to replace the data of a service. Nothing changes before the step `switch`."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/START_RESTORE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.START_RESTORE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.CONTINUE_RESTORE:
    action: "receive"
    summary: "Keeps a restore open, and takes it to its next step. A repeated call has no further effect."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/CONTINUE_RESTORE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.CONTINUE_RESTORE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.DISCARD_REPLACED_DATA:
    action: "receive"
    summary: "Deletes the data that restores of a service or of named storage have replaced."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/DISCARD_REPLACED_DATA"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.DISCARD_REPLACED_DATA.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.START_PROVISIONAL_VOLUMES:
    action: "receive"
    summary: "Lets a service whose volumes are lost start on empty ones, to load a dump or a state. Unless a restore commits, it gets the lost ones back."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/START_PROVISIONAL_VOLUMES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.START_PROVISIONAL_VOLUMES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.CONTINUE_PROVISIONAL_VOLUMES:
    action: "receive"
    summary: "Keeps the provisional volumes of a service. The scheduler deletes them 20 s after the last call."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/CONTINUE_PROVISIONAL_VOLUMES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.CONTINUE_PROVISIONAL_VOLUMES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_JOBS:
    action: "receive"
    summary: "The jobs and the results of their last runs."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_JOBS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_JOBS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_JOB:
    action: "receive"
    summary: "One job with its document, its next due times and its last runs."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_JOB"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_JOB.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_RUN:
    action: "receive"
    summary: "The progress of one run. The run stays listed for at least another minute."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_RUN"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_RUN.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_RUN_TASKS:
    action: "receive"
    summary: "The last task of each index of a run, or of those with this index or state."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_RUN_TASKS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_RUN_TASKS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.START_JOB:
    action: "receive"
    summary: "Adds a run to the queue of a job, with additional variables for its tasks."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/START_JOB"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.START_JOB.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.RETRY_RUN:
    action: "receive"
    summary: "Repeats the tasks of a run that failed or never finished, with the document of that run."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/RETRY_RUN"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.RETRY_RUN.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.UPDATE_RUN:
    action: "receive"
    summary: "Changes settings of a run. Its tasks that run go on as they are."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/UPDATE_RUN"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.UPDATE_RUN.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.FOLLOW_RUNS:
    action: "receive"
    summary: "Lets a job follow the last run of each job in its `after`, even one that has already ended."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/FOLLOW_RUNS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.FOLLOW_RUNS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.PAUSE_JOB:
    action: "receive"
    summary: "Suspends or resumes a job's schedule."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/PAUSE_JOB"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.PAUSE_JOB.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.STOP_RUN:
    action: "receive"
    summary: "Ends a run of a job, or some tasks of an array. Only RETRY_RUN repeats them."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/STOP_RUN"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.STOP_RUN.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.REMOVE_JOB:
    action: "receive"
    summary: "Removes a job and ends its runs."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/REMOVE_JOB"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.REMOVE_JOB.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.SEND_FILE:
    action: "receive"
    summary: "Sends a chunk of a file for a service or job. Continue at `received` until that is the size; the file is then stored."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/SEND_FILE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.SEND_FILE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_FILE:
    action: "receive"
    summary: "A chunk, counted from 0, of what was sent for the field `files` of a service or job."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_FILE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_FILE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.SUBMIT_RUN:
    action: "receive"
    summary: "Gives a job a document and starts a run with it, in one step. With a key that is known, it changes nothing and answers with the first submission."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/SUBMIT_RUN"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.SUBMIT_RUN.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_SUBMISSION:
    action: "receive"
    summary: "What has become of the submission with a key. NOT_FOUND if the key is unknown."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_SUBMISSION"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_SUBMISSION.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_OWNED_RUNS:
    action: "receive"
    summary: "The runs that an owner has not released: all of them, or those that were submitted or have ended since a cursor. The runs of entities are also listed again while they wait to start, and once after that. It also renews the owner's lease."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_OWNED_RUNS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_OWNED_RUNS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.RELEASE_RUNS:
    action: "receive"
    summary: "Stops the runs with these keys unless they have ended, and lets them be removed. A submission that comes later with such a key does not run."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/RELEASE_RUNS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.RELEASE_RUNS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_SECRETS:
    action: "receive"
    summary: "The secrets, without their values."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_SECRETS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_SECRETS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.SET_SECRET:
    action: "receive"
    summary: "Stores a secret. Services whose instances have another value begin a rolling update."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/SET_SECRET"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.SET_SECRET.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.REMOVE_SECRET:
    action: "receive"
    summary: "Removes a secret. CONFLICT while a service or job uses it."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/REMOVE_SECRET"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.REMOVE_SECRET.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.LEASE_LOGIN:
    action: "receive"
    summary: "A login that reaches the actors of a service's role, for those who may start its tasks; or with `framework`, the login that a task of the caller could have. It ends 30 seconds after the last call."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/LEASE_LOGIN"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.LEASE_LOGIN.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_QUEUE:
    action: "receive"
    summary: "The waiting work in its order, and why it waits."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_QUEUE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_QUEUE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workCall.GET_SCHEDULER:
    action: "receive"
    summary: "The leading scheduler. Schedulers ask each other, because a cluster can have only one."
    channel:
      $ref: "#/channels/workCall"
    messages:
      - $ref: "#/channels/workCall/messages/GET_SCHEDULER"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workCall.GET_SCHEDULER.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workEvent.ROUTE_CHANGED:
    action: "send"
    summary: "The route of a service has changed."
    channel:
      $ref: "#/channels/workEvent"
    messages:
      - $ref: "#/channels/workEvent/messages/ROUTE_CHANGED"
  workEvent.ROUTE_REMOVED:
    action: "send"
    summary: "The route of a service was removed."
    channel:
      $ref: "#/channels/workEvent"
    messages:
      - $ref: "#/channels/workEvent/messages/ROUTE_REMOVED"
  workEvent.SERVICE_SCALED:
    action: "send"
    summary: "The demand has changed the count of a service."
    channel:
      $ref: "#/channels/workEvent"
    messages:
      - $ref: "#/channels/workEvent/messages/SERVICE_SCALED"
  workEvent.SCALING_FAILED:
    action: "send"
    summary: "The command `demand` or `retire` of a service has begun to fail, so its count stays."
    channel:
      $ref: "#/channels/workEvent"
    messages:
      - $ref: "#/channels/workEvent/messages/SCALING_FAILED"
  workEvent.SCALING_RESUMED:
    action: "send"
    summary: "Those commands work again."
    channel:
      $ref: "#/channels/workEvent"
    messages:
      - $ref: "#/channels/workEvent/messages/SCALING_RESUMED"
  workRoutes.GET_ROUTES:
    action: "receive"
    summary: "The routes of all services, for proxies."
    channel:
      $ref: "#/channels/workRoutes"
    messages:
      - $ref: "#/channels/workRoutes/messages/GET_ROUTES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workRoutes.GET_ROUTES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workRoutes.GET_CERTIFICATE:
    action: "receive"
    summary: "The chain and key of a certificate that a route names, encrypted for the proxy that asks."
    channel:
      $ref: "#/channels/workRoutes"
    messages:
      - $ref: "#/channels/workRoutes/messages/GET_CERTIFICATE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workRoutes.GET_CERTIFICATE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workLogins.GET_TASK_LOGINS:
    action: "receive"
    summary: "The logins that the broker of a server must accept. It is answered when they change, or after a few seconds."
    channel:
      $ref: "#/channels/workLogins"
    messages:
      - $ref: "#/channels/workLogins/messages/GET_TASK_LOGINS"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workLogins.GET_TASK_LOGINS.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workFile.GET_SENT_FILE:
    action: "receive"
    summary: "A chunk of a sent file, counted from 0, for a task that runs on resources of `role`."
    channel:
      $ref: "#/channels/workFile"
    messages:
      - $ref: "#/channels/workFile/messages/GET_SENT_FILE"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workFile.GET_SENT_FILE.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workNames.GET_NAMES:
    action: "receive"
    summary: "The names of all services and instances."
    channel:
      $ref: "#/channels/workNames"
    messages:
      - $ref: "#/channels/workNames/messages/GET_NAMES"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/workNames.GET_NAMES.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
  workNames.REPORT_REFUSALS:
    action: "receive"
    summary: "An agent tells which connections its host has refused lately, and which addresses it has. It expects no answer, and repeats this every 30 s."
    channel:
      $ref: "#/channels/workNames"
    messages:
      - $ref: "#/channels/workNames/messages/REPORT_REFUSALS"
  namesEvent.NAMES_CHANGED:
    action: "send"
    summary: "The difference between two revisions of the names. An empty one is sent every few seconds, to reveal a loss."
    channel:
      $ref: "#/channels/namesEvent"
    messages:
      - $ref: "#/channels/namesEvent/messages/NAMES_CHANGED"
  clusterEvent.TASK_ADDED:
    action: "send"
    summary: "A task was accepted, or its agent reported it."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/TASK_ADDED"
  clusterEvent.TASK_UPDATED:
    action: "send"
    summary: "The state of a task, a check or its health changed."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/TASK_UPDATED"
  clusterEvent.AGENT_ADDED:
    action: "send"
    summary: "An agent registered. Follows the events of its tasks."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/AGENT_ADDED"
  clusterEvent.AGENT_REMOVED:
    action: "send"
    summary: "An agent was removed."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/AGENT_REMOVED"
  clusterEvent.AGENT_GONE:
    action: "send"
    summary: "An operator marked an agent as gone."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/AGENT_GONE"
  clusterEvent.AGENT_DRAINING:
    action: "send"
    summary: "An agent started or finished draining."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/AGENT_DRAINING"
  clusterEvent.AGENT_UPDATED:
    action: "send"
    summary: "An agent was deactivated or reactivated."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/AGENT_UPDATED"
  clusterEvent.AGENT_UNREACHABLE:
    action: "send"
    summary: "An agent no longer answers."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/AGENT_UNREACHABLE"
  clusterEvent.AGENT_DISCONNECTED:
    action: "send"
    summary: "An agent disconnected, and has some time to return."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/AGENT_DISCONNECTED"
  clusterEvent.AGENT_REREGISTERED:
    action: "send"
    summary: "A disconnected agent has returned."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/AGENT_REREGISTERED"
  clusterEvent.FRAMEWORK_ADDED:
    action: "send"
    summary: "A framework subscribed, or an agent reported it."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/FRAMEWORK_ADDED"
  clusterEvent.FRAMEWORK_UPDATED:
    action: "send"
    summary: "A framework subscribed again or changed."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/FRAMEWORK_UPDATED"
  clusterEvent.FRAMEWORK_DISCONNECTED:
    action: "send"
    summary: "A framework disconnected, and its failover time-out started."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/FRAMEWORK_DISCONNECTED"
  clusterEvent.FRAMEWORK_REMOVED:
    action: "send"
    summary: "A framework ended."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/FRAMEWORK_REMOVED"
  clusterEvent.PREEMPTION_STARTED:
    action: "send"
    summary: "A framework was asked to give resources back. Otherwise these tasks are killed at the deadline."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/PREEMPTION_STARTED"
  clusterEvent.PREEMPTION_ENDED:
    action: "send"
    summary: "A preemption is over."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/PREEMPTION_ENDED"
  clusterEvent.LEADER_ELECTED:
    action: "send"
    summary: "A master leads. Repeated after events may have been lost."
    channel:
      $ref: "#/channels/clusterEvent"
    messages:
      - $ref: "#/channels/clusterEvent/messages/LEADER_ELECTED"
  leader:
    action: "receive"
    summary: "Asks for the leading master."
    channel:
      $ref: "#/channels/leader"
    reply:
      channel:
        $ref: "#/channels/replies"
      messages:
        - $ref: "#/channels/replies/messages/leader.reply"
        - $ref: "#/channels/replies/messages/ErrorReply"
components:
  messages:
    ErrorReply:
      name: "ErrorReply"
      summary: "The request was refused and had no effect."
      payload:
        type: "object"
        required:
          - "error"
        properties:
          error:
            type: "object"
            required:
              - "code"
              - "message"
            properties:
              code:
                type: "string"
                description: "A stable code from the reference of errors, such as INVALID_MESSAGE. Accept unknown ones."
              message:
                type: "string"
                description: "For people. Its wording may change."
              details:
                type: "object"
                properties: {}
                additionalProperties: true
                description: "The values that the message names."
    leader.reply:
      name: "Leader"
      summary: "The leading master and its epoch."
      payload:
        type: "object"
        required:
          - "pid"
          - "epoch"
          - "master_info"
        properties:
          pid:
            type: "string"
            minLength: 3
          epoch:
            type: "integer"
            minimum: 1
          master_info:
            $ref: "#/components/schemas/MasterInfo"
          registration_spread_ms:
            type: "number"
            minimum: 0
    frameworkCall.SUBSCRIBE:
      name: "SUBSCRIBE"
      summary: "Registers a framework, or an instance that takes over from another one under its id."
      payload:
        type: "object"
        required:
          - "type"
          - "subscribe"
        properties:
          type:
            type: "string"
            const: "SUBSCRIBE"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "Must equal subscribe.framework_info.id. Without both, send the call to the subject of the framework \"new\", and the master chooses an id."
          subscribe:
            type: "object"
            required:
              - "framework_info"
            properties:
              framework_info:
                $ref: "#/components/schemas/FrameworkInfo"
              suppressed_roles:
                type: "array"
                items:
                  type: "string"
                description: "Roles that get no offers until REVIVE. The default role is \"*\"."
              offer_constraints:
                $ref: "#/components/schemas/OfferConstraints"
              requests:
                type: "array"
                items:
                  $ref: "#/components/schemas/Request"
                description: "As in REQUEST, for the first offers."
              reuse_id:
                type: "boolean"
                description: "If the framework with this id was removed, starts a new one with the id. Set it only until the first SUBSCRIBE has succeeded."
              compact_offers:
                type: "object"
                properties:
                  cache_size:
                    type: "integer"
                    minimum: 1
                    maximum: 1073741824
                    default: 65536
                    description: "How many agents, and how many allocations, the subscriber keeps. All their numbers are below it."
                description: "If present, even if empty, OFFERS may have offers.compact."
              report_dropped_calls:
                type: "boolean"
                description: "Asks for the event CALL_DROPPED."
    frameworkCall.SUBSCRIBE.reply:
      name: "SUBSCRIBE reply"
      summary: "Answers SUBSCRIBE."
      payload:
        $ref: "#/components/schemas/SubscribeReply"
    frameworkCall.TEARDOWN:
      name: "TEARDOWN"
      summary: "Ends the framework and kills its tasks."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
        properties:
          type:
            type: "string"
            const: "TEARDOWN"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
    frameworkCall.TEARDOWN.reply:
      name: "TEARDOWN reply"
      summary: "Answers TEARDOWN."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.ACCEPT:
      name: "ACCEPT"
      summary: "Uses offers of one agent to launch tasks, reserve resources or create volumes. Declines the rest."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "accept"
        properties:
          type:
            type: "string"
            const: "ACCEPT"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          accept:
            type: "object"
            properties:
              offer_ids:
                type: "array"
                items:
                  $ref: "#/components/schemas/OfferID"
                description: "At least one offer. All must be for one agent and one role."
              filters:
                $ref: "#/components/schemas/Filters"
              operations:
                type: "array"
                items:
                  $ref: "#/components/schemas/Offer.Operation"
                description: "Carried out in order. Resources that they do not use count as declined."
    frameworkCall.ACCEPT.reply:
      name: "ACCEPT reply"
      summary: "Answers ACCEPT."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.DECLINE:
      name: "DECLINE"
      summary: "Declines offers for a while."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "decline"
        properties:
          type:
            type: "string"
            const: "DECLINE"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          decline:
            type: "object"
            properties:
              offer_ids:
                type: "array"
                items:
                  $ref: "#/components/schemas/OfferID"
                description: "Offers that have ended are skipped."
              filters:
                $ref: "#/components/schemas/Filters"
              offer_ranges:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "id_prefix"
                    - "first"
                    - "count"
                  properties:
                    id_prefix:
                      type: "string"
                      description: "As in the compact offers."
                    first:
                      type: "integer"
                      minimum: 0
                      maximum: 9007199254740991
                      description: "The number that follows the prefix in the first id."
                    count:
                      type: "integer"
                      minimum: 0
                      maximum: 1000
                      description: "The number of offers."
                maxItems: 5000
                description: "Further offers, with consecutive ids. Only for a master that has sent compact offers."
    frameworkCall.DECLINE.reply:
      name: "DECLINE reply"
      summary: "Answers DECLINE."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.ACCEPT_INVERSE_OFFERS:
      name: "ACCEPT_INVERSE_OFFERS"
      summary: "Promises to leave the agents before their maintenance begins."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "accept_inverse_offers"
        properties:
          type:
            type: "string"
            const: "ACCEPT_INVERSE_OFFERS"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          accept_inverse_offers:
            type: "object"
            properties:
              inverse_offer_ids:
                type: "array"
                items:
                  $ref: "#/components/schemas/OfferID"
              filters:
                $ref: "#/components/schemas/Filters"
    frameworkCall.ACCEPT_INVERSE_OFFERS.reply:
      name: "ACCEPT_INVERSE_OFFERS reply"
      summary: "Answers ACCEPT_INVERSE_OFFERS."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.DECLINE_INVERSE_OFFERS:
      name: "DECLINE_INVERSE_OFFERS"
      summary: "Refuses to leave the agents."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "decline_inverse_offers"
        properties:
          type:
            type: "string"
            const: "DECLINE_INVERSE_OFFERS"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          decline_inverse_offers:
            type: "object"
            properties:
              inverse_offer_ids:
                type: "array"
                items:
                  $ref: "#/components/schemas/OfferID"
              filters:
                $ref: "#/components/schemas/Filters"
    frameworkCall.DECLINE_INVERSE_OFFERS.reply:
      name: "DECLINE_INVERSE_OFFERS reply"
      summary: "Answers DECLINE_INVERSE_OFFERS."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.REVIVE:
      name: "REVIVE"
      summary: "Clears the filters and the suppression of the named roles, or of all."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
        properties:
          type:
            type: "string"
            const: "REVIVE"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          revive:
            type: "object"
            properties:
              roles:
                type: "array"
                items:
                  type: "string"
                description: "Absent or empty, all roles of the framework."
    frameworkCall.REVIVE.reply:
      name: "REVIVE reply"
      summary: "Answers REVIVE."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.SUPPRESS:
      name: "SUPPRESS"
      summary: "Stops offers to the named roles (or to all) until REVIVE."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
        properties:
          type:
            type: "string"
            const: "SUPPRESS"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          suppress:
            type: "object"
            properties:
              roles:
                type: "array"
                items:
                  type: "string"
                description: "Absent or empty, all roles of the framework."
    frameworkCall.SUPPRESS.reply:
      name: "SUPPRESS reply"
      summary: "Answers SUPPRESS."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.KILL:
      name: "KILL"
      summary: "Kills a task."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "kill"
        properties:
          type:
            type: "string"
            const: "KILL"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          kill:
            type: "object"
            required:
              - "task_id"
            properties:
              task_id:
                $ref: "#/components/schemas/TaskID"
              agent_id:
                $ref: "#/components/schemas/AgentID"
                description: "If present, it must be the agent of the task."
              kill_policy:
                $ref: "#/components/schemas/KillPolicy"
                description: "Replaces the policy of the task."
    frameworkCall.KILL.reply:
      name: "KILL reply"
      summary: "Answers KILL."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.SHUTDOWN:
      name: "SHUTDOWN"
      summary: "Shuts an executor down."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "shutdown"
        properties:
          type:
            type: "string"
            const: "SHUTDOWN"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          shutdown:
            type: "object"
            required:
              - "executor_id"
              - "agent_id"
            properties:
              executor_id:
                $ref: "#/components/schemas/ExecutorID"
              agent_id:
                $ref: "#/components/schemas/AgentID"
    frameworkCall.SHUTDOWN.reply:
      name: "SHUTDOWN reply"
      summary: "Answers SHUTDOWN."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.ACKNOWLEDGE:
      name: "ACKNOWLEDGE"
      summary: "Acknowledges a status update, which releases the task's next one."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "acknowledge"
        properties:
          type:
            type: "string"
            const: "ACKNOWLEDGE"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          acknowledge:
            type: "object"
            required:
              - "agent_id"
              - "task_id"
              - "uuid"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              task_id:
                $ref: "#/components/schemas/TaskID"
              uuid:
                type: "string"
                contentEncoding: "base64"
                description: "The 16 bytes of the status, unchanged. In MessagePack they must be binary, not a list or a string of raw bytes."
    frameworkCall.ACKNOWLEDGE.reply:
      name: "ACKNOWLEDGE reply"
      summary: "Answers ACKNOWLEDGE."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.ACKNOWLEDGE_OPERATION_STATUS:
      name: "ACKNOWLEDGE_OPERATION_STATUS"
      summary: "Acknowledges the status of an operation."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "acknowledge_operation_status"
        properties:
          type:
            type: "string"
            const: "ACKNOWLEDGE_OPERATION_STATUS"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          acknowledge_operation_status:
            type: "object"
            required:
              - "uuid"
              - "operation_id"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              resource_provider_id:
                $ref: "#/components/schemas/ResourceProviderID"
              uuid:
                type: "string"
                contentEncoding: "base64"
                description: "The 16 bytes in uuid.value of the status."
              operation_id:
                $ref: "#/components/schemas/OperationID"
    frameworkCall.ACKNOWLEDGE_OPERATION_STATUS.reply:
      name: "ACKNOWLEDGE_OPERATION_STATUS reply"
      summary: "Answers ACKNOWLEDGE_OPERATION_STATUS."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.RECONCILE:
      name: "RECONCILE"
      summary: "Asks for the state of the named tasks, or of all known ones."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "reconcile"
        properties:
          type:
            type: "string"
            const: "RECONCILE"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          reconcile:
            type: "object"
            properties:
              tasks:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "task_id"
                  properties:
                    task_id:
                      $ref: "#/components/schemas/TaskID"
                    agent_id:
                      $ref: "#/components/schemas/AgentID"
                description: "Each gets an UPDATE without a uuid, also if the master does not know it. Absent or empty, all active tasks get one."
    frameworkCall.RECONCILE.reply:
      name: "RECONCILE reply"
      summary: "Answers RECONCILE."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.RECONCILE_OPERATIONS:
      name: "RECONCILE_OPERATIONS"
      summary: "Asks for the status of the named operations, or of all known ones."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "reconcile_operations"
        properties:
          type:
            type: "string"
            const: "RECONCILE_OPERATIONS"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          reconcile_operations:
            type: "object"
            properties:
              operations:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "operation_id"
                  properties:
                    operation_id:
                      $ref: "#/components/schemas/OperationID"
                    agent_id:
                      $ref: "#/components/schemas/AgentID"
                    resource_provider_id:
                      $ref: "#/components/schemas/ResourceProviderID"
                description: "Absent or empty, all operations that the master knows."
    frameworkCall.RECONCILE_OPERATIONS.reply:
      name: "RECONCILE_OPERATIONS reply"
      summary: "Answers RECONCILE_OPERATIONS."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.MESSAGE:
      name: "MESSAGE"
      summary: "Sends data to an executor, delivered at most once."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "message"
        properties:
          type:
            type: "string"
            const: "MESSAGE"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          message:
            type: "object"
            required:
              - "agent_id"
              - "executor_id"
              - "data"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              executor_id:
                $ref: "#/components/schemas/ExecutorID"
              data:
                type: "string"
                contentEncoding: "base64"
                description: "Any bytes."
    frameworkCall.MESSAGE.reply:
      name: "MESSAGE reply"
      summary: "Answers MESSAGE."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.REQUEST:
      name: "REQUEST"
      summary: "Describes the next tasks. The framework is offered only matching resources until its next REQUEST or subscription. An empty list removes the restriction."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "request"
        properties:
          type:
            type: "string"
            const: "REQUEST"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          request:
            type: "object"
            properties:
              requests:
                type: "array"
                items:
                  $ref: "#/components/schemas/Request"
                description: "At most 100. They replace those of the previous REQUEST."
              dry_run:
                type: "boolean"
                description: "Only checks the requests. The previous ones stay in effect."
              waiting:
                type: "boolean"
                description: "Whether these tasks wait, so that the master may preempt others for them. The default is true, except with dry_run. With both, the tasks wait and offers are not restricted."
    frameworkCall.REQUEST.reply:
      name: "REQUEST reply"
      summary: "Answers REQUEST."
      payload:
        $ref: "#/components/schemas/RequestReply"
    frameworkCall.UPDATE_FRAMEWORK:
      name: "UPDATE_FRAMEWORK"
      summary: "Changes the framework's description, roles and constraints."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "update_framework"
        properties:
          type:
            type: "string"
            const: "UPDATE_FRAMEWORK"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "From the answer to SUBSCRIBE. A call with another one, or an empty one, is refused. Without the field, the master cannot refuse the calls of a replaced instance."
          update_framework:
            type: "object"
            required:
              - "framework_info"
            properties:
              framework_info:
                $ref: "#/components/schemas/FrameworkInfo"
              suppressed_roles:
                type: "array"
                items:
                  type: "string"
                description: "Replaces the list of roles that get no offers."
              offer_constraints:
                $ref: "#/components/schemas/OfferConstraints"
    frameworkCall.UPDATE_FRAMEWORK.reply:
      name: "UPDATE_FRAMEWORK reply"
      summary: "Answers UPDATE_FRAMEWORK."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.DISCONNECT:
      name: "DISCONNECT"
      summary: "Ends one subscription. The framework's failover time-out starts, and its tasks keep running."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "stream_id"
        properties:
          type:
            type: "string"
            const: "DISCONNECT"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          stream_id:
            type: "string"
            description: "The subscription to end. The call is refused if another instance has taken over."
    frameworkCall.DISCONNECT.reply:
      name: "DISCONNECT reply"
      summary: "Answers DISCONNECT."
      payload:
        $ref: "#/components/schemas/Accepted"
    frameworkCall.READ_TASK_FILE:
      name: "READ_TASK_FILE"
      summary: "Returns up to 1 MB of a file in the sandbox of one of its tasks. Send it as a request."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "read_task_file"
        properties:
          type:
            type: "string"
            const: "READ_TASK_FILE"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          read_task_file:
            type: "object"
            required:
              - "task_id"
              - "path"
            properties:
              task_id:
                $ref: "#/components/schemas/TaskID"
              agent_id:
                $ref: "#/components/schemas/AgentID"
              executor_id:
                $ref: "#/components/schemas/ExecutorID"
              container_id:
                $ref: "#/components/schemas/ContainerID"
              path:
                type: "string"
                maxLength: 4096
                description: "Relative to the task's sandbox, such as stdout."
              offset:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
                description: "The first byte to return. The default is 0."
              length:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
                description: "The most bytes to return."
              wait_ms:
                type: "integer"
                minimum: 0
                maximum: 30000
                description: "At the end of the file, how long to wait for more while the task runs. The default is 0."
    frameworkCall.READ_TASK_FILE.reply:
      name: "READ_TASK_FILE reply"
      summary: "Answers READ_TASK_FILE."
      payload:
        type: "object"
        required:
          - "place"
          - "size"
          - "offset"
          - "data"
          - "ended"
        properties:
          place:
            type: "object"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              executor_id:
                $ref: "#/components/schemas/ExecutorID"
              container_id:
                $ref: "#/components/schemas/ContainerID"
          size:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "Of the whole file. For stdout and stderr, it counts the bytes that were rotated away."
          offset:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "Where data begins. It is later than requested if the output before it was rotated away."
          data:
            type: "string"
            contentEncoding: "base64"
            description: "The bytes."
          ended:
            type: "boolean"
            description: "Everything has been read, and the task has ended."
    frameworkCall.LIST_TASK_FILES:
      name: "LIST_TASK_FILES"
      summary: "Lists a directory in the sandbox of one of its tasks, by name. Send it as a request."
      payload:
        type: "object"
        required:
          - "type"
          - "framework_id"
          - "list_task_files"
        properties:
          type:
            type: "string"
            const: "LIST_TASK_FILES"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
            description: "The framework, as in the subject."
          list_task_files:
            type: "object"
            required:
              - "task_id"
              - "path"
            properties:
              task_id:
                $ref: "#/components/schemas/TaskID"
              agent_id:
                $ref: "#/components/schemas/AgentID"
              executor_id:
                $ref: "#/components/schemas/ExecutorID"
              container_id:
                $ref: "#/components/schemas/ContainerID"
              path:
                type: "string"
                maxLength: 4096
                description: "A directory, relative to the task's sandbox."
              after:
                type: "string"
                maxLength: 1024
                description: "The field next of the previous answer."
    frameworkCall.LIST_TASK_FILES.reply:
      name: "LIST_TASK_FILES reply"
      summary: "Answers LIST_TASK_FILES."
      payload:
        type: "object"
        required:
          - "place"
          - "entries"
        properties:
          place:
            type: "object"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              executor_id:
                $ref: "#/components/schemas/ExecutorID"
              container_id:
                $ref: "#/components/schemas/ContainerID"
          entries:
            type: "array"
            items:
              type: "object"
              required:
                - "name"
                - "kind"
                - "size"
                - "modified"
              properties:
                name:
                  type: "string"
                  description: "Without its directory."
                kind:
                  enum:
                    - "file"
                    - "directory"
                    - "symlink"
                    - "other"
                  description: "What the entry itself is. Links are not followed."
                size:
                  type: "integer"
                  minimum: 0
                  maximum: 9007199254740991
                  description: "In bytes."
                modified:
                  type: "number"
                  description: "Seconds since the Unix epoch."
          next:
            type: "string"
            description: "Present if there are more entries."
    frameworkEvent.SUBSCRIBED:
      name: "SUBSCRIBED"
      summary: "The framework is subscribed."
      payload:
        type: "object"
        required:
          - "type"
          - "subscribed"
        properties:
          type:
            type: "string"
            const: "SUBSCRIBED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          subscribed:
            type: "object"
            required:
              - "framework_id"
            properties:
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
              heartbeat_interval_seconds:
                type: "number"
                description: "How often the master sends HEARTBEAT. Subscribe again after three intervals without an event."
              master_info:
                $ref: "#/components/schemas/MasterInfo"
              preemption:
                enum:
                  - "guarantees"
                  - "shares"
                description: "What the master preempts tasks for. Absent if it does not."
              preemption_optional:
                type: "boolean"
                description: "The master obeys never_preempts in a request."
              nomination_timeout_ms:
                type: "number"
                description: "The longest that the master keeps room for a large task. Absent if that is a day."
    frameworkEvent.OFFERS:
      name: "OFFERS"
      summary: "Offers resources to the framework."
      payload:
        type: "object"
        required:
          - "type"
          - "offers"
        properties:
          type:
            type: "string"
            const: "OFFERS"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          offers:
            type: "object"
            properties:
              offers:
                type: "array"
                items:
                  $ref: "#/components/schemas/Offer"
                description: "Answer each with ACCEPT or DECLINE."
              compact:
                $ref: "#/components/schemas/CompactOffers"
                description: "Instead of offers, for a subscription with compact_offers. The master may still send whole ones."
    frameworkEvent.INVERSE_OFFERS:
      name: "INVERSE_OFFERS"
      summary: "Requests to give back agents."
      payload:
        type: "object"
        required:
          - "type"
          - "inverse_offers"
        properties:
          type:
            type: "string"
            const: "INVERSE_OFFERS"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          inverse_offers:
            type: "object"
            properties:
              inverse_offers:
                type: "array"
                items:
                  $ref: "#/components/schemas/InverseOffer"
    frameworkEvent.RESCIND:
      name: "RESCIND"
      summary: "An offer is no longer valid."
      payload:
        type: "object"
        required:
          - "type"
          - "rescind"
        properties:
          type:
            type: "string"
            const: "RESCIND"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          rescind:
            type: "object"
            required:
              - "offer_id"
            properties:
              offer_id:
                $ref: "#/components/schemas/OfferID"
    frameworkEvent.RESCIND_INVERSE_OFFER:
      name: "RESCIND_INVERSE_OFFER"
      summary: "An inverse offer is no longer valid."
      payload:
        type: "object"
        required:
          - "type"
          - "rescind_inverse_offer"
        properties:
          type:
            type: "string"
            const: "RESCIND_INVERSE_OFFER"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          rescind_inverse_offer:
            type: "object"
            required:
              - "inverse_offer_id"
            properties:
              inverse_offer_id:
                $ref: "#/components/schemas/OfferID"
    frameworkEvent.UPDATE:
      name: "UPDATE"
      summary: "The status of a task. Acknowledge it exactly if it has a uuid."
      payload:
        type: "object"
        required:
          - "type"
          - "update"
        properties:
          type:
            type: "string"
            const: "UPDATE"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          update:
            type: "object"
            required:
              - "status"
            properties:
              status:
                $ref: "#/components/schemas/TaskStatus"
    frameworkEvent.UPDATE_OPERATION_STATUS:
      name: "UPDATE_OPERATION_STATUS"
      summary: "The status of an operation. Acknowledge it exactly if it has a uuid."
      payload:
        type: "object"
        required:
          - "type"
          - "update_operation_status"
        properties:
          type:
            type: "string"
            const: "UPDATE_OPERATION_STATUS"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          update_operation_status:
            type: "object"
            required:
              - "status"
            properties:
              status:
                $ref: "#/components/schemas/OperationStatus"
    frameworkEvent.MESSAGE:
      name: "MESSAGE"
      summary: "Data from an executor, delivered at most once."
      payload:
        type: "object"
        required:
          - "type"
          - "message"
        properties:
          type:
            type: "string"
            const: "MESSAGE"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          message:
            type: "object"
            required:
              - "agent_id"
              - "executor_id"
              - "data"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              executor_id:
                $ref: "#/components/schemas/ExecutorID"
              data:
                type: "string"
                contentEncoding: "base64"
                description: "Any bytes."
    frameworkEvent.FAILURE:
      name: "FAILURE"
      summary: "An executor ended (all three fields), or an agent was lost (agent_id alone)."
      payload:
        type: "object"
        required:
          - "type"
          - "failure"
        properties:
          type:
            type: "string"
            const: "FAILURE"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          failure:
            type: "object"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              executor_id:
                $ref: "#/components/schemas/ExecutorID"
                description: "Absent if the agent was lost."
              status:
                type: "integer"
                minimum: -2147483648
                maximum: 2147483647
                description: "As from waitpid, the exit code times 256, or the number of the signal. -1 if it is unknown."
    frameworkEvent.ERROR:
      name: "ERROR"
      summary: "The subscription has ended. This is the last event."
      payload:
        type: "object"
        required:
          - "type"
          - "error"
        properties:
          type:
            type: "string"
            const: "ERROR"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          error:
            type: "object"
            required:
              - "message"
            properties:
              message:
                type: "string"
                description: "For people."
              code:
                type: "string"
                description: "FRAMEWORK_REMOVED after a teardown by an operator, or RATE_LIMITED if calls were dropped. Absent if another instance has taken over."
    frameworkEvent.HEARTBEAT:
      name: "HEARTBEAT"
      summary: "Sent regularly, so that both sides notice a lost connection."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "HEARTBEAT"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
    frameworkEvent.CALL_DROPPED:
      name: "CALL_DROPPED"
      summary: "The master has dropped a call or ignored a part of one. Only for a subscription with report_dropped_calls."
      payload:
        type: "object"
        required:
          - "type"
          - "call_dropped"
        properties:
          type:
            type: "string"
            const: "CALL_DROPPED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
            description: "The term of the master. Ignore an event with a lower one than you have seen."
          stream_id:
            type: "string"
            description: "Ignore an event whose stream is not that of your last SUBSCRIBE."
          call_dropped:
            $ref: "#/components/schemas/DroppedCall"
    offerEvent.OFFERS:
      name: "OFFERS"
      summary: "Offers resources to the framework."
      payload:
        type: "object"
        required:
          - "type"
          - "offers"
        properties:
          type:
            type: "string"
            const: "OFFERS"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          stream_id:
            type: "string"
          offers:
            type: "object"
            properties:
              offers:
                type: "array"
                items:
                  $ref: "#/components/schemas/Offer"
              compact:
                $ref: "#/components/schemas/CompactOffers"
    offerEvent.RESCIND:
      name: "RESCIND"
      summary: "An offer is no longer valid."
      payload:
        type: "object"
        required:
          - "type"
          - "rescind"
        properties:
          type:
            type: "string"
            const: "RESCIND"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          stream_id:
            type: "string"
          rescind:
            type: "object"
            required:
              - "offer_id"
            properties:
              offer_id:
                $ref: "#/components/schemas/OfferID"
    executorCall.SUBSCRIBE:
      name: "SUBSCRIBE"
      summary: "Registers an executor. After a reconnection the call includes everything that the agent has not acknowledged."
      payload:
        type: "object"
        required:
          - "type"
          - "executor_id"
          - "framework_id"
          - "subscribe"
        properties:
          type:
            type: "string"
            const: "SUBSCRIBE"
          executor_id:
            $ref: "#/components/schemas/ExecutorID"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
          subscribe:
            type: "object"
            properties:
              unacknowledged_tasks:
                type: "array"
                items:
                  $ref: "#/components/schemas/TaskInfo"
                description: "The tasks without any acknowledged update."
              unacknowledged_updates:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "status"
                  properties:
                    status:
                      $ref: "#/components/schemas/TaskStatus"
                description: "The updates without an acknowledgement."
              mark:
                type: "string"
                description: "The agent's position when it sent an event. SUBSCRIBE repeats the mark of the last event that the executor received, or omits it if there was none."
    executorCall.SUBSCRIBE.reply:
      name: "SUBSCRIBE reply"
      summary: "Answers SUBSCRIBE."
      payload:
        $ref: "#/components/schemas/Accepted"
    executorCall.UPDATE:
      name: "UPDATE"
      summary: "Reports the status of a task. Repeat it until ACKNOWLEDGED arrives."
      payload:
        type: "object"
        required:
          - "type"
          - "executor_id"
          - "framework_id"
          - "update"
        properties:
          type:
            type: "string"
            const: "UPDATE"
          executor_id:
            $ref: "#/components/schemas/ExecutorID"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
          update:
            type: "object"
            required:
              - "status"
            properties:
              status:
                $ref: "#/components/schemas/TaskStatus"
                description: "It needs a new uuid of 16 bytes, and the source SOURCE_EXECUTOR."
    executorCall.UPDATE.reply:
      name: "UPDATE reply"
      summary: "Answers UPDATE."
      payload:
        $ref: "#/components/schemas/Accepted"
    executorCall.MESSAGE:
      name: "MESSAGE"
      summary: "Sends data to the framework, delivered at most once."
      payload:
        type: "object"
        required:
          - "type"
          - "executor_id"
          - "framework_id"
          - "message"
        properties:
          type:
            type: "string"
            const: "MESSAGE"
          executor_id:
            $ref: "#/components/schemas/ExecutorID"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
          message:
            type: "object"
            required:
              - "data"
            properties:
              data:
                type: "string"
                contentEncoding: "base64"
                description: "Any bytes."
    executorCall.MESSAGE.reply:
      name: "MESSAGE reply"
      summary: "Answers MESSAGE."
      payload:
        $ref: "#/components/schemas/Accepted"
    executorCall.HEARTBEAT:
      name: "HEARTBEAT"
      summary: "Keeps the connection alive. Ids are ignored."
      payload:
        type: "object"
        required:
          - "type"
          - "executor_id"
          - "framework_id"
        properties:
          type:
            type: "string"
            const: "HEARTBEAT"
          executor_id:
            $ref: "#/components/schemas/ExecutorID"
          framework_id:
            $ref: "#/components/schemas/FrameworkID"
          idle:
            type: "boolean"
            description: "Meseta only. If true, the agent shuts the executor down, unless it has an unfinished task."
    executorCall.HEARTBEAT.reply:
      name: "HEARTBEAT reply"
      summary: "Answers HEARTBEAT."
      payload:
        $ref: "#/components/schemas/Accepted"
    executorEvent.SUBSCRIBED:
      name: "SUBSCRIBED"
      summary: "The executor is registered."
      payload:
        type: "object"
        required:
          - "type"
          - "subscribed"
        properties:
          type:
            type: "string"
            const: "SUBSCRIBED"
          mark:
            type: "string"
            description: "Opaque. Keep that of the last event for the next SUBSCRIBE."
          subscribed:
            type: "object"
            required:
              - "executor_info"
              - "framework_info"
              - "agent_info"
            properties:
              executor_info:
                $ref: "#/components/schemas/ExecutorInfo"
              framework_info:
                $ref: "#/components/schemas/FrameworkInfo"
              agent_info:
                $ref: "#/components/schemas/AgentInfo"
              container_id:
                $ref: "#/components/schemas/ContainerID"
    executorEvent.LAUNCH:
      name: "LAUNCH"
      summary: "Tells the executor to start a task."
      payload:
        type: "object"
        required:
          - "type"
          - "launch"
        properties:
          type:
            type: "string"
            const: "LAUNCH"
          mark:
            type: "string"
            description: "Opaque. Keep that of the last event for the next SUBSCRIBE."
          launch:
            type: "object"
            required:
              - "task"
            properties:
              task:
                $ref: "#/components/schemas/TaskInfo"
    executorEvent.LAUNCH_GROUP:
      name: "LAUNCH_GROUP"
      summary: "Tells the executor to start a group of tasks."
      payload:
        type: "object"
        required:
          - "type"
          - "launch_group"
        properties:
          type:
            type: "string"
            const: "LAUNCH_GROUP"
          mark:
            type: "string"
            description: "Opaque. Keep that of the last event for the next SUBSCRIBE."
          launch_group:
            type: "object"
            required:
              - "task_group"
            properties:
              task_group:
                $ref: "#/components/schemas/TaskGroupInfo"
    executorEvent.KILL:
      name: "KILL"
      summary: "Tells the executor to kill a task."
      payload:
        type: "object"
        required:
          - "type"
          - "kill"
        properties:
          type:
            type: "string"
            const: "KILL"
          mark:
            type: "string"
            description: "Opaque. Keep that of the last event for the next SUBSCRIBE."
          kill:
            type: "object"
            required:
              - "task_id"
            properties:
              task_id:
                $ref: "#/components/schemas/TaskID"
              kill_policy:
                $ref: "#/components/schemas/KillPolicy"
    executorEvent.ACKNOWLEDGED:
      name: "ACKNOWLEDGED"
      summary: "The agent has stored this update. The framework may not have received it yet."
      payload:
        type: "object"
        required:
          - "type"
          - "acknowledged"
        properties:
          type:
            type: "string"
            const: "ACKNOWLEDGED"
          mark:
            type: "string"
            description: "Opaque. Keep that of the last event for the next SUBSCRIBE."
          acknowledged:
            type: "object"
            required:
              - "task_id"
              - "uuid"
            properties:
              task_id:
                $ref: "#/components/schemas/TaskID"
              uuid:
                type: "string"
                contentEncoding: "base64"
                description: "That of the update."
    executorEvent.MESSAGE:
      name: "MESSAGE"
      summary: "Data from the framework, delivered at most once."
      payload:
        type: "object"
        required:
          - "type"
          - "message"
        properties:
          type:
            type: "string"
            const: "MESSAGE"
          mark:
            type: "string"
            description: "Opaque. Keep that of the last event for the next SUBSCRIBE."
          message:
            type: "object"
            required:
              - "data"
            properties:
              data:
                type: "string"
                contentEncoding: "base64"
                description: "Any bytes."
    executorEvent.SHUTDOWN:
      name: "SHUTDOWN"
      summary: "Tells the executor to end all tasks and exit. The container is destroyed after a grace period."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "SHUTDOWN"
          mark:
            type: "string"
            description: "Opaque. Keep that of the last event for the next SUBSCRIBE."
    executorEvent.ERROR:
      name: "ERROR"
      summary: "Tells the executor to exit because of an error."
      payload:
        type: "object"
        required:
          - "type"
          - "error"
        properties:
          type:
            type: "string"
            const: "ERROR"
          mark:
            type: "string"
            description: "Opaque. Keep that of the last event for the next SUBSCRIBE."
          error:
            type: "object"
            required:
              - "message"
            properties:
              message:
                type: "string"
                description: "For people."
    executorEvent.HEARTBEAT:
      name: "HEARTBEAT"
      summary: "Sent regularly, so that both sides notice a lost connection."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "HEARTBEAT"
          mark:
            type: "string"
            description: "Opaque. Keep that of the last event for the next SUBSCRIBE."
          resubscribe:
            type: "boolean"
            description: "If true, send SUBSCRIBE again."
    masterCall.GET_HEALTH:
      name: "GET_HEALTH"
      summary: "Asks whether it is healthy."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_HEALTH"
    masterCall.GET_HEALTH.reply:
      name: "GET_HEALTH reply"
      summary: "Answers GET_HEALTH."
      payload:
        type: "object"
        required:
          - "type"
          - "get_health"
        properties:
          type:
            type: "string"
            const: "GET_HEALTH"
          get_health:
            type: "object"
            required:
              - "healthy"
            properties:
              healthy:
                type: "boolean"
    masterCall.GET_FLAGS:
      name: "GET_FLAGS"
      summary: "Its settings."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_FLAGS"
    masterCall.GET_FLAGS.reply:
      name: "GET_FLAGS reply"
      summary: "Answers GET_FLAGS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_flags"
        properties:
          type:
            type: "string"
            const: "GET_FLAGS"
          get_flags:
            type: "object"
            properties:
              flags:
                type: "array"
                items:
                  $ref: "#/components/schemas/Flag"
    masterCall.GET_VERSION:
      name: "GET_VERSION"
      summary: "Its version."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_VERSION"
    masterCall.GET_VERSION.reply:
      name: "GET_VERSION reply"
      summary: "Answers GET_VERSION."
      payload:
        type: "object"
        required:
          - "type"
          - "get_version"
        properties:
          type:
            type: "string"
            const: "GET_VERSION"
          get_version:
            type: "object"
            required:
              - "version_info"
            properties:
              version_info:
                $ref: "#/components/schemas/VersionInfo"
    masterCall.GET_METRICS:
      name: "GET_METRICS"
      summary: "All metrics by name."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_METRICS"
          get_metrics:
            type: "object"
            properties:
              timeout:
                $ref: "#/components/schemas/DurationInfo"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_METRICS.reply:
      name: "GET_METRICS reply"
      summary: "Answers GET_METRICS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_metrics"
        properties:
          type:
            type: "string"
            const: "GET_METRICS"
          get_metrics:
            type: "object"
            required:
              - "metrics"
            properties:
              metrics:
                type: "array"
                items:
                  $ref: "#/components/schemas/Metric"
          next_page_token:
            type: "string"
    masterCall.GET_STATE:
      name: "GET_STATE"
      summary: "Agents, frameworks, executors and tasks in one answer."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_STATE"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_STATE.reply:
      name: "GET_STATE reply"
      summary: "Answers GET_STATE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_state"
          - "last_event"
        properties:
          type:
            type: "string"
            const: "GET_STATE"
          get_state:
            $ref: "#/components/schemas/Master.GetState"
          last_event:
            type: "object"
            required:
              - "epoch"
              - "sequence"
            properties:
              epoch:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              sequence:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
          next_page_token:
            type: "string"
    masterCall.GET_SUMMARY:
      name: "GET_SUMMARY"
      summary: "The totals of the agents, tasks and resources that GET_STATE lists."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_SUMMARY"
    masterCall.GET_SUMMARY.reply:
      name: "GET_SUMMARY reply"
      summary: "Answers GET_SUMMARY."
      payload:
        type: "object"
        required:
          - "type"
          - "get_summary"
        properties:
          type:
            type: "string"
            const: "GET_SUMMARY"
          get_summary:
            type: "object"
            required:
              - "agents"
              - "tasks"
              - "resources"
            properties:
              agents:
                type: "object"
                required:
                  - "active"
                  - "inactive"
                  - "recovered"
                properties:
                  active:
                    type: "integer"
                    minimum: 0
                    maximum: 4294967295
                  inactive:
                    type: "integer"
                    minimum: 0
                    maximum: 4294967295
                  recovered:
                    type: "integer"
                    minimum: 0
                    maximum: 4294967295
              tasks:
                type: "object"
                additionalProperties:
                  type: "integer"
                  minimum: 0
                  maximum: 4294967295
              resources:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "name"
                    - "total"
                    - "used"
                    - "offered"
                  properties:
                    name:
                      type: "string"
                    total:
                      type: "number"
                    used:
                      type: "number"
                    offered:
                      type: "number"
    masterCall.GET_AGENTS:
      name: "GET_AGENTS"
      summary: "The agents and their resources."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_AGENTS"
          named:
            type: "string"
          reserved:
            type: "boolean"
          brief:
            type: "boolean"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_AGENTS.reply:
      name: "GET_AGENTS reply"
      summary: "Answers GET_AGENTS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_agents"
        properties:
          type:
            type: "string"
            const: "GET_AGENTS"
          get_agents:
            $ref: "#/components/schemas/Master.GetAgents"
          next_page_token:
            type: "string"
    masterCall.GET_FRAMEWORKS:
      name: "GET_FRAMEWORKS"
      summary: "All frameworks, including ended ones."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_FRAMEWORKS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_FRAMEWORKS.reply:
      name: "GET_FRAMEWORKS reply"
      summary: "Answers GET_FRAMEWORKS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_frameworks"
        properties:
          type:
            type: "string"
            const: "GET_FRAMEWORKS"
          get_frameworks:
            $ref: "#/components/schemas/Master.GetFrameworks"
          next_page_token:
            type: "string"
    masterCall.GET_EXECUTORS:
      name: "GET_EXECUTORS"
      summary: "Executors other than those of plain commands."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_EXECUTORS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_EXECUTORS.reply:
      name: "GET_EXECUTORS reply"
      summary: "Answers GET_EXECUTORS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_executors"
        properties:
          type:
            type: "string"
            const: "GET_EXECUTORS"
          get_executors:
            $ref: "#/components/schemas/Master.GetExecutors"
          next_page_token:
            type: "string"
    masterCall.GET_TASKS:
      name: "GET_TASKS"
      summary: "The tasks: active, unreachable and completed."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_TASKS"
          id_prefix:
            type: "string"
          on_agent:
            type: "string"
          brief:
            type: "boolean"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_TASKS.reply:
      name: "GET_TASKS reply"
      summary: "Answers GET_TASKS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_tasks"
        properties:
          type:
            type: "string"
            const: "GET_TASKS"
          get_tasks:
            $ref: "#/components/schemas/Master.GetTasks"
          next_page_token:
            type: "string"
    masterCall.GET_ROLES:
      name: "GET_ROLES"
      summary: "Roles, their weights, frameworks and resources."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_ROLES"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_ROLES.reply:
      name: "GET_ROLES reply"
      summary: "Answers GET_ROLES."
      payload:
        type: "object"
        required:
          - "type"
          - "get_roles"
        properties:
          type:
            type: "string"
            const: "GET_ROLES"
          get_roles:
            type: "object"
            properties:
              roles:
                type: "array"
                items:
                  $ref: "#/components/schemas/Role"
          next_page_token:
            type: "string"
    masterCall.GET_OFFERS:
      name: "GET_OFFERS"
      summary: "All pending offers."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_OFFERS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_OFFERS.reply:
      name: "GET_OFFERS reply"
      summary: "Answers GET_OFFERS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_offers"
        properties:
          type:
            type: "string"
            const: "GET_OFFERS"
          get_offers:
            type: "object"
            required:
              - "offers"
            properties:
              offers:
                type: "array"
                items:
                  $ref: "#/components/schemas/Offer"
          next_page_token:
            type: "string"
    masterCall.RESCIND_OFFERS:
      name: "RESCIND_OFFERS"
      summary: "Rescinds offers and frees their resources."
      payload:
        type: "object"
        required:
          - "type"
          - "rescind_offers"
        properties:
          type:
            type: "string"
            const: "RESCIND_OFFERS"
          rescind_offers:
            type: "object"
            properties:
              offer_ids:
                type: "array"
                items:
                  $ref: "#/components/schemas/OfferID"
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
              agent_id:
                $ref: "#/components/schemas/AgentID"
              all:
                type: "boolean"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.RESCIND_OFFERS.reply:
      name: "RESCIND_OFFERS reply"
      summary: "Answers RESCIND_OFFERS."
      payload:
        type: "object"
        required:
          - "type"
          - "rescind_offers"
        properties:
          type:
            type: "string"
            const: "RESCIND_OFFERS"
          rescind_offers:
            type: "object"
            required:
              - "count"
            properties:
              count:
                type: "integer"
    masterCall.WATCH_OFFERS:
      name: "WATCH_OFFERS"
      summary: "Publishes the events OFFERS and RESCIND of all frameworks on another subject too."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "WATCH_OFFERS"
    masterCall.WATCH_OFFERS.reply:
      name: "WATCH_OFFERS reply"
      summary: "Answers WATCH_OFFERS."
      payload:
        type: "object"
        required:
          - "type"
          - "watch_offers"
        properties:
          type:
            type: "string"
            const: "WATCH_OFFERS"
          watch_offers:
            type: "object"
            required:
              - "subject"
              - "seconds"
            properties:
              subject:
                type: "string"
              seconds:
                type: "integer"
    masterCall.EXPLAIN_OFFERS:
      name: "EXPLAIN_OFFERS"
      summary: "Explains for each agent why it is or is not offered to a framework."
      payload:
        type: "object"
        required:
          - "type"
          - "explain_offers"
        properties:
          type:
            type: "string"
            const: "EXPLAIN_OFFERS"
          explain_offers:
            type: "object"
            properties:
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
              framework_info:
                $ref: "#/components/schemas/FrameworkInfo"
              agent_id:
                $ref: "#/components/schemas/AgentID"
              nominated:
                type: "boolean"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.EXPLAIN_OFFERS.reply:
      name: "EXPLAIN_OFFERS reply"
      summary: "Answers EXPLAIN_OFFERS."
      payload:
        type: "object"
        required:
          - "type"
          - "explain_offers"
        properties:
          type:
            type: "string"
            const: "EXPLAIN_OFFERS"
          explain_offers:
            type: "object"
            required:
              - "explanations"
            properties:
              explanations:
                type: "array"
                items:
                  $ref: "#/components/schemas/OfferExplanation"
          next_page_token:
            type: "string"
    masterCall.GET_OFFER_GRANTS:
      name: "GET_OFFER_GRANTS"
      summary: "The grants of exclusive offers."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_OFFER_GRANTS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_OFFER_GRANTS.reply:
      name: "GET_OFFER_GRANTS reply"
      summary: "Answers GET_OFFER_GRANTS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_offer_grants"
        properties:
          type:
            type: "string"
            const: "GET_OFFER_GRANTS"
          get_offer_grants:
            type: "object"
            required:
              - "grants"
            properties:
              grants:
                type: "array"
                items:
                  $ref: "#/components/schemas/GetOfferGrants.Grant"
          next_page_token:
            type: "string"
    masterCall.UPDATE_OFFER_GRANT:
      name: "UPDATE_OFFER_GRANT"
      summary: "Grants exclusive offers, or changes a grant. Rescinds the offers that this affects."
      payload:
        type: "object"
        required:
          - "type"
          - "update_offer_grant"
        properties:
          type:
            type: "string"
            const: "UPDATE_OFFER_GRANT"
          update_offer_grant:
            type: "object"
            required:
              - "role"
              - "timeout_ms"
            properties:
              role:
                type: "string"
              framework:
                type: "string"
                minLength: 1
              principal:
                type: "string"
                minLength: 1
              timeout_ms:
                type: "number"
                exclusiveMinimum: 0
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.UPDATE_OFFER_GRANT.reply:
      name: "UPDATE_OFFER_GRANT reply"
      summary: "Answers UPDATE_OFFER_GRANT."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.REMOVE_OFFER_GRANT:
      name: "REMOVE_OFFER_GRANT"
      summary: "Ends a grant of exclusive offers, and rescinds its offers."
      payload:
        type: "object"
        required:
          - "type"
          - "remove_offer_grant"
        properties:
          type:
            type: "string"
            const: "REMOVE_OFFER_GRANT"
          remove_offer_grant:
            type: "object"
            required:
              - "role"
            properties:
              role:
                type: "string"
              framework:
                type: "string"
                minLength: 1
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.REMOVE_OFFER_GRANT.reply:
      name: "REMOVE_OFFER_GRANT reply"
      summary: "Answers REMOVE_OFFER_GRANT."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.GET_MASTER:
      name: "GET_MASTER"
      summary: "The leading master, and when it was elected."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_MASTER"
    masterCall.GET_MASTER.reply:
      name: "GET_MASTER reply"
      summary: "Answers GET_MASTER."
      payload:
        type: "object"
        required:
          - "type"
          - "get_master"
        properties:
          type:
            type: "string"
            const: "GET_MASTER"
          get_master:
            type: "object"
            properties:
              master_info:
                $ref: "#/components/schemas/MasterInfo"
              start_time:
                type: "number"
              elected_time:
                type: "number"
              epoch:
                type: "integer"
              masters:
                type: "array"
                items:
                  type: "string"
    masterCall.GET_ACLS:
      name: "GET_ACLS"
      summary: "The ACL document of the leading master."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_ACLS"
    masterCall.GET_ACLS.reply:
      name: "GET_ACLS reply"
      summary: "Answers GET_ACLS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_acls"
        properties:
          type:
            type: "string"
            const: "GET_ACLS"
          get_acls:
            type: "object"
            required:
              - "acls"
              - "policy"
            properties:
              acls:
                type: "object"
                properties: {}
                additionalProperties: true
              policy:
                $ref: "#/components/schemas/Policy"
    masterCall.TEARDOWN:
      name: "TEARDOWN"
      summary: "Ends a framework and kills its tasks."
      payload:
        type: "object"
        required:
          - "type"
          - "teardown"
        properties:
          type:
            type: "string"
            const: "TEARDOWN"
          teardown:
            type: "object"
            required:
              - "framework_id"
            properties:
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.TEARDOWN.reply:
      name: "TEARDOWN reply"
      summary: "Answers TEARDOWN."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.KILL_TASK:
      name: "KILL_TASK"
      summary: "Kills a task as if its framework had done so."
      payload:
        type: "object"
        required:
          - "type"
          - "kill_task"
        properties:
          type:
            type: "string"
            const: "KILL_TASK"
          kill_task:
            type: "object"
            required:
              - "task_id"
            properties:
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
              task_id:
                $ref: "#/components/schemas/TaskID"
              kill_policy:
                $ref: "#/components/schemas/KillPolicy"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.KILL_TASK.reply:
      name: "KILL_TASK reply"
      summary: "Answers KILL_TASK."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.GET_OPERATIONS:
      name: "GET_OPERATIONS"
      summary: "Operations that are under way or not yet acknowledged."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_OPERATIONS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_OPERATIONS.reply:
      name: "GET_OPERATIONS reply"
      summary: "Answers GET_OPERATIONS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_operations"
        properties:
          type:
            type: "string"
            const: "GET_OPERATIONS"
          get_operations:
            type: "object"
            required:
              - "operations"
            properties:
              operations:
                type: "array"
                items:
                  $ref: "#/components/schemas/Operation"
          next_page_token:
            type: "string"
    masterCall.RESERVE_RESOURCES:
      name: "RESERVE_RESOURCES"
      summary: "Reserves resources of an agent, and rescinds conflicting offers."
      payload:
        type: "object"
        required:
          - "type"
          - "reserve_resources"
        properties:
          type:
            type: "string"
            const: "RESERVE_RESOURCES"
          reserve_resources:
            type: "object"
            required:
              - "agent_id"
              - "resources"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              source:
                type: "array"
                items:
                  $ref: "#/components/schemas/Resource"
              resources:
                type: "array"
                items:
                  $ref: "#/components/schemas/Resource"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.RESERVE_RESOURCES.reply:
      name: "RESERVE_RESOURCES reply"
      summary: "Answers RESERVE_RESOURCES."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.UNRESERVE_RESOURCES:
      name: "UNRESERVE_RESOURCES"
      summary: "Removes the top reservation from unused resources."
      payload:
        type: "object"
        required:
          - "type"
          - "unreserve_resources"
        properties:
          type:
            type: "string"
            const: "UNRESERVE_RESOURCES"
          unreserve_resources:
            type: "object"
            required:
              - "agent_id"
              - "resources"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              resources:
                type: "array"
                items:
                  $ref: "#/components/schemas/Resource"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.UNRESERVE_RESOURCES.reply:
      name: "UNRESERVE_RESOURCES reply"
      summary: "Answers UNRESERVE_RESOURCES."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.CREATE_VOLUMES:
      name: "CREATE_VOLUMES"
      summary: "Creates persistent volumes from reserved disk space."
      payload:
        type: "object"
        required:
          - "type"
          - "create_volumes"
        properties:
          type:
            type: "string"
            const: "CREATE_VOLUMES"
          create_volumes:
            type: "object"
            required:
              - "agent_id"
              - "volumes"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              volumes:
                type: "array"
                items:
                  $ref: "#/components/schemas/Resource"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.CREATE_VOLUMES.reply:
      name: "CREATE_VOLUMES reply"
      summary: "Answers CREATE_VOLUMES."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.DESTROY_VOLUMES:
      name: "DESTROY_VOLUMES"
      summary: "Destroys unused persistent volumes and their data. The disk space stays reserved."
      payload:
        type: "object"
        required:
          - "type"
          - "destroy_volumes"
        properties:
          type:
            type: "string"
            const: "DESTROY_VOLUMES"
          destroy_volumes:
            type: "object"
            required:
              - "agent_id"
              - "volumes"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              volumes:
                type: "array"
                items:
                  $ref: "#/components/schemas/Resource"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.DESTROY_VOLUMES.reply:
      name: "DESTROY_VOLUMES reply"
      summary: "Answers DESTROY_VOLUMES."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.GROW_VOLUME:
      name: "GROW_VOLUME"
      summary: "Adds reserved disk space to an unused volume."
      payload:
        type: "object"
        required:
          - "type"
          - "grow_volume"
        properties:
          type:
            type: "string"
            const: "GROW_VOLUME"
          grow_volume:
            type: "object"
            required:
              - "agent_id"
              - "volume"
              - "addition"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              volume:
                $ref: "#/components/schemas/Resource"
              addition:
                $ref: "#/components/schemas/Resource"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.GROW_VOLUME.reply:
      name: "GROW_VOLUME reply"
      summary: "Answers GROW_VOLUME."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.SHRINK_VOLUME:
      name: "SHRINK_VOLUME"
      summary: "Removes disk space from an unused volume."
      payload:
        type: "object"
        required:
          - "type"
          - "shrink_volume"
        properties:
          type:
            type: "string"
            const: "SHRINK_VOLUME"
          shrink_volume:
            type: "object"
            required:
              - "agent_id"
              - "volume"
              - "subtract"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              volume:
                $ref: "#/components/schemas/Resource"
              subtract:
                $ref: "#/components/schemas/Value.Scalar"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.SHRINK_VOLUME.reply:
      name: "SHRINK_VOLUME reply"
      summary: "Answers SHRINK_VOLUME."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.DRAIN_AGENT:
      name: "DRAIN_AGENT"
      summary: "Ends the tasks of an agent, and launches no more there until it is reactivated."
      payload:
        type: "object"
        required:
          - "type"
          - "drain_agent"
        properties:
          type:
            type: "string"
            const: "DRAIN_AGENT"
          drain_agent:
            type: "object"
            required:
              - "agent_id"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              max_grace_period:
                type: "object"
                required:
                  - "seconds"
                properties:
                  seconds:
                    type: "integer"
                    minimum: 0
                    maximum: 9007199254740991
                  nanos:
                    type: "integer"
                    minimum: -2147483648
                    maximum: 2147483647
              mark_gone:
                type: "boolean"
                default: false
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.DRAIN_AGENT.reply:
      name: "DRAIN_AGENT reply"
      summary: "Answers DRAIN_AGENT."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.DEACTIVATE_AGENT:
      name: "DEACTIVATE_AGENT"
      summary: "Stops offers from an agent. Its tasks continue."
      payload:
        type: "object"
        required:
          - "type"
          - "deactivate_agent"
        properties:
          type:
            type: "string"
            const: "DEACTIVATE_AGENT"
          deactivate_agent:
            type: "object"
            required:
              - "agent_id"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.DEACTIVATE_AGENT.reply:
      name: "DEACTIVATE_AGENT reply"
      summary: "Answers DEACTIVATE_AGENT."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.REACTIVATE_AGENT:
      name: "REACTIVATE_AGENT"
      summary: "Offers the resources of a deactivated or drained agent again."
      payload:
        type: "object"
        required:
          - "type"
          - "reactivate_agent"
        properties:
          type:
            type: "string"
            const: "REACTIVATE_AGENT"
          reactivate_agent:
            type: "object"
            required:
              - "agent_id"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.REACTIVATE_AGENT.reply:
      name: "REACTIVATE_AGENT reply"
      summary: "Answers REACTIVATE_AGENT."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.MARK_AGENT_GONE:
      name: "MARK_AGENT_GONE"
      summary: "Marks an agent as gone for good, together with its tasks."
      payload:
        type: "object"
        required:
          - "type"
          - "mark_agent_gone"
        properties:
          type:
            type: "string"
            const: "MARK_AGENT_GONE"
          mark_agent_gone:
            type: "object"
            required:
              - "agent_id"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.MARK_AGENT_GONE.reply:
      name: "MARK_AGENT_GONE reply"
      summary: "Answers MARK_AGENT_GONE."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.GET_MAINTENANCE_SCHEDULE:
      name: "GET_MAINTENANCE_SCHEDULE"
      summary: "Planned and current maintenance."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_MAINTENANCE_SCHEDULE"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_MAINTENANCE_SCHEDULE.reply:
      name: "GET_MAINTENANCE_SCHEDULE reply"
      summary: "Answers GET_MAINTENANCE_SCHEDULE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_maintenance_schedule"
        properties:
          type:
            type: "string"
            const: "GET_MAINTENANCE_SCHEDULE"
          get_maintenance_schedule:
            type: "object"
            required:
              - "schedule"
            properties:
              schedule:
                $ref: "#/components/schemas/maintenance.Schedule"
          next_page_token:
            type: "string"
    masterCall.GET_MAINTENANCE_STATUS:
      name: "GET_MAINTENANCE_STATUS"
      summary: "Machines that are draining or down, and the frameworks' answers."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_MAINTENANCE_STATUS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_MAINTENANCE_STATUS.reply:
      name: "GET_MAINTENANCE_STATUS reply"
      summary: "Answers GET_MAINTENANCE_STATUS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_maintenance_status"
        properties:
          type:
            type: "string"
            const: "GET_MAINTENANCE_STATUS"
          get_maintenance_status:
            type: "object"
            required:
              - "status"
            properties:
              status:
                $ref: "#/components/schemas/maintenance.ClusterStatus"
          next_page_token:
            type: "string"
    masterCall.UPDATE_MAINTENANCE_SCHEDULE:
      name: "UPDATE_MAINTENANCE_SCHEDULE"
      summary: "Replaces the schedule; frameworks are asked to give the agents back."
      payload:
        type: "object"
        required:
          - "type"
          - "update_maintenance_schedule"
        properties:
          type:
            type: "string"
            const: "UPDATE_MAINTENANCE_SCHEDULE"
          update_maintenance_schedule:
            type: "object"
            required:
              - "schedule"
            properties:
              schedule:
                $ref: "#/components/schemas/maintenance.Schedule"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.UPDATE_MAINTENANCE_SCHEDULE.reply:
      name: "UPDATE_MAINTENANCE_SCHEDULE reply"
      summary: "Answers UPDATE_MAINTENANCE_SCHEDULE."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.START_MAINTENANCE:
      name: "START_MAINTENANCE"
      summary: "Begins the maintenance of scheduled machines: their agents are removed, and cannot register."
      payload:
        type: "object"
        required:
          - "type"
          - "start_maintenance"
        properties:
          type:
            type: "string"
            const: "START_MAINTENANCE"
          start_maintenance:
            type: "object"
            required:
              - "machines"
            properties:
              machines:
                type: "array"
                items:
                  $ref: "#/components/schemas/MachineID"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.START_MAINTENANCE.reply:
      name: "START_MAINTENANCE reply"
      summary: "Answers START_MAINTENANCE."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.STOP_MAINTENANCE:
      name: "STOP_MAINTENANCE"
      summary: "Ends the maintenance of machines: their agents may register again."
      payload:
        type: "object"
        required:
          - "type"
          - "stop_maintenance"
        properties:
          type:
            type: "string"
            const: "STOP_MAINTENANCE"
          stop_maintenance:
            type: "object"
            required:
              - "machines"
            properties:
              machines:
                type: "array"
                items:
                  $ref: "#/components/schemas/MachineID"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.STOP_MAINTENANCE.reply:
      name: "STOP_MAINTENANCE reply"
      summary: "Answers STOP_MAINTENANCE."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.GET_QUOTA:
      name: "GET_QUOTA"
      summary: "The quotas of roles, and what is charged to them."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_QUOTA"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_QUOTA.reply:
      name: "GET_QUOTA reply"
      summary: "Answers GET_QUOTA."
      payload:
        type: "object"
        required:
          - "type"
          - "get_quota"
        properties:
          type:
            type: "string"
            const: "GET_QUOTA"
          get_quota:
            type: "object"
            required:
              - "status"
            properties:
              status:
                type: "object"
                required:
                  - "configs"
                properties:
                  configs:
                    type: "array"
                    items:
                      $ref: "#/components/schemas/quota.QuotaState"
          next_page_token:
            type: "string"
    masterCall.UPDATE_QUOTA:
      name: "UPDATE_QUOTA"
      summary: "Sets the quotas of the named roles, all of them or none."
      payload:
        type: "object"
        required:
          - "type"
          - "update_quota"
        properties:
          type:
            type: "string"
            const: "UPDATE_QUOTA"
          update_quota:
            type: "object"
            required:
              - "quota_configs"
            properties:
              force:
                type: "boolean"
                default: false
              quota_configs:
                type: "array"
                items:
                  $ref: "#/components/schemas/quota.QuotaConfig"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.UPDATE_QUOTA.reply:
      name: "UPDATE_QUOTA reply"
      summary: "Answers UPDATE_QUOTA."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.GET_WEIGHTS:
      name: "GET_WEIGHTS"
      summary: "The weights that are set for roles."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_WEIGHTS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_WEIGHTS.reply:
      name: "GET_WEIGHTS reply"
      summary: "Answers GET_WEIGHTS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_weights"
        properties:
          type:
            type: "string"
            const: "GET_WEIGHTS"
          get_weights:
            type: "object"
            required:
              - "weight_infos"
            properties:
              weight_infos:
                type: "array"
                items:
                  $ref: "#/components/schemas/WeightInfo"
          next_page_token:
            type: "string"
    masterCall.UPDATE_WEIGHTS:
      name: "UPDATE_WEIGHTS"
      summary: "Sets the weights of the named roles. Rescinds offers if a role is in use."
      payload:
        type: "object"
        required:
          - "type"
          - "update_weights"
        properties:
          type:
            type: "string"
            const: "UPDATE_WEIGHTS"
          update_weights:
            type: "object"
            required:
              - "weight_infos"
            properties:
              weight_infos:
                type: "array"
                items:
                  $ref: "#/components/schemas/WeightInfo"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.UPDATE_WEIGHTS.reply:
      name: "UPDATE_WEIGHTS reply"
      summary: "Answers UPDATE_WEIGHTS."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.REMOVE_WEIGHTS:
      name: "REMOVE_WEIGHTS"
      summary: "Resets the weights of roles to those of the option --weights, or to 1."
      payload:
        type: "object"
        required:
          - "type"
          - "remove_weights"
        properties:
          type:
            type: "string"
            const: "REMOVE_WEIGHTS"
          remove_weights:
            type: "object"
            required:
              - "roles"
            properties:
              roles:
                type: "array"
                items:
                  type: "string"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.REMOVE_WEIGHTS.reply:
      name: "REMOVE_WEIGHTS reply"
      summary: "Answers REMOVE_WEIGHTS."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.GET_TEAMS:
      name: "GET_TEAMS"
      summary: "The teams and their members. A member gets only her own teams."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_TEAMS"
    masterCall.GET_TEAMS.reply:
      name: "GET_TEAMS reply"
      summary: "Answers GET_TEAMS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_teams"
        properties:
          type:
            type: "string"
            const: "GET_TEAMS"
          get_teams:
            type: "object"
            required:
              - "teams"
              - "former_members"
            properties:
              teams:
                type: "array"
                items:
                  $ref: "#/components/schemas/TeamState"
              former_members:
                type: "array"
                items:
                  type: "string"
              default_team:
                type: "string"
    masterCall.ADD_TEAM:
      name: "ADD_TEAM"
      summary: "Adds a team, or changes the given settings of one."
      payload:
        type: "object"
        required:
          - "type"
          - "add_team"
        properties:
          type:
            type: "string"
            const: "ADD_TEAM"
          add_team:
            type: "object"
            required:
              - "name"
              - "settings"
            properties:
              name:
                type: "string"
                minLength: 1
              settings:
                type: "object"
                properties:
                  own_user:
                    type: "boolean"
                  member_users:
                    type: "boolean"
                  users:
                    type: "array"
                    items:
                      type: "string"
                      minLength: 1
                  new_privileges:
                    type: "boolean"
                  capabilities:
                    type: "array"
                    items:
                      type: "string"
                      minLength: 1
                  seccomp:
                    type: "boolean"
                  memory_limit:
                    type: "boolean"
                  shell_mem:
                    type: "integer"
                    minimum: 0
                  processes:
                    type: "integer"
                    minimum: 0
                    maximum: 4194304
                  files_mib:
                    type: "integer"
                    minimum: 0
                  job_ttl:
                    type: "integer"
                    minimum: 0
                  hosts:
                    type: "array"
                    items:
                      type: "string"
                      minLength: 1
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.ADD_TEAM.reply:
      name: "ADD_TEAM reply"
      summary: "Answers ADD_TEAM."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.REMOVE_TEAM:
      name: "REMOVE_TEAM"
      summary: "Removes a team, and its members from it."
      payload:
        type: "object"
        required:
          - "type"
          - "remove_team"
        properties:
          type:
            type: "string"
            const: "REMOVE_TEAM"
          remove_team:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.REMOVE_TEAM.reply:
      name: "REMOVE_TEAM reply"
      summary: "Answers REMOVE_TEAM."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.ADD_MEMBER:
      name: "ADD_MEMBER"
      summary: "Adds a login to a team. From then on, it is limited to its teams."
      payload:
        type: "object"
        required:
          - "type"
          - "add_member"
        properties:
          type:
            type: "string"
            const: "ADD_MEMBER"
          add_member:
            type: "object"
            required:
              - "team"
              - "name"
            properties:
              team:
                type: "string"
                minLength: 1
              name:
                type: "string"
                minLength: 1
                maxLength: 256
              as_default:
                type: "boolean"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.ADD_MEMBER.reply:
      name: "ADD_MEMBER reply"
      summary: "Answers ADD_MEMBER."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.REMOVE_MEMBER:
      name: "REMOVE_MEMBER"
      summary: "Removes a login from a team."
      payload:
        type: "object"
        required:
          - "type"
          - "remove_member"
        properties:
          type:
            type: "string"
            const: "REMOVE_MEMBER"
          remove_member:
            type: "object"
            required:
              - "team"
              - "name"
            properties:
              team:
                type: "string"
                minLength: 1
              name:
                type: "string"
                minLength: 1
                maxLength: 256
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.REMOVE_MEMBER.reply:
      name: "REMOVE_MEMBER reply"
      summary: "Answers REMOVE_MEMBER."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.FORGET_MEMBER:
      name: "FORGET_MEMBER"
      summary: "Makes a login that has left all its teams an ordinary one again."
      payload:
        type: "object"
        required:
          - "type"
          - "forget_member"
        properties:
          type:
            type: "string"
            const: "FORGET_MEMBER"
          forget_member:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 256
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.FORGET_MEMBER.reply:
      name: "FORGET_MEMBER reply"
      summary: "Answers FORGET_MEMBER."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.SET_ACLS:
      name: "SET_ACLS"
      summary: "Stores the ACL document of the cluster, or removes it if none is given."
      payload:
        type: "object"
        required:
          - "type"
          - "set_acls"
        properties:
          type:
            type: "string"
            const: "SET_ACLS"
          set_acls:
            type: "object"
            properties:
              acls:
                type: "object"
                properties: {}
                additionalProperties: true
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.SET_ACLS.reply:
      name: "SET_ACLS reply"
      summary: "Answers SET_ACLS."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.END_SESSIONS:
      name: "END_SESSIONS"
      summary: "Ends the sessions that a login has in tasks, on all connected agents."
      payload:
        type: "object"
        required:
          - "type"
          - "end_sessions"
        properties:
          type:
            type: "string"
            const: "END_SESSIONS"
          end_sessions:
            type: "object"
            required:
              - "principal"
            properties:
              principal:
                type: "string"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    masterCall.END_SESSIONS.reply:
      name: "END_SESSIONS reply"
      summary: "Answers END_SESSIONS."
      payload:
        $ref: "#/components/schemas/Accepted"
    masterCall.REPORT_HEALTH:
      name: "REPORT_HEALTH"
      summary: "Tells what a node sees of its replicas, its disk and the other servers. Only for nodes."
      payload:
        type: "object"
        required:
          - "type"
          - "report_health"
        properties:
          type:
            type: "string"
            const: "REPORT_HEALTH"
          report_health:
            type: "object"
            required:
              - "report"
            properties:
              report:
                type: "object"
                required:
                  - "node"
                  - "kind"
                  - "host"
                  - "logs"
                properties:
                  node:
                    type: "string"
                    maxLength: 200
                  kind:
                    type: "string"
                  host:
                    type: "string"
                  clock_ms:
                    type: "number"
                  disk:
                    type: "object"
                    required:
                      - "path"
                      - "total"
                      - "free"
                    properties:
                      path:
                        type: "string"
                      total:
                        type: "number"
                      free:
                        type: "number"
                      contents:
                        type: "object"
                        required:
                          - "ended_sandboxes"
                          - "running_sandboxes"
                          - "volumes"
                          - "replaced_data"
                          - "images"
                        properties:
                          ended_sandboxes:
                            type: "number"
                          running_sandboxes:
                            type: "number"
                          volumes:
                            type: "number"
                          replaced_data:
                            type: "number"
                          images:
                            type: "number"
                  logs:
                    type: "array"
                    items:
                      type: "object"
                      required:
                        - "log"
                        - "replicas"
                      properties:
                        log:
                          type: "string"
                        ensemble:
                          type: "object"
                          required:
                            - "version"
                            - "replicas"
                            - "quorum"
                          properties:
                            version:
                              type: "integer"
                              minimum: -1
                            replicas:
                              type: "array"
                              items:
                                type: "string"
                            quorum:
                              type: "integer"
                              minimum: 1
                            origin:
                              type: "object"
                              required:
                                - "id"
                                - "replicas"
                              properties:
                                id:
                                  type: "string"
                                replicas:
                                  type: "array"
                                  items:
                                    type: "string"
                            added:
                              type: "object"
                              additionalProperties:
                                type: "integer"
                                minimum: 0
                                maximum: 9007199254740991
                        replicas:
                          type: "array"
                          items:
                            type: "object"
                            required:
                              - "node"
                              - "status"
                            properties:
                              node:
                                type: "string"
                              status:
                                type: "string"
                              begin:
                                type: "integer"
                              learned:
                                type: "integer"
                              silent_ms:
                                type: "number"
                              disk_error:
                                type: "object"
                                required:
                                  - "code"
                                  - "path"
                                  - "message"
                                properties:
                                  code:
                                    type: "string"
                                  path:
                                    type: "string"
                                  message:
                                    type: "string"
                  server:
                    type: "object"
                    required:
                      - "id"
                      - "servers"
                      - "version"
                      - "up_ms"
                      - "closed"
                      - "silent"
                    properties:
                      id:
                        type: "string"
                      servers:
                        type: "array"
                        items:
                          type: "object"
                          required:
                            - "id"
                            - "name"
                            - "address"
                            - "port"
                          properties:
                            id:
                              type: "string"
                            name:
                              type: "string"
                            address:
                              type: "string"
                            port:
                              type: "integer"
                      version:
                        type: "integer"
                      up_ms:
                        type: "number"
                      closed:
                        type: "array"
                        items:
                          type: "object"
                          required:
                            - "server"
                            - "port"
                          properties:
                            server:
                              type: "string"
                            port:
                              type: "integer"
                      silent:
                        type: "array"
                        items:
                          type: "string"
                      new_address:
                        type: "string"
                      backups:
                        type: "object"
                        required:
                          - "overdue"
                        properties:
                          dir:
                            type: "string"
                          age_ms:
                            type: "number"
                          overdue:
                            type: "boolean"
                          incomplete:
                            type: "boolean"
                          failure:
                            type: "string"
                          code:
                            type: "string"
                      without_unit:
                        type: "object"
                        required:
                          - "directory"
                        properties:
                          directory:
                            type: "string"
                          config:
                            type: "string"
                  failed_checks:
                    type: "array"
                    items:
                      type: "object"
                      required:
                        - "check"
                        - "target"
                        - "error"
                      properties:
                        check:
                          type: "string"
                          maxLength: 300
                        target:
                          type: "string"
                          maxLength: 300
                        error:
                          type: "string"
                          maxLength: 300
                        service:
                          type: "string"
                          maxLength: 300
                        hostname:
                          type: "string"
                          maxLength: 300
                    maxItems: 6
                  state:
                    type: "object"
                    required:
                      - "name"
                      - "problems"
                    properties:
                      name:
                        type: "string"
                      problems:
                        type: "object"
                        additionalProperties:
                          type: "integer"
                          minimum: 0
                          maximum: 4294967295
              leaving:
                type: "boolean"
    masterCall.REPORT_HEALTH.reply:
      name: "REPORT_HEALTH reply"
      summary: "Answers REPORT_HEALTH."
      payload:
        type: "object"
        required:
          - "time_ms"
        properties:
          time_ms:
            type: "number"
    masterCall.GET_HEALTH_REPORTS:
      name: "GET_HEALTH_REPORTS"
      summary: "The last report of each node, and what the leader sees of the other masters now. A login that may not read metrics gets only the verdict."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_HEALTH_REPORTS"
    masterCall.GET_HEALTH_REPORTS.reply:
      name: "GET_HEALTH_REPORTS reply"
      summary: "Answers GET_HEALTH_REPORTS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_health_reports"
        properties:
          type:
            type: "string"
            const: "GET_HEALTH_REPORTS"
          get_health_reports:
            type: "object"
            required:
              - "reports"
            properties:
              reports:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "node"
                    - "kind"
                    - "host"
                    - "logs"
                    - "age_ms"
                  properties:
                    node:
                      type: "string"
                      maxLength: 200
                    kind:
                      type: "string"
                    host:
                      type: "string"
                    clock_ms:
                      type: "number"
                    disk:
                      type: "object"
                      required:
                        - "path"
                        - "total"
                        - "free"
                      properties:
                        path:
                          type: "string"
                        total:
                          type: "number"
                        free:
                          type: "number"
                        contents:
                          type: "object"
                          required:
                            - "ended_sandboxes"
                            - "running_sandboxes"
                            - "volumes"
                            - "replaced_data"
                            - "images"
                          properties:
                            ended_sandboxes:
                              type: "number"
                            running_sandboxes:
                              type: "number"
                            volumes:
                              type: "number"
                            replaced_data:
                              type: "number"
                            images:
                              type: "number"
                    logs:
                      type: "array"
                      items:
                        type: "object"
                        required:
                          - "log"
                          - "replicas"
                        properties:
                          log:
                            type: "string"
                          ensemble:
                            type: "object"
                            required:
                              - "version"
                              - "replicas"
                              - "quorum"
                            properties:
                              version:
                                type: "integer"
                                minimum: -1
                              replicas:
                                type: "array"
                                items:
                                  type: "string"
                              quorum:
                                type: "integer"
                                minimum: 1
                              origin:
                                type: "object"
                                required:
                                  - "id"
                                  - "replicas"
                                properties:
                                  id:
                                    type: "string"
                                  replicas:
                                    type: "array"
                                    items:
                                      type: "string"
                              added:
                                type: "object"
                                additionalProperties:
                                  type: "integer"
                                  minimum: 0
                                  maximum: 9007199254740991
                          replicas:
                            type: "array"
                            items:
                              type: "object"
                              required:
                                - "node"
                                - "status"
                              properties:
                                node:
                                  type: "string"
                                status:
                                  type: "string"
                                begin:
                                  type: "integer"
                                learned:
                                  type: "integer"
                                silent_ms:
                                  type: "number"
                                disk_error:
                                  type: "object"
                                  required:
                                    - "code"
                                    - "path"
                                    - "message"
                                  properties:
                                    code:
                                      type: "string"
                                    path:
                                      type: "string"
                                    message:
                                      type: "string"
                    server:
                      type: "object"
                      required:
                        - "id"
                        - "servers"
                        - "version"
                        - "up_ms"
                        - "closed"
                        - "silent"
                      properties:
                        id:
                          type: "string"
                        servers:
                          type: "array"
                          items:
                            type: "object"
                            required:
                              - "id"
                              - "name"
                              - "address"
                              - "port"
                            properties:
                              id:
                                type: "string"
                              name:
                                type: "string"
                              address:
                                type: "string"
                              port:
                                type: "integer"
                        version:
                          type: "integer"
                        up_ms:
                          type: "number"
                        closed:
                          type: "array"
                          items:
                            type: "object"
                            required:
                              - "server"
                              - "port"
                            properties:
                              server:
                                type: "string"
                              port:
                                type: "integer"
                        silent:
                          type: "array"
                          items:
                            type: "string"
                        new_address:
                          type: "string"
                        backups:
                          type: "object"
                          required:
                            - "overdue"
                          properties:
                            dir:
                              type: "string"
                            age_ms:
                              type: "number"
                            overdue:
                              type: "boolean"
                            incomplete:
                              type: "boolean"
                            failure:
                              type: "string"
                            code:
                              type: "string"
                        without_unit:
                          type: "object"
                          required:
                            - "directory"
                          properties:
                            directory:
                              type: "string"
                            config:
                              type: "string"
                    failed_checks:
                      type: "array"
                      items:
                        type: "object"
                        required:
                          - "check"
                          - "target"
                          - "error"
                        properties:
                          check:
                            type: "string"
                            maxLength: 300
                          target:
                            type: "string"
                            maxLength: 300
                          error:
                            type: "string"
                            maxLength: 300
                          service:
                            type: "string"
                            maxLength: 300
                          hostname:
                            type: "string"
                            maxLength: 300
                      maxItems: 6
                    state:
                      type: "object"
                      required:
                        - "name"
                        - "problems"
                      properties:
                        name:
                          type: "string"
                        problems:
                          type: "object"
                          additionalProperties:
                            type: "integer"
                            minimum: 0
                            maximum: 4294967295
                    age_ms:
                      type: "number"
              verdict:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "code"
                    - "severity"
                    - "cause"
                  properties:
                    code:
                      type: "string"
                    severity:
                      type: "string"
                    cause:
                      type: "string"
              overdue_victims:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "kind"
                    - "id"
                    - "framework_id"
                    - "hostname"
                    - "for_role"
                    - "overdue_ms"
                  properties:
                    kind:
                      enum:
                        - "task"
                        - "executor"
                    id:
                      type: "string"
                    framework_id:
                      type: "string"
                    hostname:
                      type: "string"
                    for_role:
                      type: "string"
                    overdue_ms:
                      type: "number"
    masterCall.GET_AGENT_HEALTH:
      name: "GET_AGENT_HEALTH"
      summary: "The agents that are not active, also the unreachable ones, and those with a full disk or another time."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_AGENT_HEALTH"
          gone_among:
            type: "array"
            items:
              type: "string"
            maxItems: 10000
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_AGENT_HEALTH.reply:
      name: "GET_AGENT_HEALTH reply"
      summary: "Answers GET_AGENT_HEALTH."
      payload:
        type: "object"
        required:
          - "type"
          - "get_agent_health"
        properties:
          type:
            type: "string"
            const: "GET_AGENT_HEALTH"
          get_agent_health:
            type: "object"
            required:
              - "active"
              - "leading_ms"
              - "agents"
            properties:
              active:
                type: "integer"
              leading_ms:
                type: "number"
              agents:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "id"
                    - "state"
                  properties:
                    id:
                      type: "string"
                    hostname:
                      type: "string"
                    state:
                      enum:
                        - "active"
                        - "deactivated"
                        - "disconnected"
                        - "awaited"
                        - "unreachable"
                    since:
                      type: "number"
                    drained:
                      type: "boolean"
                    clock_ms:
                      type: "number"
                    full_disk:
                      type: "object"
                      required:
                        - "path"
                        - "total"
                        - "free"
                      properties:
                        path:
                          type: "string"
                        total:
                          type: "number"
                        free:
                          type: "number"
                        contents:
                          type: "object"
                          required:
                            - "ended_sandboxes"
                            - "running_sandboxes"
                            - "volumes"
                            - "replaced_data"
                            - "images"
                          properties:
                            ended_sandboxes:
                              type: "number"
                            running_sandboxes:
                              type: "number"
                            volumes:
                              type: "number"
                            replaced_data:
                              type: "number"
                            images:
                              type: "number"
              gone:
                type: "array"
                items:
                  type: "string"
          next_page_token:
            type: "string"
    masterCall.GET_USAGE:
      name: "GET_USAGE"
      summary: "Hours of CPU, memory and GPUs in a period, by role, owner and job."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_USAGE"
          get_usage:
            type: "object"
            properties:
              since:
                type: "string"
                pattern: "^\\d{4}-\\d\\d-\\d\\d$"
              until:
                type: "string"
                pattern: "^\\d{4}-\\d\\d-\\d\\d$"
              by:
                type: "array"
                items:
                  enum:
                    - "month"
                    - "day"
                    - "role"
                    - "owner"
                    - "job"
              role:
                type: "string"
              owner:
                type: "string"
              job:
                type: "string"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    masterCall.GET_USAGE.reply:
      name: "GET_USAGE reply"
      summary: "Answers GET_USAGE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_usage"
        properties:
          type:
            type: "string"
            const: "GET_USAGE"
          get_usage:
            type: "object"
            required:
              - "usage"
              - "late_agents"
              - "unmetered_agents"
            properties:
              usage:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "tasks"
                    - "cpu_hours"
                    - "cpu_used_hours"
                    - "mem_gb_hours"
                    - "gpu_hours"
                  properties:
                    month:
                      type: "string"
                    day:
                      type: "string"
                    role:
                      type: "string"
                    owner:
                      type: "string"
                    kind:
                      enum:
                        - "job"
                        - "service"
                        - "framework"
                        - "other"
                    job:
                      type: "string"
                    tasks:
                      type: "number"
                    cpu_hours:
                      type: "number"
                    cpu_used_hours:
                      type: "number"
                    mem_gb_hours:
                      type: "number"
                    gpu_hours:
                      type: "number"
              late_agents:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              unmetered_agents:
                type: "integer"
                minimum: 0
                maximum: 4294967295
          next_page_token:
            type: "string"
    masterCall.GET_AUDIT:
      name: "GET_AUDIT"
      summary: "The audit records of the cluster, as many as fit into one answer."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_AUDIT"
          get_audit:
            type: "object"
            properties:
              since_ms:
                type: "number"
                minimum: 0
                maximum: 140737488355328
              until_ms:
                type: "number"
                minimum: 0
                maximum: 140737488355328
              by:
                type: "string"
              of:
                type: "string"
              after:
                type: "object"
                required:
                  - "time_ms"
                  - "id"
                properties:
                  time_ms:
                    type: "number"
                    minimum: 0
                    maximum: 140737488355328
                  id:
                    type: "string"
                    maxLength: 500
              without:
                type: "array"
                items:
                  type: "string"
    masterCall.GET_AUDIT.reply:
      name: "GET_AUDIT reply"
      summary: "Answers GET_AUDIT."
      payload:
        type: "object"
        required:
          - "type"
          - "get_audit"
        properties:
          type:
            type: "string"
            const: "GET_AUDIT"
          get_audit:
            type: "object"
            required:
              - "records"
              - "more"
              - "silent"
            properties:
              records:
                type: "array"
                items:
                  $ref: "#/components/schemas/AuditRecord"
              more:
                type: "boolean"
              silent:
                type: "array"
                items:
                  type: "string"
    masterCall.REPORT_AUDIT:
      name: "REPORT_AUDIT"
      summary: "Hands over the audit records of a node, or of the command of an admin."
      payload:
        type: "object"
        required:
          - "type"
          - "report_audit"
        properties:
          type:
            type: "string"
            const: "REPORT_AUDIT"
          report_audit:
            type: "object"
            required:
              - "records"
              - "sent_ms"
            properties:
              records:
                type: "array"
                items:
                  $ref: "#/components/schemas/AuditRecord"
              sent_ms:
                type: "number"
                minimum: 0
                maximum: 140737488355328
    masterCall.REPORT_AUDIT.reply:
      name: "REPORT_AUDIT reply"
      summary: "Answers REPORT_AUDIT."
      payload:
        type: "object"
        properties: {}
    agentCall.GET_HEALTH:
      name: "GET_HEALTH"
      summary: "Asks whether it is healthy."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_HEALTH"
    agentCall.GET_HEALTH.reply:
      name: "GET_HEALTH reply"
      summary: "Answers GET_HEALTH."
      payload:
        type: "object"
        required:
          - "type"
          - "get_health"
        properties:
          type:
            type: "string"
            const: "GET_HEALTH"
          get_health:
            type: "object"
            required:
              - "healthy"
            properties:
              healthy:
                type: "boolean"
    agentCall.GET_FLAGS:
      name: "GET_FLAGS"
      summary: "Its settings."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_FLAGS"
    agentCall.GET_FLAGS.reply:
      name: "GET_FLAGS reply"
      summary: "Answers GET_FLAGS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_flags"
        properties:
          type:
            type: "string"
            const: "GET_FLAGS"
          get_flags:
            type: "object"
            properties:
              flags:
                type: "array"
                items:
                  $ref: "#/components/schemas/Flag"
    agentCall.GET_VERSION:
      name: "GET_VERSION"
      summary: "Its version."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_VERSION"
    agentCall.GET_VERSION.reply:
      name: "GET_VERSION reply"
      summary: "Answers GET_VERSION."
      payload:
        type: "object"
        required:
          - "type"
          - "get_version"
        properties:
          type:
            type: "string"
            const: "GET_VERSION"
          get_version:
            type: "object"
            required:
              - "version_info"
            properties:
              version_info:
                $ref: "#/components/schemas/VersionInfo"
    agentCall.GET_METRICS:
      name: "GET_METRICS"
      summary: "All metrics by name."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_METRICS"
          get_metrics:
            type: "object"
            properties:
              timeout:
                $ref: "#/components/schemas/DurationInfo"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    agentCall.GET_METRICS.reply:
      name: "GET_METRICS reply"
      summary: "Answers GET_METRICS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_metrics"
        properties:
          type:
            type: "string"
            const: "GET_METRICS"
          get_metrics:
            type: "object"
            required:
              - "metrics"
            properties:
              metrics:
                type: "array"
                items:
                  $ref: "#/components/schemas/Metric"
          next_page_token:
            type: "string"
    agentCall.GET_STATE:
      name: "GET_STATE"
      summary: "Frameworks, executors and tasks of the agent."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_STATE"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    agentCall.GET_STATE.reply:
      name: "GET_STATE reply"
      summary: "Answers GET_STATE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_state"
        properties:
          type:
            type: "string"
            const: "GET_STATE"
          get_state:
            type: "object"
            required:
              - "get_tasks"
              - "get_executors"
              - "get_frameworks"
            properties:
              get_tasks:
                $ref: "#/components/schemas/Agent.GetTasks"
              get_executors:
                $ref: "#/components/schemas/Agent.GetExecutors"
              get_frameworks:
                $ref: "#/components/schemas/Agent.GetFrameworks"
          next_page_token:
            type: "string"
    agentCall.GET_AGENT:
      name: "GET_AGENT"
      summary: "The agent's description of itself."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_AGENT"
          with_network_mounts:
            type: "boolean"
    agentCall.GET_AGENT.reply:
      name: "GET_AGENT reply"
      summary: "Answers GET_AGENT."
      payload:
        type: "object"
        required:
          - "type"
          - "get_agent"
        properties:
          type:
            type: "string"
            const: "GET_AGENT"
          get_agent:
            type: "object"
            properties:
              agent_info:
                $ref: "#/components/schemas/AgentInfo"
              drain_config:
                $ref: "#/components/schemas/DrainConfig"
              estimated_drain_start_time:
                $ref: "#/components/schemas/TimeInfo"
              network_mounts:
                type: "array"
                items:
                  type: "string"
    agentCall.GET_TASKS:
      name: "GET_TASKS"
      summary: "The tasks of the agent."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_TASKS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    agentCall.GET_TASKS.reply:
      name: "GET_TASKS reply"
      summary: "Answers GET_TASKS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_tasks"
        properties:
          type:
            type: "string"
            const: "GET_TASKS"
          get_tasks:
            $ref: "#/components/schemas/Agent.GetTasks"
          next_page_token:
            type: "string"
    agentCall.GET_EXECUTORS:
      name: "GET_EXECUTORS"
      summary: "The executors of the agent."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_EXECUTORS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    agentCall.GET_EXECUTORS.reply:
      name: "GET_EXECUTORS reply"
      summary: "Answers GET_EXECUTORS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_executors"
        properties:
          type:
            type: "string"
            const: "GET_EXECUTORS"
          get_executors:
            $ref: "#/components/schemas/Agent.GetExecutors"
          next_page_token:
            type: "string"
    agentCall.GET_FRAMEWORKS:
      name: "GET_FRAMEWORKS"
      summary: "The frameworks on the agent."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_FRAMEWORKS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    agentCall.GET_FRAMEWORKS.reply:
      name: "GET_FRAMEWORKS reply"
      summary: "Answers GET_FRAMEWORKS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_frameworks"
        properties:
          type:
            type: "string"
            const: "GET_FRAMEWORKS"
          get_frameworks:
            $ref: "#/components/schemas/Agent.GetFrameworks"
          next_page_token:
            type: "string"
    agentCall.GET_CONTAINERS:
      name: "GET_CONTAINERS"
      summary: "The containers of the agent and their resource usage."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_CONTAINERS"
          get_containers:
            type: "object"
            properties:
              show_nested:
                type: "boolean"
              show_standalone:
                type: "boolean"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    agentCall.GET_CONTAINERS.reply:
      name: "GET_CONTAINERS reply"
      summary: "Answers GET_CONTAINERS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_containers"
        properties:
          type:
            type: "string"
            const: "GET_CONTAINERS"
          get_containers:
            type: "object"
            required:
              - "containers"
            properties:
              containers:
                type: "array"
                items:
                  $ref: "#/components/schemas/GetContainers.Container"
          next_page_token:
            type: "string"
    agentCall.GET_OPERATIONS:
      name: "GET_OPERATIONS"
      summary: "Operations that are under way or not yet acknowledged."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_OPERATIONS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    agentCall.GET_OPERATIONS.reply:
      name: "GET_OPERATIONS reply"
      summary: "Answers GET_OPERATIONS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_operations"
        properties:
          type:
            type: "string"
            const: "GET_OPERATIONS"
          get_operations:
            type: "object"
            required:
              - "operations"
            properties:
              operations:
                type: "array"
                items:
                  $ref: "#/components/schemas/Operation"
          next_page_token:
            type: "string"
    agentCall.LIST_FILES:
      name: "LIST_FILES"
      summary: "The files of a directory of a sandbox: /frameworks/FRAMEWORK/executors/EXECUTOR/runs/latest, or below it. A command task is its own executor. Each answer has the paths for further calls and for READ_FILE."
      payload:
        type: "object"
        required:
          - "type"
          - "list_files"
        properties:
          type:
            type: "string"
            const: "LIST_FILES"
          list_files:
            type: "object"
            required:
              - "path"
            properties:
              path:
                type: "string"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    agentCall.LIST_FILES.reply:
      name: "LIST_FILES reply"
      summary: "Answers LIST_FILES."
      payload:
        type: "object"
        required:
          - "type"
          - "list_files"
        properties:
          type:
            type: "string"
            const: "LIST_FILES"
          list_files:
            type: "object"
            properties:
              file_infos:
                type: "array"
                items:
                  $ref: "#/components/schemas/FileInfo"
          next_page_token:
            type: "string"
    agentCall.READ_FILE:
      name: "READ_FILE"
      summary: "Bytes of a file of a sandbox, at most 65536 at a time."
      payload:
        type: "object"
        required:
          - "type"
          - "read_file"
        properties:
          type:
            type: "string"
            const: "READ_FILE"
          read_file:
            type: "object"
            required:
              - "path"
              - "offset"
            properties:
              path:
                type: "string"
              offset:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              length:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
    agentCall.READ_FILE.reply:
      name: "READ_FILE reply"
      summary: "Answers READ_FILE."
      payload:
        type: "object"
        required:
          - "type"
          - "read_file"
        properties:
          type:
            type: "string"
            const: "READ_FILE"
          read_file:
            type: "object"
            required:
              - "size"
              - "data"
            properties:
              size:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              data:
                type: "string"
                contentEncoding: "base64"
    agentCall.FOLLOW_FILE:
      name: "FOLLOW_FILE"
      summary: "Bytes of a file of a sandbox, at most 1000000 at a time. At the end of the file, the answer comes when more was written, when the task has ended, or after `wait_ms`. Ask for several parts at once to read a large file fast."
      payload:
        type: "object"
        required:
          - "type"
          - "follow_file"
        properties:
          type:
            type: "string"
            const: "FOLLOW_FILE"
          follow_file:
            type: "object"
            required:
              - "path"
              - "offset"
            properties:
              path:
                type: "string"
              offset:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              length:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              wait_ms:
                type: "integer"
                minimum: 0
                maximum: 30000
              task_id:
                $ref: "#/components/schemas/TaskID"
              since:
                type: "number"
              across_rotations:
                type: "boolean"
    agentCall.FOLLOW_FILE.reply:
      name: "FOLLOW_FILE reply"
      summary: "Answers FOLLOW_FILE."
      payload:
        type: "object"
        required:
          - "type"
          - "follow_file"
        properties:
          type:
            type: "string"
            const: "FOLLOW_FILE"
          follow_file:
            type: "object"
            required:
              - "size"
              - "offset"
              - "data"
              - "ended"
            properties:
              size:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              offset:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              data:
                type: "string"
                contentEncoding: "base64"
              ended:
                type: "boolean"
              first:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
    agentCall.OPEN_SESSION:
      name: "OPEN_SESSION"
      summary: "Runs a command beside a task: in its container, as its user, with its variables."
      payload:
        type: "object"
        required:
          - "type"
          - "open_session"
        properties:
          type:
            type: "string"
            const: "OPEN_SESSION"
          open_session:
            type: "object"
            required:
              - "container_id"
              - "command"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
              command:
                $ref: "#/components/schemas/CommandInfo"
              tty_info:
                $ref: "#/components/schemas/TTYInfo"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.OPEN_SESSION.reply:
      name: "OPEN_SESSION reply"
      summary: "Answers OPEN_SESSION."
      payload:
        $ref: "#/components/schemas/Accepted"
    agentCall.READ_SESSION:
      name: "READ_SESSION"
      summary: "Returns the output of the command from these offsets on, and discards earlier output."
      payload:
        type: "object"
        required:
          - "type"
          - "read_session"
        properties:
          type:
            type: "string"
            const: "READ_SESSION"
          read_session:
            type: "object"
            required:
              - "container_id"
              - "stdout"
              - "stderr"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
              stdout:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              stderr:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              wait_ms:
                type: "integer"
                minimum: 0
                maximum: 10000
              forget:
                type: "boolean"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.READ_SESSION.reply:
      name: "READ_SESSION reply"
      summary: "Answers READ_SESSION."
      payload:
        type: "object"
        required:
          - "type"
          - "read_session"
        properties:
          type:
            type: "string"
            const: "READ_SESSION"
          read_session:
            type: "object"
            required:
              - "stdout"
              - "stderr"
            properties:
              stdout:
                type: "string"
                contentEncoding: "base64"
              stderr:
                type: "string"
                contentEncoding: "base64"
              exit_code:
                type: "integer"
    agentCall.WRITE_SESSION:
      name: "WRITE_SESSION"
      summary: "Sends input to the command. Each call has one kind of input."
      payload:
        type: "object"
        required:
          - "type"
          - "write_session"
        properties:
          type:
            type: "string"
            const: "WRITE_SESSION"
          write_session:
            type: "object"
            required:
              - "container_id"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
              piece:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              data:
                type: "string"
                contentEncoding: "base64"
              close:
                type: "boolean"
              tty_info:
                $ref: "#/components/schemas/TTYInfo"
              signal:
                enum:
                  - "INT"
                  - "QUIT"
                  - "TERM"
                  - "HUP"
                  - "KILL"
              end:
                type: "boolean"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.WRITE_SESSION.reply:
      name: "WRITE_SESSION reply"
      summary: "Answers WRITE_SESSION."
      payload:
        type: "object"
        required:
          - "type"
          - "write_session"
        properties:
          type:
            type: "string"
            const: "WRITE_SESSION"
          write_session:
            type: "object"
            required:
              - "taken"
            properties:
              taken:
                type: "boolean"
              repeatable:
                type: "boolean"
    agentCall.LAUNCH_CONTAINER:
      name: "LAUNCH_CONTAINER"
      summary: "Starts a standalone container or, with a `parent`, a nested one. Answered when it runs or has failed to start."
      payload:
        type: "object"
        required:
          - "type"
          - "launch_container"
        properties:
          type:
            type: "string"
            const: "LAUNCH_CONTAINER"
          launch_container:
            type: "object"
            required:
              - "container_id"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
              command:
                $ref: "#/components/schemas/CommandInfo"
              container:
                $ref: "#/components/schemas/ContainerInfo"
              resources:
                type: "array"
                items:
                  $ref: "#/components/schemas/Resource"
              limits:
                type: "object"
                additionalProperties:
                  $ref: "#/components/schemas/Value.Scalar"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.LAUNCH_CONTAINER.reply:
      name: "LAUNCH_CONTAINER reply"
      summary: "Answers LAUNCH_CONTAINER."
      payload:
        $ref: "#/components/schemas/Container.Launched"
    agentCall.WAIT_CONTAINER:
      name: "WAIT_CONTAINER"
      summary: "Waits for the end of a container and returns its exit status."
      payload:
        type: "object"
        required:
          - "type"
          - "wait_container"
        properties:
          type:
            type: "string"
            const: "WAIT_CONTAINER"
          wait_container:
            type: "object"
            required:
              - "container_id"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
              wait_ms:
                type: "integer"
                minimum: 0
                maximum: 30000
    agentCall.WAIT_CONTAINER.reply:
      name: "WAIT_CONTAINER reply"
      summary: "Answers WAIT_CONTAINER."
      payload:
        type: "object"
        required:
          - "type"
          - "wait_container"
        properties:
          type:
            type: "string"
            const: "WAIT_CONTAINER"
          wait_container:
            $ref: "#/components/schemas/Container.Ended"
    agentCall.KILL_CONTAINER:
      name: "KILL_CONTAINER"
      summary: "Sends a signal, by default SIGKILL, to the first process of a container."
      payload:
        type: "object"
        required:
          - "type"
          - "kill_container"
        properties:
          type:
            type: "string"
            const: "KILL_CONTAINER"
          kill_container:
            type: "object"
            required:
              - "container_id"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
              signal:
                type: "integer"
                minimum: -2147483648
                maximum: 2147483647
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.KILL_CONTAINER.reply:
      name: "KILL_CONTAINER reply"
      summary: "Answers KILL_CONTAINER."
      payload:
        $ref: "#/components/schemas/Accepted"
    agentCall.REMOVE_CONTAINER:
      name: "REMOVE_CONTAINER"
      summary: "Removes an ended container and its sandbox."
      payload:
        type: "object"
        required:
          - "type"
          - "remove_container"
        properties:
          type:
            type: "string"
            const: "REMOVE_CONTAINER"
          remove_container:
            type: "object"
            required:
              - "container_id"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.REMOVE_CONTAINER.reply:
      name: "REMOVE_CONTAINER reply"
      summary: "Answers REMOVE_CONTAINER."
      payload:
        $ref: "#/components/schemas/Accepted"
    agentCall.LAUNCH_NESTED_CONTAINER:
      name: "LAUNCH_NESTED_CONTAINER"
      summary: "Like LAUNCH_CONTAINER, for a nested container."
      payload:
        type: "object"
        required:
          - "type"
          - "launch_nested_container"
        properties:
          type:
            type: "string"
            const: "LAUNCH_NESTED_CONTAINER"
          launch_nested_container:
            type: "object"
            required:
              - "container_id"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
              command:
                $ref: "#/components/schemas/CommandInfo"
              container:
                $ref: "#/components/schemas/ContainerInfo"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.LAUNCH_NESTED_CONTAINER.reply:
      name: "LAUNCH_NESTED_CONTAINER reply"
      summary: "Answers LAUNCH_NESTED_CONTAINER."
      payload:
        $ref: "#/components/schemas/Container.Launched"
    agentCall.WAIT_NESTED_CONTAINER:
      name: "WAIT_NESTED_CONTAINER"
      summary: "As WAIT_CONTAINER."
      payload:
        type: "object"
        required:
          - "type"
          - "wait_nested_container"
        properties:
          type:
            type: "string"
            const: "WAIT_NESTED_CONTAINER"
          wait_nested_container:
            type: "object"
            required:
              - "container_id"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
              wait_ms:
                type: "integer"
                minimum: 0
                maximum: 30000
    agentCall.WAIT_NESTED_CONTAINER.reply:
      name: "WAIT_NESTED_CONTAINER reply"
      summary: "Answers WAIT_NESTED_CONTAINER."
      payload:
        type: "object"
        required:
          - "type"
          - "wait_nested_container"
        properties:
          type:
            type: "string"
            const: "WAIT_NESTED_CONTAINER"
          wait_nested_container:
            $ref: "#/components/schemas/Container.Ended"
    agentCall.KILL_NESTED_CONTAINER:
      name: "KILL_NESTED_CONTAINER"
      summary: "As KILL_CONTAINER."
      payload:
        type: "object"
        required:
          - "type"
          - "kill_nested_container"
        properties:
          type:
            type: "string"
            const: "KILL_NESTED_CONTAINER"
          kill_nested_container:
            type: "object"
            required:
              - "container_id"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
              signal:
                type: "integer"
                minimum: -2147483648
                maximum: 2147483647
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.KILL_NESTED_CONTAINER.reply:
      name: "KILL_NESTED_CONTAINER reply"
      summary: "Answers KILL_NESTED_CONTAINER."
      payload:
        $ref: "#/components/schemas/Accepted"
    agentCall.REMOVE_NESTED_CONTAINER:
      name: "REMOVE_NESTED_CONTAINER"
      summary: "As REMOVE_CONTAINER."
      payload:
        type: "object"
        required:
          - "type"
          - "remove_nested_container"
        properties:
          type:
            type: "string"
            const: "REMOVE_NESTED_CONTAINER"
          remove_nested_container:
            type: "object"
            required:
              - "container_id"
            properties:
              container_id:
                $ref: "#/components/schemas/ContainerID"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.REMOVE_NESTED_CONTAINER.reply:
      name: "REMOVE_NESTED_CONTAINER reply"
      summary: "Answers REMOVE_NESTED_CONTAINER."
      payload:
        $ref: "#/components/schemas/Accepted"
    agentCall.PRUNE_IMAGES:
      name: "PRUNE_IMAGES"
      summary: "Removes the images that no container uses, other than the excluded ones."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "PRUNE_IMAGES"
          prune_images:
            type: "object"
            properties:
              excluded_images:
                type: "array"
                items:
                  $ref: "#/components/schemas/Image"
          ended_sandboxes:
            type: "boolean"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    agentCall.PRUNE_IMAGES.reply:
      name: "PRUNE_IMAGES reply"
      summary: "Answers PRUNE_IMAGES."
      payload:
        $ref: "#/components/schemas/Images.Pruned"
    agentCall.COMPARE_DIRECTORY:
      name: "COMPARE_DIRECTORY"
      summary: "Tells whether the agent runs on the machine of the caller, and sees the same directory at a path."
      payload:
        type: "object"
        required:
          - "type"
          - "compare_directory"
        properties:
          type:
            type: "string"
            const: "COMPARE_DIRECTORY"
          compare_directory:
            type: "object"
            required:
              - "directory"
              - "proof"
            properties:
              directory:
                type: "string"
                pattern: "^/"
                maxLength: 4096
              proof:
                type: "string"
                maxLength: 64
    agentCall.COMPARE_DIRECTORY.reply:
      name: "COMPARE_DIRECTORY reply"
      summary: "Answers COMPARE_DIRECTORY."
      payload:
        type: "object"
        required:
          - "same"
        properties:
          same:
            type: "boolean"
          work_dir:
            type: "string"
    agentCall.GET_SANDBOXES:
      name: "GET_SANDBOXES"
      summary: "The newest 1000 executors of these frameworks that have a sandbox, and whose ids begin with a prefix."
      payload:
        type: "object"
        required:
          - "type"
          - "get_sandboxes"
        properties:
          type:
            type: "string"
            const: "GET_SANDBOXES"
          get_sandboxes:
            type: "object"
            required:
              - "framework_ids"
              - "prefix"
            properties:
              framework_ids:
                type: "array"
                items:
                  type: "string"
                maxItems: 1000
              prefix:
                type: "string"
                maxLength: 1024
    agentCall.GET_SANDBOXES.reply:
      name: "GET_SANDBOXES reply"
      summary: "Answers GET_SANDBOXES."
      payload:
        type: "object"
        required:
          - "type"
          - "get_sandboxes"
        properties:
          type:
            type: "string"
            const: "GET_SANDBOXES"
          get_sandboxes:
            type: "object"
            required:
              - "sandboxes"
            properties:
              sandboxes:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "executor_id"
                    - "path"
                    - "created"
                  properties:
                    executor_id:
                      type: "string"
                    path:
                      type: "string"
                    created:
                      type: "number"
    workCall.APPLY_WORK:
      name: "APPLY_WORK"
      summary: "Creates or updates these services and jobs. Others are not changed."
      payload:
        type: "object"
        required:
          - "type"
          - "apply_work"
        properties:
          type:
            type: "string"
            const: "APPLY_WORK"
          apply_work:
            type: "object"
            required:
              - "work"
            properties:
              work:
                type: "object"
                properties: {}
                additionalProperties: true
              plan:
                type: "boolean"
              unsent:
                type: "array"
                items:
                  type: "string"
              author:
                type: "string"
                minLength: 1
                maxLength: 128
              from_command:
                type: "boolean"
              overwrite:
                type: "boolean"
              leave_storage:
                type: "boolean"
              share_data:
                type: "boolean"
              folder_digest:
                type: "string"
                maxLength: 64
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.APPLY_WORK.reply:
      name: "APPLY_WORK reply"
      summary: "Answers APPLY_WORK."
      payload:
        type: "object"
        required:
          - "type"
          - "apply_work"
        properties:
          type:
            type: "string"
            const: "APPLY_WORK"
          apply_work:
            type: "object"
            required:
              - "changes"
              - "warnings"
            properties:
              changes:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Change"
              warnings:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Finding"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_SERVICES:
      name: "GET_SERVICES"
      summary: "The services and their status."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_SERVICES"
          with_metrics:
            type: "boolean"
          containing:
            type: "string"
          limit:
            type: "integer"
            minimum: 0
            maximum: 4294967295
          notable:
            type: "boolean"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workCall.GET_SERVICES.reply:
      name: "GET_SERVICES reply"
      summary: "Answers GET_SERVICES."
      payload:
        type: "object"
        required:
          - "type"
          - "get_services"
        properties:
          type:
            type: "string"
            const: "GET_SERVICES"
          get_services:
            type: "object"
            required:
              - "services"
            properties:
              services:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Service"
              total:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              without_proxy:
                type: "array"
                items:
                  type: "string"
              has_networks:
                type: "boolean"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_SERVICE:
      name: "GET_SERVICE"
      summary: "One service with its document."
      payload:
        type: "object"
        required:
          - "type"
          - "get_service"
        properties:
          type:
            type: "string"
            const: "GET_SERVICE"
          get_service:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
    workCall.GET_SERVICE.reply:
      name: "GET_SERVICE reply"
      summary: "Answers GET_SERVICE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_service"
        properties:
          type:
            type: "string"
            const: "GET_SERVICE"
          get_service:
            type: "object"
            required:
              - "service"
              - "document"
              - "versions"
              - "created"
              - "role"
              - "deployments"
              - "unfit"
            properties:
              service:
                $ref: "#/components/schemas/Work.Service"
              document:
                type: "object"
                properties: {}
                additionalProperties: true
              folder_digest:
                type: "string"
                maxLength: 64
              versions:
                type: "array"
                items:
                  type: "integer"
                  minimum: 0
                  maximum: 4294967295
              reverts_to:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              failures:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Failure"
              completed:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Completion"
              access:
                $ref: "#/components/schemas/Work.ServiceAccess"
              created:
                type: "number"
              role:
                type: "string"
              deployments:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Deployment"
              retry_at:
                type: "number"
              unfit:
                type: "object"
                additionalProperties:
                  type: "integer"
                  minimum: 0
                  maximum: 4294967295
              images:
                type: "object"
                additionalProperties:
                  type: "string"
                  pattern: "^(sha256|sha512|content):[0-9a-f]{64,128}$"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_VERSIONS:
      name: "GET_VERSIONS"
      summary: "The last versions of a service, oldest first."
      payload:
        type: "object"
        required:
          - "type"
          - "get_versions"
        properties:
          type:
            type: "string"
            const: "GET_VERSIONS"
          get_versions:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
    workCall.GET_VERSIONS.reply:
      name: "GET_VERSIONS reply"
      summary: "Answers GET_VERSIONS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_versions"
        properties:
          type:
            type: "string"
            const: "GET_VERSIONS"
          get_versions:
            type: "object"
            required:
              - "versions"
            properties:
              versions:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Version"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_NEWEST_IMAGES:
      name: "GET_NEWEST_IMAGES"
      summary: "Has an agent look up the images of a service, which can take two minutes. RESTART_SERVICE takes them."
      payload:
        type: "object"
        required:
          - "type"
          - "get_newest_images"
        properties:
          type:
            type: "string"
            const: "GET_NEWEST_IMAGES"
          get_newest_images:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              images:
                type: "array"
                items:
                  type: "string"
    workCall.GET_NEWEST_IMAGES.reply:
      name: "GET_NEWEST_IMAGES reply"
      summary: "Answers GET_NEWEST_IMAGES."
      payload:
        type: "object"
        required:
          - "type"
          - "get_newest_images"
        properties:
          type:
            type: "string"
            const: "GET_NEWEST_IMAGES"
          get_newest_images:
            type: "object"
            required:
              - "images"
            properties:
              images:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.NewestImage"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.READ_IMAGE:
      name: "READ_IMAGE"
      summary: "Has an agent read the configuration of an image in a registry, with the logins that a service of this name would get."
      payload:
        type: "object"
        required:
          - "type"
          - "read_image"
        properties:
          type:
            type: "string"
            const: "READ_IMAGE"
          read_image:
            type: "object"
            required:
              - "name"
              - "image"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              image:
                type: "string"
                maxLength: 1024
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.READ_IMAGE.reply:
      name: "READ_IMAGE reply"
      summary: "Answers READ_IMAGE."
      payload:
        type: "object"
        required:
          - "type"
          - "read_image"
        properties:
          type:
            type: "string"
            const: "READ_IMAGE"
          read_image:
            type: "object"
            properties:
              config:
                type: "object"
                properties: {}
                additionalProperties: true
              problem:
                type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_INSTANCES:
      name: "GET_INSTANCES"
      summary: "The tasks of a service."
      payload:
        type: "object"
        required:
          - "type"
          - "get_instances"
        properties:
          type:
            type: "string"
            const: "GET_INSTANCES"
          get_instances:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workCall.GET_INSTANCES.reply:
      name: "GET_INSTANCES reply"
      summary: "Answers GET_INSTANCES."
      payload:
        type: "object"
        required:
          - "type"
          - "get_instances"
        properties:
          type:
            type: "string"
            const: "GET_INSTANCES"
          get_instances:
            type: "object"
            required:
              - "instances"
            properties:
              instances:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Task"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_INSTANCE_PORTS:
      name: "GET_INSTANCE_PORTS"
      summary: "The ports of the instances of all services."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_INSTANCE_PORTS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workCall.GET_INSTANCE_PORTS.reply:
      name: "GET_INSTANCE_PORTS reply"
      summary: "Answers GET_INSTANCE_PORTS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_instance_ports"
        properties:
          type:
            type: "string"
            const: "GET_INSTANCE_PORTS"
          get_instance_ports:
            type: "object"
            required:
              - "ports"
            properties:
              ports:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.InstancePort"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.RETRY_SERVICE:
      name: "RETRY_SERVICE"
      summary: "Starts failed instances now, without waiting for the end of their back-off."
      payload:
        type: "object"
        required:
          - "type"
          - "retry_service"
        properties:
          type:
            type: "string"
            const: "RETRY_SERVICE"
          retry_service:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.RETRY_SERVICE.reply:
      name: "RETRY_SERVICE reply"
      summary: "Answers RETRY_SERVICE."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.MARK_RESTORE:
      name: "MARK_RESTORE"
      summary: "Records that a restore of the data of a service begins or is done. Backups leave that data out meanwhile."
      payload:
        type: "object"
        required:
          - "type"
          - "mark_restore"
        properties:
          type:
            type: "string"
            const: "MARK_RESTORE"
          mark_restore:
            type: "object"
            required:
              - "name"
              - "phase"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              index:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              phase:
                enum:
                  - "lost"
                  - "replacing"
                  - "done"
              homes:
                type: "array"
                items:
                  type: "string"
                  maxLength: 512
                maxItems: 10000
              saved:
                type: "number"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.MARK_RESTORE.reply:
      name: "MARK_RESTORE reply"
      summary: "Answers MARK_RESTORE."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.SCALE_SERVICE:
      name: "SCALE_SERVICE"
      summary: "Sets the number of instances of a service."
      payload:
        type: "object"
        required:
          - "type"
          - "scale_service"
        properties:
          type:
            type: "string"
            const: "SCALE_SERVICE"
          scale_service:
            type: "object"
            required:
              - "name"
              - "count"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              count:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              remove:
                type: "array"
                items:
                  type: "string"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.SCALE_SERVICE.reply:
      name: "SCALE_SERVICE reply"
      summary: "Answers SCALE_SERVICE."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.PROMOTE_SERVICE:
      name: "PROMOTE_SERVICE"
      summary: "Approves the canaries and continues the update."
      payload:
        type: "object"
        required:
          - "type"
          - "promote_service"
        properties:
          type:
            type: "string"
            const: "PROMOTE_SERVICE"
          promote_service:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.PROMOTE_SERVICE.reply:
      name: "PROMOTE_SERVICE reply"
      summary: "Answers PROMOTE_SERVICE."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.REVERT_SERVICE:
      name: "REVERT_SERVICE"
      summary: "Returns to an earlier version; by default to the last one that worked."
      payload:
        type: "object"
        required:
          - "type"
          - "revert_service"
        properties:
          type:
            type: "string"
            const: "REVERT_SERVICE"
          revert_service:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              version:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              count:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              author:
                type: "string"
                minLength: 1
                maxLength: 128
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.REVERT_SERVICE.reply:
      name: "REVERT_SERVICE reply"
      summary: "Answers REVERT_SERVICE."
      payload:
        type: "object"
        properties:
          warnings:
            type: "array"
            items:
              $ref: "#/components/schemas/Work.Reason"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.CANCEL_DEPLOYMENT:
      name: "CANCEL_DEPLOYMENT"
      summary: "Ends the current deployment of a service without going back. An update is paused."
      payload:
        type: "object"
        required:
          - "type"
          - "cancel_deployment"
        properties:
          type:
            type: "string"
            const: "CANCEL_DEPLOYMENT"
          cancel_deployment:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.CANCEL_DEPLOYMENT.reply:
      name: "CANCEL_DEPLOYMENT reply"
      summary: "Answers CANCEL_DEPLOYMENT."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.RESTART_SERVICE:
      name: "RESTART_SERVICE"
      summary: "Replaces all instances step by step, as in an update. They keep their images, and get the current secrets."
      payload:
        type: "object"
        required:
          - "type"
          - "restart_service"
        properties:
          type:
            type: "string"
            const: "RESTART_SERVICE"
          restart_service:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              author:
                type: "string"
                minLength: 1
                maxLength: 128
              images:
                type: "object"
                additionalProperties:
                  type: "string"
                  pattern: "^(sha256|sha512|content):[0-9a-f]{64,128}$"
              pull:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.RESTART_SERVICE.reply:
      name: "RESTART_SERVICE reply"
      summary: "Answers RESTART_SERVICE."
      payload:
        type: "object"
        properties:
          warnings:
            type: "array"
            items:
              $ref: "#/components/schemas/Work.Reason"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.REBALANCE_SERVICE:
      name: "REBALANCE_SERVICE"
      summary: "Moves instances step by step to the hosts that have the fewest."
      payload:
        type: "object"
        required:
          - "type"
          - "rebalance_service"
        properties:
          type:
            type: "string"
            const: "REBALANCE_SERVICE"
          rebalance_service:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.REBALANCE_SERVICE.reply:
      name: "REBALANCE_SERVICE reply"
      summary: "Answers REBALANCE_SERVICE."
      payload:
        type: "object"
        required:
          - "type"
          - "rebalance_service"
        properties:
          type:
            type: "string"
            const: "REBALANCE_SERVICE"
          rebalance_service:
            type: "object"
            required:
              - "moving"
            properties:
              moving:
                type: "integer"
                minimum: 0
                maximum: 4294967295
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.REMOVE_SERVICE:
      name: "REMOVE_SERVICE"
      summary: "Removes a service and ends its instances."
      payload:
        type: "object"
        required:
          - "type"
          - "remove_service"
        properties:
          type:
            type: "string"
            const: "REMOVE_SERVICE"
          remove_service:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.REMOVE_SERVICE.reply:
      name: "REMOVE_SERVICE reply"
      summary: "Answers REMOVE_SERVICE."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_ROUTES:
      name: "GET_ROUTES"
      summary: "The routes of all services, for proxies."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_ROUTES"
          addresses:
            type: "array"
            items:
              type: "string"
            maxItems: 32
          for_proxy:
            type: "boolean"
          proxy:
            type: "object"
            required:
              - "node"
              - "unserved"
            properties:
              node:
                type: "string"
                minLength: 1
                maxLength: 320
              unserved:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.UnservedPort"
                maxItems: 200
              shared_ports:
                type: "array"
                items:
                  type: "integer"
                  minimum: 0
                  maximum: 4294967295
                maxItems: 2
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workCall.GET_ROUTES.reply:
      name: "GET_ROUTES reply"
      summary: "Answers GET_ROUTES."
      payload:
        type: "object"
        required:
          - "type"
          - "get_routes"
        properties:
          type:
            type: "string"
            const: "GET_ROUTES"
          get_routes:
            type: "object"
            required:
              - "routes"
              - "proxies"
            properties:
              routes:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Route"
              shadowed:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.ShadowedRoute"
              unserved:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.UnservedPort"
              proxies:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              framework_id:
                type: "string"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.SHARE_TRAFFIC:
      name: "SHARE_TRAFFIC"
      summary: "Sets each version's share of a service's traffic, in percent. Without shares every instance gets the same."
      payload:
        type: "object"
        required:
          - "type"
          - "share_traffic"
        properties:
          type:
            type: "string"
            const: "SHARE_TRAFFIC"
          share_traffic:
            type: "object"
            required:
              - "name"
              - "shares"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              shares:
                type: "object"
                additionalProperties:
                  type: "number"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.SHARE_TRAFFIC.reply:
      name: "SHARE_TRAFFIC reply"
      summary: "Answers SHARE_TRAFFIC."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_STORAGE:
      name: "GET_STORAGE"
      summary: "The locations of a service's data, even if the service was removed."
      payload:
        type: "object"
        required:
          - "type"
          - "get_storage"
        properties:
          type:
            type: "string"
            const: "GET_STORAGE"
          get_storage:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
    workCall.GET_STORAGE.reply:
      name: "GET_STORAGE reply"
      summary: "Answers GET_STORAGE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_storage"
        properties:
          type:
            type: "string"
            const: "GET_STORAGE"
          get_storage:
            type: "object"
            required:
              - "role"
              - "homes"
            properties:
              role:
                type: "string"
              homes:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Home"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.FORGET_STORAGE:
      name: "FORGET_STORAGE"
      summary: "Lets instances start with empty volumes. The old volumes remain until they are destroyed."
      payload:
        type: "object"
        required:
          - "type"
          - "forget_storage"
        properties:
          type:
            type: "string"
            const: "FORGET_STORAGE"
          forget_storage:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              index:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              end_restore:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.FORGET_STORAGE.reply:
      name: "FORGET_STORAGE reply"
      summary: "Answers FORGET_STORAGE."
      payload:
        type: "object"
        required:
          - "type"
          - "forget_storage"
        properties:
          type:
            type: "string"
            const: "FORGET_STORAGE"
          forget_storage:
            type: "object"
            required:
              - "role"
              - "homes"
            properties:
              role:
                type: "string"
              homes:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Home"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_NAMED_STORAGE:
      name: "GET_NAMED_STORAGE"
      summary: "All named storage, also if nothing mounts it."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_NAMED_STORAGE"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workCall.GET_NAMED_STORAGE.reply:
      name: "GET_NAMED_STORAGE reply"
      summary: "Answers GET_NAMED_STORAGE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_named_storage"
        properties:
          type:
            type: "string"
            const: "GET_NAMED_STORAGE"
          get_named_storage:
            type: "object"
            required:
              - "storage"
            properties:
              storage:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Storage"
              retained:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.RetainedData"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.CREATE_STORAGE:
      name: "CREATE_STORAGE"
      summary: "Declares named storage, so that documents can mount it without a size. Its first task decides its host."
      payload:
        type: "object"
        required:
          - "type"
          - "create_storage"
        properties:
          type:
            type: "string"
            const: "CREATE_STORAGE"
          create_storage:
            type: "object"
            required:
              - "name"
              - "size"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              size:
                type: "number"
                minimum: 1
                maximum: 1099511627776
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.CREATE_STORAGE.reply:
      name: "CREATE_STORAGE reply"
      summary: "Answers CREATE_STORAGE."
      payload:
        type: "object"
        required:
          - "type"
          - "create_storage"
        properties:
          type:
            type: "string"
            const: "CREATE_STORAGE"
          create_storage:
            type: "object"
            required:
              - "storage"
            properties:
              storage:
                $ref: "#/components/schemas/Work.Storage"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.FORGET_NAMED_STORAGE:
      name: "FORGET_NAMED_STORAGE"
      summary: "Removes named storage that nothing mounts. Its volume remains until it is destroyed."
      payload:
        type: "object"
        required:
          - "type"
          - "forget_named_storage"
        properties:
          type:
            type: "string"
            const: "FORGET_NAMED_STORAGE"
          forget_named_storage:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              keep:
                type: "boolean"
              end_restore:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.FORGET_NAMED_STORAGE.reply:
      name: "FORGET_NAMED_STORAGE reply"
      summary: "Answers FORGET_NAMED_STORAGE."
      payload:
        type: "object"
        required:
          - "type"
          - "forget_named_storage"
        properties:
          type:
            type: "string"
            const: "FORGET_NAMED_STORAGE"
          forget_named_storage:
            type: "object"
            required:
              - "storage"
            properties:
              storage:
                $ref: "#/components/schemas/Work.Storage"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.START_TRANSFER:
      name: "START_TRANSFER"
      summary: "Begins to save, restore or move the storage of an instance, or gives it volumes that exist."
      payload:
        type: "object"
        required:
          - "type"
          - "start_transfer"
        properties:
          type:
            type: "string"
            const: "START_TRANSFER"
          start_transfer:
            type: "object"
            required:
              - "name"
              - "kind"
              - "index"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              named_storage:
                type: "boolean"
              kind:
                enum:
                  - "save"
                  - "restore"
                  - "move"
                  - "adopt"
                  - "save_running"
                  - "chown"
              index:
                type: "integer"
                minimum: 0
                maximum: 9999
              to:
                type: "string"
              volumes:
                type: "object"
                additionalProperties:
                  type: "integer"
                  minimum: 0
                  maximum: 9007199254740991
              only:
                type: "array"
                items:
                  type: "string"
                maxItems: 1000
              restore:
                type: "string"
              volume:
                type: "string"
              chown:
                type: "object"
                required:
                  - "user"
                  - "services"
                  - "storage"
                  - "others"
                properties:
                  user:
                    type: "string"
                    minLength: 1
                  services:
                    type: "array"
                    items:
                      type: "string"
                    maxItems: 1000
                  storage:
                    type: "array"
                    items:
                      type: "string"
                    maxItems: 1000
                  others:
                    type: "array"
                    items:
                      type: "string"
                    maxItems: 1000
              unattended:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.START_TRANSFER.reply:
      name: "START_TRANSFER reply"
      summary: "Answers START_TRANSFER."
      payload:
        type: "object"
        required:
          - "type"
          - "start_transfer"
        properties:
          type:
            type: "string"
            const: "START_TRANSFER"
          start_transfer:
            type: "object"
            required:
              - "transfer"
            properties:
              transfer:
                $ref: "#/components/schemas/Work.Transfer"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.CONTINUE_TRANSFER:
      name: "CONTINUE_TRANSFER"
      summary: "Exchanges a piece of the data, or cancels a transfer. It waits a moment for news."
      payload:
        type: "object"
        required:
          - "type"
          - "continue_transfer"
        properties:
          type:
            type: "string"
            const: "CONTINUE_TRANSFER"
          continue_transfer:
            type: "object"
            required:
              - "name"
              - "id"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              id:
                type: "string"
              piece:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
              data:
                type: "string"
                contentEncoding: "base64"
              cancel:
                type: "boolean"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.CONTINUE_TRANSFER.reply:
      name: "CONTINUE_TRANSFER reply"
      summary: "Answers CONTINUE_TRANSFER."
      payload:
        type: "object"
        required:
          - "type"
          - "continue_transfer"
        properties:
          type:
            type: "string"
            const: "CONTINUE_TRANSFER"
          continue_transfer:
            type: "object"
            required:
              - "transfer"
              - "exchanged"
            properties:
              transfer:
                $ref: "#/components/schemas/Work.Transfer"
              exchanged:
                type: "boolean"
              data:
                type: "string"
                contentEncoding: "base64"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.START_RESTORE:
      name: "START_RESTORE"
      summary: "Begins to replace the data of a service. Nothing changes before the step `switch`."
      payload:
        type: "object"
        required:
          - "type"
          - "start_restore"
        properties:
          type:
            type: "string"
            const: "START_RESTORE"
          start_restore:
            type: "object"
            required:
              - "name"
              - "source"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              named_storage:
                type: "boolean"
              source:
                enum:
                  - "storage"
                  - "dump"
                  - "state"
                  - "replaced"
              indexes:
                type: "array"
                items:
                  type: "integer"
                  minimum: 0
                  maximum: 4294967295
                maxItems: 10000
              empty:
                type: "boolean"
              number:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              partial:
                type: "boolean"
              lost:
                type: "array"
                items:
                  type: "string"
                  maxLength: 512
                maxItems: 10000
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.START_RESTORE.reply:
      name: "START_RESTORE reply"
      summary: "Answers START_RESTORE."
      payload:
        type: "object"
        required:
          - "type"
          - "start_restore"
        properties:
          type:
            type: "string"
            const: "START_RESTORE"
          start_restore:
            type: "object"
            required:
              - "restore"
            properties:
              restore:
                $ref: "#/components/schemas/Work.Restore"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.CONTINUE_RESTORE:
      name: "CONTINUE_RESTORE"
      summary: "Keeps a restore open, and takes it to its next step. A repeated call has no further effect."
      payload:
        type: "object"
        required:
          - "type"
          - "continue_restore"
        properties:
          type:
            type: "string"
            const: "CONTINUE_RESTORE"
          continue_restore:
            type: "object"
            required:
              - "name"
              - "id"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              named_storage:
                type: "boolean"
              id:
                type: "string"
              step:
                enum:
                  - "switch"
                  - "load"
                  - "commit"
                  - "revert"
              discard:
                type: "boolean"
              check_room:
                type: "boolean"
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.CONTINUE_RESTORE.reply:
      name: "CONTINUE_RESTORE reply"
      summary: "Answers CONTINUE_RESTORE."
      payload:
        type: "object"
        required:
          - "type"
          - "continue_restore"
        properties:
          type:
            type: "string"
            const: "CONTINUE_RESTORE"
          continue_restore:
            type: "object"
            required:
              - "restore"
            properties:
              restore:
                $ref: "#/components/schemas/Work.Restore"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.DISCARD_REPLACED_DATA:
      name: "DISCARD_REPLACED_DATA"
      summary: "Deletes the data that restores of a service or of named storage have replaced."
      payload:
        type: "object"
        required:
          - "type"
          - "discard_replaced_data"
        properties:
          type:
            type: "string"
            const: "DISCARD_REPLACED_DATA"
          discard_replaced_data:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              named_storage:
                type: "boolean"
              number:
                type: "integer"
                minimum: 0
                maximum: 4294967295
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.DISCARD_REPLACED_DATA.reply:
      name: "DISCARD_REPLACED_DATA reply"
      summary: "Answers DISCARD_REPLACED_DATA."
      payload:
        type: "object"
        required:
          - "type"
          - "discard_replaced_data"
        properties:
          type:
            type: "string"
            const: "DISCARD_REPLACED_DATA"
          discard_replaced_data:
            type: "object"
            required:
              - "discarded"
            properties:
              discarded:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "number"
                    - "replaced"
                    - "hosts"
                  properties:
                    number:
                      type: "integer"
                      minimum: 0
                      maximum: 4294967295
                    replaced:
                      type: "number"
                    hosts:
                      type: "array"
                      items:
                        type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.START_PROVISIONAL_VOLUMES:
      name: "START_PROVISIONAL_VOLUMES"
      summary: "Lets a service whose volumes are lost start on empty ones, to load a dump or a state. Unless a restore commits, it gets the lost ones back."
      payload:
        type: "object"
        required:
          - "type"
          - "start_provisional_volumes"
        properties:
          type:
            type: "string"
            const: "START_PROVISIONAL_VOLUMES"
          start_provisional_volumes:
            type: "object"
            required:
              - "name"
              - "lost"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              lost:
                type: "array"
                items:
                  type: "string"
                  maxLength: 512
                maxItems: 10000
              force:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.START_PROVISIONAL_VOLUMES.reply:
      name: "START_PROVISIONAL_VOLUMES reply"
      summary: "Answers START_PROVISIONAL_VOLUMES."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.CONTINUE_PROVISIONAL_VOLUMES:
      name: "CONTINUE_PROVISIONAL_VOLUMES"
      summary: "Keeps the provisional volumes of a service. The scheduler deletes them 20 s after the last call."
      payload:
        type: "object"
        required:
          - "type"
          - "continue_provisional_volumes"
        properties:
          type:
            type: "string"
            const: "CONTINUE_PROVISIONAL_VOLUMES"
          continue_provisional_volumes:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              revert:
                type: "array"
                items:
                  type: "string"
                  maxLength: 512
                maxItems: 10000
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.CONTINUE_PROVISIONAL_VOLUMES.reply:
      name: "CONTINUE_PROVISIONAL_VOLUMES reply"
      summary: "Answers CONTINUE_PROVISIONAL_VOLUMES."
      payload:
        type: "object"
        required:
          - "type"
          - "continue_provisional_volumes"
        properties:
          type:
            type: "string"
            const: "CONTINUE_PROVISIONAL_VOLUMES"
          continue_provisional_volumes:
            type: "object"
            required:
              - "reverts"
            properties:
              reverts:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "id"
                    - "phase"
                    - "failure"
                  properties:
                    id:
                      type: "string"
                    phase:
                      enum:
                        - "reverting"
                        - "reverted"
                    failure:
                      type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_JOBS:
      name: "GET_JOBS"
      summary: "The jobs and the results of their last runs."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_JOBS"
          containing:
            type: "string"
          limit:
            type: "integer"
            minimum: 0
            maximum: 4294967295
          notable:
            type: "boolean"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workCall.GET_JOBS.reply:
      name: "GET_JOBS reply"
      summary: "Answers GET_JOBS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_jobs"
        properties:
          type:
            type: "string"
            const: "GET_JOBS"
          get_jobs:
            type: "object"
            required:
              - "jobs"
            properties:
              jobs:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Job"
              total:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              failing_hosts:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "agent_id"
                    - "hostname"
                    - "role"
                    - "failures"
                    - "reason"
                  properties:
                    agent_id:
                      type: "string"
                    hostname:
                      type: "string"
                    role:
                      type: "string"
                    failures:
                      type: "integer"
                      minimum: 0
                      maximum: 4294967295
                    reason:
                      type: "string"
              caller:
                type: "string"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_JOB:
      name: "GET_JOB"
      summary: "One job with its document, its next due times and its last runs."
      payload:
        type: "object"
        required:
          - "type"
          - "get_job"
        properties:
          type:
            type: "string"
            const: "GET_JOB"
          get_job:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
    workCall.GET_JOB.reply:
      name: "GET_JOB reply"
      summary: "Answers GET_JOB."
      payload:
        type: "object"
        required:
          - "type"
          - "get_job"
        properties:
          type:
            type: "string"
            const: "GET_JOB"
          get_job:
            type: "object"
            required:
              - "job"
              - "document"
              - "next"
              - "runs"
            properties:
              job:
                $ref: "#/components/schemas/Work.Job"
              document:
                type: "object"
                properties: {}
                additionalProperties: true
              folder_digest:
                type: "string"
                maxLength: 64
              next:
                type: "array"
                items:
                  type: "number"
              runs:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Run"
              caller:
                type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_RUN:
      name: "GET_RUN"
      summary: "The progress of one run. The run stays listed for at least another minute."
      payload:
        type: "object"
        required:
          - "type"
          - "get_run"
        properties:
          type:
            type: "string"
            const: "GET_RUN"
          get_run:
            type: "object"
            required:
              - "name"
              - "run"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              run:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              id:
                type: "string"
              wait_ms:
                type: "integer"
                minimum: 0
                maximum: 20000
              ended_tasks:
                type: "integer"
                minimum: 0
                maximum: 4294967295
    workCall.GET_RUN.reply:
      name: "GET_RUN reply"
      summary: "Answers GET_RUN."
      payload:
        type: "object"
        required:
          - "type"
          - "get_run"
        properties:
          type:
            type: "string"
            const: "GET_RUN"
          get_run:
            type: "object"
            required:
              - "run"
            properties:
              run:
                $ref: "#/components/schemas/Work.Run"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_RUN_TASKS:
      name: "GET_RUN_TASKS"
      summary: "The last task of each index of a run, or of those with this index or state."
      payload:
        type: "object"
        required:
          - "type"
          - "get_run_tasks"
        properties:
          type:
            type: "string"
            const: "GET_RUN_TASKS"
          get_run_tasks:
            type: "object"
            required:
              - "name"
              - "run"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              run:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              id:
                type: "string"
              index:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              state:
                enum:
                  - "waiting"
                  - "running"
                  - "finished"
                  - "failed"
                  - "stopped"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workCall.GET_RUN_TASKS.reply:
      name: "GET_RUN_TASKS reply"
      summary: "Answers GET_RUN_TASKS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_run_tasks"
        properties:
          type:
            type: "string"
            const: "GET_RUN_TASKS"
          get_run_tasks:
            type: "object"
            required:
              - "tasks"
            properties:
              tasks:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.RunTask"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.START_JOB:
      name: "START_JOB"
      summary: "Adds a run to the queue of a job, with additional variables for its tasks."
      payload:
        type: "object"
        required:
          - "type"
          - "start_job"
        properties:
          type:
            type: "string"
            const: "START_JOB"
          start_job:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              env:
                type: "object"
                additionalProperties:
                  type: "string"
              document:
                type: "object"
                properties: {}
                additionalProperties: true
              after:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "id"
                    - "on"
                  properties:
                    id:
                      type: "string"
                      maxLength: 500
                    on:
                      enum:
                        - "success"
                        - "failure"
                        - "end"
                minItems: 1
                maxItems: 1000
              one_off:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.START_JOB.reply:
      name: "START_JOB reply"
      summary: "Answers START_JOB."
      payload:
        type: "object"
        required:
          - "type"
          - "start_job"
        properties:
          type:
            type: "string"
            const: "START_JOB"
          start_job:
            type: "object"
            required:
              - "run"
            properties:
              run:
                $ref: "#/components/schemas/Work.Run"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.RETRY_RUN:
      name: "RETRY_RUN"
      summary: "Repeats the tasks of a run that failed or never finished, with the document of that run."
      payload:
        type: "object"
        required:
          - "type"
          - "retry_run"
        properties:
          type:
            type: "string"
            const: "RETRY_RUN"
          retry_run:
            type: "object"
            required:
              - "name"
              - "run"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              run:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              id:
                type: "string"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.RETRY_RUN.reply:
      name: "RETRY_RUN reply"
      summary: "Answers RETRY_RUN."
      payload:
        type: "object"
        required:
          - "type"
          - "retry_run"
        properties:
          type:
            type: "string"
            const: "RETRY_RUN"
          retry_run:
            type: "object"
            required:
              - "run"
            properties:
              run:
                $ref: "#/components/schemas/Work.Run"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.UPDATE_RUN:
      name: "UPDATE_RUN"
      summary: "Changes settings of a run. Its tasks that run go on as they are."
      payload:
        type: "object"
        required:
          - "type"
          - "update_run"
        properties:
          type:
            type: "string"
            const: "UPDATE_RUN"
          update_run:
            type: "object"
            required:
              - "name"
              - "run"
              - "settings"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              run:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              id:
                type: "string"
              settings:
                $ref: "#/components/schemas/Work.RunSettings"
              retry:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.UPDATE_RUN.reply:
      name: "UPDATE_RUN reply"
      summary: "Answers UPDATE_RUN."
      payload:
        type: "object"
        required:
          - "type"
          - "update_run"
        properties:
          type:
            type: "string"
            const: "UPDATE_RUN"
          update_run:
            type: "object"
            required:
              - "run"
            properties:
              run:
                $ref: "#/components/schemas/Work.Run"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.FOLLOW_RUNS:
      name: "FOLLOW_RUNS"
      summary: "Lets a job follow the last run of each job in its `after`, even one that has already ended."
      payload:
        type: "object"
        required:
          - "type"
          - "follow_runs"
        properties:
          type:
            type: "string"
            const: "FOLLOW_RUNS"
          follow_runs:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              one_off:
                type: "boolean"
              keeps_id:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.FOLLOW_RUNS.reply:
      name: "FOLLOW_RUNS reply"
      summary: "Answers FOLLOW_RUNS."
      payload:
        type: "object"
        required:
          - "type"
          - "follow_runs"
        properties:
          type:
            type: "string"
            const: "FOLLOW_RUNS"
          follow_runs:
            type: "object"
            required:
              - "awaited"
              - "last_run"
            properties:
              run:
                $ref: "#/components/schemas/Work.Run"
              awaited:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "job"
                  properties:
                    job:
                      type: "string"
                    run:
                      $ref: "#/components/schemas/Work.Run"
              last_run:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              next_id:
                type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.PAUSE_JOB:
      name: "PAUSE_JOB"
      summary: "Suspends or resumes a job's schedule."
      payload:
        type: "object"
        required:
          - "type"
          - "pause_job"
        properties:
          type:
            type: "string"
            const: "PAUSE_JOB"
          pause_job:
            type: "object"
            required:
              - "name"
              - "paused"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              paused:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.PAUSE_JOB.reply:
      name: "PAUSE_JOB reply"
      summary: "Answers PAUSE_JOB."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.STOP_RUN:
      name: "STOP_RUN"
      summary: "Ends a run of a job, or some tasks of an array. Only RETRY_RUN repeats them."
      payload:
        type: "object"
        required:
          - "type"
          - "stop_run"
        properties:
          type:
            type: "string"
            const: "STOP_RUN"
          stop_run:
            type: "object"
            required:
              - "name"
              - "run"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              run:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              id:
                type: "string"
              indexes:
                type: "array"
                items:
                  type: "integer"
                  minimum: 0
                  maximum: 4294967295
                minItems: 1
                maxItems: 100000
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.STOP_RUN.reply:
      name: "STOP_RUN reply"
      summary: "Answers STOP_RUN."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.REMOVE_JOB:
      name: "REMOVE_JOB"
      summary: "Removes a job and ends its runs."
      payload:
        type: "object"
        required:
          - "type"
          - "remove_job"
        properties:
          type:
            type: "string"
            const: "REMOVE_JOB"
          remove_job:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.REMOVE_JOB.reply:
      name: "REMOVE_JOB reply"
      summary: "Answers REMOVE_JOB."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.SEND_FILE:
      name: "SEND_FILE"
      summary: "Sends a chunk of a file for a service or job. Continue at `received` until that is the size; the file is then stored."
      payload:
        type: "object"
        required:
          - "type"
          - "send_file"
        properties:
          type:
            type: "string"
            const: "SEND_FILE"
          send_file:
            type: "object"
            required:
              - "name"
              - "sha256"
              - "size"
              - "offset"
              - "data"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              sha256:
                type: "string"
                pattern: "^[0-9a-f]{64}$"
              size:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              offset:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              data:
                type: "string"
                contentEncoding: "base64"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.SEND_FILE.reply:
      name: "SEND_FILE reply"
      summary: "Answers SEND_FILE."
      payload:
        type: "object"
        required:
          - "type"
          - "send_file"
        properties:
          type:
            type: "string"
            const: "SEND_FILE"
          send_file:
            type: "object"
            required:
              - "received"
            properties:
              received:
                type: "integer"
                minimum: 0
                maximum: 4294967295
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_FILE:
      name: "GET_FILE"
      summary: "A chunk, counted from 0, of what was sent for the field `files` of a service or job."
      payload:
        type: "object"
        required:
          - "type"
          - "get_file"
        properties:
          type:
            type: "string"
            const: "GET_FILE"
          get_file:
            type: "object"
            required:
              - "name"
              - "sha256"
              - "chunk"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              sha256:
                type: "string"
                pattern: "^[0-9a-f]{64}$"
              chunk:
                type: "integer"
                minimum: 0
                maximum: 4294967295
    workCall.GET_FILE.reply:
      name: "GET_FILE reply"
      summary: "Answers GET_FILE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_file"
        properties:
          type:
            type: "string"
            const: "GET_FILE"
          get_file:
            type: "object"
            required:
              - "size"
              - "data"
            properties:
              size:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              data:
                type: "string"
                contentEncoding: "base64"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.SUBMIT_RUN:
      name: "SUBMIT_RUN"
      summary: "Gives a job a document and starts a run with it, in one step. With a key that is known, it changes nothing and answers with the first submission."
      payload:
        type: "object"
        required:
          - "type"
          - "submit_run"
        properties:
          type:
            type: "string"
            const: "SUBMIT_RUN"
          submit_run:
            type: "object"
            required:
              - "name"
              - "document"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              document:
                type: "object"
                properties: {}
                additionalProperties: true
              key:
                type: "string"
                minLength: 1
                maxLength: 512
              owner:
                type: "object"
                required:
                  - "kind"
                  - "name"
                properties:
                  kind:
                    enum:
                      - "entity"
                      - "pool"
                  name:
                    type: "string"
                    pattern: "^[^/]{1,200}$"
                  entity:
                    type: "string"
                    maxLength: 48
                  id:
                    type: "string"
                    maxLength: 128
                  lease:
                    type: "integer"
                    minimum: 1
                    maximum: 2592000
              env:
                type: "object"
                additionalProperties:
                  type: "string"
              after:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "id"
                    - "on"
                  properties:
                    id:
                      type: "string"
                      maxLength: 500
                    on:
                      enum:
                        - "success"
                        - "failure"
                        - "end"
                minItems: 1
                maxItems: 1000
              traceparent:
                type: "string"
                maxLength: 128
              tracestate:
                type: "string"
                maxLength: 512
              since:
                type: "number"
              from_file:
                type: "boolean"
              overwrite:
                type: "boolean"
              leave_storage:
                type: "boolean"
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.SUBMIT_RUN.reply:
      name: "SUBMIT_RUN reply"
      summary: "Answers SUBMIT_RUN."
      payload:
        type: "object"
        required:
          - "type"
          - "submit_run"
        properties:
          type:
            type: "string"
            const: "SUBMIT_RUN"
          submit_run:
            type: "object"
            required:
              - "submission"
              - "is_repeated"
              - "changes"
              - "warnings"
            properties:
              submission:
                $ref: "#/components/schemas/Work.Submission"
              is_repeated:
                type: "boolean"
              changes:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Change"
              warnings:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Finding"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_SUBMISSION:
      name: "GET_SUBMISSION"
      summary: "What has become of the submission with a key. NOT_FOUND if the key is unknown."
      payload:
        type: "object"
        required:
          - "type"
          - "get_submission"
        properties:
          type:
            type: "string"
            const: "GET_SUBMISSION"
          get_submission:
            type: "object"
            required:
              - "name"
              - "key"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              key:
                type: "string"
                minLength: 1
                maxLength: 512
    workCall.GET_SUBMISSION.reply:
      name: "GET_SUBMISSION reply"
      summary: "Answers GET_SUBMISSION."
      payload:
        type: "object"
        required:
          - "type"
          - "get_submission"
        properties:
          type:
            type: "string"
            const: "GET_SUBMISSION"
          get_submission:
            type: "object"
            required:
              - "submission"
            properties:
              submission:
                $ref: "#/components/schemas/Work.Submission"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_OWNED_RUNS:
      name: "GET_OWNED_RUNS"
      summary: "The runs that an owner has not released: all of them, or those that were submitted or have ended since a cursor. The runs of entities are also listed again while they wait to start, and once after that. It also renews the owner's lease."
      payload:
        type: "object"
        required:
          - "type"
          - "get_owned_runs"
        properties:
          type:
            type: "string"
            const: "GET_OWNED_RUNS"
          get_owned_runs:
            type: "object"
            required:
              - "name"
              - "kind"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              kind:
                enum:
                  - "entity"
                  - "pool"
              cursor:
                type: "string"
                maxLength: 100
              wait_ms:
                type: "integer"
                minimum: 0
                maximum: 20000
    workCall.GET_OWNED_RUNS.reply:
      name: "GET_OWNED_RUNS reply"
      summary: "Answers GET_OWNED_RUNS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_owned_runs"
        properties:
          type:
            type: "string"
            const: "GET_OWNED_RUNS"
          get_owned_runs:
            type: "object"
            required:
              - "submissions"
              - "cursor"
              - "more"
            properties:
              submissions:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Submission"
              cursor:
                type: "string"
              more:
                type: "boolean"
              restored:
                type: "number"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.RELEASE_RUNS:
      name: "RELEASE_RUNS"
      summary: "Stops the runs with these keys unless they have ended, and lets them be removed. A submission that comes later with such a key does not run."
      payload:
        type: "object"
        required:
          - "type"
          - "release_runs"
        properties:
          type:
            type: "string"
            const: "RELEASE_RUNS"
          release_runs:
            type: "object"
            required:
              - "name"
              - "keys"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              keys:
                type: "array"
                items:
                  type: "string"
                  minLength: 1
                  maxLength: 512
                minItems: 1
                maxItems: 200
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.RELEASE_RUNS.reply:
      name: "RELEASE_RUNS reply"
      summary: "Answers RELEASE_RUNS."
      payload:
        type: "object"
        properties:
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_SECRETS:
      name: "GET_SECRETS"
      summary: "The secrets, without their values."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_SECRETS"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workCall.GET_SECRETS.reply:
      name: "GET_SECRETS reply"
      summary: "Answers GET_SECRETS."
      payload:
        type: "object"
        required:
          - "type"
          - "get_secrets"
        properties:
          type:
            type: "string"
            const: "GET_SECRETS"
          get_secrets:
            type: "object"
            required:
              - "secrets"
            properties:
              secrets:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Secret"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.SET_SECRET:
      name: "SET_SECRET"
      summary: "Stores a secret. Services whose instances have another value begin a rolling update."
      payload:
        type: "object"
        required:
          - "type"
          - "set_secret"
        properties:
          type:
            type: "string"
            const: "SET_SECRET"
          set_secret:
            type: "object"
            required:
              - "name"
              - "value"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              value:
                type: "string"
                contentEncoding: "base64"
              plan:
                type: "boolean"
              author:
                type: "string"
                minLength: 1
                maxLength: 128
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.SET_SECRET.reply:
      name: "SET_SECRET reply"
      summary: "Answers SET_SECRET."
      payload:
        type: "object"
        required:
          - "type"
          - "set_secret"
        properties:
          type:
            type: "string"
            const: "SET_SECRET"
          set_secret:
            type: "object"
            required:
              - "name"
              - "change"
              - "updates"
            properties:
              name:
                type: "string"
              change:
                enum:
                  - "create"
                  - "change"
                  - "none"
              updates:
                type: "array"
                items:
                  type: "string"
              warnings:
                type: "array"
                items:
                  type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.REMOVE_SECRET:
      name: "REMOVE_SECRET"
      summary: "Removes a secret. CONFLICT while a service or job uses it."
      payload:
        type: "object"
        required:
          - "type"
          - "remove_secret"
        properties:
          type:
            type: "string"
            const: "REMOVE_SECRET"
          remove_secret:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
          request_id:
            type: "string"
            minLength: 1
            maxLength: 64
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.REMOVE_SECRET.reply:
      name: "REMOVE_SECRET reply"
      summary: "Answers REMOVE_SECRET."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "REMOVE_SECRET"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.LEASE_LOGIN:
      name: "LEASE_LOGIN"
      summary: "A login that reaches the actors of a service's role, for those who may start its tasks; or with `framework`, the login that a task of the caller could have. It ends 30 seconds after the last call."
      payload:
        type: "object"
        required:
          - "type"
          - "lease_login"
        properties:
          type:
            type: "string"
            const: "LEASE_LOGIN"
          lease_login:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
                minLength: 1
                maxLength: 320
              framework:
                type: "object"
                properties:
                  user:
                    type: "string"
                    minLength: 1
                    maxLength: 256
                  login:
                    type: "array"
                    items:
                      enum:
                        - "actors"
                        - "framework"
                        - "reservations"
                        - "jobs"
                    maxItems: 4
              renew:
                type: "boolean"
              purpose:
                type: "string"
                maxLength: 500
          unix_user:
            type: "string"
            description: "Who makes the call, for the audit log of a cluster without logins."
    workCall.LEASE_LOGIN.reply:
      name: "LEASE_LOGIN reply"
      summary: "Answers LEASE_LOGIN."
      payload:
        type: "object"
        required:
          - "type"
          - "lease_login"
        properties:
          type:
            type: "string"
            const: "LEASE_LOGIN"
          lease_login:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
              credentials:
                type: "string"
              variables:
                type: "object"
                patternProperties:
                  ^[\s\S]*$:
                    type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_QUEUE:
      name: "GET_QUEUE"
      summary: "The waiting work in its order, and why it waits."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_QUEUE"
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workCall.GET_QUEUE.reply:
      name: "GET_QUEUE reply"
      summary: "Answers GET_QUEUE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_queue"
        properties:
          type:
            type: "string"
            const: "GET_QUEUE"
          get_queue:
            type: "object"
            required:
              - "queue"
            properties:
              queue:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.QueueEntry"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workCall.GET_SCHEDULER:
      name: "GET_SCHEDULER"
      summary: "The leading scheduler. Schedulers ask each other, because a cluster can have only one."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_SCHEDULER"
          get_scheduler:
            type: "object"
            properties:
              asker:
                $ref: "#/components/schemas/Work.Scheduler"
              request_id:
                type: "string"
                maxLength: 64
    workCall.GET_SCHEDULER.reply:
      name: "GET_SCHEDULER reply"
      summary: "Answers GET_SCHEDULER."
      payload:
        type: "object"
        required:
          - "type"
          - "get_scheduler"
        properties:
          type:
            type: "string"
            const: "GET_SCHEDULER"
          get_scheduler:
            type: "object"
            required:
              - "scheduler"
              - "framework_ids"
            properties:
              scheduler:
                $ref: "#/components/schemas/Work.Scheduler"
              framework_ids:
                type: "array"
                items:
                  type: "string"
              progress:
                type: "number"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workEvent.ROUTE_CHANGED:
      name: "ROUTE_CHANGED"
      summary: "The route of a service has changed."
      payload:
        type: "object"
        required:
          - "type"
          - "route_changed"
        properties:
          type:
            type: "string"
            const: "ROUTE_CHANGED"
          route_changed:
            type: "object"
            required:
              - "route"
            properties:
              route:
                $ref: "#/components/schemas/Work.Route"
    workEvent.ROUTE_REMOVED:
      name: "ROUTE_REMOVED"
      summary: "The route of a service was removed."
      payload:
        type: "object"
        required:
          - "type"
          - "route_removed"
        properties:
          type:
            type: "string"
            const: "ROUTE_REMOVED"
          route_removed:
            type: "object"
            required:
              - "service"
              - "revision"
            properties:
              service:
                type: "string"
              revision:
                type: "number"
    workEvent.SERVICE_SCALED:
      name: "SERVICE_SCALED"
      summary: "The demand has changed the count of a service."
      payload:
        type: "object"
        required:
          - "type"
          - "service_scaled"
        properties:
          type:
            type: "string"
            const: "SERVICE_SCALED"
          service_scaled:
            type: "object"
            required:
              - "service"
              - "from"
              - "to"
            properties:
              service:
                type: "string"
              from:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              to:
                type: "integer"
                minimum: 0
                maximum: 4294967295
    workEvent.SCALING_FAILED:
      name: "SCALING_FAILED"
      summary: "The command `demand` or `retire` of a service has begun to fail, so its count stays."
      payload:
        type: "object"
        required:
          - "type"
          - "scaling_failed"
        properties:
          type:
            type: "string"
            const: "SCALING_FAILED"
          scaling_failed:
            type: "object"
            required:
              - "service"
              - "reason"
            properties:
              service:
                type: "string"
              reason:
                type: "string"
    workEvent.SCALING_RESUMED:
      name: "SCALING_RESUMED"
      summary: "Those commands work again."
      payload:
        type: "object"
        required:
          - "type"
          - "scaling_resumed"
        properties:
          type:
            type: "string"
            const: "SCALING_RESUMED"
          scaling_resumed:
            type: "object"
            required:
              - "service"
            properties:
              service:
                type: "string"
    workRoutes.GET_ROUTES:
      name: "GET_ROUTES"
      summary: "The routes of all services, for proxies."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_ROUTES"
          addresses:
            type: "array"
            items:
              type: "string"
            maxItems: 32
          for_proxy:
            type: "boolean"
          proxy:
            type: "object"
            required:
              - "node"
              - "unserved"
            properties:
              node:
                type: "string"
                minLength: 1
                maxLength: 320
              unserved:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.UnservedPort"
                maxItems: 200
              shared_ports:
                type: "array"
                items:
                  type: "integer"
                  minimum: 0
                  maximum: 4294967295
                maxItems: 2
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workRoutes.GET_ROUTES.reply:
      name: "GET_ROUTES reply"
      summary: "Answers GET_ROUTES."
      payload:
        type: "object"
        required:
          - "type"
          - "get_routes"
        properties:
          type:
            type: "string"
            const: "GET_ROUTES"
          get_routes:
            type: "object"
            required:
              - "routes"
              - "proxies"
            properties:
              routes:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.Route"
              shadowed:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.ShadowedRoute"
              unserved:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.UnservedPort"
              proxies:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              framework_id:
                type: "string"
          next_page_token:
            type: "string"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workRoutes.GET_CERTIFICATE:
      name: "GET_CERTIFICATE"
      summary: "The chain and key of a certificate that a route names, encrypted for the proxy that asks."
      payload:
        type: "object"
        required:
          - "type"
          - "get_certificate"
        properties:
          type:
            type: "string"
            const: "GET_CERTIFICATE"
          get_certificate:
            type: "object"
            required:
              - "sha256"
              - "public_key"
            properties:
              sha256:
                type: "string"
              public_key:
                type: "string"
                contentEncoding: "base64"
    workRoutes.GET_CERTIFICATE.reply:
      name: "GET_CERTIFICATE reply"
      summary: "Answers GET_CERTIFICATE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_certificate"
        properties:
          type:
            type: "string"
            const: "GET_CERTIFICATE"
          get_certificate:
            type: "object"
            required:
              - "public_key"
              - "data"
            properties:
              public_key:
                type: "string"
                contentEncoding: "base64"
              data:
                type: "string"
                contentEncoding: "base64"
          repeatable:
            type: "boolean"
            description: "A change with a request_id may be sent again, and takes effect once."
          default_role:
            type: "string"
            description: "In lists, the role whose names have no prefix."
          login_role:
            type: "string"
            description: "In lists for the login of a team, the role in which it uses names without a prefix."
    workLogins.GET_TASK_LOGINS:
      name: "GET_TASK_LOGINS"
      summary: "The logins that the broker of a server must accept. It is answered when they change, or after a few seconds."
      payload:
        type: "object"
        required:
          - "type"
          - "get_task_logins"
        properties:
          type:
            type: "string"
            const: "GET_TASK_LOGINS"
          get_task_logins:
            type: "object"
            required:
              - "server"
              - "issuer"
              - "certificate"
            properties:
              server:
                type: "string"
              issuer:
                type: "string"
                pattern: "^A[A-Z2-7]{55}$"
              certificate:
                type: "string"
              loaded:
                type: "object"
                required:
                  - "leader"
                  - "number"
                properties:
                  leader:
                    type: "string"
                  number:
                    type: "integer"
                    minimum: 0
                    maximum: 4294967295
              leased:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "key"
                    - "issuer"
                    - "role"
                    - "actors"
                  properties:
                    key:
                      type: "string"
                      pattern: "^A[A-Z2-7]{55}$"
                    issuer:
                      type: "string"
                      pattern: "^A[A-Z2-7]{55}$"
                    role:
                      type: "string"
                    actors:
                      type: "boolean"
                    jobs:
                      type: "boolean"
                    framework:
                      type: "string"
                    lease:
                      type: "string"
    workLogins.GET_TASK_LOGINS.reply:
      name: "GET_TASK_LOGINS reply"
      summary: "Answers GET_TASK_LOGINS."
      payload:
        type: "object"
        required:
          - "revision"
        properties:
          revision:
            type: "object"
            required:
              - "leader"
              - "number"
            properties:
              leader:
                type: "string"
              number:
                type: "integer"
                minimum: 0
                maximum: 4294967295
          logins:
            type: "array"
            items:
              type: "object"
              required:
                - "key"
                - "issuer"
                - "role"
                - "actors"
              properties:
                key:
                  type: "string"
                  pattern: "^A[A-Z2-7]{55}$"
                issuer:
                  type: "string"
                  pattern: "^A[A-Z2-7]{55}$"
                role:
                  type: "string"
                actors:
                  type: "boolean"
                jobs:
                  type: "boolean"
                framework:
                  type: "string"
                lease:
                  type: "string"
    workFile.GET_SENT_FILE:
      name: "GET_SENT_FILE"
      summary: "A chunk of a sent file, counted from 0, for a task that runs on resources of `role`."
      payload:
        type: "object"
        required:
          - "type"
          - "get_sent_file"
        properties:
          type:
            type: "string"
            const: "GET_SENT_FILE"
          get_sent_file:
            type: "object"
            required:
              - "role"
              - "sha256"
              - "chunk"
            properties:
              role:
                type: "string"
              sha256:
                type: "string"
                pattern: "^[0-9a-f]{64}$"
              chunk:
                type: "integer"
                minimum: 0
                maximum: 4294967295
    workFile.GET_SENT_FILE.reply:
      name: "GET_SENT_FILE reply"
      summary: "Answers GET_SENT_FILE."
      payload:
        type: "object"
        required:
          - "type"
          - "get_sent_file"
        properties:
          type:
            type: "string"
            const: "GET_SENT_FILE"
          get_sent_file:
            type: "object"
            required:
              - "size"
              - "data"
            properties:
              size:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              data:
                type: "string"
                contentEncoding: "base64"
    workNames.GET_NAMES:
      name: "GET_NAMES"
      summary: "The names of all services and instances."
      payload:
        type: "object"
        required:
          - "type"
        properties:
          type:
            type: "string"
            const: "GET_NAMES"
          bucket_digests:
            type: "array"
            items:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            maxItems: 1024
          page_size:
            type: "integer"
            minimum: 1
            maximum: 9007199254740991
          page_token:
            type: "string"
    workNames.GET_NAMES.reply:
      name: "GET_NAMES reply"
      summary: "Answers GET_NAMES."
      payload:
        type: "object"
        required:
          - "type"
          - "get_names"
        properties:
          type:
            type: "string"
            const: "GET_NAMES"
          get_names:
            type: "object"
            required:
              - "revision"
              - "default_roles"
              - "entries"
            properties:
              revision:
                type: "string"
              default_roles:
                type: "array"
                items:
                  type: "string"
              entries:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.NameEntry"
          buckets:
            type: "array"
            items:
              type: "integer"
              minimum: 0
              maximum: 4294967295
          next_page_token:
            type: "string"
    workNames.REPORT_REFUSALS:
      name: "REPORT_REFUSALS"
      summary: "An agent tells which connections its host has refused lately, and which addresses it has. It expects no answer, and repeats this every 30 s."
      payload:
        type: "object"
        required:
          - "type"
          - "report_refusals"
        properties:
          type:
            type: "string"
            const: "REPORT_REFUSALS"
          report_refusals:
            type: "object"
            required:
              - "refusals"
            properties:
              host_addresses:
                type: "array"
                items:
                  type: "string"
                  maxLength: 45
                maxItems: 64
              refusals:
                type: "array"
                items:
                  type: "object"
                  required:
                    - "service"
                    - "from"
                    - "age_seconds"
                  properties:
                    service:
                      type: "string"
                    from:
                      type: "string"
                      maxLength: 256
                    age_seconds:
                      type: "number"
                maxItems: 1000
    namesEvent.NAMES_CHANGED:
      name: "NAMES_CHANGED"
      summary: "The difference between two revisions of the names. An empty one is sent every few seconds, to reveal a loss."
      payload:
        type: "object"
        required:
          - "type"
          - "names_changed"
        properties:
          type:
            type: "string"
            const: "NAMES_CHANGED"
          names_changed:
            type: "object"
            required:
              - "from"
              - "to"
              - "changed"
              - "removed"
            properties:
              from:
                type: "string"
              to:
                type: "string"
              changed:
                type: "array"
                items:
                  $ref: "#/components/schemas/Work.NameEntry"
              removed:
                type: "array"
                items:
                  type: "string"
    clusterEvent.TASK_ADDED:
      name: "TASK_ADDED"
      summary: "A task was accepted, or its agent reported it."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "task_added"
        properties:
          type:
            type: "string"
            const: "TASK_ADDED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          task_added:
            type: "object"
            required:
              - "task"
            properties:
              task:
                $ref: "#/components/schemas/Task"
    clusterEvent.TASK_UPDATED:
      name: "TASK_UPDATED"
      summary: "The state of a task, a check or its health changed."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "task_updated"
        properties:
          type:
            type: "string"
            const: "TASK_UPDATED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          task_updated:
            type: "object"
            required:
              - "framework_id"
              - "status"
              - "state"
            properties:
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
              status:
                $ref: "#/components/schemas/TaskStatus"
              state:
                $ref: "#/components/schemas/TaskState"
    clusterEvent.AGENT_ADDED:
      name: "AGENT_ADDED"
      summary: "An agent registered. Follows the events of its tasks."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "agent_added"
        properties:
          type:
            type: "string"
            const: "AGENT_ADDED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          agent_added:
            type: "object"
            required:
              - "agent"
            properties:
              agent:
                $ref: "#/components/schemas/GetAgents.Agent"
    clusterEvent.AGENT_REMOVED:
      name: "AGENT_REMOVED"
      summary: "An agent was removed."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "agent_removed"
        properties:
          type:
            type: "string"
            const: "AGENT_REMOVED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          agent_removed:
            type: "object"
            required:
              - "agent_id"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
    clusterEvent.AGENT_GONE:
      name: "AGENT_GONE"
      summary: "An operator marked an agent as gone."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "agent_gone"
        properties:
          type:
            type: "string"
            const: "AGENT_GONE"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          agent_gone:
            type: "object"
            required:
              - "agent_id"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
    clusterEvent.AGENT_DRAINING:
      name: "AGENT_DRAINING"
      summary: "An agent started or finished draining."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "agent_draining"
        properties:
          type:
            type: "string"
            const: "AGENT_DRAINING"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          agent_draining:
            type: "object"
            required:
              - "agent_id"
              - "drain_info"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              drain_info:
                $ref: "#/components/schemas/DrainInfo"
    clusterEvent.AGENT_UPDATED:
      name: "AGENT_UPDATED"
      summary: "An agent was deactivated or reactivated."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "agent_updated"
        properties:
          type:
            type: "string"
            const: "AGENT_UPDATED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          agent_updated:
            type: "object"
            required:
              - "agent"
            properties:
              agent:
                $ref: "#/components/schemas/GetAgents.Agent"
    clusterEvent.AGENT_UNREACHABLE:
      name: "AGENT_UNREACHABLE"
      summary: "An agent no longer answers."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "agent_unreachable"
        properties:
          type:
            type: "string"
            const: "AGENT_UNREACHABLE"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          agent_unreachable:
            type: "object"
            required:
              - "agent_id"
              - "unreachable_time"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
              unreachable_time:
                $ref: "#/components/schemas/TimeInfo"
    clusterEvent.AGENT_DISCONNECTED:
      name: "AGENT_DISCONNECTED"
      summary: "An agent disconnected, and has some time to return."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "agent_disconnected"
        properties:
          type:
            type: "string"
            const: "AGENT_DISCONNECTED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          agent_disconnected:
            type: "object"
            required:
              - "agent_id"
            properties:
              agent_id:
                $ref: "#/components/schemas/AgentID"
    clusterEvent.AGENT_REREGISTERED:
      name: "AGENT_REREGISTERED"
      summary: "A disconnected agent has returned."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "agent_reregistered"
        properties:
          type:
            type: "string"
            const: "AGENT_REREGISTERED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          agent_reregistered:
            type: "object"
            required:
              - "agent_info"
            properties:
              agent_info:
                $ref: "#/components/schemas/AgentInfo"
    clusterEvent.FRAMEWORK_ADDED:
      name: "FRAMEWORK_ADDED"
      summary: "A framework subscribed, or an agent reported it."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "framework_added"
        properties:
          type:
            type: "string"
            const: "FRAMEWORK_ADDED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          framework_added:
            type: "object"
            required:
              - "framework"
            properties:
              framework:
                $ref: "#/components/schemas/GetFrameworks.Framework"
    clusterEvent.FRAMEWORK_UPDATED:
      name: "FRAMEWORK_UPDATED"
      summary: "A framework subscribed again or changed."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "framework_updated"
        properties:
          type:
            type: "string"
            const: "FRAMEWORK_UPDATED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          framework_updated:
            type: "object"
            required:
              - "framework"
            properties:
              framework:
                $ref: "#/components/schemas/GetFrameworks.Framework"
    clusterEvent.FRAMEWORK_DISCONNECTED:
      name: "FRAMEWORK_DISCONNECTED"
      summary: "A framework disconnected, and its failover time-out started."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "framework_disconnected"
        properties:
          type:
            type: "string"
            const: "FRAMEWORK_DISCONNECTED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          framework_disconnected:
            type: "object"
            required:
              - "framework_id"
            properties:
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
    clusterEvent.FRAMEWORK_REMOVED:
      name: "FRAMEWORK_REMOVED"
      summary: "A framework ended."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "framework_removed"
        properties:
          type:
            type: "string"
            const: "FRAMEWORK_REMOVED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          framework_removed:
            type: "object"
            required:
              - "framework_info"
            properties:
              framework_info:
                $ref: "#/components/schemas/FrameworkInfo"
    clusterEvent.PREEMPTION_STARTED:
      name: "PREEMPTION_STARTED"
      summary: "A framework was asked to give resources back. Otherwise these tasks are killed at the deadline."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "preemption_started"
        properties:
          type:
            type: "string"
            const: "PREEMPTION_STARTED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          preemption_started:
            type: "object"
            required:
              - "framework_id"
              - "agent_id"
              - "role"
              - "task_ids"
              - "deadline"
            properties:
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
              agent_id:
                $ref: "#/components/schemas/AgentID"
              role:
                type: "string"
              task_ids:
                type: "array"
                items:
                  $ref: "#/components/schemas/TaskID"
              deadline:
                $ref: "#/components/schemas/TimeInfo"
    clusterEvent.PREEMPTION_ENDED:
      name: "PREEMPTION_ENDED"
      summary: "A preemption is over."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "preemption_ended"
        properties:
          type:
            type: "string"
            const: "PREEMPTION_ENDED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          preemption_ended:
            type: "object"
            required:
              - "framework_id"
              - "agent_id"
              - "role"
              - "task_ids"
              - "outcome"
            properties:
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
              agent_id:
                $ref: "#/components/schemas/AgentID"
              role:
                type: "string"
              task_ids:
                type: "array"
                items:
                  $ref: "#/components/schemas/TaskID"
              outcome:
                enum:
                  - "KILLED"
                  - "RELEASED"
                  - "WITHDRAWN"
    clusterEvent.LEADER_ELECTED:
      name: "LEADER_ELECTED"
      summary: "A master leads. Repeated after events may have been lost."
      payload:
        type: "object"
        required:
          - "type"
          - "epoch"
          - "sequence"
          - "timestamp"
          - "leader_elected"
        properties:
          type:
            type: "string"
            const: "LEADER_ELECTED"
          epoch:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          sequence:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          timestamp:
            type: "number"
          leader_elected:
            type: "object"
            required:
              - "master_info"
            properties:
              master_info:
                $ref: "#/components/schemas/MasterInfo"
  schemas:
    Accepted:
      type: "object"
      properties: {}
      description: "The call was accepted. Events report its results."
    Address:
      type: "object"
      required:
        - "port"
      properties:
        hostname:
          type: "string"
        ip:
          type: "string"
        port:
          type: "integer"
          minimum: -2147483648
          maximum: 2147483647
    Agent.GetExecutors:
      type: "object"
      required:
        - "executors"
        - "completed_executors"
      properties:
        executors:
          type: "array"
          items:
            type: "object"
            required:
              - "executor_info"
            properties:
              executor_info:
                $ref: "#/components/schemas/ExecutorInfo"
        completed_executors:
          type: "array"
          items:
            type: "object"
            required:
              - "executor_info"
            properties:
              executor_info:
                $ref: "#/components/schemas/ExecutorInfo"
    Agent.GetFrameworks:
      type: "object"
      required:
        - "frameworks"
        - "completed_frameworks"
      properties:
        frameworks:
          type: "array"
          items:
            type: "object"
            required:
              - "framework_info"
            properties:
              framework_info:
                $ref: "#/components/schemas/FrameworkInfo"
        completed_frameworks:
          type: "array"
          items:
            type: "object"
            required:
              - "framework_info"
            properties:
              framework_info:
                $ref: "#/components/schemas/FrameworkInfo"
    Agent.GetTasks:
      type: "object"
      required:
        - "pending_tasks"
        - "queued_tasks"
        - "launched_tasks"
        - "terminated_tasks"
        - "completed_tasks"
      properties:
        pending_tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/Task"
        queued_tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/Task"
        launched_tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/Task"
        terminated_tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/Task"
        completed_tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/Task"
    AgentCapabilityType:
      enum:
        - "UNKNOWN"
        - "MULTI_ROLE"
        - "HIERARCHICAL_ROLE"
        - "RESERVATION_REFINEMENT"
        - "RESOURCE_PROVIDER"
        - "RESIZE_VOLUME"
        - "AGENT_OPERATION_FEEDBACK"
        - "AGENT_DRAINING"
        - "TASK_RESOURCE_LIMITS"
    AgentID:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
          description: "Chosen by the master."
      description: "The id of an agent."
    AgentInfo:
      type: "object"
      required:
        - "hostname"
      properties:
        hostname:
          type: "string"
        port:
          type: "integer"
          minimum: 0
          maximum: 65535
          default: 5051
        ip:
          type: "string"
        source_ip:
          type: "string"
        resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
        attributes:
          type: "array"
          items:
            $ref: "#/components/schemas/Attribute"
        id:
          $ref: "#/components/schemas/AgentID"
        domain:
          $ref: "#/components/schemas/DomainInfo"
        features:
          type: "array"
          items:
            type: "object"
            required:
              - "name"
            properties:
              name:
                type: "string"
              missing:
                type: "string"
              switched_off:
                type: "boolean"
    AgentInfo.Capability:
      type: "object"
      properties:
        type:
          $ref: "#/components/schemas/AgentCapabilityType"
    Attribute:
      type: "object"
      required:
        - "name"
        - "type"
      properties:
        name:
          type: "string"
        type:
          $ref: "#/components/schemas/ValueType"
        scalar:
          $ref: "#/components/schemas/Value.Scalar"
        ranges:
          $ref: "#/components/schemas/Value.Ranges"
        set:
          $ref: "#/components/schemas/Value.Set"
        text:
          $ref: "#/components/schemas/Value.Text"
    AttributeConstraint:
      type: "object"
      required:
        - "selector"
        - "predicate"
      properties:
        selector:
          type: "object"
          properties:
            pseudoattribute_type:
              enum:
                - "UNKNOWN"
                - "HOSTNAME"
                - "REGION"
                - "ZONE"
            attribute_name:
              type: "string"
        predicate:
          type: "object"
          properties:
            exists:
              type: "object"
              properties: {}
            not_exists:
              type: "object"
              properties: {}
            text_equals:
              type: "object"
              required:
                - "value"
              properties:
                value:
                  type: "string"
            text_not_equals:
              type: "object"
              required:
                - "value"
              properties:
                value:
                  type: "string"
            text_matches:
              type: "object"
              required:
                - "regex"
              properties:
                regex:
                  type: "string"
            text_not_matches:
              type: "object"
              required:
                - "regex"
              properties:
                regex:
                  type: "string"
    AuditRecord:
      type: "object"
      required:
        - "time_ms"
        - "id"
        - "call"
        - "of"
      properties:
        time_ms:
          type: "number"
          minimum: 0
          maximum: 140737488355328
        id:
          type: "string"
          maxLength: 500
        node:
          type: "string"
        call:
          type: "string"
        by:
          type: "string"
        unix_user:
          type: "string"
        client:
          type: "string"
        of:
          type: "string"
        task:
          type: "string"
        users:
          type: "string"
        command:
          type: "string"
        details:
          type: "string"
        refused:
          type: "string"
    CapabilityInfo:
      type: "object"
      properties:
        capabilities:
          type: "array"
          items:
            $ref: "#/components/schemas/LinuxCapability"
    CheckInfo:
      type: "object"
      properties:
        type:
          $ref: "#/components/schemas/CheckType"
        command:
          type: "object"
          required:
            - "command"
          properties:
            command:
              $ref: "#/components/schemas/CommandInfo"
        http:
          type: "object"
          required:
            - "port"
          properties:
            port:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            path:
              type: "string"
        tcp:
          type: "object"
          required:
            - "port"
          properties:
            port:
              type: "integer"
              minimum: 0
              maximum: 4294967295
        delay_seconds:
          type: "number"
          default: 15
        interval_seconds:
          type: "number"
          default: 10
        timeout_seconds:
          type: "number"
          default: 20
    CheckStatusInfo:
      type: "object"
      properties:
        type:
          $ref: "#/components/schemas/CheckType"
        command:
          type: "object"
          properties:
            exit_code:
              type: "integer"
              minimum: -2147483648
              maximum: 2147483647
        http:
          type: "object"
          properties:
            status_code:
              type: "integer"
              minimum: 0
              maximum: 4294967295
        tcp:
          type: "object"
          properties:
            succeeded:
              type: "boolean"
    CheckType:
      enum:
        - "UNKNOWN"
        - "COMMAND"
        - "HTTP"
        - "TCP"
    CommandInfo:
      type: "object"
      properties:
        uris:
          type: "array"
          items:
            $ref: "#/components/schemas/CommandInfo.URI"
          description: "Files to fetch into the sandbox before it starts."
        environment:
          $ref: "#/components/schemas/Environment"
        shell:
          type: "boolean"
          default: true
          description: "If true, value goes to /bin/sh -c. If false, value is the program."
        value:
          type: "string"
          description: "The command line, or the program."
        arguments:
          type: "array"
          items:
            type: "string"
          description: "Without a shell, the whole argv, including the name of the program."
        user:
          type: "string"
          description: "Absent, the user of the framework."
      description: "A command. Its texts must be UTF-8."
    CommandInfo.URI:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
        executable:
          type: "boolean"
        extract:
          type: "boolean"
          default: true
        cache:
          type: "boolean"
        revalidate:
          type: "boolean"
        output_file:
          type: "string"
    CompactOffers:
      type: "object"
      required:
        - "sequence"
        - "id_prefix"
        - "first"
        - "agents"
        - "allocations"
      properties:
        sequence:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
          description: "Counts these events from 1 in each subscription. Ignore one that you have had, and subscribe again if one is missing."
        id_prefix:
          type: "string"
          description: "The id of the offer at index i is this, followed by first + i in decimal."
        first:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
          description: "The number in the id of the first offer."
        agents:
          type: "array"
          items:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          description: "For each offer, the number of its agent."
        allocations:
          type: "array"
          items:
            type: "integer"
            minimum: 0
            maximum: 9007199254740991
          description: "For each offer, the number of its allocation."
        changes:
          type: "array"
          items:
            type: "object"
            required:
              - "index"
            properties:
              index:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
                description: "The position of the offer in agents and allocations."
              agent:
                type: "object"
                required:
                  - "agent_id"
                  - "hostname"
                properties:
                  agent_id:
                    $ref: "#/components/schemas/AgentID"
                  hostname:
                    type: "string"
                  url:
                    $ref: "#/components/schemas/URL"
                  domain:
                    $ref: "#/components/schemas/DomainInfo"
                  attributes:
                    type: "array"
                    items:
                      $ref: "#/components/schemas/Attribute"
                  lent:
                    type: "boolean"
                  missing_features:
                    type: "array"
                    items:
                      type: "string"
                  declared_features:
                    type: "array"
                    items:
                      type: "string"
                  executor_ids:
                    type: "array"
                    items:
                      $ref: "#/components/schemas/ExecutorID"
                  unavailability:
                    $ref: "#/components/schemas/Unavailability"
                description: "The fields of an Offer that describe its agent. It replaces the whole earlier part."
              allocation:
                type: "object"
                properties:
                  resources:
                    type: "array"
                    items:
                      $ref: "#/components/schemas/Resource"
                  allocation_info:
                    $ref: "#/components/schemas/Resource.AllocationInfo"
                description: "The other fields of an Offer, without its ids. It replaces the whole earlier part."
          description: "Parts to store before the offer at their index is read. Sorted by index."
      description: "Offers whose agents and allocations are sent once, and named by numbers from then on."
    Container.Ended:
      type: "object"
      properties:
        exit_status:
          type: "integer"
          minimum: -2147483648
          maximum: 2147483647
        state:
          $ref: "#/components/schemas/TaskState"
        reason:
          $ref: "#/components/schemas/TaskStatusReason"
        limitation:
          type: "object"
          properties:
            resources:
              type: "array"
              items:
                $ref: "#/components/schemas/Resource"
        message:
          type: "string"
        running:
          type: "boolean"
    Container.Launched:
      type: "object"
      properties:
        already_launched:
          type: "boolean"
        starting:
          type: "boolean"
    ContainerID:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
        parent:
          $ref: "#/components/schemas/ContainerID"
    ContainerInfo:
      type: "object"
      required:
        - "type"
      properties:
        type:
          enum:
            - "DOCKER"
            - "MESOS"
        volumes:
          type: "array"
          items:
            $ref: "#/components/schemas/Volume"
        hostname:
          type: "string"
        names:
          $ref: "#/components/schemas/ContainerInfo.Names"
        network_policy:
          $ref: "#/components/schemas/ContainerInfo.NetworkPolicy"
        docker:
          $ref: "#/components/schemas/ContainerInfo.DockerInfo"
        mesos:
          type: "object"
          properties:
            image:
              $ref: "#/components/schemas/Image"
        network_infos:
          type: "array"
          items:
            $ref: "#/components/schemas/NetworkInfo"
        linux_info:
          $ref: "#/components/schemas/LinuxInfo"
        rlimit_info:
          $ref: "#/components/schemas/RLimitInfo"
        tty_info:
          $ref: "#/components/schemas/TTYInfo"
        stdin:
          type: "boolean"
        image_user:
          type: "boolean"
        stop_signal:
          type: "string"
        workdir:
          type: "string"
        replace_cmd:
          type: "boolean"
        output_max:
          type: "number"
          minimum: 0
    ContainerInfo.DockerInfo:
      type: "object"
      required:
        - "image"
      properties:
        image:
          type: "string"
        network:
          enum:
            - "HOST"
            - "BRIDGE"
            - "NONE"
            - "USER"
          default: "HOST"
        port_mappings:
          type: "array"
          items:
            $ref: "#/components/schemas/NetworkInfo.PortMapping"
        privileged:
          type: "boolean"
          default: false
        parameters:
          type: "array"
          items:
            $ref: "#/components/schemas/Parameter"
        force_pull_image:
          type: "boolean"
        volume_driver:
          type: "string"
    ContainerInfo.Names:
      type: "object"
      properties:
        all_ports:
          type: "object"
          required:
            - "task_id"
          properties:
            task_id:
              type: "string"
            service:
              type: "string"
            job:
              type: "string"
              pattern: "^[\\w.-]{1,254}$"
        domainname:
          type: "string"
          pattern: "^[\\w.-]{1,254}$"
        extra_hosts:
          type: "array"
          items:
            type: "object"
            required:
              - "name"
              - "address"
            properties:
              name:
                type: "string"
                pattern: "^[\\w.-]{1,254}$"
              address:
                type: "string"
                pattern: "^(?:[\\da-fA-F.:]{2,45}|host-gateway)$"
        dns:
          type: "array"
          items:
            type: "string"
            pattern: "^(?:[\\da-fA-F.:]{2,45}|host-gateway)$"
        dns_search:
          type: "array"
          items:
            type: "string"
            pattern: "^[\\w.-]{1,254}$"
    ContainerInfo.NetworkPolicy:
      type: "object"
      properties:
        project:
          type: "object"
          properties:
            networks:
              type: "array"
              items:
                type: "string"
            own_networks:
              type: "array"
              items:
                type: "string"
            internal:
              type: "boolean"
        open:
          type: "boolean"
        reachable_from:
          type: "array"
          items:
            type: "string"
        service:
          type: "string"
        ports:
          type: "array"
          items:
            $ref: "#/components/schemas/NetworkPolicy.Port"
    ContainerStatus:
      type: "object"
      properties:
        container_id:
          $ref: "#/components/schemas/ContainerID"
        network_infos:
          type: "array"
          items:
            $ref: "#/components/schemas/NetworkInfo"
        cgroup_info:
          type: "object"
          properties:
            net_cls:
              type: "object"
              properties:
                classid:
                  type: "integer"
                  minimum: 0
                  maximum: 4294967295
        executor_pid:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        images:
          type: "array"
          items:
            $ref: "#/components/schemas/Image.Digest"
    Credential:
      type: "object"
      required:
        - "principal"
      properties:
        principal:
          type: "string"
        secret:
          type: "string"
    DiscoveryInfo:
      type: "object"
      required:
        - "visibility"
      properties:
        visibility:
          enum:
            - "FRAMEWORK"
            - "CLUSTER"
            - "EXTERNAL"
        name:
          type: "string"
        environment:
          type: "string"
        location:
          type: "string"
        version:
          type: "string"
        ports:
          type: "object"
          properties:
            ports:
              type: "array"
              items:
                $ref: "#/components/schemas/Port"
        labels:
          $ref: "#/components/schemas/Labels"
    DiskSourceType:
      enum:
        - "UNKNOWN"
        - "PATH"
        - "MOUNT"
        - "BLOCK"
        - "RAW"
    DomainInfo:
      type: "object"
      properties:
        fault_domain:
          type: "object"
          required:
            - "region"
            - "zone"
          properties:
            region:
              type: "object"
              required:
                - "name"
              properties:
                name:
                  type: "string"
            zone:
              type: "object"
              required:
                - "name"
              properties:
                name:
                  type: "string"
    DrainConfig:
      type: "object"
      properties:
        max_grace_period:
          $ref: "#/components/schemas/DurationInfo"
        mark_gone:
          type: "boolean"
          default: false
    DrainInfo:
      type: "object"
      required:
        - "state"
        - "config"
      properties:
        state:
          enum:
            - "UNKNOWN"
            - "DRAINING"
            - "DRAINED"
        config:
          $ref: "#/components/schemas/DrainConfig"
    DroppedCall:
      type: "object"
      required:
        - "partial"
        - "code"
        - "message"
        - "count"
        - "time"
      properties:
        call:
          type: "string"
          description: "The type of the call. Absent if the master could not read it."
        partial:
          type: "boolean"
          description: "True if the master has carried out the rest of the call."
        code:
          type: "string"
          description: "An error code, such as INVALID_MESSAGE."
        field:
          type: "string"
          description: "The path of the field at fault."
        message:
          type: "string"
          description: "For people. It says what was expected, and the type and size that came, but quotes no value."
        count:
          type: "integer"
          minimum: 1
          description: "How often this has happened."
        time:
          $ref: "#/components/schemas/TimeInfo"
          description: "When it last happened."
      description: "A call that the master has dropped, or a part of one that it has ignored."
    DurationInfo:
      type: "object"
      required:
        - "nanoseconds"
      properties:
        nanoseconds:
          type: "integer"
          minimum: -9223372036854776000
          maximum: 9223372036854776000
          description: "It needs 64 bits."
      description: "A length of time."
    Environment:
      type: "object"
      properties:
        variables:
          type: "array"
          items:
            $ref: "#/components/schemas/Environment.Variable"
    Environment.Variable:
      type: "object"
      required:
        - "name"
      properties:
        name:
          type: "string"
        type:
          enum:
            - "UNKNOWN"
            - "VALUE"
            - "SECRET"
          default: "VALUE"
        value:
          type: "string"
        secret:
          $ref: "#/components/schemas/Secret"
    ExecutorID:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
          description: "At most 255 bytes, without control characters, / or \\. It must not be empty, \".\" or \"..\"."
      description: "The id of an executor, which its framework chooses."
    ExecutorInfo:
      type: "object"
      required:
        - "executor_id"
      properties:
        type:
          enum:
            - "UNKNOWN"
            - "DEFAULT"
            - "CUSTOM"
          description: "DEFAULT is the agent's own executor for LAUNCH_GROUP, and has no command."
        executor_id:
          $ref: "#/components/schemas/ExecutorID"
        framework_id:
          $ref: "#/components/schemas/FrameworkID"
        command:
          $ref: "#/components/schemas/CommandInfo"
        container:
          $ref: "#/components/schemas/ContainerInfo"
        resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
          description: "What the executor itself needs, besides its tasks."
        name:
          type: "string"
          description: "For people."
        source:
          type: "string"
          description: "Deprecated."
        data:
          type: "string"
          contentEncoding: "base64"
          description: "Any bytes, for the executor."
        discovery:
          $ref: "#/components/schemas/DiscoveryInfo"
        shutdown_grace_period:
          $ref: "#/components/schemas/DurationInfo"
        labels:
          $ref: "#/components/schemas/Labels"
        reuse:
          type: "boolean"
          description: "Meseta only, in LAUNCH. If an executor with this id runs on the agent, the task goes to it, and only `command.user` must be the same. If none runs and the command is missing, the task is dropped."
      description: "The program that runs tasks on an agent."
    FileInfo:
      type: "object"
      required:
        - "path"
      properties:
        path:
          type: "string"
        nlink:
          type: "integer"
          minimum: -2147483648
          maximum: 2147483647
        size:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        mtime:
          $ref: "#/components/schemas/TimeInfo"
        ctime:
          $ref: "#/components/schemas/TimeInfo"
        mode:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        uid:
          type: "string"
        gid:
          type: "string"
    Filters:
      type: "object"
      properties:
        refuse_seconds:
          type: "number"
          default: 5
          x-saturates-at: 1.7976931348623157e+308
          description: "With 0 they may come back at once. A negative number means the default, and the maximum is a year."
      description: "How long unused resources are not offered again."
    Flag:
      type: "object"
      required:
        - "name"
      properties:
        name:
          type: "string"
        value:
          type: "string"
    FrameworkCapabilityType:
      enum:
        - "UNKNOWN"
        - "REVOCABLE_RESOURCES"
        - "TASK_KILLING_STATE"
        - "GPU_RESOURCES"
        - "SHARED_RESOURCES"
        - "PARTITION_AWARE"
        - "MULTI_ROLE"
        - "RESERVATION_REFINEMENT"
        - "REGION_AWARE"
    FrameworkID:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
          description: "At most 255 bytes, without white space, control characters or any of . * > % / \\. It must not be \"new\"."
      description: "The id of a framework."
    FrameworkInfo:
      type: "object"
      required:
        - "user"
        - "name"
      properties:
        user:
          type: "string"
          description: "The Unix user of its tasks, unless a command names another. It cannot change."
        name:
          type: "string"
          description: "For people."
        id:
          $ref: "#/components/schemas/FrameworkID"
          description: "Any instance that subscribes with this id takes over."
        failover_timeout:
          type: "number"
          default: 0
          description: "For how many seconds its tasks keep running while it is disconnected."
        checkpoint:
          type: "boolean"
          default: false
          description: "Whether its tasks survive a restart of their agent. It cannot be turned off again."
        role:
          type: "string"
          default: "*"
          description: "Its role. Only without the capability MULTI_ROLE."
        roles:
          type: "array"
          items:
            type: "string"
          description: "Its roles. Only with the capability MULTI_ROLE."
        hostname:
          type: "string"
          description: "Where its scheduler runs, for people."
        principal:
          type: "string"
          description: "Who it acts as. With a login, the master fills it in. It cannot change."
        webui_url:
          type: "string"
          description: "A page to which the web UI links."
        capabilities:
          type: "array"
          items:
            type: "object"
            properties:
              type:
                $ref: "#/components/schemas/FrameworkCapabilityType"
          description: "What it understands. PARTITION_AWARE gives precise task states instead of TASK_LOST."
        labels:
          $ref: "#/components/schemas/Labels"
        offer_filters:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/OfferFilters"
          description: "For each role, the least that an offer must contain."
      description: "The description of a framework."
    GetAgents.Agent:
      type: "object"
      required:
        - "agent_info"
        - "active"
        - "version"
      properties:
        agent_info:
          $ref: "#/components/schemas/AgentInfo"
        active:
          type: "boolean"
        deactivated:
          type: "boolean"
        version:
          type: "string"
        pid:
          type: "string"
        registered_time:
          $ref: "#/components/schemas/TimeInfo"
        reregistered_time:
          $ref: "#/components/schemas/TimeInfo"
        total_resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
        allocated_resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
        offered_resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
        capabilities:
          type: "array"
          items:
            $ref: "#/components/schemas/AgentInfo.Capability"
        drain_info:
          $ref: "#/components/schemas/DrainInfo"
        estimated_drain_start_time:
          $ref: "#/components/schemas/TimeInfo"
    GetContainers.Container:
      type: "object"
      required:
        - "container_id"
      properties:
        framework_id:
          $ref: "#/components/schemas/FrameworkID"
        executor_id:
          $ref: "#/components/schemas/ExecutorID"
        executor_name:
          type: "string"
        container_id:
          $ref: "#/components/schemas/ContainerID"
        container_status:
          $ref: "#/components/schemas/ContainerStatus"
        resource_statistics:
          $ref: "#/components/schemas/ResourceStatistics"
    GetExecutors.Executor:
      type: "object"
      required:
        - "executor_info"
        - "agent_id"
      properties:
        executor_info:
          $ref: "#/components/schemas/ExecutorInfo"
        agent_id:
          $ref: "#/components/schemas/AgentID"
    GetFrameworks.Framework:
      type: "object"
      required:
        - "framework_info"
        - "active"
        - "connected"
        - "recovered"
      properties:
        framework_info:
          $ref: "#/components/schemas/FrameworkInfo"
        active:
          type: "boolean"
        connected:
          type: "boolean"
        recovered:
          type: "boolean"
        registered_time:
          $ref: "#/components/schemas/TimeInfo"
        reregistered_time:
          $ref: "#/components/schemas/TimeInfo"
        unregistered_time:
          $ref: "#/components/schemas/TimeInfo"
        offers:
          type: "array"
          items:
            $ref: "#/components/schemas/Offer"
        inverse_offers:
          type: "array"
          items:
            $ref: "#/components/schemas/InverseOffer"
        allocated_resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
        offered_resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
        offer_constraints:
          $ref: "#/components/schemas/OfferConstraints"
        held_offers:
          type: "object"
          required:
            - "count"
            - "seconds"
          properties:
            count:
              type: "integer"
            seconds:
              type: "number"
            blocking:
              type: "integer"
        lending:
          type: "object"
          required:
            - "offers_lent"
            - "offers_taken"
            - "taken"
          properties:
            offers_lent:
              type: "integer"
            offers_taken:
              type: "integer"
            taken:
              type: "array"
              items:
                type: "object"
                required:
                  - "agent_id"
                  - "hostname"
                  - "role"
                  - "resources"
                  - "time"
                properties:
                  agent_id:
                    $ref: "#/components/schemas/AgentID"
                  hostname:
                    type: "string"
                  role:
                    type: "string"
                  resources:
                    type: "array"
                    items:
                      $ref: "#/components/schemas/Resource"
                  time:
                    $ref: "#/components/schemas/TimeInfo"
                  by:
                    type: "object"
                    required:
                      - "framework_id"
                      - "name"
                    properties:
                      framework_id:
                        $ref: "#/components/schemas/FrameworkID"
                      name:
                        type: "string"
        failed_operations:
          type: "array"
          items:
            type: "object"
            required:
              - "type"
              - "message"
              - "time"
            properties:
              type:
                $ref: "#/components/schemas/OperationType"
              message:
                type: "string"
              time:
                $ref: "#/components/schemas/TimeInfo"
        dropped_calls:
          type: "object"
          required:
            - "count"
            - "latest"
          properties:
            count:
              type: "integer"
            latest:
              type: "array"
              items:
                $ref: "#/components/schemas/DroppedCall"
    GetOfferGrants.Grant:
      type: "object"
      required:
        - "role"
        - "timeout_ms"
        - "applies_to"
      properties:
        role:
          type: "string"
        framework:
          type: "string"
          minLength: 1
        principal:
          type: "string"
          minLength: 1
        timeout_ms:
          type: "number"
          exclusiveMinimum: 0
        applies_to:
          type: "array"
          items:
            type: "object"
            required:
              - "framework_id"
              - "name"
              - "role"
            properties:
              framework_id:
                $ref: "#/components/schemas/FrameworkID"
              name:
                type: "string"
              role:
                type: "string"
    HealthCheck:
      type: "object"
      properties:
        delay_seconds:
          type: "number"
          default: 15
        interval_seconds:
          type: "number"
          default: 10
        timeout_seconds:
          type: "number"
          default: 20
        consecutive_failures:
          type: "integer"
          minimum: 0
          maximum: 4294967295
          default: 3
        grace_period_seconds:
          type: "number"
          default: 10
        start_interval_seconds:
          type: "number"
          minimum: 0
        needs_ready_file:
          type: "boolean"
        type:
          $ref: "#/components/schemas/CheckType"
        command:
          $ref: "#/components/schemas/CommandInfo"
        http:
          type: "object"
          required:
            - "port"
          properties:
            protocol:
              $ref: "#/components/schemas/NetworkProtocol"
            scheme:
              type: "string"
            port:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            path:
              type: "string"
            statuses:
              type: "array"
              items:
                type: "integer"
                minimum: 0
                maximum: 4294967295
        tcp:
          type: "object"
          required:
            - "port"
          properties:
            protocol:
              $ref: "#/components/schemas/NetworkProtocol"
            port:
              type: "integer"
              minimum: 0
              maximum: 4294967295
    Image:
      type: "object"
      required:
        - "type"
      properties:
        type:
          enum:
            - "APPC"
            - "DOCKER"
        appc:
          type: "object"
          required:
            - "name"
          properties:
            name:
              type: "string"
            id:
              type: "string"
            labels:
              $ref: "#/components/schemas/Labels"
        docker:
          type: "object"
          required:
            - "name"
          properties:
            name:
              type: "string"
            credential:
              $ref: "#/components/schemas/Credential"
            config:
              $ref: "#/components/schemas/Secret"
        cached:
          type: "boolean"
        digest:
          type: "string"
          pattern: "^(sha256|sha512|content):[0-9a-f]{64,128}$"
        pull_policy:
          enum:
            - "never"
            - "newer"
        retention:
          type: "object"
          required:
            - "holder"
            - "former"
          properties:
            holder:
              type: "string"
            former:
              type: "array"
              items:
                $ref: "#/components/schemas/Image.Digest"
              maxItems: 1000
    Image.Digest:
      type: "object"
      required:
        - "name"
        - "digest"
      properties:
        name:
          type: "string"
        digest:
          type: "string"
          pattern: "^(sha256|sha512|content):[0-9a-f]{64,128}$"
    Images.Pruned:
      type: "object"
      required:
        - "freed_bytes"
      properties:
        freed_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        freed_sandbox_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
    InverseOffer:
      type: "object"
      required:
        - "id"
        - "framework_id"
        - "unavailability"
      properties:
        id:
          $ref: "#/components/schemas/OfferID"
        url:
          $ref: "#/components/schemas/URL"
        framework_id:
          $ref: "#/components/schemas/FrameworkID"
        agent_id:
          $ref: "#/components/schemas/AgentID"
        unavailability:
          $ref: "#/components/schemas/Unavailability"
        resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
          description: "Absent, the whole agent."
        preemption:
          type: "object"
          required:
            - "role"
            - "task_ids"
          properties:
            role:
              type: "string"
              description: "The role that waits."
            task_ids:
              type: "array"
              items:
                $ref: "#/components/schemas/TaskID"
              description: "The tasks that are killed, unless as much has become free on the agent by then."
          description: "Present if tasks are killed at unavailability.start, whatever the answer."
      description: "A request to give back an agent before its maintenance, or resources for which a role waits."
    KillPolicy:
      type: "object"
      properties:
        grace_period:
          $ref: "#/components/schemas/DurationInfo"
          description: "The default is 3 s."
        drain_delay:
          $ref: "#/components/schemas/DurationInfo"
          description: "How long the task goes on when its agent drains, so that its framework can replace it first."
        drain_last:
          type: "boolean"
          description: "When its agent drains, the task goes on until those without this field have ended."
      description: "A kill sends SIGTERM, and SIGKILL after the grace period."
    Label:
      type: "object"
      required:
        - "key"
      properties:
        key:
          type: "string"
          description: "Keys may repeat."
        value:
          type: "string"
          description: "Absent is not the same as empty."
    Labels:
      type: "object"
      properties:
        labels:
          type: "array"
          items:
            $ref: "#/components/schemas/Label"
    LinuxCapability:
      enum:
        - "UNKNOWN"
        - "CHOWN"
        - "DAC_OVERRIDE"
        - "DAC_READ_SEARCH"
        - "FOWNER"
        - "FSETID"
        - "KILL"
        - "SETGID"
        - "SETUID"
        - "SETPCAP"
        - "LINUX_IMMUTABLE"
        - "NET_BIND_SERVICE"
        - "NET_BROADCAST"
        - "NET_ADMIN"
        - "NET_RAW"
        - "IPC_LOCK"
        - "IPC_OWNER"
        - "SYS_MODULE"
        - "SYS_RAWIO"
        - "SYS_CHROOT"
        - "SYS_PTRACE"
        - "SYS_PACCT"
        - "SYS_ADMIN"
        - "SYS_BOOT"
        - "SYS_NICE"
        - "SYS_RESOURCE"
        - "SYS_TIME"
        - "SYS_TTY_CONFIG"
        - "MKNOD"
        - "LEASE"
        - "AUDIT_WRITE"
        - "AUDIT_CONTROL"
        - "SETFCAP"
        - "MAC_OVERRIDE"
        - "MAC_ADMIN"
        - "SYSLOG"
        - "WAKE_ALARM"
        - "BLOCK_SUSPEND"
        - "AUDIT_READ"
        - "PERFMON"
        - "BPF"
        - "CHECKPOINT_RESTORE"
    LinuxInfo:
      type: "object"
      properties:
        capability_info:
          $ref: "#/components/schemas/CapabilityInfo"
        bounding_capabilities:
          $ref: "#/components/schemas/CapabilityInfo"
        effective_capabilities:
          $ref: "#/components/schemas/CapabilityInfo"
        added_capabilities:
          $ref: "#/components/schemas/CapabilityInfo"
        share_pid_namespace:
          type: "boolean"
        seccomp:
          type: "object"
          properties:
            profile_name:
              type: "string"
            unconfined:
              type: "boolean"
            default:
              type: "boolean"
            profile:
              type: "string"
        ipc_mode:
          enum:
            - "UNKNOWN"
            - "PRIVATE"
            - "SHARE_PARENT"
        shm_size:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        share_cgroups:
          type: "boolean"
          default: true
        no_new_privileges:
          type: "boolean"
        tmpfs:
          type: "array"
          items:
            type: "object"
            required:
              - "path"
            properties:
              path:
                type: "string"
              options:
                type: "array"
                items:
                  type: "string"
        read_only:
          type: "boolean"
        sysctls:
          type: "array"
          items:
            $ref: "#/components/schemas/Parameter"
        devices:
          type: "array"
          items:
            type: "object"
            required:
              - "host_path"
            properties:
              host_path:
                type: "string"
              container_path:
                type: "string"
              permissions:
                type: "string"
        group_add:
          type: "array"
          items:
            type: "string"
        init_process:
          type: "boolean"
        privileged:
          type: "boolean"
    MachineID:
      type: "object"
      properties:
        hostname:
          type: "string"
        ip:
          type: "string"
    Master.GetAgents:
      type: "object"
      required:
        - "agents"
        - "recovered_agents"
      properties:
        agents:
          type: "array"
          items:
            $ref: "#/components/schemas/GetAgents.Agent"
        recovered_agents:
          type: "array"
          items:
            $ref: "#/components/schemas/AgentInfo"
    Master.GetExecutors:
      type: "object"
      required:
        - "executors"
      properties:
        executors:
          type: "array"
          items:
            $ref: "#/components/schemas/GetExecutors.Executor"
    Master.GetFrameworks:
      type: "object"
      required:
        - "frameworks"
        - "completed_frameworks"
      properties:
        frameworks:
          type: "array"
          items:
            $ref: "#/components/schemas/GetFrameworks.Framework"
        completed_frameworks:
          type: "array"
          items:
            $ref: "#/components/schemas/GetFrameworks.Framework"
    Master.GetState:
      type: "object"
      required:
        - "get_tasks"
        - "get_executors"
        - "get_frameworks"
        - "get_agents"
      properties:
        get_tasks:
          $ref: "#/components/schemas/Master.GetTasks"
        get_executors:
          $ref: "#/components/schemas/Master.GetExecutors"
        get_frameworks:
          $ref: "#/components/schemas/Master.GetFrameworks"
        get_agents:
          $ref: "#/components/schemas/Master.GetAgents"
    Master.GetTasks:
      type: "object"
      required:
        - "tasks"
        - "unreachable_tasks"
        - "completed_tasks"
      properties:
        tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/Task"
        unreachable_tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/Task"
        completed_tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/Task"
    MasterCapabilityType:
      enum:
        - "UNKNOWN"
        - "AGENT_UPDATE"
        - "AGENT_DRAINING"
        - "QUOTA_V2"
    MasterInfo:
      type: "object"
      required:
        - "id"
        - "ip"
        - "port"
      properties:
        id:
          type: "string"
        ip:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        port:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        pid:
          type: "string"
        hostname:
          type: "string"
        version:
          type: "string"
        address:
          $ref: "#/components/schemas/Address"
        domain:
          $ref: "#/components/schemas/DomainInfo"
        capabilities:
          type: "array"
          items:
            type: "object"
            properties:
              type:
                $ref: "#/components/schemas/MasterCapabilityType"
    Metric:
      type: "object"
      required:
        - "name"
      properties:
        name:
          type: "string"
        value:
          type: "number"
    MountPropagation:
      type: "object"
      properties:
        mode:
          enum:
            - "UNKNOWN"
            - "HOST_TO_CONTAINER"
            - "BIDIRECTIONAL"
    NetworkInfo:
      type: "object"
      properties:
        ip_addresses:
          type: "array"
          items:
            type: "object"
            properties:
              protocol:
                $ref: "#/components/schemas/NetworkProtocol"
              ip_address:
                type: "string"
        name:
          type: "string"
        groups:
          type: "array"
          items:
            type: "string"
        labels:
          $ref: "#/components/schemas/Labels"
        port_mappings:
          type: "array"
          items:
            $ref: "#/components/schemas/NetworkInfo.PortMapping"
        private_ports:
          type: "array"
          items:
            type: "object"
            required:
              - "host_port"
              - "protocol"
            properties:
              host_port:
                type: "integer"
                minimum: 1
                maximum: 65535
              protocol:
                enum:
                  - "tcp"
                  - "udp"
    NetworkInfo.PortMapping:
      type: "object"
      required:
        - "host_port"
        - "container_port"
      properties:
        host_port:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        container_port:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        protocol:
          type: "string"
    NetworkPolicy:
      type: "object"
      properties:
        project:
          type: "object"
          properties:
            networks:
              type: "array"
              items:
                type: "string"
            own_networks:
              type: "array"
              items:
                type: "string"
            internal:
              type: "boolean"
        open:
          type: "boolean"
        reachable_from:
          type: "array"
          items:
            type: "string"
    NetworkPolicy.Port:
      type: "object"
      required:
        - "protocol"
        - "host_port"
      properties:
        protocol:
          enum:
            - "tcp"
            - "udp"
        host_port:
          type: "integer"
          minimum: 1
          maximum: 65535
        container_port:
          type: "integer"
          minimum: 1
          maximum: 65535
        published:
          type: "boolean"
    NetworkProtocol:
      enum:
        - "IPv4"
        - "IPv6"
      default: "IPv4"
    NominatedRoom:
      type: "object"
      required:
        - "tasks"
        - "resources"
        - "missing"
      properties:
        tasks:
          type: "integer"
        resources:
          type: "object"
          additionalProperties:
            type: "number"
        missing:
          type: "object"
          additionalProperties:
            type: "number"
    Offer:
      type: "object"
      required:
        - "id"
        - "framework_id"
        - "agent_id"
        - "hostname"
      properties:
        id:
          $ref: "#/components/schemas/OfferID"
        framework_id:
          $ref: "#/components/schemas/FrameworkID"
        agent_id:
          $ref: "#/components/schemas/AgentID"
          description: "Each task on this offer repeats it."
        hostname:
          type: "string"
          description: "The host of the agent."
        url:
          $ref: "#/components/schemas/URL"
        domain:
          $ref: "#/components/schemas/DomainInfo"
        resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
          description: "A name may occur several times, for example reserved and unreserved."
        attributes:
          type: "array"
          items:
            $ref: "#/components/schemas/Attribute"
          description: "The operator's description of the agent."
        lent:
          type: "boolean"
          description: "Only in GET_OFFERS. Other frameworks may be offered these resources too."
        missing_features:
          type: "array"
          items:
            type: "string"
          description: "The optional features that the agent lacks."
        declared_features:
          type: "array"
          items:
            type: "string"
          description: "The features that an agent has only if they are listed here."
        executor_ids:
          type: "array"
          items:
            $ref: "#/components/schemas/ExecutorID"
          description: "The framework's executors on the agent."
        unavailability:
          $ref: "#/components/schemas/Unavailability"
        allocation_info:
          $ref: "#/components/schemas/Resource.AllocationInfo"
          description: "Only for frameworks with MULTI_ROLE."
      description: "Resources of one agent, for one role of one framework."
    Offer.Operation:
      type: "object"
      properties:
        type:
          $ref: "#/components/schemas/OperationType"
          description: "Its payload is the field of the same name in lower case. Without a known type, the operation has no effect."
        id:
          $ref: "#/components/schemas/OperationID"
          description: "Asks for UPDATE_OPERATION_STATUS events. Launches must not have one."
        launch:
          type: "object"
          properties:
            task_infos:
              type: "array"
              items:
                $ref: "#/components/schemas/TaskInfo"
        launch_group:
          type: "object"
          required:
            - "executor"
            - "task_group"
          properties:
            executor:
              $ref: "#/components/schemas/ExecutorInfo"
            task_group:
              $ref: "#/components/schemas/TaskGroupInfo"
        reserve:
          type: "object"
          properties:
            source:
              type: "array"
              items:
                $ref: "#/components/schemas/Resource"
            resources:
              type: "array"
              items:
                $ref: "#/components/schemas/Resource"
              description: "As they shall be, with their new reservation."
        unreserve:
          type: "object"
          properties:
            resources:
              type: "array"
              items:
                $ref: "#/components/schemas/Resource"
        create:
          type: "object"
          properties:
            volumes:
              type: "array"
              items:
                $ref: "#/components/schemas/Resource"
              description: "Reserved disk, with disk.persistence and disk.volume."
        destroy:
          type: "object"
          properties:
            volumes:
              type: "array"
              items:
                $ref: "#/components/schemas/Resource"
        grow_volume:
          type: "object"
          required:
            - "volume"
            - "addition"
          properties:
            volume:
              $ref: "#/components/schemas/Resource"
            addition:
              $ref: "#/components/schemas/Resource"
        shrink_volume:
          type: "object"
          required:
            - "volume"
            - "subtract"
          properties:
            volume:
              $ref: "#/components/schemas/Resource"
            subtract:
              $ref: "#/components/schemas/Value.Scalar"
        create_disk:
          type: "object"
          required:
            - "source"
            - "target_type"
          properties:
            source:
              $ref: "#/components/schemas/Resource"
            target_type:
              $ref: "#/components/schemas/DiskSourceType"
            target_profile:
              type: "string"
              description: "As in Mesos."
        destroy_disk:
          type: "object"
          required:
            - "source"
          properties:
            source:
              $ref: "#/components/schemas/Resource"
      description: "One use of accepted offers."
    OfferConstraints:
      type: "object"
      properties:
        role_constraints:
          type: "object"
          additionalProperties:
            type: "object"
            properties:
              groups:
                type: "array"
                items:
                  type: "object"
                  properties:
                    attribute_constraints:
                      type: "array"
                      items:
                        $ref: "#/components/schemas/AttributeConstraint"
    OfferExplanation:
      type: "object"
      required:
        - "agent_id"
        - "hostname"
        - "role"
        - "reason"
        - "message"
      properties:
        agent_id:
          $ref: "#/components/schemas/AgentID"
        hostname:
          type: "string"
        role:
          type: "string"
        reason:
          enum:
            - "HELD"
            - "OFFERABLE"
            - "NOT_NEXT"
            - "NOTHING_FREE"
            - "FRAMEWORK_INACTIVE"
            - "SUPPRESSED"
            - "RECOVERING"
            - "AGENT_INACTIVE"
            - "NOT_WHITELISTED"
            - "CAPABILITY"
            - "CONSTRAINT"
            - "RESERVED"
            - "QUOTA_LIMIT"
            - "HEADROOM"
            - "BELOW_MINIMUM"
            - "NOT_REQUESTED"
            - "REFUSED"
            - "PREEMPTING"
            - "PREEMPTED"
            - "CLAIMED"
        message:
          type: "string"
        until:
          $ref: "#/components/schemas/TimeInfo"
        offer_ids:
          type: "array"
          items:
            $ref: "#/components/schemas/OfferID"
        nomination:
          $ref: "#/components/schemas/NominatedRoom"
    OfferFilters:
      type: "object"
      properties:
        min_allocatable_resources:
          type: "object"
          properties:
            quantities:
              type: "array"
              items:
                type: "object"
                properties:
                  quantities:
                    type: "object"
                    additionalProperties:
                      $ref: "#/components/schemas/Value.Scalar"
    OfferID:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
          description: "Chosen by the master."
      description: "The id of an offer or an inverse offer, valid for one answer."
    Operation:
      type: "object"
      required:
        - "info"
        - "latest_status"
        - "uuid"
      properties:
        framework_id:
          $ref: "#/components/schemas/FrameworkID"
        agent_id:
          $ref: "#/components/schemas/AgentID"
        info:
          $ref: "#/components/schemas/Offer.Operation"
        latest_status:
          $ref: "#/components/schemas/OperationStatus"
        statuses:
          type: "array"
          items:
            $ref: "#/components/schemas/OperationStatus"
        uuid:
          $ref: "#/components/schemas/UUID"
    OperationID:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
          description: "At most 1,024 bytes."
      description: "The id of an operation, which its framework chooses."
    OperationState:
      enum:
        - "OPERATION_UNSUPPORTED"
        - "OPERATION_PENDING"
        - "OPERATION_FINISHED"
        - "OPERATION_FAILED"
        - "OPERATION_ERROR"
        - "OPERATION_DROPPED"
        - "OPERATION_UNREACHABLE"
        - "OPERATION_GONE_BY_OPERATOR"
        - "OPERATION_RECOVERING"
        - "OPERATION_UNKNOWN"
    OperationStatus:
      type: "object"
      required:
        - "state"
      properties:
        operation_id:
          $ref: "#/components/schemas/OperationID"
        state:
          $ref: "#/components/schemas/OperationState"
        message:
          type: "string"
          description: "For people."
        converted_resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
          description: "What the operation has made."
        uuid:
          $ref: "#/components/schemas/UUID"
          description: "If it is present, send ACKNOWLEDGE_OPERATION_STATUS with its value."
        agent_id:
          $ref: "#/components/schemas/AgentID"
        resource_provider_id:
          $ref: "#/components/schemas/ResourceProviderID"
      description: "The state of an operation with an id."
    OperationType:
      enum:
        - "UNKNOWN"
        - "LAUNCH"
        - "LAUNCH_GROUP"
        - "RESERVE"
        - "UNRESERVE"
        - "CREATE"
        - "DESTROY"
        - "GROW_VOLUME"
        - "SHRINK_VOLUME"
        - "CREATE_DISK"
        - "DESTROY_DISK"
    Parameter:
      type: "object"
      required:
        - "key"
        - "value"
      properties:
        key:
          type: "string"
        value:
          type: "string"
    Parameters:
      type: "object"
      properties:
        parameter:
          type: "array"
          items:
            $ref: "#/components/schemas/Parameter"
    Policy:
      type: "object"
      required:
        - "teams"
        - "members"
      properties:
        teams:
          type: "array"
          items:
            $ref: "#/components/schemas/Team"
        members:
          type: "array"
          items:
            type: "object"
            required:
              - "name"
              - "teams"
            properties:
              name:
                type: "string"
              teams:
                type: "array"
                items:
                  type: "string"
              left_default:
                type: "string"
        acls:
          type: "object"
          required:
            - "document"
          properties:
            document:
              type: "object"
              properties: {}
              additionalProperties: true
            file_of:
              type: "string"
    Port:
      type: "object"
      required:
        - "number"
      properties:
        number:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        name:
          type: "string"
        protocol:
          type: "string"
        visibility:
          enum:
            - "FRAMEWORK"
            - "CLUSTER"
            - "EXTERNAL"
        labels:
          $ref: "#/components/schemas/Labels"
    RLimitInfo:
      type: "object"
      properties:
        rlimits:
          type: "array"
          items:
            type: "object"
            properties:
              type:
                enum:
                  - "UNKNOWN"
                  - "RLMT_AS"
                  - "RLMT_CORE"
                  - "RLMT_CPU"
                  - "RLMT_DATA"
                  - "RLMT_FSIZE"
                  - "RLMT_LOCKS"
                  - "RLMT_MEMLOCK"
                  - "RLMT_MSGQUEUE"
                  - "RLMT_NICE"
                  - "RLMT_NOFILE"
                  - "RLMT_NPROC"
                  - "RLMT_RSS"
                  - "RLMT_RTPRIO"
                  - "RLMT_RTTIME"
                  - "RLMT_SIGPENDING"
                  - "RLMT_STACK"
              hard:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
                x-saturates-at: 9007199254740991
              soft:
                type: "integer"
                minimum: 0
                maximum: 9007199254740991
                x-saturates-at: 9007199254740991
    Request:
      type: "object"
      properties:
        agent_id:
          $ref: "#/components/schemas/AgentID"
          description: "Only on this agent."
        resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
          description: "What one task needs. For any ports, give their number as a scalar."
        count:
          type: "integer"
          minimum: 1
          description: "The number of tasks. Absent, as many as fit."
        role:
          type: "string"
          description: "Absent, every role of the framework."
        attribute_constraints:
          type: "array"
          items:
            $ref: "#/components/schemas/AttributeConstraint"
          description: "Only agents that meet all of these."
        together:
          type: "boolean"
          description: "The tasks are useful only if all run at the same time."
        max_per_agent:
          type: "integer"
          minimum: 1
          description: "The master keeps room for at most this many tasks of a gang on one agent."
        priority:
          type: "integer"
          minimum: 0
          description: "The tasks may take room that is kept for the framework's requests with a lower one. The default is 0."
        never_preempts:
          type: "boolean"
          description: "The master may keep room for the tasks, but kills none for them."
        self_ordered:
          type: "boolean"
          description: "The framework keeps room for its large tasks against its own, so the master keeps it only while other frameworks overtake them."
        service:
          type: "boolean"
          description: "The tasks are instances of a service, which may take kept room. The master believes this only of the cluster's own scheduler."
      description: "Tasks of one kind that the framework wants to launch."
    RequestReply:
      type: "object"
      properties:
        unsatisfiable:
          type: "array"
          items:
            $ref: "#/components/schemas/UnsatisfiableRequest"
          description: "Requests that no current agent can satisfy. They stay in effect, because a suitable agent may join."
      description: "The answer to REQUEST."
    Resource:
      type: "object"
      required:
        - "name"
        - "type"
      properties:
        provider_id:
          $ref: "#/components/schemas/ResourceProviderID"
        name:
          type: "string"
          description: "Such as cpus, mem (in MB), disk (in MB), gpus or ports."
        type:
          $ref: "#/components/schemas/ValueType"
          description: "Says which of scalar, ranges and set is present."
        scalar:
          $ref: "#/components/schemas/Value.Scalar"
        ranges:
          $ref: "#/components/schemas/Value.Ranges"
        set:
          $ref: "#/components/schemas/Value.Set"
        role:
          type: "string"
          description: "For frameworks without RESERVATION_REFINEMENT, the role for which it is reserved, or \"*\"."
        allocation_info:
          $ref: "#/components/schemas/Resource.AllocationInfo"
        reservation:
          $ref: "#/components/schemas/Resource.ReservationInfo"
          description: "For the same frameworks, present if the reservation is dynamic."
        reservations:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource.ReservationInfo"
          description: "For frameworks with RESERVATION_REFINEMENT, the stack of reservations, bottom first."
        disk:
          $ref: "#/components/schemas/Resource.DiskInfo"
          description: "Describes a persistent volume, or the source of a disk."
        revocable:
          $ref: "#/components/schemas/Resource.RevocableInfo"
          description: "Present if the agent may take it back."
        shared:
          $ref: "#/components/schemas/Resource.SharedInfo"
          description: "Present if several tasks may use this volume at once."
      description: "An amount of one resource. To use a reserved one or a volume, copy it from the offer and change only the amount."
    Resource.AllocationInfo:
      type: "object"
      properties:
        role:
          type: "string"
          description: "The role to which the resources are offered."
    Resource.DiskInfo:
      type: "object"
      properties:
        persistence:
          $ref: "#/components/schemas/Resource.DiskInfo.Persistence"
        volume:
          $ref: "#/components/schemas/Volume"
        source:
          $ref: "#/components/schemas/Resource.DiskInfo.Source"
    Resource.DiskInfo.Persistence:
      type: "object"
      required:
        - "id"
      properties:
        id:
          type: "string"
        principal:
          type: "string"
    Resource.DiskInfo.Source:
      type: "object"
      required:
        - "type"
      properties:
        type:
          $ref: "#/components/schemas/DiskSourceType"
        path:
          type: "object"
          properties:
            root:
              type: "string"
        mount:
          type: "object"
          properties:
            root:
              type: "string"
        vendor:
          type: "string"
        id:
          type: "string"
        metadata:
          $ref: "#/components/schemas/Labels"
        profile:
          type: "string"
    Resource.ReservationInfo:
      type: "object"
      properties:
        type:
          enum:
            - "UNKNOWN"
            - "STATIC"
            - "DYNAMIC"
        role:
          type: "string"
        principal:
          type: "string"
        labels:
          $ref: "#/components/schemas/Labels"
    Resource.RevocableInfo:
      type: "object"
      properties: {}
    Resource.SharedInfo:
      type: "object"
      properties: {}
    ResourceProviderID:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
    ResourceStatistics:
      type: "object"
      required:
        - "timestamp"
      properties:
        timestamp:
          type: "number"
        processes:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        threads:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        cpus_user_time_secs:
          type: "number"
        cpus_system_time_secs:
          type: "number"
        cpus_limit:
          type: "number"
        cpus_soft_limit:
          type: "number"
        cpus_nr_periods:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        cpus_nr_throttled:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        cpus_throttled_time_secs:
          type: "number"
        mem_total_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        mem_limit_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        mem_soft_limit_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        mem_file_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        mem_anon_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        mem_cache_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        mem_rss_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        mem_mapped_file_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        mem_swap_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        disk_limit_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        disk_used_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        net_rx_packets:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        net_rx_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        net_rx_errors:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        net_rx_dropped:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        net_tx_packets:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        net_tx_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        net_tx_errors:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        net_tx_dropped:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
    Role:
      type: "object"
      required:
        - "name"
        - "weight"
      properties:
        name:
          type: "string"
        weight:
          type: "number"
        frameworks:
          type: "array"
          items:
            $ref: "#/components/schemas/FrameworkID"
        resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
        allocated:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/Value.Scalar"
        offered:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/Value.Scalar"
        reserved:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/Value.Scalar"
        consumed:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/Value.Scalar"
        quota:
          $ref: "#/components/schemas/quota.QuotaState"
    Secret:
      type: "object"
      properties:
        type:
          enum:
            - "UNKNOWN"
            - "REFERENCE"
            - "VALUE"
        reference:
          type: "object"
          required:
            - "name"
          properties:
            name:
              type: "string"
            key:
              type: "string"
        value:
          type: "object"
          required:
            - "data"
          properties:
            data:
              type: "string"
              contentEncoding: "base64"
    SubscribeReply:
      type: "object"
      required:
        - "framework_id"
        - "call_subject"
        - "event_subject"
      properties:
        type:
          type: "string"
          const: "SUBSCRIBED"
        subscribed:
          type: "object"
          required:
            - "framework_id"
          properties:
            framework_id:
              $ref: "#/components/schemas/FrameworkID"
            heartbeat_interval_seconds:
              type: "number"
              description: "How often the master sends HEARTBEAT. Subscribe again after three intervals without an event."
            master_info:
              $ref: "#/components/schemas/MasterInfo"
            preemption:
              enum:
                - "guarantees"
                - "shares"
              description: "What the master preempts tasks for. Absent if it does not."
            preemption_optional:
              type: "boolean"
              description: "The master obeys never_preempts in a request."
            nomination_timeout_ms:
              type: "number"
              description: "The longest that the master keeps room for a large task. Absent if that is a day."
          description: "As in the event SUBSCRIBED. Always present."
        framework_id:
          $ref: "#/components/schemas/FrameworkID"
        stream_id:
          type: "string"
          description: "Identifies this subscription. Put it into your calls, and ignore events that have another one. Always present."
        call_subject:
          type: "string"
          description: "The subject for all further calls."
        event_subject:
          type: "string"
          description: "The subject of the events. The master makes no offers until somebody listens there."
        epoch:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
          description: "The term of this master. Each new leader has a higher one."
      description: "The answer to SUBSCRIBE. The event SUBSCRIBED may arrive before it."
    TTYInfo:
      type: "object"
      properties:
        window_size:
          type: "object"
          required:
            - "rows"
            - "columns"
          properties:
            rows:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            columns:
              type: "integer"
              minimum: 0
              maximum: 4294967295
    Task:
      type: "object"
      required:
        - "name"
        - "task_id"
        - "framework_id"
        - "agent_id"
        - "state"
      properties:
        name:
          type: "string"
        task_id:
          $ref: "#/components/schemas/TaskID"
        framework_id:
          $ref: "#/components/schemas/FrameworkID"
        executor_id:
          $ref: "#/components/schemas/ExecutorID"
        agent_id:
          $ref: "#/components/schemas/AgentID"
        state:
          $ref: "#/components/schemas/TaskState"
        resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
        statuses:
          type: "array"
          items:
            $ref: "#/components/schemas/TaskStatus"
        status_update_state:
          $ref: "#/components/schemas/TaskState"
        status_update_uuid:
          type: "string"
          contentEncoding: "base64"
        labels:
          $ref: "#/components/schemas/Labels"
        discovery:
          $ref: "#/components/schemas/DiscoveryInfo"
        container:
          $ref: "#/components/schemas/ContainerInfo"
        health_check:
          $ref: "#/components/schemas/HealthCheck"
        kill_policy:
          $ref: "#/components/schemas/KillPolicy"
        user:
          type: "string"
        limits:
          type: "object"
          additionalProperties:
            type: "object"
            required:
              - "value"
            properties:
              value:
                anyOf:
                  - type: "number"
                  - type: "string"
                    const: "Infinity"
    TaskGroupInfo:
      type: "object"
      properties:
        tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/TaskInfo"
    TaskID:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
          description: "At most 255 bytes, without control characters, / or \\. It must not be empty, \".\" or \"..\"."
      description: "The id of a task, which its framework chooses."
    TaskInfo:
      type: "object"
      required:
        - "name"
        - "task_id"
        - "agent_id"
      properties:
        name:
          type: "string"
          description: "For people."
        task_id:
          $ref: "#/components/schemas/TaskID"
        agent_id:
          $ref: "#/components/schemas/AgentID"
          description: "That of the offer."
        resources:
          type: "array"
          items:
            $ref: "#/components/schemas/Resource"
          description: "A part of the offer."
        executor:
          $ref: "#/components/schemas/ExecutorInfo"
          description: "In LAUNCH, give either this or command."
        command:
          $ref: "#/components/schemas/CommandInfo"
          description: "What the task runs."
        container:
          $ref: "#/components/schemas/ContainerInfo"
          description: "Its image, volumes and network."
        health_check:
          $ref: "#/components/schemas/HealthCheck"
          description: "The task is killed if this keeps failing."
        check:
          $ref: "#/components/schemas/CheckInfo"
          description: "Its results are only reported, in check_status."
        kill_policy:
          $ref: "#/components/schemas/KillPolicy"
        data:
          type: "string"
          contentEncoding: "base64"
          description: "Any bytes, for a custom executor."
        labels:
          $ref: "#/components/schemas/Labels"
        discovery:
          $ref: "#/components/schemas/DiscoveryInfo"
        max_completion_time:
          $ref: "#/components/schemas/DurationInfo"
          description: "The task is killed after this long."
        time_warning:
          type: "object"
          required:
            - "signal"
            - "before"
          properties:
            signal:
              type: "string"
              description: "The name of the signal."
            before:
              $ref: "#/components/schemas/DurationInfo"
          description: "Sends a signal some time before max_completion_time is over."
        limits:
          type: "object"
          additionalProperties:
            type: "object"
            required:
              - "value"
            properties:
              value:
                anyOf:
                  - type: "number"
                  - type: "string"
                    const: "Infinity"
                description: "A number, or the text \"Infinity\"."
          description: "By the name of a resource, the most that the task may use beyond its resources."
        lifecycle:
          type: "object"
          required:
            - "type"
          properties:
            type:
              enum:
                - "INIT"
                - "SIDECAR"
              description: "INIT must finish before the next task starts. SIDECAR must run, and be healthy if it has a check."
            may_finish:
              type: "boolean"
              description: "The group goes on if this sidecar exits with 0."
            may_fail:
              type: "boolean"
              description: "The group also goes on if the program of this sidecar fails."
            after_main:
              type: "boolean"
              description: "It starts after the main task. The agent needs the feature after_main."
          description: "For all tasks of a group but the last, which is its main task. They then start in order and end in reverse."
      description: "A task to launch."
    TaskState:
      enum:
        - "TASK_STAGING"
        - "TASK_STARTING"
        - "TASK_RUNNING"
        - "TASK_KILLING"
        - "TASK_FINISHED"
        - "TASK_FAILED"
        - "TASK_KILLED"
        - "TASK_ERROR"
        - "TASK_LOST"
        - "TASK_DROPPED"
        - "TASK_UNREACHABLE"
        - "TASK_GONE"
        - "TASK_GONE_BY_OPERATOR"
        - "TASK_UNKNOWN"
    TaskStatus:
      type: "object"
      required:
        - "task_id"
        - "state"
      properties:
        task_id:
          $ref: "#/components/schemas/TaskID"
        state:
          $ref: "#/components/schemas/TaskState"
        message:
          type: "string"
          description: "For people."
        source:
          $ref: "#/components/schemas/TaskStatusSource"
          description: "Who has made this status."
        reason:
          $ref: "#/components/schemas/TaskStatusReason"
          description: "Why the state has changed, or why the status was sent."
        data:
          type: "string"
          contentEncoding: "base64"
          description: "Any bytes, from a custom executor."
        agent_id:
          $ref: "#/components/schemas/AgentID"
        executor_id:
          $ref: "#/components/schemas/ExecutorID"
        timestamp:
          type: "number"
          description: "Seconds since the Unix epoch."
        first_timestamp:
          type: "number"
          description: "In a list of statuses, the time of the first of several with this state."
        uuid:
          type: "string"
          contentEncoding: "base64"
          description: "16 bytes. If it is present, send ACKNOWLEDGE with it, or the task's next status never comes."
        healthy:
          type: "boolean"
          description: "The result of its health check, if it has one."
        check_status:
          $ref: "#/components/schemas/CheckStatusInfo"
        labels:
          $ref: "#/components/schemas/Labels"
          description: "The label exit_status has the exit code of a command, or 128 + n for signal n."
        container_status:
          $ref: "#/components/schemas/ContainerStatus"
          description: "Its network_infos have the address of the task."
        unreachable_time:
          $ref: "#/components/schemas/TimeInfo"
        limitation:
          type: "object"
          properties:
            resources:
              type: "array"
              items:
                $ref: "#/components/schemas/Resource"
          description: "The resources whose limit it has exceeded."
        usage:
          $ref: "#/components/schemas/TaskUsage"
          description: "What it has used. Only in the last status of a task whose command has run."
      description: "The state of a task. Expect duplicates."
    TaskStatusReason:
      enum:
        - "REASON_COMMAND_EXECUTOR_FAILED"
        - "REASON_CONTAINER_LAUNCH_FAILED"
        - "REASON_CONTAINER_LIMITATION"
        - "REASON_CONTAINER_LIMITATION_DISK"
        - "REASON_CONTAINER_LIMITATION_MEMORY"
        - "REASON_CONTAINER_PREEMPTED"
        - "REASON_CONTAINER_UPDATE_FAILED"
        - "REASON_MAX_COMPLETION_TIME_REACHED"
        - "REASON_EXECUTOR_REGISTRATION_TIMEOUT"
        - "REASON_EXECUTOR_REREGISTRATION_TIMEOUT"
        - "REASON_EXECUTOR_TERMINATED"
        - "REASON_EXECUTOR_UNREGISTERED"
        - "REASON_FRAMEWORK_REMOVED"
        - "REASON_GC_ERROR"
        - "REASON_INVALID_FRAMEWORKID"
        - "REASON_INVALID_OFFERS"
        - "REASON_IO_SWITCHBOARD_EXITED"
        - "REASON_MASTER_DISCONNECTED"
        - "REASON_RECONCILIATION"
        - "REASON_RESOURCES_UNKNOWN"
        - "REASON_AGENT_DISCONNECTED"
        - "REASON_AGENT_DRAINING"
        - "REASON_AGENT_REMOVED"
        - "REASON_AGENT_REMOVED_BY_OPERATOR"
        - "REASON_AGENT_REREGISTERED"
        - "REASON_AGENT_RESTARTED"
        - "REASON_AGENT_UNKNOWN"
        - "REASON_TASK_KILLED_DURING_LAUNCH"
        - "REASON_TASK_CHECK_STATUS_UPDATED"
        - "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED"
        - "REASON_TASK_GROUP_INVALID"
        - "REASON_TASK_GROUP_UNAUTHORIZED"
        - "REASON_TASK_INVALID"
        - "REASON_TASK_UNAUTHORIZED"
        - "REASON_TASK_UNKNOWN"
    TaskStatusSource:
      enum:
        - "SOURCE_MASTER"
        - "SOURCE_AGENT"
        - "SOURCE_EXECUTOR"
    TaskUsage:
      type: "object"
      properties:
        duration_secs:
          type: "number"
          minimum: 0
        cpu_secs:
          type: "number"
          minimum: 0
        mem_peak_bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        cpu_estimated:
          type: "boolean"
        mem_estimated:
          type: "boolean"
    Team:
      type: "object"
      required:
        - "name"
        - "user"
        - "own_user"
        - "users"
        - "new_privileges"
        - "capabilities"
        - "memory_limit"
        - "processes"
        - "hosts"
      properties:
        name:
          type: "string"
        user:
          type: "object"
          required:
            - "name"
            - "uid"
          properties:
            name:
              type: "string"
            uid:
              type: "integer"
              minimum: 1
        own_user:
          type: "boolean"
        member_users:
          type: "boolean"
        users:
          type: "array"
          items:
            type: "string"
            minLength: 1
        new_privileges:
          type: "boolean"
        capabilities:
          type: "array"
          items:
            type: "string"
            minLength: 1
        seccomp:
          type: "boolean"
        memory_limit:
          type: "boolean"
        shell_mem:
          type: "integer"
          minimum: 0
        processes:
          type: "integer"
          minimum: 0
          maximum: 4194304
        files_mib:
          type: "integer"
          minimum: 0
        job_ttl:
          type: "integer"
          minimum: 0
        hosts:
          type: "array"
          items:
            type: "string"
            minLength: 1
    TeamState:
      type: "object"
      required:
        - "name"
        - "members"
        - "members_in_acls"
      properties:
        name:
          type: "string"
        members:
          type: "array"
          items:
            type: "string"
        members_in_acls:
          type: "array"
          items:
            type: "string"
        settings:
          $ref: "#/components/schemas/Team"
    TimeInfo:
      type: "object"
      required:
        - "nanoseconds"
      properties:
        nanoseconds:
          type: "integer"
          minimum: -9223372036854776000
          maximum: 9223372036854776000
          description: "Since the Unix epoch. It needs 64 bits."
      description: "A point in time."
    URL:
      type: "object"
      required:
        - "scheme"
        - "address"
      properties:
        scheme:
          type: "string"
        address:
          $ref: "#/components/schemas/Address"
        path:
          type: "string"
        query:
          type: "array"
          items:
            $ref: "#/components/schemas/Parameter"
        fragment:
          type: "string"
    UUID:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
          contentEncoding: "base64"
          description: "16 bytes."
    Unavailability:
      type: "object"
      required:
        - "start"
      properties:
        start:
          $ref: "#/components/schemas/TimeInfo"
        duration:
          $ref: "#/components/schemas/DurationInfo"
          description: "Absent if it has no end."
      description: "Planned maintenance."
    UnsatisfiableRequest:
      type: "object"
      required:
        - "index"
        - "reason"
      properties:
        index:
          type: "integer"
          minimum: 0
          description: "The position of the request in the call, from 0."
        reason:
          type: "string"
          description: "For people."
    Value.Range:
      type: "object"
      required:
        - "begin"
        - "end"
      properties:
        begin:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
          description: "The first number."
        end:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
          description: "The last number, which is included."
    Value.Ranges:
      type: "object"
      properties:
        range:
          type: "array"
          items:
            $ref: "#/components/schemas/Value.Range"
    Value.Scalar:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "number"
          description: "Counted in thousandths. In MessagePack a whole number travels as an integer, so read both integers and floats."
    Value.Set:
      type: "object"
      properties:
        item:
          type: "array"
          items:
            type: "string"
    Value.Text:
      type: "object"
      required:
        - "value"
      properties:
        value:
          type: "string"
    ValueType:
      enum:
        - "SCALAR"
        - "RANGES"
        - "SET"
        - "TEXT"
    VersionInfo:
      type: "object"
      required:
        - "version"
      properties:
        version:
          type: "string"
        build_date:
          type: "string"
        build_time:
          type: "number"
        build_user:
          type: "string"
        git_sha:
          type: "string"
        git_branch:
          type: "string"
        git_tag:
          type: "string"
    Volume:
      type: "object"
      required:
        - "mode"
        - "container_path"
      properties:
        mode:
          enum:
            - "RW"
            - "RO"
        container_path:
          type: "string"
        host_path:
          type: "string"
        image:
          $ref: "#/components/schemas/Image"
        source:
          $ref: "#/components/schemas/Volume.Source"
    Volume.Source:
      type: "object"
      properties:
        type:
          enum:
            - "UNKNOWN"
            - "DOCKER_VOLUME"
            - "HOST_PATH"
            - "SANDBOX_PATH"
            - "SECRET"
            - "CSI_VOLUME"
        docker_volume:
          type: "object"
          required:
            - "name"
          properties:
            driver:
              type: "string"
            name:
              type: "string"
            driver_options:
              $ref: "#/components/schemas/Parameters"
        host_path:
          type: "object"
          required:
            - "path"
          properties:
            path:
              type: "string"
            mount_propagation:
              $ref: "#/components/schemas/MountPropagation"
        sandbox_path:
          type: "object"
          required:
            - "path"
          properties:
            type:
              enum:
                - "UNKNOWN"
                - "SELF"
                - "PARENT"
            path:
              type: "string"
        secret:
          $ref: "#/components/schemas/Secret"
        csi_volume:
          $ref: "#/components/schemas/Volume.Source.CSIVolume"
    Volume.Source.CSIVolume:
      type: "object"
      required:
        - "plugin_name"
      properties:
        plugin_name:
          type: "string"
        static_provisioning:
          type: "object"
          required:
            - "volume_id"
            - "volume_capability"
          properties:
            volume_id:
              type: "string"
            volume_capability:
              $ref: "#/components/schemas/Volume.Source.CSIVolume.VolumeCapability"
            node_stage_secrets:
              type: "object"
              additionalProperties:
                $ref: "#/components/schemas/Secret"
            node_publish_secrets:
              type: "object"
              additionalProperties:
                $ref: "#/components/schemas/Secret"
            volume_context:
              type: "object"
              additionalProperties:
                type: "string"
    Volume.Source.CSIVolume.VolumeCapability:
      type: "object"
      required:
        - "access_mode"
      properties:
        block:
          type: "object"
          properties: {}
        mount:
          type: "object"
          properties:
            fs_type:
              type: "string"
            mount_flags:
              type: "array"
              items:
                type: "string"
        access_mode:
          type: "object"
          required:
            - "mode"
          properties:
            mode:
              enum:
                - "UNKNOWN"
                - "SINGLE_NODE_WRITER"
                - "SINGLE_NODE_READER_ONLY"
                - "MULTI_NODE_READER_ONLY"
                - "MULTI_NODE_SINGLE_WRITER"
                - "MULTI_NODE_MULTI_WRITER"
    WeightInfo:
      type: "object"
      required:
        - "weight"
      properties:
        weight:
          type: "number"
        role:
          type: "string"
    Work.Change:
      type: "object"
      required:
        - "kind"
        - "name"
        - "change"
        - "fields"
      properties:
        kind:
          enum:
            - "service"
            - "job"
        name:
          type: "string"
        change:
          enum:
            - "create"
            - "replace"
            - "change"
            - "none"
        fields:
          type: "array"
          items:
            type: "string"
        next:
          type: "array"
          items:
            type: "number"
        warnings:
          type: "array"
          items:
            type: "string"
    Work.Completion:
      type: "object"
      required:
        - "index"
        - "version"
        - "task_id"
        - "agent_id"
        - "hostname"
        - "ended"
      properties:
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        version:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        task_id:
          type: "string"
        agent_id:
          type: "string"
        hostname:
          type: "string"
        ended:
          type: "number"
        never_healthy:
          type: "boolean"
    Work.Deployment:
      type: "object"
      required:
        - "number"
        - "version"
        - "count"
        - "started"
      properties:
        number:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        version:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        count:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        started:
          type: "number"
        outcome:
          enum:
            - "done"
            - "failed"
            - "replaced"
            - "cancelled"
        reason:
          type: "string"
    Work.Failure:
      type: "object"
      required:
        - "index"
        - "version"
        - "task_id"
        - "agent_id"
        - "hostname"
        - "ended"
        - "reason"
      properties:
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        version:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        task_id:
          type: "string"
        agent_id:
          type: "string"
        hostname:
          type: "string"
        ended:
          type: "number"
        reason:
          type: "string"
        unhealthy:
          type: "boolean"
        failed_part:
          type: "string"
        missing_volume:
          type: "string"
        out_of_memory:
          type: "boolean"
        exit_code:
          type: "integer"
          minimum: 0
          maximum: 4294967295
    Work.Finding:
      type: "object"
      required:
        - "code"
        - "message"
      properties:
        code:
          type: "string"
        message:
          type: "string"
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        task_id:
          type: "string"
        host:
          type: "string"
        path:
          type: "string"
        service:
          type: "string"
        services:
          type: "array"
          items:
            type: "string"
        job:
          type: "string"
        secret:
          type: "string"
        storage:
          type: "string"
        project:
          type: "string"
        kind:
          enum:
            - "service"
            - "job"
        name:
          type: "string"
        field:
          type: "string"
        action:
          type: "string"
    Work.Home:
      type: "object"
      required:
        - "id"
        - "index"
        - "agent_id"
        - "hostname"
        - "volumes"
        - "used"
      properties:
        id:
          type: "string"
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        agent_id:
          type: "string"
        hostname:
          type: "string"
        volumes:
          type: "object"
          additionalProperties:
            type: "number"
        created_ms:
          type: "number"
        labels:
          type: "object"
          additionalProperties:
            type: "string"
        obsolete:
          type: "array"
          items:
            type: "string"
        used:
          type: "boolean"
    Work.InstancePort:
      type: "object"
      required:
        - "service"
        - "role"
        - "instance"
        - "name"
        - "address"
        - "port"
        - "protocol"
      properties:
        service:
          type: "string"
        role:
          type: "string"
        instance:
          $ref: "#/components/schemas/Work.Task"
        name:
          type: "string"
        address:
          type: "string"
        port:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        protocol:
          enum:
            - "tcp"
            - "udp"
    Work.Job:
      type: "object"
      required:
        - "name"
        - "created"
        - "paused"
        - "ended"
      properties:
        name:
          type: "string"
        owner:
          type: "string"
        author:
          type: "string"
        submitters:
          type: "array"
          items:
            type: "string"
        created:
          type: "number"
        scheduled:
          type: "boolean"
        description:
          type: "string"
        trigger:
          type: "string"
        paused:
          type: "boolean"
        next:
          type: "number"
        last:
          $ref: "#/components/schemas/Work.Run"
        running:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        waiting:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        logins:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        stopping:
          type: "boolean"
        waits_for:
          type: "array"
          items:
            type: "string"
        follows_once:
          type: "boolean"
        has_followed:
          type: "boolean"
        ended:
          type: "object"
          additionalProperties:
            type: "integer"
            minimum: 0
            maximum: 4294967295
        succeeded:
          type: "number"
        former_defaults:
          type: "array"
          items:
            type: "object"
            required:
              - "field"
              - "keep"
              - "take"
            properties:
              field:
                type: "string"
              keep:
                type: "string"
              take:
                type: "string"
    Work.NameEndpoint:
      type: "object"
      required:
        - "task_id"
        - "address"
        - "ports"
      properties:
        task_id:
          type: "string"
        address:
          type: "string"
        inner_address:
          type: "string"
        ports:
          type: "array"
          items:
            $ref: "#/components/schemas/NetworkPolicy.Port"
    Work.NameEntry:
      type: "object"
      required:
        - "service"
      properties:
        service:
          type: "string"
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        position:
          type: "integer"
          minimum: 2
          maximum: 65534
        aliases:
          type: "array"
          items:
            type: "string"
        targets:
          type: "array"
          items:
            $ref: "#/components/schemas/Work.NameTarget"
        tasks:
          type: "array"
          items:
            $ref: "#/components/schemas/Work.NameTask"
        policy:
          $ref: "#/components/schemas/NetworkPolicy"
        team:
          type: "string"
        uid:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        host_addresses:
          type: "array"
          items:
            type: "string"
        endpoints:
          type: "array"
          items:
            $ref: "#/components/schemas/Work.NameEndpoint"
        host:
          type: "string"
    Work.NameTarget:
      type: "object"
      required:
        - "protocol"
        - "service_port"
        - "address"
        - "port"
        - "weight"
        - "current"
      properties:
        protocol:
          enum:
            - "tcp"
            - "udp"
        service_port:
          type: "integer"
          minimum: 1
          maximum: 65535
        address:
          type: "string"
        port:
          type: "integer"
          minimum: 1
          maximum: 65535
        inner:
          type: "object"
          required:
            - "address"
            - "port"
          properties:
            address:
              type: "string"
            port:
              type: "integer"
              minimum: 1
              maximum: 65535
        weight:
          type: "number"
        current:
          type: "boolean"
    Work.NameTask:
      type: "object"
      required:
        - "id"
        - "weight"
        - "current"
      properties:
        id:
          type: "string"
        weight:
          type: "number"
        current:
          type: "boolean"
    Work.NewestImage:
      type: "object"
      required:
        - "name"
      properties:
        name:
          type: "string"
        digest:
          type: "string"
        newest:
          type: "string"
        problem:
          type: "string"
    Work.QueueEntry:
      type: "object"
      required:
        - "kind"
        - "name"
        - "role"
        - "share"
        - "weight"
        - "waiting"
        - "running"
        - "submitted"
        - "reason"
      properties:
        position:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        kind:
          enum:
            - "service"
            - "job"
        name:
          type: "string"
        run:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        role:
          type: "string"
        owner:
          type: "string"
        share:
          type: "number"
        weight:
          type: "number"
        waiting:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        running:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        together:
          type: "boolean"
        submitted:
          type: "number"
        starts_by:
          type: "number"
        preempts_at:
          type: "number"
        reason:
          type: "string"
        reasons:
          type: "array"
          items:
            $ref: "#/components/schemas/Work.Reason"
    Work.Reason:
      type: "object"
      required:
        - "code"
        - "message"
      properties:
        code:
          type: "string"
        message:
          type: "string"
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        task_id:
          type: "string"
        host:
          type: "string"
        path:
          type: "string"
        service:
          type: "string"
        services:
          type: "array"
          items:
            type: "string"
        job:
          type: "string"
        secret:
          type: "string"
        storage:
          type: "string"
        project:
          type: "string"
    Work.Restore:
      type: "object"
      required:
        - "id"
        - "phase"
        - "notes"
      properties:
        id:
          type: "string"
        phase:
          enum:
            - "preparing"
            - "checking"
            - "switching"
            - "switched"
            - "loading"
            - "committed"
            - "reverting"
            - "reverted"
        in_place:
          type: "boolean"
        failure:
          type: "string"
        full_disks:
          type: "array"
          items:
            type: "object"
            required:
              - "hostname"
              - "path"
            properties:
              hostname:
                type: "string"
              path:
                type: "string"
        notes:
          type: "array"
          items:
            type: "string"
    Work.RetainedData:
      type: "object"
      required:
        - "service"
        - "removed"
        - "index"
        - "volumes"
      properties:
        service:
          type: "string"
        removed:
          type: "boolean"
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        volumes:
          type: "object"
          additionalProperties:
            type: "number"
        folder_digest:
          type: "string"
          maxLength: 64
        secrets:
          type: "array"
          items:
            type: "string"
    Work.Route:
      type: "object"
      required:
        - "service"
        - "revision"
        - "kind"
        - "hosts"
        - "path"
        - "sticky"
        - "header"
        - "targets"
      properties:
        service:
          type: "string"
        revision:
          type: "number"
        kind:
          enum:
            - "http"
            - "tcp"
            - "udp"
        listen:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        addresses:
          type: "array"
          items:
            type: "string"
        hosts:
          type: "array"
          items:
            type: "string"
        path:
          type: "string"
        sticky:
          type: "boolean"
        header:
          type: "object"
          additionalProperties:
            type: "string"
        tls:
          $ref: "#/components/schemas/Work.RouteTls"
        cert_resolver:
          type: "string"
        protocol:
          enum:
            - "h2c"
        targets:
          type: "array"
          items:
            $ref: "#/components/schemas/Work.RouteTarget"
        tested:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        others:
          type: "array"
          items:
            $ref: "#/components/schemas/Work.RouteRule"
    Work.RouteRule:
      type: "object"
      required:
        - "kind"
        - "hosts"
        - "path"
        - "sticky"
        - "header"
        - "targets"
      properties:
        kind:
          enum:
            - "http"
            - "tcp"
            - "udp"
        listen:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        addresses:
          type: "array"
          items:
            type: "string"
        hosts:
          type: "array"
          items:
            type: "string"
        path:
          type: "string"
        sticky:
          type: "boolean"
        header:
          type: "object"
          additionalProperties:
            type: "string"
        tls:
          $ref: "#/components/schemas/Work.RouteTls"
        cert_resolver:
          type: "string"
        protocol:
          enum:
            - "h2c"
        targets:
          type: "array"
          items:
            $ref: "#/components/schemas/Work.RouteTarget"
    Work.RouteTarget:
      type: "object"
      required:
        - "task_id"
        - "index"
        - "version"
        - "address"
        - "port"
        - "weight"
      properties:
        task_id:
          type: "string"
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        version:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        address:
          type: "string"
        port:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        weight:
          type: "number"
    Work.RouteTls:
      type: "object"
      required:
        - "secret"
      properties:
        secret:
          type: "string"
        certificate:
          type: "object"
          required:
            - "sha256"
            - "not_before"
            - "not_after"
          properties:
            sha256:
              type: "string"
            not_before:
              type: "number"
            not_after:
              type: "number"
        problems:
          type: "array"
          items:
            type: "string"
    Work.Run:
      type: "object"
      required:
        - "id"
        - "number"
        - "due"
        - "cause"
        - "state"
        - "failures"
        - "progress"
        - "tasks"
      properties:
        id:
          type: "string"
        submitter:
          type: "string"
        key:
          type: "string"
        owner:
          type: "object"
          required:
            - "kind"
            - "name"
          properties:
            kind:
              enum:
                - "entity"
                - "pool"
            name:
              type: "string"
              pattern: "^[^/]{1,200}$"
            entity:
              type: "string"
              maxLength: 48
            id:
              type: "string"
              maxLength: 128
            lease:
              type: "integer"
              minimum: 1
              maximum: 2592000
        released:
          type: "boolean"
        number:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        due:
          type: "number"
        cause:
          type: "string"
        state:
          enum:
            - "waiting"
            - "running"
            - "finished"
            - "failed"
            - "missed"
            - "skipped"
            - "stopped"
        stopping:
          type: "boolean"
        begun:
          type: "number"
        ended:
          type: "number"
        reason:
          type: "string"
        reasons:
          type: "array"
          items:
            $ref: "#/components/schemas/Work.Reason"
        failed_step:
          type: "string"
        failures:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        preemptions:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        settings:
          $ref: "#/components/schemas/Work.RunSettings"
        has_sent_files:
          type: "boolean"
        progress:
          type: "object"
          required:
            - "count"
            - "finished"
            - "failed"
            - "running"
            - "waiting"
          properties:
            count:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            finished:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            failed:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            running:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            waiting:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            stopped:
              type: "integer"
              minimum: 0
              maximum: 4294967295
        usage:
          type: "object"
          required:
            - "tasks"
            - "asked"
            - "oversized"
          properties:
            tasks:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            duration_secs:
              type: "number"
            cpu_secs:
              type: "number"
            cpus:
              type: "number"
            mem_peak_bytes:
              type: "integer"
              minimum: 0
              maximum: 9007199254740991
            cpu_estimated:
              type: "boolean"
            mem_estimated:
              type: "boolean"
            asked:
              type: "object"
              required:
                - "cpus"
                - "mem"
              properties:
                cpus:
                  type: "number"
                mem:
                  type: "number"
            oversized:
              type: "array"
              items:
                enum:
                  - "cpus"
                  - "mem"
        tasks:
          type: "array"
          items:
            type: "object"
            required:
              - "index"
              - "task_id"
              - "hostname"
            properties:
              index:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              task_id:
                type: "string"
              agent_id:
                type: "string"
              hostname:
                type: "string"
        failed_tasks:
          type: "array"
          items:
            type: "object"
            required:
              - "index"
              - "task_id"
              - "hostname"
            properties:
              index:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              task_id:
                type: "string"
              agent_id:
                type: "string"
              hostname:
                type: "string"
        tasks_omitted:
          type: "boolean"
    Work.RunSettings:
      type: "object"
      properties:
        mem:
          type: "number"
          minimum: 0
        task_time_limit:
          type: "number"
          minimum: 0
        time_limit:
          type: "number"
          minimum: 0
        parallelism:
          type: "number"
          minimum: 0
    Work.RunTask:
      type: "object"
      required:
        - "index"
        - "task_id"
        - "hostname"
        - "state"
        - "failures"
      properties:
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        task_id:
          type: "string"
        agent_id:
          type: "string"
        hostname:
          type: "string"
        state:
          enum:
            - "waiting"
            - "running"
            - "finished"
            - "failed"
            - "stopped"
        failures:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        preemptions:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        reason:
          type: "string"
        unhealthy:
          type: "boolean"
        failed_part:
          type: "string"
        missing_volume:
          type: "string"
        out_of_memory:
          type: "boolean"
        exit_code:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        usage:
          $ref: "#/components/schemas/TaskUsage"
        asked:
          type: "object"
          required:
            - "cpus"
            - "mem"
          properties:
            cpus:
              type: "number"
            mem:
              type: "number"
        item:
          type: "string"
    Work.Scheduler:
      type: "object"
      required:
        - "node"
        - "leading_since"
      properties:
        node:
          type: "string"
        leading_since:
          type: "number"
        working_since:
          type: "number"
        restored:
          type: "number"
    Work.Secret:
      type: "object"
      required:
        - "name"
        - "version"
        - "set"
        - "used_by"
      properties:
        name:
          type: "string"
        version:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        set:
          type: "number"
        author:
          type: "string"
        used_by:
          type: "array"
          items:
            type: "object"
            required:
              - "kind"
              - "name"
            properties:
              kind:
                enum:
                  - "service"
                  - "job"
              name:
                type: "string"
              outdated:
                type: "boolean"
        data_of:
          type: "array"
          items:
            type: "string"
        locked:
          type: "boolean"
    Work.Service:
      type: "object"
      required:
        - "name"
        - "count"
        - "running"
        - "available"
        - "version"
        - "state"
      properties:
        name:
          type: "string"
        owner:
          type: "string"
        description:
          type: "string"
        count:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        running:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        available:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        completed:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        failed:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        version:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        state:
          enum:
            - "running"
            - "starting"
            - "updating"
            - "canary"
            - "reverting"
            - "paused"
            - "stopped"
        reason:
          type: "string"
        reasons:
          type: "array"
          items:
            $ref: "#/components/schemas/Work.Reason"
        failing:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        keeps_failing:
          type: "boolean"
        logins:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        moving:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        preemptions:
          type: "object"
          required:
            - "count"
            - "last"
          properties:
            count:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            last:
              type: "number"
            role:
              type: "string"
        demand:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        scaling_problem:
          type: "string"
        problems:
          type: "object"
          additionalProperties:
            type: "integer"
            minimum: 0
            maximum: 4294967295
        discarded_messages:
          type: "object"
          additionalProperties:
            type: "integer"
            minimum: 0
            maximum: 4294967295
        entity_metrics:
          type: "object"
          required:
            - "types"
            - "elections"
          properties:
            types:
              type: "array"
              items:
                type: "object"
                required:
                  - "type"
                  - "turns"
                  - "turns_ms"
                  - "refusals"
                  - "failures"
                  - "waiting"
                properties:
                  type:
                    type: "string"
                    pattern: "^[A-Za-z0-9_-]{1,48}$"
                  turns:
                    type: "array"
                    items:
                      type: "number"
                      minimum: 0
                    minItems: 12
                    maxItems: 12
                  turns_ms:
                    type: "number"
                    minimum: 0
                  refusals:
                    type: "number"
                    minimum: 0
                  failures:
                    type: "number"
                    minimum: 0
                  waiting:
                    type: "number"
                    minimum: 0
                  waiting_since_ms:
                    type: "number"
                    minimum: 0
              maxItems: 100
            elections:
              type: "number"
              minimum: 0
        unrestored:
          type: "array"
          items:
            type: "object"
            properties:
              index:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              lost:
                type: "number"
              homes:
                type: "array"
                items:
                  type: "string"
        replicas:
          type: "object"
          required:
            - "count"
            - "placed"
          properties:
            count:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            placed:
              type: "array"
              items:
                type: "object"
                required:
                  - "index"
                  - "hostname"
                properties:
                  index:
                    type: "integer"
                    minimum: 0
                    maximum: 4294967295
                  hostname:
                    type: "string"
            tied:
              type: "boolean"
        replaced:
          type: "array"
          items:
            type: "object"
            required:
              - "number"
              - "replaced"
              - "hosts"
            properties:
              number:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              replaced:
                type: "number"
              hosts:
                type: "array"
                items:
                  type: "string"
        has_backup:
          type: "boolean"
        unused_volumes:
          type: "array"
          items:
            type: "object"
            required:
              - "volume"
              - "hostname"
            properties:
              volume:
                type: "string"
              hostname:
                type: "string"
              index:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              storage:
                type: "string"
              age_ms:
                type: "number"
              backup_age_ms:
                type: "number"
              superseded:
                type: "boolean"
        former_defaults:
          type: "array"
          items:
            type: "object"
            required:
              - "field"
              - "keep"
              - "take"
            properties:
              field:
                type: "string"
              keep:
                type: "string"
              take:
                type: "string"
        deployment:
          $ref: "#/components/schemas/Work.Deployment"
        outcome:
          type: "object"
          required:
            - "version"
            - "ended"
            - "reason"
          properties:
            version:
              type: "integer"
              minimum: 0
              maximum: 4294967295
            ended:
              type: "number"
            reason:
              type: "string"
    Work.ServiceAccess:
      type: "object"
      required:
        - "policy"
        - "refused"
      properties:
        team:
          type: "string"
        policy:
          $ref: "#/components/schemas/NetworkPolicy"
        refused:
          type: "array"
          items:
            type: "object"
            required:
              - "from"
              - "last"
            properties:
              from:
                type: "string"
              last:
                type: "number"
    Work.ShadowedRoute:
      type: "object"
      required:
        - "service"
        - "at"
        - "by"
      properties:
        service:
          type: "string"
        at:
          type: "string"
        by:
          type: "string"
    Work.Storage:
      type: "object"
      required:
        - "name"
        - "role"
        - "size"
        - "services"
        - "jobs"
        - "former_services"
        - "used"
      properties:
        name:
          type: "string"
        role:
          type: "string"
        size:
          type: "number"
        external:
          type: "boolean"
        location:
          type: "object"
          required:
            - "id"
            - "volume"
            - "agent_id"
            - "hostname"
          properties:
            id:
              type: "string"
            volume:
              type: "string"
            agent_id:
              type: "string"
            hostname:
              type: "string"
            created_ms:
              type: "number"
        services:
          type: "array"
          items:
            type: "string"
        jobs:
          type: "array"
          items:
            type: "string"
        former_services:
          type: "array"
          items:
            type: "string"
        used:
          type: "boolean"
        replaced:
          type: "array"
          items:
            type: "object"
            required:
              - "number"
              - "replaced"
              - "hosts"
            properties:
              number:
                type: "integer"
                minimum: 0
                maximum: 4294967295
              replaced:
                type: "number"
              hosts:
                type: "array"
                items:
                  type: "string"
        folder_digest:
          type: "string"
          maxLength: 64
        secrets:
          type: "array"
          items:
            type: "string"
    Work.Submission:
      type: "object"
      required:
        - "state"
      properties:
        key:
          type: "string"
          minLength: 1
          maxLength: 512
        owner:
          type: "object"
          required:
            - "kind"
            - "name"
          properties:
            kind:
              enum:
                - "entity"
                - "pool"
            name:
              type: "string"
              pattern: "^[^/]{1,200}$"
            entity:
              type: "string"
              maxLength: 48
            id:
              type: "string"
              maxLength: 128
            lease:
              type: "integer"
              minimum: 1
              maximum: 2592000
        id:
          type: "string"
        state:
          enum:
            - "waiting"
            - "running"
            - "finished"
            - "failed"
            - "missed"
            - "skipped"
            - "stopped"
        reason:
          type: "string"
        name:
          type: "string"
        run:
          $ref: "#/components/schemas/Work.Run"
    Work.Task:
      type: "object"
      required:
        - "index"
        - "version"
        - "task_id"
        - "agent_id"
        - "hostname"
        - "ports"
        - "state"
        - "launched"
      properties:
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        version:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        task_id:
          type: "string"
        agent_id:
          type: "string"
        hostname:
          type: "string"
        ports:
          type: "object"
          additionalProperties:
            type: "integer"
            minimum: 0
            maximum: 4294967295
        state:
          enum:
            - "starting"
            - "running"
            - "available"
            - "unreachable"
            - "ending"
        launched:
          type: "number"
        started:
          type: "number"
        healthy:
          type: "boolean"
        healthy_since:
          type: "number"
        address:
          type: "string"
    Work.Transfer:
      type: "object"
      required:
        - "id"
        - "index"
        - "phase"
        - "bytes"
        - "total"
        - "notes"
      properties:
        id:
          type: "string"
        index:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        phase:
          enum:
            - "preparing"
            - "copying"
            - "stopping"
            - "finishing"
            - "switching"
            - "cleaning"
            - "ended"
        from:
          type: "string"
        to:
          type: "string"
        bytes:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        total:
          type: "integer"
          minimum: 0
          maximum: 9007199254740991
        stopped_seconds:
          type: "number"
        failure:
          type: "object"
          required:
            - "code"
            - "message"
          properties:
            code:
              type: "string"
            message:
              type: "string"
        notes:
          type: "array"
          items:
            type: "string"
    Work.UnservedPort:
      type: "object"
      required:
        - "service"
        - "port"
        - "protocol"
        - "hostname"
        - "reason"
      properties:
        service:
          type: "string"
          maxLength: 320
        port:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        protocol:
          enum:
            - "tcp"
            - "udp"
        hostname:
          type: "string"
          maxLength: 320
        reason:
          type: "string"
          maxLength: 320
    Work.Version:
      type: "object"
      required:
        - "number"
        - "created"
        - "document"
      properties:
        number:
          type: "integer"
          minimum: 0
          maximum: 4294967295
        created:
          type: "number"
        document:
          type: "object"
          properties: {}
          additionalProperties: true
        images:
          type: "object"
          additionalProperties:
            type: "string"
            pattern: "^(sha256|sha512|content):[0-9a-f]{64,128}$"
        author:
          type: "string"
        secret:
          type: "string"
        entity_versions:
          type: "object"
          additionalProperties:
            type: "integer"
            minimum: 0
            maximum: 4294967295
        outcome:
          type: "object"
          required:
            - "state"
            - "ended"
          properties:
            state:
              enum:
                - "worked"
                - "failed"
                - "reverted"
            ended:
              type: "number"
            reason:
              type: "string"
    allocator.InverseOfferStatus:
      type: "object"
      required:
        - "status"
        - "framework_id"
        - "timestamp"
      properties:
        status:
          enum:
            - "UNKNOWN"
            - "ACCEPT"
            - "DECLINE"
        framework_id:
          $ref: "#/components/schemas/FrameworkID"
        timestamp:
          $ref: "#/components/schemas/TimeInfo"
    maintenance.ClusterStatus:
      type: "object"
      properties:
        draining_machines:
          type: "array"
          items:
            type: "object"
            required:
              - "id"
            properties:
              id:
                $ref: "#/components/schemas/MachineID"
              statuses:
                type: "array"
                items:
                  $ref: "#/components/schemas/allocator.InverseOfferStatus"
        down_machines:
          type: "array"
          items:
            $ref: "#/components/schemas/MachineID"
    maintenance.Schedule:
      type: "object"
      properties:
        windows:
          type: "array"
          items:
            $ref: "#/components/schemas/maintenance.Window"
    maintenance.Window:
      type: "object"
      required:
        - "machine_ids"
        - "unavailability"
      properties:
        machine_ids:
          type: "array"
          items:
            $ref: "#/components/schemas/MachineID"
        unavailability:
          $ref: "#/components/schemas/Unavailability"
    quota.QuotaConfig:
      type: "object"
      required:
        - "role"
      properties:
        role:
          type: "string"
        guarantees:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/Value.Scalar"
        limits:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/Value.Scalar"
    quota.QuotaState:
      type: "object"
      required:
        - "role"
      properties:
        role:
          type: "string"
        guarantees:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/Value.Scalar"
        limits:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/Value.Scalar"
        consumed:
          type: "object"
          additionalProperties:
            $ref: "#/components/schemas/Value.Scalar"
