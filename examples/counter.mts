/**
 * An actor that counts. Its node needs no broker: it is alone in this process.
 *
 *     npx tsx examples/counter.mts
 */
import { message } from 'meseta/protocol'
import {
  child,
  memoryBroker,
  pid,
  startNode,
  systemClock,
  systemPorts,
  Type,
  table,
} from 'meseta/runtime'

const Add = message('ADD', 'Adds to the sum.', Type.Object({ by: Type.Integer() }), Type.Integer())
const Break = message('BREAK', 'Makes the counter throw.', Type.Object({}))

const counter = table({
  label: 'counter',
  messages: [Add, Break],
  init: () => ({ sum: 0 }),
  handlers: {
    ADD(state, { by }, cx) {
      state.sum += by
      cx.reply(state.sum)
    },
    BREAK() {
      throw new Error('broken on purpose')
    },
  },
})

const visitor = table({
  label: 'visitor',
  messages: [],
  init(_args, cx) {
    const to = pid('counter', cx.node)
    const add = (by: number, then: () => void): void => {
      cx.ask(to, Add, { by }, {}, (outcome) => {
        // Nobody answers until the supervisor has started the counter again.
        if (!outcome.ok) return cx.after('again', 10, () => add(by, then))
        console.log(`the sum is ${outcome.value}`)
        then()
      })
    }
    add(2, () =>
      add(3, () => {
        cx.send(to, Break, {})
        // The new counter has a fresh state.
        add(10, () => void node.stop())
      }),
    )
  },
  handlers: {},
})

const transport = memoryBroker({ clock: systemClock }).transport('here')
const node = await startNode({
  name: 'here',
  ports: systemPorts({ transport, log: { level: 'fatal' } }),
  children: [
    child({ id: 'counter', behaviour: counter, args: undefined, restart: 'permanent' }),
    child({ id: 'visitor', behaviour: visitor, args: undefined }),
  ],
})
