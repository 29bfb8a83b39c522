/**
 * Finds the requests that could not run even on an empty cluster, and gives a reason for people.
 * For example, a task of 64 CPUs is unsatisfiable if the largest agent has 32. So is a gang of 10
 * tasks if all agents together fit 8, or a task of 8 CPUs in a role with a limit of 4.
 */
import type { Request, UnsatisfiableRequest } from '../../../protocol/v1/framework.ts'
import { formatScalar } from '../../../src/resources/index.ts'
import type { Cluster } from '../cluster.ts'
import { constraintsText } from '../eligibility/constraints.ts'
import { suits, usableBy } from '../eligibility/eligibility.ts'
import type { Agent, Amount, Client, Need } from '../model.ts'
import { admits, needOf, stockOf, tasksIn } from './need.ts'

/**
 * Compares requests with the totals of agents, regardless of current use. A request without a role
 * is unsatisfiable only if it is so in every role of the framework.
 */
export function unsatisfiable(
  cluster: Cluster,
  frameworkId: string,
  requests: readonly Request[],
): UnsatisfiableRequest[] {
  const clients = [...(cluster.frameworks.get(frameworkId)?.clients.values() ?? [])]
  return requests.flatMap((request, index) => {
    const need = needOf(request, cluster.names)
    const reasons = clients
      .filter(({ role, subscribed }) => subscribed && (request.role ?? role) === role)
      .map((client) => obstacleTo(cluster, client, need, request.agent_id?.value))
    const [reason] = reasons
    return reason === undefined || reasons.includes(undefined) ? [] : [{ index, reason }]
  })
}

const EXAMPLES_MAX = 8
const examplesByClient = new WeakMap<Client, Agent[]>()

/**
 * Agents that fitted the client's last requests, which are tried first. If only 5 of 50,000 agents
 * have GPUs, this saves a search of all agents for each repeated request.
 */
function examplesOf(client: Client): Agent[] {
  if (!examplesByClient.has(client)) examplesByClient.set(client, [])
  return examplesByClient.get(client)!
}

/** Whether this agent alone could run the task, or the whole gang. */
function fitsAlone({ names }: Cluster, client: Client, need: Need, agent: Agent): boolean {
  if (
    agent.gone ||
    !admits(need, agent) ||
    !suits(agent, client) ||
    client.admits?.(agent) === false
  )
    return false
  return (
    tasksIn(stockOf(usableBy(client, agent.total, names), names), need, need.atOnce) >= need.atOnce
  )
}

/** Why the need can never be met in the client's role; undefined if it can. */
function obstacleTo(
  cluster: Cluster,
  client: Client,
  need: Need,
  agentId: string | undefined,
): string | undefined {
  const { names, agents } = cluster
  const enough = need.atOnce
  const examples = examplesOf(client)
  if (examples.some((agent) => fitsAlone(cluster, client, need, agent)))
    return limitOf(client, need, enough)
  const largest = new Float64Array(names.size)
  let places = 0
  let admitted = 0
  let suited = 0
  for (const agent of agentId === undefined ? agents.values() : [agents.get(agentId)]) {
    if (agent === undefined || !admits(need, agent) || client.admits?.(agent) === false) continue
    admitted++
    if (!suits(agent, client)) continue
    suited++
    const stock = stockOf(usableBy(client, agent.total, names), names)
    places += tasksIn(stock, need, enough)
    if (places >= enough) {
      if (!examples.includes(agent) && examples.unshift(agent) > EXAMPLES_MAX) examples.pop()
      return limitOf(client, need, enough)
    }
    for (const { number, revocable } of need.amounts) {
      const has = (stock.own[number] ?? 0) + (revocable ? (stock.revocableMillis[number] ?? 0) : 0)
      largest[number] = Math.max(largest[number]!, has)
    }
  }
  if (cluster.agents.size === 0) return 'there are no agents'
  if (admitted === 0)
    return need.constraints?.length
      ? `no agent meets the constraints (${constraintsText(need.constraints)})`
      : 'no agent meets the constraints'
  if (suited === 0) return 'the framework lacks a capability that the agents require'
  if (places > 0) return `all ${enough} must run together, and the cluster has room for ${places}`
  const short = need.amounts.find(({ number, millis }) => largest[number]! < millis)
  return short === undefined
    ? 'no agent has all requested resources'
    : `requests ${text(short, short.millis)}, but no agent has more than ${text(short, largest[short.number]!)}`
}

/** Says which limit of the role's quota this many tasks exceed; undefined if they exceed none. */
function limitOf({ quota }: Client, need: Need, tasks: number): string | undefined {
  const over = need.amounts.find(
    ({ number, millis, revocable }) =>
      !revocable && (quota?.limits[number] ?? Number.POSITIVE_INFINITY) < tasks * millis,
  )
  if (over === undefined) return undefined
  const limit = text(over, quota!.limits[over.number]!)
  return `requests ${text(over, tasks * over.millis)}, but the quota of role '${quota!.role}' allows ${limit}`
}

function text({ name }: Amount, millis: number): string {
  return `${name}:${formatScalar(millis / 1000)}`
}
