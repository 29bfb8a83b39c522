/** The messages between a node and its parent. A later release reads them too, after an upgrade. */
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'

export type ToNode =
  | { readonly type: 'probe' }
  /** From a daemon that adopts the process: what it would have started. */
  | { readonly type: 'adopt'; readonly launch: Launch }

export type FromNode =
  | { readonly type: 'ready' | 'alive' | 'replaced' }
  /** From an agent that is ready, at each change. */
  | { readonly type: 'connection'; readonly isConnected: boolean }
  /** It goes on serving, because the process that should replace it has ended. */
  | { readonly type: 'not-replaced'; readonly how: string }

export interface Launch {
  /** Of all that decides how the process behaves. */
  readonly digest: string
  readonly command: readonly string[]
  readonly env: NodeJS.ProcessEnv
}

/** Holds a `HotRestartSettings` in JSON. */
export const hotRestartVariable = 'MESETA_HOT_RESTART'

export interface HotRestartSettings {
  /** Where the process listens for later daemons, on a socket that is named after its pid. */
  readonly directory: string
  readonly digest: string
  /** Whether its parent is the process that it replaces. */
  readonly isSuccessor?: boolean
}

/** Emits `message` and `disconnect`, like Node's channel between a parent and its child. */
export interface Channel extends EventEmitter {
  send?(message: object, sent: () => void): unknown
}

/** A channel over a socket, with a line of JSON for each message. */
export class SocketChannel extends EventEmitter implements Channel {
  readonly #socket: Socket

  constructor(socket: Socket) {
    super()
    this.#socket = socket
    socket.on('close', () => this.emit('disconnect'))
    // `close` follows an error.
    const lines = createInterface(socket.on('error', () => {})).on('error', () => {})
    lines.on('line', (line) => {
      try {
        this.emit('message', JSON.parse(line))
      } catch {
        socket.destroy()
      }
    })
  }

  send(message: object, sent: () => void): void {
    this.#socket.write(`${JSON.stringify(message)}\n`, sent)
  }

  disconnect(): void {
    this.#socket.destroy()
  }
}

/** Lost if the other side is gone. */
export function tell(channel: Channel, message: ToNode | FromNode): void {
  channel.send?.(message, () => {})
}
