/**
 * How replicas answer proposers: only voters answer (L6), and only with what is on their disks
 * (L5).
 */
import { recordKey } from '../../actors/log/replica/records.ts'
import type {
  PromiseReply,
  PromiseRequest,
  Status,
  WriteReply,
  WriteRequest,
} from '../../protocol/log/index.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { Violation } from './history.ts'
import { readMetadata, readProgress, readRecord } from './log-disk.ts'

export type Proposal = Payload<typeof PromiseRequest> | Payload<typeof WriteRequest>

export interface Answered {
  readonly replica: string
  /** State before the request arrived. */
  readonly status: Status
  readonly request: Proposal
  readonly reply: PromiseReply | WriteReply
  /** Durable state when the answer arrived. */
  readonly contents: ReadonlyMap<string, Uint8Array>
}

/** @throws Violation L5, L6 */
export function checkAnswer({ replica, status, request, reply, contents }: Answered): void {
  if (reply.type !== 'ACCEPT' && reply.type !== 'REJECT') return
  if (status !== 'VOTING')
    throw new Violation('L6', `${replica} is ${status}, and answers ${reply.type}`)
  if (reply.type === 'REJECT') return
  const metadata = readMetadata(contents)
  // The replica has lost its data since, so its answer does not count.
  if (metadata === undefined || metadata.status !== 'VOTING') return
  const { generations } = metadata
  if ((generations[replica] ?? 0) > (reply.generations[replica] ?? 0)) return
  const lacks = (what: string) => {
    const text = `${replica} has accepted ${request.proposal}, and its disk holds no ${what}`
    throw new Violation('L5', text)
  }
  const isWrite = 'entries' in request
  if (!isWrite && request.position === undefined) {
    if (metadata.promised < request.proposal) lacks('such promise')
    return
  }
  // A chosen entry may be reported before the disk marks it as chosen.
  if ('learned' in reply && reply.learned) return
  const { begin } = readProgress(contents)
  const positions = isWrite ? request.entries.map(({ position }) => position) : [request.position]
  for (const position of positions) {
    if (position === undefined || position < begin) continue
    if (!contents.has(recordKey(position))) lacks(`record of ${position}`)
    const record = readRecord(contents, position)
    // Changes of the disk show when it is read.
    if (record === undefined || record.learned === true) continue
    const proposal = isWrite ? record.performed : record.promised
    if ((proposal ?? 0) < request.proposal) lacks(`such record of ${position}`)
  }
}
