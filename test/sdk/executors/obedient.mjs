/** An executor whose tasks do what their input says. `obedient.py` is its twin. */
import { execFileSync } from 'node:child_process'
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
  date: () => ({ at: new Date(0) }),
  changed: () => [{ list: [undefined] }],
  endless: () => 10n ** 4300n,
  shout: (task) => task.send(new Uint8Array(5_000_000)),
  print: () => void process.stdout.write('a line\nand a half'),
  async stray() {
    void Promise.reject(new Error('stray'))
    await sleep(20)
  },
  fork: () => Number(execFileSync(process.execPath, ['-p', '7 * 7'])),
  later: () => sleep(0, 'done'),
  'much later': (task) => sleep(600_000, null, task),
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
