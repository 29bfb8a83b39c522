/** Problems of the replicated logs, and of the nodes that hold their replicas. */
import { noAnswer } from '../../protocol/operator/index.ts'
import { nodeName, routePort } from '../security/servers/server.ts'
import { isDown, type LogHealth, type Picture, replicatedParts } from './picture.ts'
import { listed, type Problem, problem } from './problems.ts'
import { joinLine, restoreFrom, steps, stepsOn, stepsOnAny, withPeers } from './steps.ts'

const owners: Readonly<Record<string, string>> = {
  master: 'the registry',
  scheduler: 'the scheduler',
  authority: 'the authority',
  state: 'the state',
}
const titleOf = ({ kind, log }: LogHealth) => owners[kind] ?? `the log ${log}`

export const restoreServers = restoreFrom(steps('a server that is left'))

/** @param leads whether a master leads, which proves that the registry has a quorum */
export function withoutQuorum({ logs }: Picture, leads: boolean): LogHealth[] {
  return logs.filter(({ voting, quorum, kind }) => voting < quorum && !(leads && kind === 'master'))
}

/** @param lost the logs without a quorum that no other problem accounts for */
export function* quorumProblems(picture: Picture, lost: readonly LogHealth[]): Generator<Problem> {
  const count = ({ voting, members, quorum }: LogHealth) =>
    `${voting} of ${members.length} replicas ${voting === 1 ? 'votes' : 'vote'}, and it takes ${quorum}`
  for (const [counted, each] of Map.groupBy(lost, count)) {
    const cause = `no quorum for ${listed(each.map(titleOf))}: ${counted}`
    yield problem('no-quorum', undefined, cause, regainQuorum(picture, each))
  }
}

function hasOnlyEmptyReplica({ members }: LogHealth): boolean {
  return members.length === 1 && members[0]?.status === 'EMPTY'
}

/** A restore loses recent changes and retires the other servers, so it is the last resort. */
function regainQuorum(picture: Picture, logs: readonly LogHealth[]): string {
  const lacksOnlyDisks = ({ members, quorum }: LogHealth) =>
    members.filter(({ status, disk_error }) => status === 'VOTING' || disk_error).length >= quorum
  if (logs.every(lacksOnlyDisks))
    return 'Enough replicas run, but some cannot write. They vote again when their disks work.'
  const [only] = picture.servers
  if (only !== undefined && logs.every(hasOnlyEmptyReplica)) {
    const { directory = '/var/lib/meseta' } = picture.setupOf(only) ?? {}
    const folders = listed(logs.map(({ kind }) => `${directory}/server/${kind}`))
    return `${only.name} has lost the files in ${folders}, and no other server has a copy. Restore a backup there with ${stepsOn(picture, only).onHost('init --from-backup FILE --yes')}.`
  }
  const mayBeLost = (node: string) => {
    const server = picture.serverOf(node)
    return picture.isLongSilent(node) && (server === undefined || isDown(picture, server))
  }
  const needsThem = logs.some(
    ({ members, quorum }) => members.filter(({ node }) => !mayBeLost(node)).length < quorum,
  )
  const any = stepsOnAny(picture)
  if (any === undefined)
    return `Start the nodes that do not answer.${needsThem ? ' If their disks are lost, see Restoring in docs/operate/backup.md.' : ''}`
  const ifLost = needsThem
    ? restoreFrom(any)
    : 'If they stay silent for a minute, look here again for the steps of a restore.'
  const ifMoved = `If they have new addresses, run ${any.onHost(withPeers(picture.servers))} on ${any.name}.`
  return `First see "meseta server ls" on the other servers, which may have a quorum without ${any.name}. Bring them back, or let them connect to each other. ${ifMoved} ${ifLost}`
}

export function noLeader(picture: Picture): Problem {
  const any = stepsOnAny(picture)
  const look = any ? `${any.log} on ${any.name}` : `"meseta doctor" on the host of a master`
  const next = `An election takes seconds, and needs a majority of the masters. If it takes longer, see ${look}.`
  return problem('no-leader', undefined, 'no master leads', next)
}

/** A node that does not answer, although nothing is known to be wrong with its host. */
export interface SilentNode {
  readonly node: string
  readonly kind: string
  readonly logs: readonly LogHealth[]
}

/** A server that is still joining is not a member yet. */
function replicasOf({ logs, servers, serverOf, viewOf }: Picture) {
  return logs.flatMap((log) => {
    const part = replicatedParts.find((each) => each === log.kind)
    const isOfServers = log.members.some(({ node }) => serverOf(node) !== undefined)
    const joining = (part && isOfServers ? servers.map((each) => nodeName(part, each)) : [])
      .filter((node) => !log.members.some((member) => member.node === node))
      .map((node) => ({
        node,
        ...viewOf(log.log, node),
        status: viewOf(log.log, node)?.status === noAnswer ? noAnswer : 'JOINING',
      }))
    return [...log.members, ...joining].map((view) => ({ ...view, of: log }))
  })
}

