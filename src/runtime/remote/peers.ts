/**
 * The other nodes, as this one knows them. NATS loses messages in silence (a partition, a reconnect, a
 * slow consumer), so each ordered pair of nodes counts its frames. A gap, missed heartbeats, a new
 * incarnation or the broker's "no responders" *breaks* the pair: every link, monitor and request between
 * the two nodes ends with `noconnection`, on both sides. After a break the pair goes on.
 *
 * How both sides agree: a break begins a new numbered *stream* of frames to the peer, counted from 1.
 * Each frame carries its stream and, as `seen`, the last stream that its sender received from the peer.
 * A higher stream tells the receiver that the other side has broken the pair, so it does the same. A frame
 * with an old `seen` was sent before its sender knew of the break. Its links and monitors are ignored: only
 * one side would know them, and the sender is about to end them. So are the requests that follow from the
 * same actor: they are about to fail there, and must not take effect here as if the link held.
 *
 * A node that has just started cannot know of earlier breaks, and has lost nothing in them. So a stream that begins
 * before the peer's incarnation was heard is an *opening* one, which has ended nothing of the peer. Its sender keeps
 * the links that the peer made before it heard of the stream, and so does the peer.
 *
 * Duplicates and frames that arrive late are dropped, so delivery is in order and at most once.
 */

import type { Cell, Owner } from '../actor/cell.ts'
import { type AskError, DOWN, Envelope, REPLY } from '../actor/envelope.ts'
import * as links from '../actor/links.ts'
import type { Ties } from '../parts.ts'
import { type ParsedPid, type Pid, parsePid, pid } from '../pid.ts'
import type { Delivery } from '../ports.ts'
import { type Address, FrameSender } from './frame-sender.ts'
import { tracesIn } from './frame-traces.ts'
import { Reassembler } from './reassembly.ts'
import { denied, type Refusal } from './refusals.ts'
import {
  decodeFrame,
  EnvelopeReader,
  encodeEnvelope,
  type Header,
  KIND_PIECE,
  readPiece,
  type WireEnvelope,
} from './wire.ts'

/** Beyond this number, peers without links are forgotten, oldest first. */
const PEERS_MAX = 65_536
/** Number of peers handled in one turn: some milliseconds of work, however many there are. */
const BEAT_PEERS_MAX = 500
/**
 * With more linked peers than this, heartbeats are most of an idle node's work, so both sides leave out every second
 * one. Two still fit into the time for which a peer may be silent.
 */
const CROWD = 2000
/**
 * Number of past incarnations of a peer that are remembered, so that their late frames are ignored.
 * A peer cannot have more within the time that a frame may take, even if its program dies every
 * second.
 */
const FORMER_MAX = 64

/** The numbers of opening streams are multiples of this. */
const OPENING = 2 ** 20

/** The id on which a node itself is addressed. */
const NODE_ID = '_node'
const encodeHeartbeat = (ask: number, body: unknown) =>
  encodeEnvelope('@heartbeat', pid(NODE_ID, '_'), pid(NODE_ID, '_'), ask, body, '')
const heartbeat = encodeHeartbeat(0, null)
/** Wants a heartbeat in return, which shows whether an answer before it was lost. */
const question = encodeHeartbeat(1, null)
const LOST = 'lost'
/** Says that frames of the receiver were lost, in case it has heard nothing from here before. */
const complaint = encodeHeartbeat(0, LOST)
export const CROWDED = 'crowded'
/** Says that the sender has a crowd of peers. */
const crowded = encodeHeartbeat(0, CROWDED)

export interface Peer extends Address, Ties<Cell> {
  readonly name: string
  /** Empty until its first frame. */
  incarnation: string
  readonly former: string[]
  /** What has been sent to it. */
  stream: number
  sent: number
  /** What has been received from it. */
  seen: number
  received: number
  /** Time of its last frame, or the start of its current silence. */
  heardMs: number
  /** When this incarnation was first heard. */
  spokeMs: number
  /** The last actor there whose link was ignored, as long as its node does not know of the break. */
  unlinked?: Pid | undefined
  /** Whether its last heartbeat said that it has a crowd of peers. */
  isCrowded: boolean
  /** Whether it got a heartbeat in the last round. */
  hadBeat: boolean
}

export interface PeerOptions {
  readonly heartbeatMs: number
  /** How long a peer with links may be silent before the connection is broken. */
  readonly silenceMs: number
}

