/** `ProcessIO` streams: the output of a command, as fast as the client reads. */
import type { Clock } from '../../../src/runtime/ports.ts'
import { encodeRecord } from '../http/recordio.ts'
import { streamResponse } from '../http/responses.ts'
import type { StreamWire } from '../v1/requests.ts'

/** As in Mesos. Proxies close idle connections. */
const heartbeatMs = 30_000

export interface OutputReader {
  /** Resolves when there is room for more; rejects when the client is gone. */
  write(output: 'stdout' | 'stderr', data: Uint8Array): Promise<void>
  /** Resolves when the client is gone, or the stream has ended. */
  readonly left: Promise<void>
}

/**
 * An answer that lasts as long as `follow`. If that rejects the connection is cut, so that the
 * client notices that the output is incomplete.
 */
export function processOutput(
  { wire, headers }: StreamWire,
  clock: Clock,
  follow: (reader: OutputReader) => Promise<void>,
): Response {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>()
  const writer = writable.getWriter()
  const write = (message: object) => writer.write(encodeRecord(wire, 'agent.ProcessIO', message))
  const left = writer.closed.catch(() => undefined)
  sendHeartbeat(clock, left, () => {
    // A client that does not read needs no heartbeat.
    if ((writer.desiredSize ?? 0) <= 0) return
    const heartbeat = { interval: { nanoseconds: heartbeatMs * 1e6 } }
    write({ type: 'CONTROL', control: { type: 'HEARTBEAT', heartbeat } }).catch(() => undefined)
  })
  const reader: OutputReader = {
    left,
    write: (output, data) =>
      write({ type: 'DATA', data: { type: output === 'stdout' ? 'STDOUT' : 'STDERR', data } }),
  }
  follow(reader)
    .then(() => writer.close())
    .catch((error) => writer.abort(error))
    .catch(() => undefined)
  return streamResponse(readable, headers)
}

function sendHeartbeat(clock: Clock, left: Promise<void>, write: () => void): void {
  let timer: unknown
  const next = () => {
    timer = clock.setTimeout(() => {
      write()
      next()
    }, heartbeatMs)
  }
  next()
  void left.then(() => clock.clearTimeout(timer))
}
