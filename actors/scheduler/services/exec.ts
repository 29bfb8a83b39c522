/** Runs a command inside a running instance, as `meseta task exec` does (protocol/agent/sessions.ts). */

import {
  OpenSession,
  ReadSession,
  WriteSession,
  writeSessionBytesMax,
} from '../../../protocol/agent/sessions.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import type { CommandInfo } from '../../../protocol/v1/command.ts'
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { ask } from '../core/requests.ts'

export interface Exec {
  readonly agentId: string
  readonly container: ContainerId
  /** The login whose rights the agent checks. */
  readonly principal: string | undefined
  readonly command: CommandInfo
  readonly input: string
  readonly timeoutMs: number
}

const REQUEST_MS = 15_000
const WAIT_MS = 5000
/** Until input that was not taken is sent again. */
const PAUSE_MS = 50
const OUTPUT_BYTES_MAX = 2 * 1024 * 1024
const SHOWN_MAX = 200

/** Calls `then` with the standard output, or with the end of a sentence about the command. */
export function exec(cx: Context, given: Exec, then: (output: Result<string>) => void): void {
  const { agentId, container, principal, command, input, timeoutMs } = given
  const container_id = { value: cx.newId(), parent: container }
  const name = `exec ${container_id.value}`
  const to = { agent: agentId, principal, timeoutMs: REQUEST_MS }
  let isOver = false

  const finish = (output: Result<string>) => {
    isOver = true
    cx.cancel(name)
    then(output)
  }
  const abort = (problem: string) => {
    call(WriteSession, { write_session: { container_id, end: true } }, () => {})
    finish(err(problem))
  }
  function call<M extends Message>(
    message: M,
    payload: Omit<Payload<M>, 'type'>,
    next: (reply: Reply<M>) => void,
  ) {
    ask(cx, to, message, payload, (answer) => {
      if (isOver) return
      if (answer === undefined) abort('could not run: the agent does not answer')
      else if (answer.ok) next(answer.value)
      else finish(err(`could not run: ${answer.error.message}`))
    })
  }

  const write = (rest: Uint8Array): void => {
    const data = rest.subarray(0, writeSessionBytesMax)
    const piece = data.length > 0 ? { data } : { close: true }
    call(WriteSession, { write_session: { container_id, ...piece } }, ({ write_session }) => {
      if (!write_session.taken) cx.after(`${name} input`, PAUSE_MS, () => isOver || write(rest))
      else if (data.length > 0) write(rest.subarray(data.length))
      else read(Buffer.alloc(0), Buffer.alloc(0))
    })
  }
  const read = (stdout: Buffer, stderr: Buffer): void => {
    const offsets = { stdout: stdout.length, stderr: stderr.length }
    const request = { container_id, ...offsets, wait_ms: WAIT_MS, forget: true }
    if (stdout.length + stderr.length > OUTPUT_BYTES_MAX) abort('printed more than 2 MB')
    else
      call(ReadSession, { read_session: request }, ({ read_session: more }) => {
        if (more.exit_code === undefined)
          read(Buffer.concat([stdout, more.stdout]), Buffer.concat([stderr, more.stderr]))
        else if (more.exit_code === 0) finish(ok(stdout.toString()))
        else {
          const last = excerptOf(stderr.toString().trim().split('\n').at(-1) ?? '')
          finish(err(`exited with status ${more.exit_code}${last && `: ${last}`}`))
        }
      })
  }

  cx.after(name, timeoutMs, () => abort(`did not end within ${timeoutMs / 1000} s`))
  call(OpenSession, { open_session: { container_id, command } }, () => write(Buffer.from(input)))
}

/** Output that is short and harmless enough for a log or a terminal. */
export function excerptOf(output: string): string {
  const text = output.replaceAll(/\p{Cc}+/gu, ' ').trim()
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}...` : text
}
