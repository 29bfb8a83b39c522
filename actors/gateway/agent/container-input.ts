/**
 * ATTACH_CONTAINER_INPUT: a request whose body is a stream of records, open for as long as the user
 * types.
 */

import { WriteSession } from '../../../protocol/agent/sessions.ts'
import { callLimits, decode } from '../../../protocol/encoding/codec.ts'
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import { mediaTypeOf } from '../../../src/base/media-type.ts'
import { type Input, type SessionCall, writeSession } from '../../../src/cluster/session.ts'
import { readRecords } from '../http/recordio.ts'
import { CallRefused, checked, empty, invalid, text } from '../http/responses.ts'
import { fromProtobuf, type Wire, wires } from '../v1/protobuf/index.ts'
import { type InputRecord, validateInput } from './container-messages.ts'

/**
 * Rejects with CallRefused. Only an empty record closes the input, so that another request can
 * continue it.
 */
export async function attachInput(
  request: Request,
  ask: SessionCall,
  bytesMax: number,
): Promise<Response> {
  const inner = request.headers.get('message-content-type')
  const wire = wires.find((each) => each === mediaTypeOf(inner))
  if (wire === undefined)
    return text(inner === null ? 400 : 415, `Message-Content-Type must be ${wires.join(' or ')}.`)
  // Once the client is gone, a command that does not read is not waited for.
  const whileThere: SessionCall = (call, fields) => {
    if (request.signal.aborted) throw clientGone()
    return ask(call, fields)
  }
  let id: ContainerId | undefined
  for await (const bytes of readRecords(request.body, bytesMax)) {
    const input = inputIn(bytes, wire)
    if (id === undefined) {
      id = input.container_id
      if (input.type !== 'CONTAINER_ID' || id === undefined)
        throw invalid('the first record must be of type CONTAINER_ID')
      // Whether the client is still there.
      await ask(WriteSession, { write_session: { container_id: id, data: new Uint8Array() } })
      continue
    }
    const piece = pieceOf(input)
    if (piece !== undefined) await writeSession(whileThere, id, piece)
  }
  return id === undefined ? text(400, 'The body has no records.') : empty(200)
}

function inputIn(bytes: Uint8Array, wire: Wire): InputRecord {
  const json = wire === 'application/json'
  const read = json ? decode(bytes, callLimits) : fromProtobuf('agent.Call', bytes)
  if (!read.ok) throw invalid(`a record could not be read: ${read.error}`)
  const record = json ? (read.value as { value: unknown }).value : read.value
  return checked(validateInput(record)).attach_container_input
}

/** Undefined for heartbeats. */
function pieceOf({ type, process_io: io }: InputRecord): Input | undefined {
  if (type !== 'PROCESS_IO' || io === undefined)
    throw invalid('all records but the first must be of type PROCESS_IO')
  if (io.type === 'CONTROL') {
    const { tty_info } = io.control ?? {}
    return tty_info?.window_size && { tty_info }
  }
  const { type: stream = 'STDIN', data = new Uint8Array() } = io.data ?? {}
  if (stream !== 'STDIN') throw invalid(`${stream} does not accept input`)
  return data.length === 0 ? { close: true } : { data }
}

function clientGone(): CallRefused {
  return new CallRefused({ code: 'CONNECTION_CLOSED', message: 'The client has disconnected.' })
}
