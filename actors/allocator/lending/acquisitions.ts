/**
 * The resources of a lent offer are free in the ledger, so others may be using them. When a
 * framework accepts such an offer, the master must first acquire what the launch needs. An
 * acquisition enters the resources in the ledger again, if they are free and the quotas allow them.
 *
 * An acquisition never takes from a prompt client's offer, but waits for its answer. For example,
 * slow A accepts 4 CPUs that prompt B has on offer. If B declines within the wait of 1 s, A
 * launches. If B launches on them, A's launch fails when the wait ends.
 */
import type { AcquireResources } from '../../../protocol/allocator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { merge } from '../../../src/resources/index.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import { bundleOf } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import { covers } from '../eligibility/filters.ts'
import { availableOf, hold } from '../ledger/ledger.ts'
import { changeOffers } from '../preemption/offers.ts'
import { freeBesidePlans } from '../preemption/rooms.ts'
import { addOffered } from '../requests/requests.ts'
import { EXCLUSIVE_MS } from '../tuning.ts'
import { addProtected } from './account.ts'
import { lendRecalled, recallsForAccept } from './recalls.ts'
import { noteAttempt } from './standing.ts'
import type { Acquisition } from './state.ts'

/** ACQUIRE_RESOURCES. The master sends one such message at a time for each framework. */
export function acquire(
  cluster: Cluster,
  { share, wait_ms, answer_ms, rescinded_ms }: Payload<typeof AcquireResources>,
  master: Pid,
  cx: Context,
): void {
  const { acquisitions } = cluster.lending
  const agent = cluster.agents.get(share.agent_id)
  const client = cluster.frameworks.get(share.framework_id)?.clients.get(share.role)
  const asker = cx.hold()
  const answer = (acquired: boolean) => cx.answer(asker, { acquired })
  if (agent === undefined || client === undefined) return void answer(false)
  const bundle = bundleOf(merge(share.resources), cluster.names)
  const acquisition = { client, agent, bundle, answer }
  // An ACCEPT may cross a RESCIND. But 500 ms later, the client has ignored the RESCIND.
  if (client.account && rescinded_ms >= EXCLUSIVE_MS)
    client.account.ignoredRescindMs = cx.monotonic()
  if (tryAcquire(cluster, acquisition)) return void answer(true)
  const refuse = () => {
    noteAttempt(cluster, client, agent, bundle, answer_ms, cx.monotonic())
    answer(false)
  }
  if (wait_ms <= 0) return void refuse()
  acquisitions.add(acquisition)
  // Protected offers may last far longer than the wait. Their holders get half of the wait to use
  // them, and then the offers are recalled.
  cx.after(`recall ${cx.newId()}`, wait_ms / 2, () => {
    if (acquisitions.has(acquisition)) lendRecalled(recallsForAccept(acquisition), master, cx)
  })
  cx.after(`acquisition ${cx.newId()}`, wait_ms, () => {
    if (acquisitions.delete(acquisition)) refuse()
  })
}

/** Must be called when resources have become free, before a run can offer those resources again. */
export function retryAcquisitions(cluster: Cluster): void {
  const { acquisitions } = cluster.lending
  for (const acquisition of acquisitions) {
    if (!tryAcquire(cluster, acquisition)) continue
    acquisitions.delete(acquisition)
    acquisition.answer(true)
  }
}

/**
 * Enters the resources like an exclusive offer, if they are free and within the quotas. Resources
 * that a plan of preemption needs for another client are not free. Returns whether it succeeded.
 */
function tryAcquire(cluster: Cluster, { client, agent, bundle }: Acquisition): boolean {
  const { preemption, quotas } = cluster
  if (agent.gone || !agent.active || !client.subscribed) return false
  const hasPlans = preemption?.rooms.get(agent)?.some(({ demand }) => demand.client !== client)
  const free = hasPlans ? freeBesidePlans(cluster, agent) : availableOf(cluster, agent)
  if (!covers(free, bundle)) return false
  if (bundle.plain.some((amount, i) => amount > quotas.remaining(client.quota, i))) return false
  hold(cluster, agent, client, bundle)
  addOffered(client, agent, bundle)
  if (preemption !== undefined) changeOffers(preemption, client, agent, bundle, 1)
  // The master will report these resources as used or recovered, which subtracts them from the
  // client's protected offers of the agent. So they are added to those offers here.
  const own = client.account?.offers.get(agent)
  if (own !== undefined) addProtected(cluster, client, agent, bundle.millis, own.latestMs)
  return true
}
