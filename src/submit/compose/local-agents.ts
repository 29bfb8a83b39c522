/** Finds the agents that see a project's directory as this command does. */
import { realpathSync, statSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { CompareDirectory, GetAgents } from '../../../protocol/operator/index.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { systemHost } from '../../adapters/system/system-host.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { directoryProof } from '../../base/directory-proof.ts'
import { absentAgents, idOf } from '../../cluster/agents.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { ignoreCodes, ignoreRefusal } from '../../cluster/refusals.ts'
import { type Mount, mountsOf } from '../../workloads/import/compose/mount-list.ts'
import type { Project } from '../../workloads/import/compose/project.ts'
import { type Documents, labelOf, labels, storedAs } from '../../workloads/import/compose/site.ts'
import { type Clock, systemClock } from './awaiting.ts'

/** Long enough for a restart of the agent. */
const WAIT_MS = 15_000
const LOOK_MS = 500

export interface LocalAgents {
  readonly localHosts: readonly string[]
  readonly hasOtherHosts: boolean
  /** Why some may be missing. */
  readonly doubt?: CommandError | undefined
}

/**
 * Silence does not show that this machine has no agent. A folder that became a copy for that reason
 * would stay one, and lose what instances write.
 * @throws CommandError if a doubt remains, and a mount depends on the answer
 */
export async function findLocalAgents(
  client: ClusterClient,
  project: Project,
  stored: Documents,
  clock: Clock = systemClock,
): Promise<LocalAgents> {
  const wantsCopies = project.top.get('x-meseta', 'folders')?.content === 'copy'
  const binds = [...project.services.keys()]
    .flatMap((key) => mountsOf(key, project, new Map()))
    .filter(({ type, isReadOnly }) =>
      type === 'folder' ? !wantsCopies : type === 'path' && !isReadOnly,
    )
  const endMs = clock.now() + WAIT_MS
  for (; ; await clock.pause(LOOK_MS)) {
    const found = await look(client, project).catch((error): LocalAgents => {
      ignoreRefusal(error)
      const doubt = codeOf(error) === 'DENIED' ? undefined : error
      return { localHosts: [], hasOtherHosts: false, doubt }
    })
    if (found.doubt === undefined || binds.length === 0) return found
    if (clock.now() < endMs) continue
    const open = binds.find((each) => !isSettled(each, stored))
    if (open === undefined) return found
    const { code, message, advice } = found.doubt
    const { message: problem } = open.at.error(`needs to know if an agent runs here: ${message}`)
    throw new CommandError(code, problem, advice)
  }
}

/** The cluster has it as a live mount, a path of the host or a copy, and it stays that. */
function isSettled({ key, source, target }: Mount, stored: Documents): boolean {
  const { document, task } = storedAs(key, stored) ?? {}
  return (
    labelOf(document, labels.live(key, target)) !== undefined ||
    ((task?.volumes ?? []) as string[]).includes(`${source}:${target}`) ||
    Object.hasOwn(task?.files ?? {}, target)
  )
}

async function look(client: ClusterClient, project: Project): Promise<LocalAgents> {
  const { agents, recovered_agents } = (await client.master(GetAgents)).get_agents
  const answers = await Promise.all(agents.map((each) => compare(client, each, project)))
  const infos = agents.map(({ agent_info }) => agent_info)
  const local = infos.filter((_, index) => answers[index]?.same)
  const localHosts = [...new Set(local.map(({ hostname }) => hostname))].sort()
  const absent =
    local.length > 0 ? [] : ((await absentAgents(client).catch(ignoreCodes('DENIED'))) ?? [])
  // A reinstalled host has a former agent of the same name.
  const answered = infos.filter((_, index) => answers[index]).map(({ hostname }) => hostname)
  const silent = [
    ...infos.filter((_, index) => answers[index] === undefined),
    ...[...recovered_agents, ...absent].filter(({ hostname = '' }) => !answered.includes(hostname)),
  ].find(isOfThisMachine)
  const silentId = typeof silent?.id === 'string' ? silent.id : silent?.id?.value
  return {
    localHosts,
    hasOtherHosts: local.length < agents.length,
    doubt:
      silent &&
      new CommandError(
        'AGENT_DISCONNECTED',
        `the agent ${silent.hostname} does not answer`,
        `Try again when it is back. If it will not return: meseta agent gone ${silentId} --yes`,
      ),
  }
}

/** Undefined if the agent gives no answer. */
async function compare(
  client: ClusterClient,
  agent: AgentState,
  project: Project,
): Promise<{ readonly same: boolean; readonly work_dir?: string | undefined } | undefined> {
  const { agent_info: info, active, deactivated } = agent
  // An agent on another machine need not be asked, and may be slow to answer.
  if (deactivated || (info.ip !== undefined && !isOfThisMachine(info))) return { same: false }
  if (!active) return undefined
  const directory = realpathSync(project.directory)
  const bootId = await systemHost.bootId()
  const proofNow = () => directoryProof(bootId, statSync(directory).mtimeMs)
  try {
    for (let attempt = 0; attempt < 5; attempt++) {
      const compare_directory = { directory, proof: proofNow() }
      const answer = await client.agent(idOf(agent), CompareDirectory, { compare_directory })
      // A program may have changed the directory meanwhile.
      if (answer.same || proofNow() === compare_directory.proof) return answer
    }
  } catch (error) {
    ignoreRefusal(error)
    if (codeOf(error) === 'DENIED') return { same: false }
  }
  return undefined
}

function isOfThisMachine(agent: {
  readonly hostname?: string | undefined
  readonly ip?: string | undefined
}): boolean {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  const [ours, theirs] = [systemHost.hostname, agent.hostname].map((name) => name?.split('.')[0])
  return ours === theirs || addresses.some(({ address }) => address === agent.ip)
}
