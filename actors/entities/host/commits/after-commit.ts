/**
 * Tells the rest of the host, and other hosts, what they must know after each commit of an entity.
 */
import { EntityChanged } from '../../../../protocol/entities/index.ts'
import { troublesOf } from '../inspection/inspection.ts'
import type { Deliveries } from '../mail/deliveries.ts'
import type { ActivationHost } from '../turns/activation-host.ts'
import type { Instance } from '../turns/instance.ts'

/**
 * Reports one successful commit.
 * @param isWrite the commit has changed the record, and has not only checked the record's version
 * @param isOwn the entity belongs to this node
 */
export function reportCommit(
  host: ActivationHost,
  instance: Instance,
  deliveries: Deliveries,
  { isWrite, isOwn }: { readonly isWrite: boolean; readonly isOwn: boolean },
): void {
  const { address, name, record } = instance
  // Stored answers that may show an earlier snapshot must be removed even if the entity stays idle.
  if (record.has_old_answers) host.sawOldAnswers()
  // Watchers are callers that wait for changes of the entity, and they wait at the owner. The owner
  // does not notice a write by another node, so this node tells the owner. The same holds for a
  // node on trial (trial.ts), which an update has started and which hosts only what the other nodes
  // cannot. Example: node 2 writes `order/42`, which has just moved to node 1. Node 1 gets
  // `EntityChanged`, checks its copy of the record, and so finds the change.
  if (isWrite && (!isOwn || host.trial.withholds(address.entity))) {
    const owner = host.placement.hostOf(address)
    if (owner !== undefined) host.cx.send(owner.pid, EntityChanged, address)
  }
  // Only the owner reports an entity's metrics and what is stuck in it, or two nodes would count
  // it.
  if (!isOwn) return
  host.metrics.note(name, record)
  host.troubles.note(name, troublesOf(instance, deliveries, host.jobs))
}
