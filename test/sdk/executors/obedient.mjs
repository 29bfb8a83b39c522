/** An executor whose tasks do what their input says. `obedient.py` is its twin. */
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { serveTasks } from 'meseta/framework'

let count = 0

function explode() {
  throw new Error('no such model')
}

const actions = {
  count: () => ({ count: ++count, pid: process.pid }),
  throw: explode,
  large: () => new Uint8Array(5_000_000),
  set: () => new Set(),
  nan: () => [Number.NaN],
  wait: (task) => sleep(600_000, null, task).finally(() => task.send('cleaned up')),
  ignore: () => sleep(600_000),
  block({ input }) {
    while (!existsSync(input.until))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20)
    return 'released'
  },
}

await serveTasks((task) => (actions[task.input?.do] ?? (() => task.input))(task), {
  setup: () => process.env.FAILS && explode(),
  onMessage: (data, send) => send(`${Buffer.from(data)} pong`),
  idleSeconds: Number(process.env.IDLE ?? 60),
})
