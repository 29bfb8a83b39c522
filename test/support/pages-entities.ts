/** Adds the entities of a node on the virtual clock to the cluster of pages-world.ts. */
import { refused } from '../../actors/gateway/http/responses.ts'
import { CallError, pid } from '../../src/runtime/index.ts'
import type { entityWorld } from './entity-world.ts'
import type { WorldOptions } from './pages-world.ts'

/**
 * The node `a` counts as started by hand, so its pages are below `/entities/a`.
 * @param ended abort it at the end, or the gateway keeps its connection to the node
 */
export function withEntities(
  entities: Awaited<ReturnType<typeof entityWorld>>,
  ended: AbortSignal,
): NonNullable<WorldOptions['around']> {
  /** The virtual clock runs for one request at a time. */
  let queue: Promise<unknown> = Promise.resolve()
  const ask = (...request: Parameters<typeof entities.askActor>) => {
    const answer = queue.then(() => entities.w.run(entities.askActor(...request)))
    queue = answer.catch(() => undefined)
    return answer.catch(({ code, message }) => Promise.reject(new CallError(code, message, '')))
  }
  const reach = { hosts: [pid('entities', 'a')], actors: { ask } }
  return (answer, { cluster }) => {
    const { call, run } = cluster
    cluster.call = (subject, sent) =>
      sent.get_service?.name === 'a'
        ? Promise.reject(refused('NOT_FOUND', { kind: 'service', id: 'a' }))
        : call(subject, sent)
    // In place of the actor that connects to the nodes.
    const spawn = ({ args }) => args.settle({ reach, ended })
    cluster.run = (step) =>
      run((cx, ...settlers) => step(Object.assign(cx, { spawn }), ...settlers))
    return answer
  }
}
