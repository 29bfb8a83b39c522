/** The parent of a node, if a channel connects them, as under `meseta up` and `meseta daemon`. */
import { stat } from 'node:fs/promises'
import type { Check } from '../../runtime/daemon-context.ts'
import type { Node } from '../../runtime/index.ts'
import { type Channel, type ToNode, tell } from '../processes/channel.ts'

const checkTimeoutMs = 20_000
const connectionCheckMs = 2000
/** Parents come first, so these include the main actors. */
const checkedActorsMax = 50

export class Parent {
  /** The work for each liveness probe. None of it needs another process, whose fault must not get this one killed. */
  readonly checks = new Set<Check>([useThreadPool])
  /** How long the process waits for another parent when its own is gone. */
  lingerMs = 0
  readonly #end: () => void
  readonly #up: Promise<void>
  readonly #channels = new Set<Channel>()
  #lingering: NodeJS.Timeout | undefined

  /** @param up resolves when the process is ready */
  constructor(up: Promise<void>, end: () => void) {
    this.#up = up
    this.#end = end
    // The parent may have died while this process was loading. Without a channel this is undefined.
    if (process.connected === false) end()
    if (!process.connected) return
    this.attach(process)
    this.reportReadiness(process)
  }

  /** Answers the probes on a channel, and keeps running for as long as that is open. */
  attach(channel: Channel): void {
    clearTimeout(this.#lingering)
    this.#channels.add(channel)
    channel.on('message', async ({ type }: ToNode) => {
      if (type !== 'probe') return
      const signal = AbortSignal.timeout(checkTimeoutMs)
      await Promise.allSettled([...this.checks].map((check) => check(signal)))
      if (!signal.aborted) tell(channel, { type: 'alive' })
    })
    channel.once('disconnect', () => {
      this.#channels.delete(channel)
      if (this.#channels.size === 0) this.#lingering = setTimeout(this.#end, this.lingerMs)
    })
  }

  reportReadiness(channel: Channel): void {
    void this.#up.then(() => tell(channel, { type: 'ready' }))
  }

  /** Says when the node loses its broker, and when it has one again. */
  reportConnection(node: Node, until: AbortSignal): void {
    let wasConnected = true
    const timer = setInterval(() => {
      const isConnected = node.connections.actors.connected
      if (isConnected === wasConnected) return
      wasConnected = isConnected
      for (const channel of this.#channels) tell(channel, { type: 'connection', isConnected })
    }, connectionCheckMs)
    until.addEventListener('abort', () => clearInterval(timer))
  }
}

/** All work with files needs one of its few threads. */
function useThreadPool(): Promise<unknown> {
  return stat('/dev/null')
}

/** Each actor takes a turn. That is urgent, because one with a long backlog is slow, not hung. */
export function takeTurns(node: Node): Promise<unknown> {
  const turns: Promise<void>[] = []
  for (const cell of node.cells()) {
    if (turns.length === checkedActorsMax) break
    if (cell.phase !== 'active' || node.turns.isFenced(cell)) continue
    turns.push(new Promise((served) => node.call(cell, served, false, true)))
  }
  return Promise.all(turns)
}
