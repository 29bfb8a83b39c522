/**
 * A command in a task's container, with a terminal, like `meseta task exec -it` but over HTTP. The
 * agent ends it when nobody has read its output for 20 s, so a closed page leaves nothing behind.
 */

import { sendInput, withRetry } from '../../sandbox/retrying.ts'
import { callShell } from '../calls.ts'
import type { Container } from '../view-models/index.ts'

/** How long the agent may wait for output, below the gateway's time-out. */
const waitMs = 2000
/** Pause before input is sent again to a command that does not read. */
const fullMs = 20
/** Maximum number of input bytes in one call. */
const pieceMax = 32 * 1024

interface Size {
  readonly rows: number
  readonly columns: number
}

export interface ShellOptions {
  readonly agent: string
  /** Id of the task's container. */
  readonly container: Container
  /** A command line for `sh`. */
  readonly command: string
  readonly size: Size
  /** Resolves when there is room for more. */
  readonly write: (data: Uint8Array) => Promise<void>
  /** Called with the number of bytes that the agent has not confirmed. */
  readonly onInputLost: (bytes: number) => void
}

export interface Shell {
  /**
   * Resolves with the exit code of the command, or undefined if it was lost. Rejects with Refused.
   */
  readonly ended: Promise<number | undefined>
  type(data: Uint8Array): void
  resize(size: Size): void
  /** Ends the command and its child processes. */
  end(): void
}

export function openShell(options: ShellOptions): Shell {
  const { agent, container, command, size, write, onInputLost } = options
  const container_id = { value: newName(), parent: container }
  const variables = [{ name: 'TERM', value: 'xterm-256color' }]
  const opened = callShell(agent, 'OPEN_SESSION', {
    container_id,
    command: { value: command, environment: { variables } },
    tty_info: { window_size: size },
  })
  const send = async (input: object) => {
    // The agent refuses input for a session that it does not know yet.
    await opened
    return sendInput((piece) =>
      callShell<{ taken: boolean }>(agent, 'WRITE_SESSION', {
        container_id,
        piece,
        ...input,
      }),
    )
  }

  const run = async () => {
    await opened
    let stdout = 0
    for (;;) {
      const read = { container_id, stdout, stderr: 0, wait_ms: waitMs }
      const part = await withRetry(() =>
        callShell<{ stdout: string; exit_code?: number }>(agent, 'READ_SESSION', read),
      )
      const data = bytesOf(atob(part.stdout))
      if (data.length > 0) await write(data)
      stdout += data.length
      if (part.exit_code !== undefined) return part.exit_code < 0 ? undefined : part.exit_code
    }
  }

  /** Input that is not sent yet. Each character is one byte. */
  let waiting = ''
  let isSending = false
  /** Sends one piece at a time. Input typed meanwhile is sent as the next. */
  const pass = async () => {
    if (isSending) return
    isSending = true
    try {
      while (waiting !== '') {
        const piece = waiting.slice(0, pieceMax)
        while (!(await send({ data: btoa(piece) })).taken) await pause(fullMs)
        waiting = waiting.slice(piece.length)
      }
    } catch {
      // The command must not get the rest of an input that has a gap.
      onInputLost(waiting.length)
      waiting = ''
    }
    isSending = false
  }
  const quietly = (input: object) => void send(input).catch(() => undefined)
  return {
    ended: run(),
    type(data) {
      waiting += textOf(data)
      void pass()
    },
    resize: (window_size) => quietly({ tty_info: { window_size } }),
    end: () => quietly({ end: true }),
  }
}

/** Pages over plain HTTP have no `crypto.randomUUID`. */
function newName(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join(
    '-',
  )
}

/** Each character is one byte. */
export function bytesOf(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(text, (character) => character.charCodeAt(0))
}

function textOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}