export class Peers {
  readonly #node: Owner
  readonly #options: PeerOptions
  readonly #peers = new Map<string, Peer>()
  readonly #sender: FrameSender
  readonly #reassembler = new Reassembler()
  /** Peers that still have to get the current heartbeat. */
  #round: Iterator<Peer> | undefined
  /** Number of linked peers in that round so far, and in the whole one before. */
  #linked = 0
  #linkedBefore = 0
  /** First stream of a new peer: higher than any stream of a forgotten peer. */
  #firstStream = 0
  /** Number of invalid frames. */
  malformed = 0
  gaps = 0
  breaks = 0

  constructor(node: Owner, options: PeerOptions) {
    this.#node = node
    this.#options = options
    this.#sender = new FrameSender(node, (address) => this.#break(address as Peer, 'closed'))
  }

  get all(): IterableIterator<Peer> {
    return this.#peers.values()
  }

  peer(name: string): Peer {
    const known = this.#peers.get(name)
    if (known !== undefined) return known
    const nowMs = this.#node.ports.clock.monotonic()
    const peer: Peer = {
      name,
      incarnation: '',
      former: [],
      stream: this.#firstStream,
      sent: 0,
      seen: 0,
      received: 0,
      heardMs: this.#listenedMs(),
      spokeMs: nowMs,
      isCrowded: false,
      hadBeat: false,
      links: new Map(),
      monitors: new Map(),
      watchers: new Map(),
      asks: new Set(),
    }
    if (this.#peers.size >= PEERS_MAX) this.#forgetOne()
    this.#peers.set(name, peer)
    return peer
  }

  /**
   * The peer for an address to send to. If the address names an incarnation that is new here, and the two nodes
   * have no ties, the pair starts afresh. Otherwise the first frame to a restarted node would break the very
   * link that it requests.
   */
  addressed({ node, incarnation }: ParsedPid): Peer {
    const peer = this.peer(node)
    const isOther =
      incarnation !== '' && peer.incarnation !== '' && incarnation !== peer.incarnation
    if (isOther && !isWatched(peer) && peer.asks.size === 0 && !peer.former.includes(incarnation)) {
      this.#forget(peer)
    }
    return peer
  }

  /** The known incarnation may turn out to be the later one, so it is not marked as past. */
  #forget(peer: Peer): void {
    this.#sender.discard(peer)
    this.#reassembler.drop(peer.name)
    peer.incarnation = ''
    beginStream(peer)
    peer.seen = 0
    peer.received = 0
  }

  /** The peer of an address whose links or monitors are about to change. */
  watched(address: Pid): Peer {
    const peer = this.addressed(parsePid(address))
    // Nothing was expected from it so far, so its silence starts to count now.
    if (!isWatched(peer)) peer.heardMs = this.#listenedMs()
    return peer
  }

