/** Problems of agents. Each one covers all agents that have it, because there may be thousands. */
import { isFull } from '../../protocol/agent/disk-space.ts'
import type { AgentHealth } from '../../protocol/operator/index.ts'
import { contentsText, freeingAdvice } from './disk-contents.ts'
import type { Agents } from './facts.ts'
import { spaceText } from './hosts.ts'
import { isDown, type Picture } from './picture.ts'
import { type Code, listed, type Problem, problem } from './problems.ts'
import { joinLine, stepsOnAny } from './steps.ts'

export function agentProblems(picture: Picture, { active, agents }: Agents): Problem[] {
  const apart = agents.filter((each) => !isOfItsServer(picture, each))
  const own = [...ofEachKind(picture, apart)]
  if (active > 0) return own
  const none = (cause: string, next: string) => problem('no-agents', undefined, cause, next)
  const why = own.find(({ code }) => code !== 'agent-disk-full')
  if (why !== undefined)
    return [none(`no active agent: ${why.cause}`, why.next), ...own.filter((each) => each !== why)]
  const any = stepsOnAny(picture)
  const add = any
    ? `Give a new host ${joinLine('agent', any)}.`
    : 'Start one with "meseta start agent".'
  const bringBack = 'Bring back those that "meseta agent ls" lists.'
  return [none('no active agent', agents.length > 0 ? bringBack : add), ...own]
}

/** Whether the server on its host has the same problem, which is then reported once. */
function isOfItsServer(picture: Picture, { hostname, state, full_disk }: AgentHealth): boolean {
  const server = picture.servers.find(({ name }) => name === hostname?.split('.')[0])
  if (server === undefined || state === 'deactivated') return false
  if (state !== 'active') return isDown(picture, server)
  return picture.reports.some(
    ({ node, disk }) =>
      disk && isFull(disk) && disk.total === full_disk?.total && picture.serverOf(node) === server,
  )
}

function* ofEachKind(picture: Picture, agents: readonly AgentHealth[]): Generator<Problem> {
  // The advice is for the first, so those with a known cause lead.
  const inState = (...states: Array<AgentHealth['state']>) =>
    agents
      .filter(({ state }) => states.includes(state))
      .sort((a, b) => Number(!a.full_disk) - Number(!b.full_disk))
  const any = stepsOnAny(picture)
  // Agents do not tell their directories. If a server has its own, they may too.
  const hasOwnSetups = picture.servers.some((each) => picture.setupOf(each) !== undefined)
  const ifOwn = (text: string) => (hasOwnSetups ? text : '')
  const start = any
    ? `Start the host, and check its network. If it runs, see "meseta doctor" and "journalctl -u meseta" there${ifOwn(', or daemon.log in its directory')}: it may be waiting for free space. After new keys or new addresses of all servers, it needs ${joinLine('agent', any)}.`
    : 'Start the agent, and check its network. If it runs, its log says what is wrong, such as a full disk.'
  const silent =
    (text: string) =>
    ({ full_disk }: AgentHealth) =>
      full_disk ? `${text}, and its disk was full` : text
  const bringBack = ({ full_disk, hostname }: AgentHealth) =>
    full_disk
      ? `Free space in ${full_disk.path} on ${hostname}: an agent that restarts on a full disk waits for that. If it stays away: ${start}`
      : start
  yield* about(
    'agent-disk-full',
    inState('active', 'deactivated').filter(({ full_disk }) => full_disk !== undefined),
    [
      (agent) => `has a full disk: ${spaceText(agent.full_disk!)}${contentsText(agent)}`,
      'have full disks',
    ],
    (agent) =>
      `Free space on ${agent.hostname}, or enlarge its disk. ${freeingAdvice(agent)}Nothing needs a restart.`,
  )
  // These may only be restarting, or looking for a new leader, so nobody is told to give them up.
  yield* about(
    'agent-disconnected',
    inState('disconnected', 'awaited'),
    [silent('does not answer'), 'do not answer'],
    (agent) => `${bringBack(agent)} "meseta agent ls" lists all.`,
  )
  yield* about(
    'agent-unreachable',
    inState('unreachable'),
    [silent('is unreachable'), 'are unreachable'],
    // By id, because a host that has joined again has two agents of its name.
    (agent) =>
      `${bringBack(agent)} If it is lost for good, run "meseta agent gone ${agent.id || 'ID'} --yes", and then "meseta backup restore-data FILE" with your newest backup, or "meseta service restore NAME --file FILE" for storage that you have saved. "meseta agent ls" lists all.`,
  )
  yield* about(
    'agent-deactivated',
    inState('deactivated'),
    [() => 'is out of service', 'are out of service'],
    ({ id }) =>
      `When its maintenance is over, run "meseta agent activate ${id}".${any ? ` To remove its host for good, run "meseta host leave" there${ifOwn(', with its --dir if it has one')}.` : ''}`,
  )
}

function* about(
  code: Code,
  agents: readonly AgentHealth[],
  [one, many]: readonly [(agent: AgentHealth) => string, string],
  next: (first: AgentHealth) => string,
): Generator<Problem> {
  const nameOf = ({ hostname, id }: AgentHealth) => hostname || id
  const [first] = agents
  if (first === undefined) return
  const name = nameOf(first)
  const names = listed(agents.map(nameOf).filter(Boolean))
  if (agents.length === 1) {
    const who = name ? `the agent ${name}` : 'an agent'
    yield problem(code, name, `${who} ${one(first)}`, next(first))
  } else {
    const cause = `${agents.length} agents ${many}${names && `: ${names}`}`
    yield problem(code, undefined, cause, `${name && `For ${name}: `}${next(first)}`)
  }
}
