/**
 * What the parts of a node use of each other. Messages go round among them, so each imports this
 * file instead of the others, and `Node` joins them. `Cell` is a parameter, because cells use the
 * parts too. The classes describe their methods.
 */
import type { Subjects } from '../../protocol/subjects.ts'
import type { PendingAsk } from './actor/asks.ts'
import type { ChildSpec, RawPublish } from './actor/context.ts'
import type { Envelope, Outcome } from './actor/envelope.ts'
import type { ExitReason } from './actor/exit.ts'
import type { DeadLetters } from './inspect/dead-letters.ts'
import type { ParsedPid, Pid } from './pid.ts'
import type { Connection, LogLevel, Ports, TraceContext, Tracer } from './ports.ts'
import type { Connections } from './remote/connections.ts'
import type { FrameReceiver } from './remote/frame-receiver.ts'
import type { Refusal } from './remote/refusals.ts'
import type { Requests } from './remote/requests.ts'
import type { WireEnvelope } from './remote/wire.ts'
import type { SteadyClock } from './steady-clock.ts'

export interface NodeParts<Cell> {
  readonly name: string
  readonly kind: string
  readonly cluster: string
  readonly incarnation: string
  readonly startedMs: number
  readonly backlog: number
  readonly mailboxMemory: number
  readonly vouched: 'sends' | 'hears' | undefined
  readonly onOutcome?: ((to: Pid, outcome: Outcome<unknown>) => void) | undefined
  readonly ports: Ports
  readonly tracer: Tracer | undefined
  readonly subjects: Subjects
  readonly connections: Connections
  readonly receiver: FrameReceiver
  readonly requests: Requests
  readonly steadyClock: SteadyClock
  readonly deadLetters: DeadLetters
  readonly fences: Map<string, number>
  readonly registry: RegistryPart<Cell>
  readonly router: RouterPart<Cell>
  readonly peers: PeersPart<Cell>
  readonly turns: TurnsPart<Cell>
  cells(): IterableIterator<Cell>
  call(cell: Cell, run: () => void): void
  callIn(trace: TraceContext | undefined, cell: Cell, run: () => void): void
  log(level: LogLevel, message: string, fields?: Record<string, unknown>): void
  report(cell: Cell, where: string, error: unknown): void
  rootEnded(reason: ExitReason): void
}

interface RegistryPart<Cell> {
  readonly size: number
  get(id: string): Cell | undefined
  find(address: Pid): Cell | undefined
  nextSerial(): number
  start(spec: ChildSpec, parent: Cell, restarts: number): Started<Cell>
  spawn(spec: ChildSpec, parent: Cell, serial: number): void
  stop(cell: Cell, reason: ExitReason, ready: boolean, onEnd?: () => void): void
  stopChild(by: Cell, target: Pid, reason: ExitReason): void
  bury(cell: Cell, reason: ExitReason): void
}

export type Started<Cell> =
  { readonly ok: true; readonly cell: Cell } | { readonly ok: false; readonly error: unknown }

interface RouterPart<Cell> {
  wayTo(node: string): Way
  isRemote(address: Pid): boolean
  toEnvelope(
    type: string,
    body: unknown,
    from: Pid,
    to: Pid,
    ask: number,
    urgent?: boolean,
  ): Envelope
  route(envelope: Envelope): void
  watch(envelope: Envelope, from: Cell): void
  asksTo(address: Pid): Set<PendingAsk> | undefined
  deliverRemote(id: string, wire: WireEnvelope, stale: boolean, trace?: TraceContext): void
  enqueue(cell: Cell, envelope: Envelope): void
  enqueueFirst(cell: Cell, envelope: Envelope): void
  undeliverable(envelope: Envelope): void
  publish(cell: Cell, subject: string, data: Uint8Array, options: RawPublish): void
}

/** How frames reach a node. */
export interface Way {
  readonly connection: Connection
  readonly mailbox: (node: string, id: string) => string
}

interface PeersPart<Cell> extends Readonly<Record<'gaps' | 'breaks' | 'malformed', number>> {
  peer(name: string): Ties<Cell>
  addressed(address: ParsedPid): { readonly incarnation: string }
  watched(address: Pid): Ties<Cell>
  send(envelope: Envelope): void
  refused(refusal: Refusal): void
}

/** What ends when contact with another node is lost. */
export interface Ties<Cell> {
  /** Links between actors here and there. */
  readonly links: Map<string, { readonly cell: Cell; readonly other: Pid; readonly me: Pid }>
  /** Local monitors of actors there. */
  readonly monitors: Map<
    string,
    { readonly cell: Cell; readonly ref: number; readonly target: Pid }
  >
  /** Monitors of local actors held there. */
  readonly watchers: Map<string, { readonly cell: Cell; readonly key: string }>
  /** Local requests that wait for an answer from there. */
  readonly asks: Set<PendingAsk>
}

interface TurnsPart<Cell> {
  wake(cell: Cell, urgent: boolean): void
  schedule(): void
  isFenced(cell: Cell): boolean
  resume(fence: string, pauses: boolean): void
}