  #forgetOne(): void {
    for (const peer of this.#peers.values()) {
      if (isWatched(peer) || peer.asks.size > 0) continue
      this.#firstStream = Math.max(this.#firstStream, peer.stream + 1)
      this.#reassembler.drop(peer.name)
      this.#peers.delete(peer.name)
      return
    }
  }

  // ---- outgoing

  /** Queues an envelope (with its `wire`) for its node. Sent at the end of the slice. */
  send(envelope: Envelope): void {
    const to = parsePid(envelope.to)
    // For requests the broker reports whether anything is listening.
    const probe = envelope.ask !== 0 || envelope.type.startsWith('@')
    this.#sender.queue(
      this.peer(to.node),
      to.id,
      envelope.wire as Uint8Array,
      probe,
      envelope.trace,
    )
    this.#node.turns.schedule()
  }

  flush(): void {
    this.#sender.flush()
  }

  #heartbeat(peer: Peer, envelope = heartbeat): void {
    this.#sender.queue(peer, NODE_ID, envelope, true)
    this.#node.turns.schedule()
  }

  /** Asks a node for a heartbeat. Calls `fail` if the pair breaks before the returned function is called. */
  probe(name: string, fail: () => void): () => void {
    const peer = this.peer(name)
    const pending = { fail }
    peer.asks.add(pending)
    this.#heartbeat(peer, question)
    return () => peer.asks.delete(pending)
  }

  /** The broker refused a frame, or the mailbox of this node, in which case no answer can arrive. */
  refused(refusal: Refusal): void {
    const { name, subjects } = this.#node
    const to = subjects.parsePid(refusal.subject)?.node
    for (const peer of this.#peers.values()) {
      if (peer.name === to || to === name) this.#break(peer, 'denied', denied(refusal))
    }
  }

  // ---- incoming

  receive(delivery: Delivery): void {
    const id = delivery.subject.slice(delivery.subject.lastIndexOf('.') + 1)
    const absent = this.#sender.absentee(id)
    if (delivery.noResponders || absent !== undefined) {
      const peer = this.#peers.get(absent ?? '')
      if (delivery.noResponders && peer !== undefined) this.#break(peer, 'absent')
      return
    }
    let peer: Peer | undefined
    try {
      const { header, values } = decodeFrame(delivery.data)
      const voucher = this.#node.subjects.voucherIn(delivery.subject)
      if (voucher !== undefined && voucher !== header.node)
        throw new Error(`${voucher} speaks in the name of ${header.node}`)
      peer = this.#count(header)
      if (peer === undefined) return
      const content =
        header.kind === KIND_PIECE ? this.#reassembler.add(peer.name, readPiece(values[0])) : values
      if (content !== undefined) this.#accept(peer, id, header, content)
    } catch (error) {
      this.malformed++
      const fields = { subject: delivery.subject, error: String(error) }
      this.#node.log('warn', 'refused a frame', fields)
      if (peer !== undefined) this.#breakAloud(peer, 'malformed')
    }
  }

  /** Counts the frame. Returns undefined if it must be dropped. */
  #count(header: Header): Peer | undefined {
    const node = this.#node
    if (header.node === node.name) throw new Error(`another node has the name ${node.name}`)
    const peer = this.peer(header.node)
    if (peer.former.includes(header.incarnation)) return void this.#hearFormer(peer, header)
    if (header.incarnation !== peer.incarnation) this.#renew(peer, header.incarnation)
    peer.spokeMs = node.ports.clock.monotonic()
    peer.heardMs = this.#listenedMs(peer.spokeMs)
    if (header.toIncarnation !== '' && header.toIncarnation !== node.incarnation) {
      // Any reply tells it that this node has a new incarnation.
      this.#heartbeat(peer)
      return undefined
    }
    if (header.stream < peer.seen) return undefined
    if (header.stream > peer.seen) {
      this.#hearStream(peer, header.stream)
      peer.seen = header.stream
      peer.received = 0
    }
    if (header.sequence <= peer.received) return undefined
    const isGap = header.sequence !== peer.received + 1
    peer.received = header.sequence
    if (isGap) {
      this.gaps++
      this.#break(peer, 'gap')
      this.#heartbeat(peer, complaint)
    }
    return peer
  }

  /** The peer has begun a new stream. */
  #hearStream(peer: Peer, stream: number): void {
    const isFirst = peer.received === 0
    // The first frame ends nothing if there is no link yet, or if the peer has kept them all.
    if (isFirst && (isOpening(stream) || !isWatched(peer))) return
    // In an opening stream, the peer may have kept links that end here.
    if (isOpening(stream) && isWatched(peer)) this.#breakAloud(peer, 'told')
    else this.#end(peer, 'told')
  }

  /**
   * Frames of a former incarnation are dropped. But if the supposedly newer one has been silent for long, the
   * order was wrong: a late frame of the old incarnation had arrived after the first of the new one. The next
   * sender is then taken as the current incarnation.
   */
  #hearFormer(peer: Peer, { incarnation }: Header): void {
    if (this.#node.ports.clock.monotonic() - peer.spokeMs > this.#options.silenceMs) {
      this.#break(peer, 'incarnation')
      peer.former.splice(peer.former.indexOf(incarnation), 1)
      this.#forget(peer)
    }
  }

  /** It has a new incarnation, so the previous one is over. */
  #renew(peer: Peer, incarnation: string): void {
    if (peer.incarnation !== '') {
      peer.former.push(peer.incarnation)
      if (peer.former.length > FORMER_MAX) peer.former.shift()
      peer.incarnation = ''
      this.#break(peer, 'incarnation')
      this.#sender.discard(peer)
    }
    peer.incarnation = incarnation
    peer.seen = 0
    peer.received = 0
    this.#reassembler.drop(peer.name)
  }

  #accept(peer: Peer, id: string, header: Header, content: readonly unknown[]): void {
    const reader = new EnvelopeReader(header)
    let repeat = false
    const traces = tracesIn(content)
    const length = traces === undefined ? content.length : content.length - 1
    for (let index = 0; index < length; index++) {
      const envelope = reader.read(content[index])
      const trace = traces?.at(index)
      const stale = header.seen !== peer.stream && !isKept(peer, header)
      if (id === NODE_ID) {
        repeat ||= stale || envelope.ask !== 0
        peer.isCrowded = envelope.body === CROWDED
        if (envelope.body === LOST && peer.asks.size > 0) this.#end(peer, 'told')
      } else {
        const isIgnored = stale && links.isControl(envelope.type)
        repeat ||= isIgnored
        if (!stale) peer.unlinked = undefined
        else if (isIgnored) peer.unlinked = envelope.from
        else if (envelope.from === peer.unlinked && isRequest(envelope)) continue
        this.#node.router.deliverRemote(id, envelope, stale, trace)
      }
    }
    // It asks, or does not know of the break yet, and still has links that this side has dropped.
    if (repeat) this.#heartbeat(peer)
  }

  // ---- health

  /**
   * Sends heartbeats, every `heartbeatMs`, to as many peers as one turn has time for. Returns whether all are
   * done; if not, call it again after other turns.
   */
  beat(): boolean {
    this.#round ??= this.#peers.values()
    const round = this.#round
    for (let count = 0; count < BEAT_PEERS_MAX; count++) {
      const { done, value } = round.next()
      if (done) {
        this.#round = undefined
        this.#linkedBefore = this.#linked
        this.#linked = 0
        break
      }
      this.#beatOne(value)
    }
    this.flush()
    return this.#round === undefined
  }

  /** The time by which silence is measured. Nobody sends heartbeats in the time that a test skips. */
  #listenedMs(nowMs = this.#node.ports.clock.monotonic()): number {
    return nowMs - (this.#node.ports.clock.skipping?.totalMs ?? 0)
  }

  #beatOne(peer: Peer): void {
    const silentMs = this.#listenedMs() - peer.heardMs
    // Its messages may be among the waiting frames.
    const silent = !this.#node.receiver.isBehind && silentMs > this.#options.silenceMs
    if (silent) this.#reassembler.drop(peer.name)
    if (!isWatched(peer)) {
      if (peer.asks.size > 0) this.#sender.queue(peer, NODE_ID, question, true)
      return
    }
    this.#linked++
    const isCrowded = this.#linkedBefore > CROWD
    peer.hadBeat = !(peer.hadBeat && (isCrowded || peer.isCrowded))
    if (silent) this.#breakAloud(peer, 'heartbeat')
    else if (peer.hadBeat) this.#sender.queue(peer, NODE_ID, isCrowded ? crowded : heartbeat, true)
  }

  /** Ends all ties between the two nodes, and tells the peer. */
  #breakAloud(peer: Peer, detail: string): void {
    this.#break(peer, detail)
    this.#heartbeat(peer)
  }

  #break(peer: Peer, detail: string, error?: AskError): void {
    beginStream(peer)
    this.#end(peer, detail, error)
  }

  /** Ends every link, monitor and request between this node and the peer, on this side. */
  #end(peer: Peer, detail: string, error?: AskError): void {
    const node = this.#node
    const reason = { kind: 'noconnection', detail } as const
    if (isWatched(peer)) this.breaks++
    this.#reassembler.drop(peer.name)
    for (const { cell, other, me } of peer.links.values()) {
      if (links.drop(cell, other, me)) links.notifyExit(node, cell, other, me, reason)
    }
    for (const { cell, ref, target } of peer.monitors.values()) {
      node.router.enqueue(
        cell,
        new Envelope(DOWN, { ref, pid: target, reason }, target, cell.self, 0),
      )
    }
    for (const { cell, key } of peer.watchers.values()) cell.watchers.delete(key)
    peer.links.clear()
    peer.monitors.clear()
    peer.watchers.clear()
    const message = `messages to or from node ${peer.name} may have been lost (${detail})`
    for (const ask of peer.asks) ask.fail(error ?? { code: 'DISCONNECTED', message })
    peer.asks.clear()
    peer.heardMs = this.#listenedMs()
  }
}

function beginStream(peer: Peer): void {
  if (peer.incarnation === '') peer.stream += OPENING - (peer.stream % OPENING)
  else peer.stream += isOpening(peer.stream + 1) ? 2 : 1
  peer.sent = 0
}

function isOpening(stream: number): boolean {
  return stream % OPENING === 0
}

/** Whether the peer will keep the links of this frame when it hears of the current stream. */
function isKept({ stream }: Peer, { seen }: Header): boolean {
  return seen === 0 && isOpening(stream)
}

function isRequest({ type, ask }: WireEnvelope): boolean {
  return ask !== 0 && type !== REPLY
}

function isWatched(peer: Peer): boolean {
  return peer.links.size > 0 || peer.monitors.size > 0 || peer.watchers.size > 0
}
