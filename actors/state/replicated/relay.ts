/**
 * Keeps one server for all nodes while only some of them reach it. A node that has lost the server would choose
 * the next, and the two would depose each other with each request. So it first asks the others whether the
 * server still answers them, and then relays through one of those.
 */
import type { Reply } from '../../../protocol/schemas/message.ts'
import { LocateState } from '../../../protocol/state/index.ts'
import { type Context, type Pid, parsePid, pid } from '../../../src/runtime/index.ts'
import { isServing, type Route, SERVER_ID } from './forwarding.ts'

/** How long a node waits for another to confirm its server. */
export const CONFIRM_MS = 1000

/** Answers the current request, and names the server if that answers now. A relay never counts, so relays form no circle. */
export function confirmServer(route: Route, answer: Reply<typeof LocateState>, cx: Context): void {
  const { server } = route
  const held = cx.hold()
  if (server === undefined || parsePid(server).id !== SERVER_ID) return void cx.answer(held, answer)
  const { node } = parsePid(server)
  cx.ask(server, LocateState, {}, { timeoutMs: 0.75 * CONFIRM_MS }, ({ ok }) =>
    cx.answer(held, { ...answer, ...((ok || isServing(route, node, cx)) && { server: node }) }),
  )
}

/** Calls `then` once for each node, with the server that it has confirmed. */
export function askForServers(
  nodes: readonly string[],
  cx: Context,
  then: (node: string, server: string | undefined) => void,
): void {
  const options = { timeoutMs: CONFIRM_MS }
  for (const node of nodes)
    cx.ask(pid('state', node), LocateState, { confirms_server: true }, options, (outcome) =>
      then(node, outcome.ok ? outcome.value.server : undefined),
    )
}

/**
 * Where a node sends its requests. Of two servers, all nodes prefer the one whose name sorts first.
 * @param choice the server among the voters that answer this node
 * @param confirmed the servers of other nodes
 */
export function routeTo(
  choice: string,
  voters: readonly string[],
  confirmed: ReadonlyMap<string, string>,
): Pid {
  const relay = voters.find((voter) => (confirmed.get(voter) ?? choice) < choice)
  return relay === undefined ? pid(SERVER_ID, choice) : pid('state', relay)
}
