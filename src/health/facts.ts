/** What is known about a cluster's health, and how to ask for it with any login. */

import {
  type AgedReport,
  type AgentHealth,
  GetAgentHealth,
  GetHealthReports,
  type OverdueVictim,
  type Verdict,
} from '../../protocol/operator/index.ts'
import type { Message, Reply } from '../../protocol/schemas/message.ts'
import type { ServiceState, UnusedVolume } from '../../protocol/work/index.ts'

/** `none`: the cluster runs without one. `denied`: the login may not ask it. */
export type SchedulerFact = 'up' | 'silent' | 'none' | 'denied'

export interface Agents {
  readonly active: number
  /** Those that are not active, or have something to tell. */
  readonly agents: readonly AgentHealth[]
}

export interface Facts {
  readonly reports: readonly AgedReport[]
  /** What a login gets that may not read the reports. */
  readonly verdict?: Verdict
  readonly overdue_victims?: readonly OverdueVictim[]
  /** Absent if no leader answers. */
  readonly agents?: Agents
  readonly scheduler?: SchedulerFact
  /** Those that the login may see. */
  readonly services?: readonly ServiceState[]
  readonly without_proxy?: readonly string[]
  readonly orphaned_volumes?: readonly OrphanedVolume[]
}

/** A volume of a removed service that it would not get back, or that has been away with its host. */
export interface OrphanedVolume
  extends Pick<UnusedVolume, 'volume' | 'hostname' | 'index' | 'storage'> {
  /** The full name of that service, or of named storage that no service mounts. */
  readonly name: string
  /** The service would get it back. */
  readonly is_kept?: true
}

/** Calls the leader. Rejects with an error that has the `code` of the refusal. */
export type AskMaster = <M extends Message>(call: M) => Promise<Reply<M>>

const codeOf = (error: unknown) => (error as { readonly code?: string }).code ?? ''

/** The leader has them at hand, so hosts that are down delay this by a second at most. */
export async function readFacts(ask: AskMaster): Promise<Facts & { agents: Agents }> {
  const [told, agents] = await Promise.all([readReports(ask), readAgents(ask)])
  return { ...told, agents }
}

/** The same, but none if no leader answers. */
export function readFactsIfLed(ask: AskMaster): Promise<Facts> {
  const leaderless = ['NO_LEADER', 'NO_RESPONDERS', 'TIMEOUT']
  return readFacts(ask).catch((error) =>
    leaderless.includes(codeOf(error)) ? { reports: [] } : Promise.reject(error),
  )
}

function readReports(
  ask: AskMaster,
): Promise<Pick<Facts, 'reports' | 'verdict' | 'overdue_victims'>> {
  return ask(GetHealthReports)
    .then(({ get_health_reports }) => get_health_reports)
    .catch((error) => (codeOf(error) === 'DENIED' ? { reports: [] } : Promise.reject(error)))
}

export async function readAgents(ask: AskMaster): Promise<Agents> {
  return (await ask(GetAgentHealth)).get_agent_health
}