/** @param explained names of the servers whose silence has a known cause */
export function silentNodes(
  picture: Picture,
  explained: ReadonlySet<string | undefined>,
): SilentNode[] {
  const silent = replicasOf(picture).filter(
    ({ node, status }) => status === noAnswer && !explained.has(picture.nameOf(node)),
  )
  return [...Map.groupBy(silent, ({ node }) => node)].map(([node, own]) => {
    return { node, kind: own[0]!.of.kind, logs: own.map(({ of }) => of) }
  })
}

/** @param stops whether its part of the cluster has stopped for lack of it */
export function silentNodeProblem(
  picture: Picture,
  { node, kind, logs }: SilentNode,
  stops = false,
): Problem {
  const server = picture.serverOf(node)
  const subject = server?.name ?? node
  const cause = `the ${owners[kind] === undefined && kind !== 'gateway' ? 'node' : kind} ${node} does not answer`
  // Only a quorum can change the members.
  const ifLost =
    picture.isLongSilent(node) && logs.every(({ voting, quorum }) => voting >= quorum)
      ? ` If it is lost for good, start another node with --join, and run "meseta log replace ${node} NEW" as an admin.`
      : ''
  const { log, restart } = server ? stepsOn(picture, server) : steps(node)
  const next = server
    ? `On ${subject}, see why with ${log}. If it hangs, run ${restart} there.`
    : `Start ${node}. If it runs, its log says what is wrong.${ifLost}`
  if (!stops) return problem('node-silent', subject, cause, next)
  const isOnly = logs.every(({ members }) => members.length === 1)
  if (kind === 'scheduler') return silentScheduler(next, subject, isOnly ? undefined : cause)
  const lost = `no quorum for ${listed(logs.map(titleOf))}: ${cause}`
  return problem('no-quorum', subject, lost, next)
}

export function silentScheduler(
  next: string,
  subject?: string,
  cause = 'the scheduler does not answer',
): Problem {
  const effect = 'Tasks run on, but none is started or replaced.'
  return problem('scheduler-silent', subject, cause, `${effect} ${next}`)
}

/** @param explained as above */
export function* lateReplicas(
  picture: Picture,
  explained: ReadonlySet<string | undefined>,
): Generator<Problem> {
  const { nameOf } = picture
  const late = replicasOf(picture)
    .filter(({ status, disk_error }) => status !== 'VOTING' && status !== noAnswer && !disk_error)
    .filter(({ node, of }) => !explained.has(nameOf(node)) && !hasOnlyEmptyReplica(of))
  for (const [name, own] of Map.groupBy(late, ({ node }) => nameOf(node))) {
    const states = listed(own.map(({ status }) => status.toLowerCase()))
    yield problem(
      'replica-not-voting',
      name,
      `${name} does not vote for ${listed(own.map(({ of }) => titleOf(of)))}: it is ${states}`,
      `It catches up by itself while a majority of the others votes. If that takes long, see "meseta node log ${own[0]!.node}" as an admin.`,
    )
  }
}

/** @param explained as above */
export function* routeProblems(
  { apart, nameOf, servers }: Picture,
  explained: ReadonlySet<string | undefined>,
): Generator<Problem> {
  const pairs = apart.map((pair) => pair.map(nameOf).sort())
  const open = pairs.filter((pair) => !pair.some((name) => explained.has(name)))
  for (const [names, [pair = []]] of Map.groupBy(open, listed)) {
    const ports = servers.filter(({ name }) => pair.includes(name)).map(routePort)
    const through = ports.length > 0 ? `the TCP port ${listed(ports)}` : 'their cluster ports'
    yield problem(
      'no-route',
      undefined,
      `${names} do not hear each other, although both run`,
      `Brokers do not relay for each other. Let theirs connect directly, through ${through}.`,
    )
  }
}

/** What the size of the cluster promises. */
export function* sizeNotices(picture: Picture): Generator<Problem> {
  const { logs, serverOf } = picture
  const masters = logs.find(({ kind }) => kind === 'master')?.members.length
  if (masters === undefined) return
  const any = stepsOnAny(picture)
  const byHand = 'start a node with --join, and run "meseta log add NODE" as an admin'
  const add = any ? `give another host ${joinLine('server', any)}` : byHand
  if (masters === 1)
    yield problem(
      'single-master',
      undefined,
      'there is only one master: while it is down, nothing new is started',
      `Run three for availability. For each, ${add}. Until then, save backups with "meseta backup save FILE --passphrase-file PASSPHRASE-FILE".`,
    )
  else if (masters % 2 === 0)
    yield problem(
      'even-masters',
      undefined,
      `${masters} masters survive no more failures than ${masters - 1} would`,
      `To add one, ${add}.`,
    )
  const survived = (count: number) => Math.floor((count - 1) / 2)
  // The logs of servers grow by themselves.
  const few = logs.filter(
    ({ members }) =>
      survived(members.length) < survived(masters) && !members.some(({ node }) => serverOf(node)),
  )
  if (few.length > 0)
    yield problem(
      'few-replicas',
      undefined,
      `the registry survives more failures than ${listed(few.map(titleOf))}`,
      `For each missing replica, ${byHand}.`,
    )
}
