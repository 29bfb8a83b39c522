/** The channel of a light scheduler to a gateway, with only `node:http`. */
import { Agent, type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Result } from '../../protocol/result.ts'
import { importFile } from '../bundled.ts'
import { installedFile } from '../installed.ts'
import { BenchError } from './failure.ts'
import type { Channel, LightEvent } from './light-scheduler.ts'

export interface HttpFormat {
  readonly type: string
  write(call: object): string | Uint8Array
  read(record: Buffer): LightEvent
}

/** What the gateway has for protobuf. */
interface Protobuf {
  toProtobuf(name: 'scheduler.Call', document: object): Uint8Array
  fromProtobuf(name: 'scheduler.Event', bytes: Uint8Array): Result<LightEvent>
}

export async function httpFormat(name: 'json' | 'protobuf'): Promise<HttpFormat> {
  if (name === 'json') {
    const read = (record: Buffer) => JSON.parse(record.toString())
    return { type: 'application/json', write: JSON.stringify, read }
  }
  const file = installedFile('actors/gateway/v1/protobuf/index')
  const { toProtobuf, fromProtobuf } = (await importFile(file)) as Protobuf
  return {
    type: 'application/x-protobuf',
    write: (call) => toProtobuf('scheduler.Call', call),
    read(record) {
      const event = fromProtobuf('scheduler.Event', record)
      if (!event.ok) throw new BenchError(`an event in protobuf: ${event.error}`)
      return event.value
    },
  }
}

/** For the calls of all schedulers. Without a limit, each call in flight would open a connection. */
const calls = new Agent({ keepAlive: true, maxSockets: 128, scheduling: 'fifo', timeout: 2000 })

/** @param port of a gateway on loopback */
export function httpChannel(port: number, format: HttpFormat): Channel {
  const headers: Record<string, string> = { 'content-type': format.type, accept: format.type }
  const target = { host: '127.0.0.1', port, path: '/api/v1/scheduler', method: 'POST', headers }
  let stream: IncomingMessage | undefined
  let isEnding = false
  let failed: (error: unknown) => void = () => {}
  const post = async (call: object, agent: Agent | false) => {
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ ...target, agent }, resolve)
        .on('error', ({ message }) => reject(new BenchError(`a call to the gateway: ${message}`)))
        .end(format.write(call))
    })
    if ((answer.statusCode ?? 0) < 300) return answer
    throw new BenchError(`the gateway answered ${answer.statusCode}: ${await text(answer)}`)
  }
  return {
    async subscribe(call, hear, fail) {
      failed = (error) => {
        if (!isEnding) fail(error)
      }
      stream = await post(call, false)
      headers['mesos-stream-id'] = String(stream.headers['mesos-stream-id'])
      stream.once('close', () => failed(new BenchError('the gateway ended a stream of events')))
      readRecords(stream, (record) => hear(format.read(record), record.length))
    },
    send: (call) => void post(call, calls).then((answer) => answer.resume(), failed),
    async request(call) {
      // The only such call is TEARDOWN, which ends the stream.
      isEnding = true
      return (await post(call, calls)).resume()
    },
    close() {
      isEnding = true
      stream?.destroy()
    },
  }
}

/** Calls `take` for each record of a stream. */
export function readRecords(stream: IncomingMessage, take: (record: Buffer) => void): void {
  // Joined only when they are enough, because one record of Mesos may have a hundred chunks.
  let chunks: Buffer[] = []
  let missing = 0
  stream.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
    missing -= chunk.length
    if (missing > 0) return
    for (let rest = chunks.length === 1 ? chunk : Buffer.concat(chunks); ;) {
      const line = rest.indexOf(10)
      const end = line + 1 + Number(rest.toString('latin1', 0, Math.max(0, line)))
      missing = end - rest.length
      if (line === -1 || missing > 0) {
        chunks = rest.length === 0 ? [] : [rest]
        return
      }
      take(rest.subarray(line + 1, end))
      rest = rest.subarray(end)
    }
  })
}
