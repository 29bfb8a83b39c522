/** The client's side of a session (protocol/agent/sessions.ts), over any transport. */

import { setTimeout as pause } from 'node:timers/promises'
import {
  ReadSession,
  readSessionWaitMsMax,
  WriteSession,
  writeSessionBytesMax,
} from '../../protocol/agent/sessions.ts'
import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import type { ContainerId } from '../../protocol/v1/ids.ts'

/** Sends a call to the agent of the session. */
export type SessionCall = <M extends Message>(
  call: M,
  fields: Omit<Payload<M>, 'type'>,
) => Promise<Reply<M>>

export type Input = Omit<Payload<typeof WriteSession>['write_session'], 'container_id'>

/** Maximum time that the agent waits for output, ms. It must answer before the call times out. */
const waitMs = Math.min(2000, readSessionWaitMsMax)
/** Pause before the same input is sent again, ms. */
const pauseMs = 20

/**
 * Passes the output on as it arrives. Resolves with the exit code of the command, or -1 if it was
 * lost.
 * @param write resolves when there is room for more; the command waits for that, too
 */
export async function readSession(
  call: SessionCall,
  container_id: ContainerId,
  write: (output: 'stdout' | 'stderr', data: Uint8Array) => Promise<void>,
): Promise<number> {
  const read = { stdout: 0, stderr: 0 }
  for (;;) {
    const request = { container_id, ...read, wait_ms: waitMs }
    const { read_session: part } = await call(ReadSession, { read_session: request })
    for (const output of ['stdout', 'stderr'] as const) {
      const data = part[output]
      if (data.length > 0) await write(output, data)
      read[output] += data.length
    }
    if (part.exit_code !== undefined) return part.exit_code
  }
}

/** Resolves once the agent has accepted the input. */
export async function writeSession(
  call: SessionCall,
  container_id: ContainerId,
  { data, ...input }: Input,
): Promise<void> {
  const parts = data === undefined ? [input] : inParts(data)
  for (const part of parts) {
    const request = { write_session: { container_id, ...part } }
    while (!(await call(WriteSession, request)).write_session.taken) await pause(pauseMs)
  }
}

function inParts(data: Uint8Array): Input[] {
  const count = Math.ceil(data.length / writeSessionBytesMax)
  return Array.from({ length: count }, (_, index) => ({
    data: data.subarray(index * writeSessionBytesMax, (index + 1) * writeSessionBytesMax),
  }))
}
