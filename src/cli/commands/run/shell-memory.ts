/** The memory of a shell in a team. A team holds each task to its memory, and the usual 32 MB run hardly any program. */
import { GetQuota, GetTeams } from '../../../../protocol/operator/index.ts'
import { agentsOf } from '../../../cluster/agents.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { isMember } from '../../../cluster/login.ts'
import { ignoreCodes } from '../../../cluster/refusals.ts'
import { valueIn } from '../../../settings/config-file.ts'
import type { Sources } from '../../../settings/settings.ts'
import {
  type ClusterSnapshot,
  feasibility,
  type PlacementOptions,
} from '../../../submit/tasks/feasibility.ts'
import type { RunOptions } from '../../../submit/tasks/options.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { nearestTeam } from './team-user.ts'

const SIZES_MB = [512, 256, 128, 64, 32]

/** Whether the task has a terminal, may belong to a team, and has no memory from its user. */
export function needsShellMemory(options: RunOptions, { flags, env, file }: Sources): boolean {
  const { tty, role, limit } = options
  if (!tty || (role === '*' && !isMember(options))) return false
  const given = flags.get('--mem') ?? env.MESETA_RUN_MEM ?? (file && valueIn(file, 'run', 'mem'))
  return given === undefined && !limit.some((each) => /mem/i.test(each))
}

export async function shellMemory(
  client: ClusterClient,
  options: RunOptions,
  terminal: Terminal,
): Promise<number> {
  // A framework's login may not make the call.
  const answer = await client.master(GetTeams).catch(() => undefined)
  const { teams = [], default_team = '*' } = answer?.get_teams ?? {}
  const role = options.role === '*' ? default_team : options.role
  const { shell_mem, memory_limit } = nearestTeam(teams, role)?.settings ?? {}
  if (!memory_limit) return shell_mem || options.mem
  const mem = shell_mem || largestFitting(await readRoom(client), { ...options, role })
  if (process.stderr.isTTY)
    terminal.note(`This session may use ${mem} MB of memory. For more, add --mem.`)
  return mem
}

type Room = Omit<ClusterSnapshot, 'explanations'>

async function readRoom(client: ClusterClient): Promise<Room> {
  const [agents = [], quota] = await Promise.all([
    agentsOf(client).catch(ignoreCodes('DENIED')),
    client.master(GetQuota).catch(ignoreCodes('DENIED')),
  ])
  return { agents, quotas: quota?.get_quota.status.configs ?? [] }
}

/** A shell takes less if it can then start at once. If it must wait anyway, it asks for what could ever fit. */
export function largestFitting({ agents, quotas }: Room, placement: PlacementOptions): number {
  const now: Room = { agents: agents.map((each) => ({ ...each, offered_resources: [] })), quotas }
  const idle: Room = {
    agents: now.agents.map((each) => ({ ...each, allocated_resources: [] })),
    quotas: quotas.map((each) => ({ ...each, consumed: {} })),
  }
  const largestIn = (room: Room): number | undefined =>
    SIZES_MB.find((mem) =>
      feasibility({ ...room, explanations: [] }, { ...placement, mem }).some(
        ({ lacks }) => lacks.length === 0,
      ),
    )
  return largestIn(now) ?? largestIn(idle) ?? placement.mem
}
