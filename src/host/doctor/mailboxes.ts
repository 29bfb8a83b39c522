/** Nodes whose full mailboxes have lately dropped messages. */

import { type NodeInfo, Overflow, overflowSuffix } from '../../../protocol/node.ts'
import { ReadFile } from '../../../protocol/operator/index.ts'
import { checker } from '../../../protocol/schemas/message.ts'
import { GetInstances, type ServiceState } from '../../../protocol/work/index.ts'
import { counted } from '../../base/counted.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { isPid, nameOf } from '../../runtime/index.ts'
import { callScheduler } from '../../submit/client.ts'
import { lookForSandbox } from '../../submit/sandboxes.ts'
import { age } from '../../terminal/times.ts'
import { READY_FILE } from '../../workloads/module.ts'
import type { Finding } from './finding.ts'

const RECENT_MS = 3_600_000
const SHOWN_MAX = 5
const SERVICES_MAX = 50
const INSTANCES_MAX = 10
const checkOverflow = checker('overflow', Overflow)

/** @param nodes those that this login sees */
export async function checkMailboxes(
  client: ClusterClient,
  services: readonly ServiceState[],
  nodes: readonly NodeInfo[],
): Promise<Finding[]> {
  const confined = services.filter(({ logins }) => logins).slice(0, SERVICES_MAX)
  const inFiles = await fulfilled(confined.map(({ name }) => ofInstances(client, name)))
  const all = [...nodes.map(({ overflow }) => overflow), ...inFiles.flat()]
  // A task can write anything into its sandbox.
  const overflows = all.filter((each) => checkOverflow(each) === undefined) as Overflow[]
  return overflows
    .flatMap(({ count, time_ms, to }): Finding | [] => {
      if (!isPid(to) || time_ms < Date.now() - RECENT_MS) return []
      const what = `full mailboxes have dropped ${counted(count, 'message')}, the last one to ${nameOf(to)} ${age(time_ms)} ago`
      const next = 'Send more slowly, wait for answers, or give that node more memory.'
      return { check: 'mailboxes', level: 'warn', what, next }
    })
    .slice(0, SHOWN_MAX)
}

/** Only the logins of their own role reach these nodes, so each keeps a file. */
async function ofInstances(client: ClusterClient, name: string): Promise<unknown[]> {
  const { get_instances } = await callScheduler(client, GetInstances, { get_instances: { name } })
  const running = get_instances.instances.filter(({ state }) => state === 'running')
  return fulfilled(
    running.slice(0, INSTANCES_MAX).map(async (task) => {
      const sandbox = await lookForSandbox(client, task)
      if (sandbox === undefined) return undefined
      const file = {
        path: `${sandbox.path}/${READY_FILE}${overflowSuffix}`,
        offset: 0,
        length: 4096,
      }
      const { read_file } = await client.agent(sandbox.agentId, ReadFile, { read_file: file })
      return JSON.parse(new TextDecoder().decode(read_file.data))
    }),
  )
}

/** Other checks report what does not answer. */
async function fulfilled<T>(promises: ReadonlyArray<Promise<T>>): Promise<T[]> {
  const all = await Promise.allSettled(promises)
  return all.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []))
}
