/**
 * Reports why the tasks of a `run` cannot be placed: after some seconds, and again whenever the
 * reason changes.
 */
import { ExplainOffers, GetAgents } from '../../../protocol/operator/index.ts'
import type { Offer } from '../../../protocol/v1/offer.ts'
import { CommandError } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { hasAttribute } from '../../workloads/fit/attributes.ts'
import { missingFeature, missingInOffer } from '../../workloads/fit/features.ts'
import { obstacleText } from '../../workloads/fit/obstacles.ts'
import {
  feasibility,
  type PlacementOptions,
  readClusterSnapshot,
  requireVolumes,
  type Verdict,
  volumesWanted,
} from './feasibility.ts'

/**
 * Time until the first check, and the longest time between two. Each asks the master for all
 * agents.
 */
const lookMs = { first: 3000, max: 60_000 }
/** Maximum number of reasons on one line. */
const listedMax = 3

/**
 * Returns a test for the offers of agents that have the wanted features and attributes.
 * @throws CommandError NOT_FOUND if waiting cannot help
 */
export async function usableOffers(
  client: ClusterClient,
  placement: PlacementOptions,
): Promise<(offer: Offer) => boolean> {
  const { features = [], attribute } = placement
  if (features.length + volumesWanted(placement).length > 0) {
    const { agents, recovered_agents } = (await client.master(GetAgents)).get_agents
    requireVolumes({ agents, awaited: recovered_agents.length }, placement)
    const unable = agents.flatMap(({ agent_info }) => missingFeature(agent_info, features) ?? [])
    if (unable.length > 0 && unable.length === agents.length + recovered_agents.length) {
      const reasons = [...new Set(unable.map((each) => `an agent ${obstacleText(each)}`))]
      throw new CommandError('NOT_FOUND', 'no agent can do that', reasons.join('\n  '))
    }
  }
  return (offer) =>
    missingInOffer(offer, features) === undefined &&
    attribute.every((wanted) => hasAttribute(offer, wanted))
}

export interface Explanation {
  /**
   * Reports the reason now if it has not been reported yet: for a run that ends before the first
   * check.
   */
  tell(): Promise<void>
  stop(): void
}

/**
 * Checks at intervals while tasks wait and none runs.
 * @param isWaiting called before each check, and before each line
 * @param frameworkId of the waiting tasks, once it is known
 */
export function explainWaiting(
  client: ClusterClient,
  placement: PlacementOptions,
  terminal: Terminal,
  isWaiting: () => boolean,
  frameworkId: () => string | undefined = () => undefined,
): Explanation {
  let told = ''
  let pauseMs = lookMs.first
  let timer: NodeJS.Timeout
  let stopped = false
  const tell = async () => {
    if (!isWaiting()) return
    const reason = (await keptRoomOf(client, frameworkId())) ?? (await reasonFor(client, placement))
    if (reason.kind !== told && isWaiting() && !stopped) terminal.note(`waiting: ${reason.text}`)
    told = reason.kind
  }
  const look = async () => {
    await tell()
    pauseMs = Math.min(pauseMs * 2, lookMs.max)
    if (!stopped) timer = setTimeout(look, pauseMs)
  }
  timer = setTimeout(look, pauseMs)
  return {
    tell,
    stop() {
      stopped = true
      clearTimeout(timer)
    },
  }
}

interface Reason {
  /** A key for the reason that stays the same while only amounts change. */
  readonly kind: string
  readonly text: string
}

/** Undefined unless the master keeps room for the framework, and says so to this login. */
async function keptRoomOf(
  client: ClusterClient,
  id: string | undefined,
): Promise<Reason | undefined> {
  if (id === undefined) return undefined
  try {
    const explain_offers = { framework_id: { value: id }, nominated: true }
    const { explanations } = (await client.master(ExplainOffers, { explain_offers })).explain_offers
    const room = explanations.find(({ nomination }) => nomination !== undefined)
    return room && { kind: 'kept', text: `${room.hostname}: ${room.message}` }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    return undefined
  }
}

async function reasonFor(client: ClusterClient, placement: PlacementOptions): Promise<Reason> {
  try {
    return summaryOf(feasibility(await readClusterSnapshot(client, placement), placement))
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    return { kind: error.code, text: error.message }
  }
}

/** `none of 3 agents has room: lacks cpus (wants 64, 2 of 4 free) on 3` */
export function summaryOf(verdicts: readonly Verdict[]): Reason {
  if (verdicts.length === 0) return { kind: 'none', text: 'no agent is registered' }
  const able = verdicts.filter(({ fits }) => fits > 0).length
  if (able > 0) {
    const text = `${able} of ${verdicts.length} agents have room, but other frameworks are served first`
    return { kind: 'able', text }
  }
  const lacks = verdicts.flatMap(({ lacks, causes }) =>
    lacks.map((text, at) => ({ text, cause: causes[at] })),
  )
  const groups = Map.groupBy(lacks, ({ cause }) => cause)
  const sorted = [...groups].sort(([, a], [, b]) => b.length - a.length).slice(0, listedMax)
  const reasons = sorted.map(([, all]) => `${all[0]?.text} on ${all.length}`).join('; ')
  const text = `none of ${verdicts.length} agents has room: ${reasons}`
  return { kind: sorted.map(([kind]) => kind).join(), text }
}
