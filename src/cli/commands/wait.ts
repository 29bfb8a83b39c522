/** `meseta wait`: for scripts that restart nodes one by one. */

import type { NodeInfo } from '../../../protocol/node.ts'
import { codeOf, exitCodes } from '../../base/command-error.ts'
import { poll, realTime } from '../../base/time.ts'
import { type ClusterClient, withCluster } from '../../cluster/connection.ts'
import { nodesOf } from '../../cluster/nodes.ts'
import { ignoreCodes } from '../../cluster/refusals.ts'
import * as option from '../../settings/option.ts'
import { connectionSettings } from '../../settings/shared-settings.ts'
import { durationText } from '../../terminal/times.ts'
import { command } from '../options/command.ts'

/** By actor, the state in which its node is ready: a replica votes, an agent is registered. */
const readyStates: Readonly<Record<string, string>> = { log: 'voting', agent: 'running' }
const lookEveryMs = 250

export const waitCommand = command({
  name: 'wait',
  operands: '[node...]',
  summary: 'Wait until there is a leader and nodes are ready.',
  about:
    'A master is ready when its replica of the registry votes, an agent when it is registered. Without names, waits for all ' +
    'running nodes. A broker may start meanwhile, too. Exits with 124 after a time-out.',
  examples: [
    ['meseta wait m2', 'after restarting m2, before stopping the next master'],
    ['meseta wait --timeout 5m', 'all nodes'],
  ],
  shared: connectionSettings,
  own: {
    timeout_ms: option.integer('maximum time to wait', 60_000, {
      minimum: 0,
      flag: 'timeout',
      placeholder: 'DURATION',
    }),
  },
  async run({ options, operands, terminal }) {
    const endMs = performance.now() + options.timeout_ms
    // No look begins after the time-out.
    const schedule = () => ({
      everyMs: lookEveryMs,
      forMs: endMs - lookEveryMs - performance.now(),
      until: (missing?: string) => missing === undefined,
    })
    const missing = await poll(realTime, schedule(), () =>
      withCluster(options, (client) =>
        poll(realTime, schedule(), () => whatIsMissing(client, operands)),
      ).catch(unreachable),
    )
    if (missing === undefined) return exitCodes.ok
    terminal.note(`not ready after ${durationText(options.timeout_ms)}: ${missing}`)
    return exitCodes.timeout
  },
})

/** The broker may be starting, too. */
function unreachable(error: unknown): string {
  if (codeOf(error) !== 'CONNECTION_FAILED') throw error
  return (error as Error).message
}

/** The first thing to wait for; undefined if all is ready. */
async function whatIsMissing(
  client: ClusterClient,
  names: readonly string[],
): Promise<string | undefined> {
  const leader = await client.request(client.subjects.leader, {}).catch(absent)
  if (leader === undefined) return 'there is no leader'
  const ask = async (name: string) => {
    const info = await client.request(client.subjects.nodeActors(name), {}).catch(absent)
    return info === undefined ? `${name} is not running` : unready(info as NodeInfo)
  }
  const problems =
    names.length > 0 ? await Promise.all(names.map(ask)) : (await nodesOf(client)).map(unready)
  return problems.find((problem) => problem !== undefined)
}

function unready({ node, actors }: NodeInfo): string | undefined {
  const late = actors.find(({ id, state }) => (readyStates[id] ?? state) !== state)
  return late === undefined ? undefined : `${node} is ${late.state}`
}

/** A node that is starting may not answer yet. */
const absent = ignoreCodes('NO_RESPONDERS', 'TIMEOUT')
