/** Nodes that host entities, and a client of theirs, on the virtual clock. */
import { entities, entitiesOf } from '../../actors/entities/index.ts'
import { repairsOf } from '../../actors/entities/operator/index.ts'
import { ListVariables } from '../../protocol/state/index.ts'
import { RemoteState } from '../../src/cluster/states.ts'
import { pid } from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'

export async function entityWorld(
  types,
  { names = ['a'], tracing = false, w = world(), ...options } = {},
) {
  const nodes = new Map()
  let labels = []
  const start = async (name: string, hosted = types) => {
    labels = hosted.map(({ label }) => label)
    const children = [entities(hosted, { replicas: names.slice(0, 3), ...options })]
    nodes.set(name, await w.start(name, { children, tracing }))
  }
  for (const name of names) await start(name)
  const probe = await w.probe(await w.start('client', { tracing }))
  const handles = await probe.turn((cx) => types.map((type) => entitiesOf(cx, type)))
  await w.advance(names.length === 1 ? 2_000 : 10_000)
  /** Resolves with the answer, or with the code of the refusal. */
  const outcome = (request: Promise<unknown>) =>
    w.run(
      request.catch(({ code }) => code ?? 'THROWN'),
      400_000,
    )
  const cx = await probe.turn((cx) => cx)
  const askActor = (to, message, body) =>
    new Promise((resolve, reject) =>
      cx.ask(to, message, body, {}, ({ ok, value, error }) =>
        ok ? resolve(value) : reject(error),
      ),
    )
  const repairs = repairsOf({
    nodes: names,
    get labels() {
      return labels
    },
    newId: () => cx.newId(),
    state: new RemoteState(askActor, 'state', names),
    askHost: (node, message, body) => askActor(pid('entities', node), message, body),
    askEntity: ({ entity, id }, message, body) =>
      handles[types.findIndex(({ label }) => label === entity)].get(id).ask(message, body),
  })
  return {
    repairs,
    /** The names of the variables with a prefix. */
    variables: async (prefix: string) =>
      (await w.run(askActor(pid('state', names[0]), ListVariables, { prefix }))).names,
    askActor,
    /** What `meseta entity stuck` lists. */
    stuck: async () => (await w.run(repairs.list())).items,
    w,
    nodes,
    probe,
    handles,
    start,
    outcome,
    get: (id: string) => handles[0].get(id),
    ask: (id: string, message, body = {}, more = {}) =>
      outcome(handles[0].get(id).ask(message, body, more)),
    /** Kills a node, and starts it again, perhaps with other types. */
    async restart(name = 'a', hosted = types) {
      await w.crash(nodes.get(name))
      await start(name, hosted)
    },
  }
}
