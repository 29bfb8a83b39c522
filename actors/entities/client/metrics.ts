/**
 * Lets a program serve the metrics of the entities on its own node. A program needs this if no
 * gateway of a cluster collects those metrics, as with `openEntities`.
 */
import { MeasureEntities } from '../../../protocol/work/entity-metrics.ts'
import { entityFamilies } from '../../../src/base/metrics/entity-families.ts'
import { exposition } from '../../../src/base/metrics/prometheus.ts'
import { Asker } from '../../../src/runtime/asking.ts'
import { type Actors, type Context, pid } from '../../../src/runtime/index.ts'

/**
 * Returns a function that reads the metrics of the entities on this node, in Prometheus' text
 * format. Each call of `entityMetrics` starts an actor, so call it once, not for each request.
 * @param via the `cx` of an actor on a node that hosts entities, or the result of `openEntities`
 *
 * @example
 * const metrics = entityMetrics(cx)
 * app.get('/metrics', async (c) => c.text(await metrics()))
 */
export function entityMetrics(via: Context | Actors): () => Promise<string> {
  let read!: () => Promise<string>
  const specOf = (cx: Context) => {
    const asker = new Asker(cx.ports.clock)
    read = async () => {
      const metrics = await asker.ask(pid('entities', cx.node), MeasureEntities, {})
      return exposition(entityFamilies([{ labels: {}, metrics }], cx.now()))
    }
    // The id must only differ from those of the actor's siblings. The first 13 characters of a UUID
    // have 48 random bits, which is enough. The actor only relays reads of metrics, so it makes no
    // spans.
    return { ...asker.spec(`entity-metrics-${cx.newId().slice(0, 13)}`), traced: false }
  }
  // The result of `openEntities` is not an actor, and cannot spawn. Its `adopt` starts the actor
  // for it, and the actor ends when it is closed. Both branches call `specOf` at once, so `read` is
  // set before it is returned.
  if ('adopt' in via) via.adopt(specOf)
  else via.spawn(specOf(via))
  return read
}
