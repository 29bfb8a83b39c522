/**
 * The facts about a cluster's health. Nodes with replicas, and the daemons of servers, report what
 * they see to the leading master, which only keeps the reports. `src/health/` judges them.
 */
import Type, { type Static } from 'typebox'
import { DiskSpace } from '../agent/disk-space.ts'
import { FailedChecks } from '../hosts/checks.ts'
import { Ensemble } from '../log/index.ts'
import { answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { message } from '../schemas/message.ts'
import { list } from '../schemas/paging.ts'
import { StateProblems } from '../work/problems.ts'
import { BackupsView } from './backups.ts'

/** Between two reports of a node. */
export const reportIntervalMs = 3000
/** An older report says nothing about the present. */
export const reportFreshMs = 15_000

/** The status of a replica that does not answer. */
export const noAnswer = 'no answer'

const ReplicaView = Type.Object({
  node: Type.String(),
  /** As in the answer to POSITIONS, or `no answer`. */
  status: Type.String(),
  /** As in the answer to POSITIONS. Only in what the leader sees now, which is the first report. */
  begin: Type.Optional(Type.Integer()),
  learned: Type.Optional(Type.Integer()),
  /** For how long the reporter has had no answer. */
  silent_ms: Type.Optional(Type.Number()),
  disk_error: Type.Optional(
    Type.Object({ code: Type.String(), path: Type.String(), message: Type.String() }),
  ),
})
export type ReplicaView = Static<typeof ReplicaView>

const LogView = Type.Object({
  log: Type.String(),
  /** The members, as the reporter's own replica knows them. */
  ensemble: Type.Optional(Ensemble),
  /** Those about which the reporter is sure. */
  replicas: Type.Array(ReplicaView),
})
export type LogView = Static<typeof LogView>

const ServerView = Type.Object({
  id: Type.String(),
  /** All servers, and the version of that list. */
  servers: Type.Array(
    Type.Object({
      id: Type.String(),
      name: Type.String(),
      address: Type.String(),
      port: Type.Integer(),
    }),
  ),
  version: Type.Integer(),
  /** How long it has been running. */
  up_ms: Type.Number(),
  /** The ports of other servers to which it cannot connect, by the id of the server. */
  closed: Type.Array(Type.Object({ server: Type.String(), port: Type.Integer() })),
  /** Its own nodes without a replica that do not answer. */
  silent: Type.Array(Type.String()),
  /** If the host has lost its listed address: the one that it has now. */
  new_address: Type.Optional(Type.String()),
  /** If it has a schedule for them. */
  backups: Type.Optional(BackupsView),
  /** If no systemd unit runs it: its directory, and its settings unless commands find them. */
  without_unit: Type.Optional(
    Type.Object({ directory: Type.String(), config: Type.Optional(Type.String()) }),
  ),
})
export type ServerView = Static<typeof ServerView>

const HealthReport = Type.Object({
  node: Type.String({ maxLength: 200 }),
  /** The node's module, `daemon` for a server's daemon, `host` for the checks of any host, or `state`. */
  kind: Type.String(),
  host: Type.String(),
  /** How far its clock is at least ahead of the leader's; negative: behind. */
  clock_ms: Type.Optional(Type.Number()),
  disk: Type.Optional(DiskSpace),
  logs: Type.Array(LogView),
  server: Type.Optional(ServerView),
  failed_checks: Type.Optional(FailedChecks),
  /** Only from a node that was started by hand, while its state or its entities have problems. */
  state: Type.Optional(StateProblems),
})
export type HealthReport = Static<typeof HealthReport>

const AgedReport = Type.Object({ ...HealthReport.properties, age_ms: Type.Number() })
export type AgedReport = Static<typeof AgedReport>

export const ReportHealth = member(
  'REPORT_HEALTH',
  'Tells what a node sees of its replicas, its disk and the other servers. Only for nodes.',
  {
    report_health: Type.Object({
      report: HealthReport,
      /** The node was told to stop, so nobody should miss it. */
      leaving: Type.Optional(Type.Boolean()),
    }),
  },
  /** The leader's clock, in ms since the Unix epoch. */
  Type.Object({ time_ms: Type.Number() }),
)

/** The id of the actor that reports for a node. */
export const healthReporterId = 'health-reporter'

export const GetReport = message(
  'GET_REPORT',
  "Asks a node's reporter directly, which works while no master leads.",
  Type.Object({}),
  HealthReport,
)

const Verdict = Type.Array(
  Type.Object({ code: Type.String(), severity: Type.String(), cause: Type.String() }),
)
export type Verdict = Static<typeof Verdict>

/** A preempted task, or an executor without tasks, that should have ended. */
const OverdueVictim = Type.Object({
  kind: Type.Enum(['task', 'executor']),
  id: Type.String(),
  framework_id: Type.String(),
  hostname: Type.String(),
  /** The role that waits. */
  for_role: Type.String(),
  overdue_ms: Type.Number(),
})
export type OverdueVictim = Static<typeof OverdueVictim>

export const GetHealthReports = answered(
  'GET_HEALTH_REPORTS',
  'The last report of each node, and what the leader sees of the other masters now. A login that may not read metrics gets only the verdict.',
  {},
  {
    get_health_reports: Type.Object({
      reports: Type.Array(AgedReport),
      /** In place of the reports: the kinds of problems, which name no server. */
      verdict: Type.Optional(Verdict),
      /** At most 100, the most overdue first. Absent if there are none. */
      overdue_victims: Type.Optional(Type.Array(OverdueVictim)),
    }),
  },
)

const AgentHealth = Type.Object({
  id: Type.String(),
  /** Absent for an unreachable agent that the registry has stored without it. */
  hostname: Type.Optional(Type.String()),
  /** `awaited`: it has not registered since the last election. */
  state: Type.Enum(['active', 'deactivated', 'disconnected', 'awaited', 'unreachable']),
  /** When it became awaited or unreachable, in seconds since the Unix epoch. */
  since: Type.Optional(Type.Number()),
  /** It is unreachable, but its drain had ended before. */
  drained: Type.Optional(Type.Boolean()),
  /** As in a report. */
  clock_ms: Type.Optional(Type.Number()),
  /** As of its last answer to this leader. */
  full_disk: Type.Optional(DiskSpace),
})
export type AgentHealth = Static<typeof AgentHealth>

/** Clocks may differ by this much. */
export const clockToleranceMs = 10_000

export const GetAgentHealth = list(
  'GET_AGENT_HEALTH',
  'The agents that are not active, also the unreachable ones, and those with a full disk or another time.',
  {
    get_agent_health: Type.Object({
      /** Number of active agents, listed or not. */
      active: Type.Integer(),
      /** Time since the election. */
      leading_ms: Type.Number(),
      agents: Type.Array(AgentHealth),
      /** Those of `gone_among` that are marked as gone. */
      gone: Type.Optional(Type.Array(Type.String())),
    }),
  },
  /** Ids of agents. */
  { gone_among: Type.Optional(Type.Array(Type.String(), { maxItems: 10_000 })) },
)

export const healthCalls = [ReportHealth, GetHealthReports, GetAgentHealth] as const
