/**
 * Keeps a cluster to one set of masters. A master with a separate log elects itself, and answers the
 * same calls as the cluster's leader.
 */

import type { GetMaster } from '../../protocol/operator/index.ts'
import type { Reply } from '../../protocol/schemas/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { ClusterView, RunningView } from '../../src/runtime/module.ts'

type Leader = Reply<typeof GetMaster>['get_master']

const call = { type: 'GET_MASTER' }

/** Why a master must not start; undefined if it may. */
export async function foreignLeader({
  cluster,
  node,
  ask,
}: ClusterView): Promise<string | undefined> {
  const [leader] = leadersIn([await ask(subjects(cluster).masterCall, call)])
  return leader === undefined || knows(leader, node) ? undefined : refusal(cluster, leader, node)
}

/**
 * Why a running master must end: it started together with another set of masters, or was cut off
 * while they replaced it. Agents follow the higher epoch, so that leader stays.
 */
export async function strongerLeader({
  cluster,
  node,
  askAll,
}: RunningView): Promise<string | undefined> {
  const leaders = leadersIn(await askAll(subjects(cluster).masterCall, call))
  const own = leaders.find((leader) => knows(leader, node))
  const other = own && leaders.find((leader) => !knows(leader, node) && precedes(leader, own))
  return other && refusal(cluster, other, node)
}

function leadersIn(answers: readonly unknown[]): Leader[] {
  return answers.flatMap((answer) => (answer as { get_master?: Leader } | null)?.get_master ?? [])
}

function knows({ masters }: Leader, node: string): boolean {
  return masters?.includes(node) ?? true
}

function precedes(a: Leader, b: Leader): boolean {
  if (a.epoch !== b.epoch) return (a.epoch ?? 0) > (b.epoch ?? 0)
  if (a.elected_time !== b.elected_time) return (a.elected_time ?? 0) < (b.elected_time ?? 0)
  return String(a.masters) < String(b.masters)
}

function refusal(cluster: string, { masters = [] }: Leader, node: string): string {
  return (
    `the cluster ${cluster} is led by ${masters.join(', ')}, which does not know a master called ${node}: ` +
    'start it with --join to add it, choose another --cluster, or start it under the --name of a master that it replaces'
  )
}
