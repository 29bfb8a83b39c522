/**
 * Links and monitors. A link is stored at both ends. Each end identifies it by two addresses: the
 * other's, and its own as the other wrote it (a link may be requested for a name, `agent@host`).
 * Control messages use the same path as user messages of the same pair, so an exit arrives after
 * everything that its actor sent before.
 */

import { nameOf, type Pid } from '../pid.ts'
import type { Cell, Owner } from './cell.ts'
import { DEMONITOR, DOWN, Envelope, EXIT, LINK, MONITOR, UNLINK } from './envelope.ts'
import { type DownNotice, type ExitNotice, type ExitReason, NOPROC } from './exit.ts'

/**
 * Maximum number of links and foreign monitors for one actor; the next is refused as `overloaded`.
 */
const TIES_MAX = 100_000
const CROWDED: ExitReason = Object.freeze({ kind: 'overloaded', detail: `${TIES_MAX} links` })

/** Identifies a link among those of one cell. Nearly all have its exact address, and need no new string. */
function linkKey(cell: Cell, other: Pid, me: Pid): string {
  return me === cell.self ? other : pairKey(other, me)
}

/** Identifies a link among those of all cells. */
function pairKey(other: Pid, me: Pid): string {
  return `${other} ${me}`
}

const CONTROL: ReadonlySet<string> = new Set([LINK, UNLINK, MONITOR, DEMONITOR, EXIT, DOWN])

/** COMPAT(0.9.0): it keeps the links of an opening stream (see peers.ts) only if they have this in place of `ask`. */
const KNOWS_OPENING = 1

export function isControl(type: string): boolean {
  return type.startsWith('@') && CONTROL.has(type)
}

/** Links a child with its parent. */
export function join(child: Cell, parent: Cell): void {
  put(child, parent.self, child.self)
  put(parent, child.self, parent.self)
}

export function part(child: Cell, parent: Cell): void {
  drop(child, parent.self, child.self)
  drop(parent, child.self, parent.self)
}

function put(cell: Cell, other: Pid, me: Pid): void {
  cell.links.set(linkKey(cell, other, me), { other, me })
}

/** Removes a link from its cell only. Returns whether there was one. */
export function drop(cell: Cell, other: Pid, me: Pid): boolean {
  return cell.links.delete(linkKey(cell, other, me))
}

function add(node: Owner, cell: Cell, other: Pid, me: Pid): void {
  put(cell, other, me)
  if (node.router.isRemote(other))
    node.peers.watched(other).links.set(pairKey(other, me), { cell, other, me })
}

/** Returns whether there was such a link. */
function remove(node: Owner, cell: Cell, other: Pid, me: Pid): boolean {
  if (!drop(cell, other, me)) return false
  if (node.router.isRemote(other)) node.peers.watched(other).links.delete(pairKey(other, me))
  return true
}

/**
 * Handles `link`, `unlink`, `monitor` and `demonitor` by `from`: records this end and tells the
 * other.
 */
export function request(node: Owner, envelope: Envelope, from: Cell): void {
  const { type, to } = envelope
  if (to === from.self) return
  const ref = envelope.body as number
  switch (type) {
    case LINK:
      add(node, from, to, from.self)
      break
    case UNLINK:
      if (isFamily(node, from, to)) return
      remove(node, from, to, from.self)
      from.exits.delete(linkKey(from, to, from.self))
      break
    case MONITOR:
      from.monitors.set(ref, to)
      if (node.router.isRemote(to)) {
        const key = `${from.self} ${ref}`
        node.peers.watched(to).monitors.set(key, { cell: from, ref, target: to })
      }
      break
    case DEMONITOR:
      from.monitors.delete(ref)
      if (node.router.isRemote(to)) node.peers.watched(to).monitors.delete(`${from.self} ${ref}`)
      break
  }
  tell(node, type, ref, from.self, to)
}

/**
 * A parent and its child cannot be unlinked, because the supervisor must learn of the child's
 * death.
 */
function isFamily(node: Owner, cell: Cell, other: Pid): boolean {
  if (node.router.isRemote(other)) return false
  const relative = node.registry.find(other)
  return relative !== undefined && (relative === cell.parent || relative.parent === cell)
}

