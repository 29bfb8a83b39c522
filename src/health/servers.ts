/** Problems of the servers of `meseta init`: their addresses, their ports, and whether they run. */
import { nodeName, type Server } from '../security/servers/server.ts'
import { silentNodeProblem } from './logs.ts'
import { daemonName, elsewhere, isDown, type Picture, replicatedParts } from './picture.ts'
import { listed, type Problem, problem } from './problems.ts'
import { joinLine, steps, stepsOn, stepsOnAny, withPeers } from './steps.ts'

/** For this long after its start, the others may still remember that its ports were closed. */
const settlingMs = 20_000

/** @param hasQuorum without one, no server can be removed or replaced */
export function* serverProblems(picture: Picture, hasQuorum: boolean): Generator<Problem> {
  const { reports, servers, nameOf } = picture
  const told = Map.groupBy(
    reports.flatMap(({ server }) => server ?? []),
    ({ id }) => id,
  )
  const latest = [...told.values()].map(([view]) => view!)
  for (const server of servers) {
    const { id, name, address, port } = server
    const { new_address, silent = [] } = told.get(id)?.[0] ?? {}
    const upMs = reports.find(({ node }) => node === daemonName(server))?.server?.up_ms
    const closed = latest.flatMap((view) =>
      view.closed.filter((each) => each.server === id).map((each) => ({ ...each, by: view })),
    )
    const ports = [...new Set(closed.map((each) => each.port))].sort((a, b) => a - b)
    const { onHost, connected, log } = stepsOn(picture, server)
    const onEach = steps(name, elsewhere(picture.setupOf(server))).onHost
    const ifMostMoved =
      servers.length > 1
        ? ` If most servers have new addresses, run ${onEach(withPeers(servers))} on each.`
        : ''
    const down = isDown(picture, server)
    // A host that is down closes all three.
    const isBlocked = down ? ports.length < 3 : (upMs ?? settlingMs) >= settlingMs
    if (new_address !== undefined)
      yield problem(
        'address-lost',
        name,
        `${name} no longer has the address ${address}`,
        `Give it back to the host, or run ${onHost(`init --address ${new_address || 'ADDRESS'}`)} on ${name}.${ifMostMoved}`,
      )
    else if (ports.length > 0 && isBlocked)
      yield problem(
        'port-blocked',
        name,
        `${listed(closed.map(({ by }) => nameOf(daemonName(by))).sort())} cannot connect to ${name} (${address}) on ${ports.length === 1 ? 'port' : 'ports'} ${listed(ports)}`,
        `Open the TCP ports ${port} to ${port + 2} of ${name} to the other servers, in the firewalls of the hosts and of the network. As root on ${name}, ${connected('doctor')} checks its firewall, and prints the command that opens it. If they are open, see ${log} there.`,
      )
    else if (down)
      yield problem(
        'server-down',
        name,
        `the server ${name} does not answer`,
        // A server that has lost its address cannot report that.
        `Start its host, and check its network and its firewall. If it has just restarted, wait a moment. If it runs, see ${log} there. If it has a new address, run ${onHost('init --address ADDRESS')} there, and on other hardware ${onHost('host adopt --yes')}.${hasQuorum ? ifLost(picture, server) : ''}`,
      )
    if (!down)
      yield* silent.map((node) => silentNodeProblem(picture, { node, kind: 'gateway', logs: [] }))
  }
}

/** A removal cannot be undone, so a server that may just be restarting is not offered for it. */
function ifLost(picture: Picture, server: Server): string {
  const nodes = replicatedParts.map((part) => nodeName(part, server))
  const isMember = picture.logs.some(({ members }) =>
    members.some(({ node }) => nodes.includes(node)),
  )
  const other = stepsOnAny(picture)
  if (other === undefined || (isMember && !nodes.some(picture.isLongSilent))) return ''
  return ` If it is lost for good, run ${other.onHost(`server rm ${server.name} --yes`)} on ${other.name}, and give a new host ${joinLine('server', other)}.`
}