/** A request or notice for `cell`; undefined if the actor does not exist. */
export function receive(node: Owner, cell: Cell | undefined, envelope: Envelope): void {
  const { type, from, to, body } = envelope
  switch (type) {
    case LINK:
      if (cell === undefined) tell(node, EXIT, { pid: to, reason: NOPROC }, to, from)
      else if (isCrowded(cell)) tell(node, EXIT, { pid: to, reason: CROWDED }, to, from)
      else add(node, cell, from, to)
      break
    case UNLINK:
      if (cell !== undefined) remove(node, cell, from, to)
      break
    case MONITOR:
      receiveMonitor(node, cell, envelope)
      break
    case DEMONITOR: {
      const key = `${from} ${String(body)}`
      cell?.watchers.delete(key)
      if (cell !== undefined && node.router.isRemote(from))
        node.peers.watched(from).watchers.delete(`${key} ${cell.self}`)
      break
    }
    case EXIT: {
      const notice = body as Partial<ExitNotice> | null
      if (cell === undefined || typeof notice?.pid !== 'string') break
      if (typeof notice.reason?.kind !== 'string') break
      if (remove(node, cell, notice.pid, to)) notifyExit(node, cell, notice.pid, to, notice.reason)
      break
    }
    case DOWN: {
      const { ref, reason } = (body ?? {}) as Partial<DownNotice>
      if (cell === undefined || typeof ref !== 'number' || !cell.monitors.has(ref)) break
      if (typeof reason?.kind !== 'string') break
      if (node.router.isRemote(from))
        node.peers.watched(from).monitors.delete(`${cell.self} ${ref}`)
      node.router.enqueue(cell, envelope)
      break
    }
  }
}

function receiveMonitor(node: Owner, cell: Cell | undefined, { from, to, body }: Envelope): void {
  const ref = body as number
  if (cell === undefined || isCrowded(cell)) {
    const reason = cell === undefined ? NOPROC : CROWDED
    tell(node, DOWN, { ref, pid: to, reason }, to, from)
    return
  }
  const key = `${from} ${ref}`
  cell.watchers.set(key, { pid: from, ref })
  if (node.router.isRemote(from)) {
    node.peers.watched(from).watchers.set(`${key} ${cell.self}`, { cell, key })
  }
}

function isCrowded(cell: Cell): boolean {
  return cell.links.size + cell.watchers.size >= TIES_MAX
}

/** A link has ended and is already removed. Its local end gets a notice. */
export function notifyExit(node: Owner, cell: Cell, other: Pid, me: Pid, reason: ExitReason): void {
  cell.exits.add(linkKey(cell, other, me))
  node.router.enqueue(cell, new Envelope(EXIT, { pid: other, reason }, other, me, 0))
}

/** Whether a notice about to be served is still wanted: not after `unlink` or `demonitor`. */
export function isWanted(cell: Cell, { type, body, to }: Envelope): boolean {
  if (type === EXIT) return cell.exits.delete(linkKey(cell, (body as ExitNotice).pid, to))
  return cell.monitors.delete((body as DownNotice).ref)
}

/** Tells all linked and monitoring actors that a cell has ended. */
export function announceEnd(node: Owner, cell: Cell, reason: ExitReason): void {
  for (const { other, me } of [...cell.links.values()]) {
    remove(node, cell, other, me)
    tell(node, EXIT, { pid: me, reason }, cell.self, other)
  }
  for (const [key, { pid, ref }] of cell.watchers) {
    if (node.router.isRemote(pid)) node.peers.watched(pid).watchers.delete(`${key} ${cell.self}`)
    tell(node, DOWN, { ref, pid: cell.self, reason }, cell.self, pid)
  }
  cell.watchers.clear()
  for (const [ref, target] of [...cell.monitors]) {
    request(node, new Envelope(DEMONITOR, ref, cell.self, target, 0), cell)
  }
}

/** A full mailbox refused a message. If the two actors are linked, both learn of the loss. */
export function overload(node: Owner, cell: Cell, sender: Pid): void {
  if (sender === '' || isFamily(node, cell, sender)) return
  const detail = cell.mailbox.describeFull(cell.id)
  const reason: ExitReason = { kind: 'overloaded', detail }
  for (const other of [sender, nameOf(sender)]) {
    for (const me of [cell.self, nameOf(cell.self)]) {
      if (!remove(node, cell, other, me)) continue
      tell(node, EXIT, { pid: me, reason }, cell.self, other)
      notifyExit(node, cell, other, me, reason)
    }
  }
}

function tell(node: Owner, type: string, body: unknown, from: Pid, to: Pid): void {
  const ask = type === LINK || type === MONITOR ? KNOWS_OPENING : 0
  if (node.router.isRemote(to)) node.peers.send(node.router.toEnvelope(type, body, from, to, ask))
  else receive(node, node.registry.find(to), new Envelope(type, body, from, to, 0))
}
