/**
 * The actors of a node by id, and their life cycle: start, orderly stop, death. All notices about the end of an
 * actor are sent here.
 */

import type { Started } from '../parts.ts'
import { describeInvalidId, exactPid, isToken, type Pid, parsePid, releasePid } from '../pid.ts'
import { Cell, type Owner, type Stop } from './cell.ts'
import type { ChildSpec } from './context.ts'
import { Envelope, REPLY, STOPPING } from './envelope.ts'
import { crashed, describe, type ExitReason, KILLED, SHUTDOWN } from './exit.ts'
import * as links from './links.ts'
import { checkSpec, warn } from './mistakes.ts'
import { stopOrder } from './stop-order.ts'

const SHUTDOWN_MS = 5000

export class Registry {
  readonly #node: Owner
  readonly #cells = new Map<string, Cell>()
  #serial = 0

  constructor(node: Owner) {
    this.#node = node
  }

  get size(): number {
    return this.#cells.size
  }

  cells(): IterableIterator<Cell> {
    return this.#cells.values()
  }

  get(id: string): Cell | undefined {
    return this.#cells.get(id)
  }

  /** The local actor with this address. */
  find(address: Pid): Cell | undefined {
    const { id, serial, incarnation } = parsePid(address)
    const cell = this.#cells.get(id)
    if (cell === undefined || serial === 0) return cell
    return serial === cell.serial && incarnation === this.#node.incarnation ? cell : undefined
  }

  nextSerial(): number {
    return ++this.#serial
  }

  /** Creates an actor and runs its init turn. A failed start leaves nothing behind. */
  start(
    spec: ChildSpec,
    parent: Cell | undefined,
    restarts = 0,
    serial = this.nextSerial(),
  ): Started<Cell> {
    const node = this.#node
    if (!isToken(spec.id)) return this.#refuse(spec, describeInvalidId(spec.id))
    if (this.#cells.has(spec.id))
      return this.#refuse(spec, `${node.name} already has an actor with the id ${spec.id}`)
    if (spec.behaviour?.logic === undefined)
      return this.#refuse(
        spec,
        `${spec.id} needs a "behaviour" (with a u) from table() or statechart()`,
      )
    const cell = new Cell(node, spec, serial, parent, restarts)
    checkSpec(cell, spec)
    this.#cells.set(cell.id, cell)
    if (parent !== undefined) {
      parent.children.add(cell)
      links.join(cell, parent)
    }
    let failure = cell.start()
    try {
      if (failure === undefined) cell.flush()
    } catch (error) {
      failure = { error }
    }
    if (failure === undefined) return { ok: true, cell }
    if (parent !== undefined) links.part(cell, parent)
    this.bury(cell, crashed(failure.error))
    return this.#refuse(spec, failure.error)
  }

  #refuse(spec: ChildSpec, reason: unknown): Started<Cell> {
    const error = typeof reason === 'string' ? new Error(reason) : reason
    const stack = error instanceof Error ? error.stack : String(error)
    this.#node.log('error', `${spec.id} failed to start`, { actor: spec.id, stack })
    return { ok: false, error }
  }

  /** Implements `cx.spawn`. The parent already has the pid, and learns of a failure by its link. */
  spawn(spec: ChildSpec, parent: Cell, serial: number): void {
    const started = this.start(spec, parent, 0, serial)
    if (started.ok) return
    const child = exactPid(spec.id, this.#node.name, this.#node.incarnation, serial)
    links.notifyExit(this.#node, parent, child, parent.self, crashed(started.error))
  }

  /** Implements `cx.stop(child)`. */
  stopChild(by: Cell, target: Pid, reason: ExitReason): void {
    if (this.#node.router.isRemote(target)) {
      warn(by, 'cx.stop has no effect on an actor of another node. Send it a message instead')
      return
    }
    const cell = this.find(target)
    if (cell === undefined) return
    if (cell.parent !== by) {
      this.#node.log('error', `${by.id} cannot stop ${cell.id}: only its parent can`)
      return
    }
    this.stop(cell, reason.kind === 'normal' ? SHUTDOWN : reason)
  }

  /**
   * Stops an actor after its children, last started first. With `ready`, the actor itself has asked for it.
   * Otherwise an actor with a `stopping` hook may finish first, and is killed if it takes too long.
   */
  stop(cell: Cell, reason: ExitReason, ready = false, onEnd?: () => void): void {
    if (cell.phase === 'dead') {
      onEnd?.()
      return
    }
    const known = cell.stopping
    const stop = known ?? { reason, killTimer: undefined, onEnd, descending: false }
    if (onEnd !== undefined) stop.onEnd = onEnd
    if (known === undefined) {
      cell.phase = 'stopping'
      cell.stopping = stop
      if (!ready && cell.spec.behaviour.graceful) {
        const shutdownMs = cell.spec.shutdownMs ?? SHUTDOWN_MS
        const kill = () => this.bury(cell, KILLED)
        stop.killTimer = this.#node.ports.clock.setTimeout(kill, shutdownMs)
        this.#node.router.enqueueFirst(
          cell,
          new Envelope(STOPPING, undefined, '' as Pid, cell.self, 0),
        )
        return
      }
    } else if (!ready || stop.descending) return
    stop.descending = true
    this.#stopChildren(cell, stop, groupsToStop(cell))
  }

  /**
   * Children that end immediately are stopped in a loop instead of recursively, because there may
   * be very many.
   */
  #stopChildren(cell: Cell, stop: Stop, left: Cell[][]): void {
    while (cell.phase !== 'dead') {
      const together = left.pop()
      if (together !== undefined) {
        let running = together.length
        let waiting = false
        for (const child of together.reverse())
          this.stop(child, SHUTDOWN, false, () => {
            if (--running === 0 && waiting) this.#stopChildren(cell, stop, left)
          })
        if (running > 0) {
          waiting = true
          return
        }
      } else if (cell.children.size > 0) {
        // Started while the others were being stopped.
        left = groupsToStop(cell)
      } else {
        cell.terminate(stop.reason)
        this.bury(cell, stop.reason)
      }
    }
  }

  /** Ends a cell and all its children immediately. */
  bury(cell: Cell, reason: ExitReason): void {
    if (cell.phase === 'dead') return
    const node = this.#node
    for (const child of [...cell.children].reverse()) this.bury(child, KILLED)
    const owed = cell.release()
    this.#cells.delete(cell.id)
    releasePid(cell.self)
    cell.parent?.children.delete(cell)
    const stop = cell.stopping
    cell.stopping = undefined
    node.ports.clock.clearTimeout(stop?.killTimer)
    while (cell.mailbox.size > 0) node.router.undeliverable(cell.mailbox.take()!)
    for (const { to, ask } of owed) {
      const error = { code: 'ACTOR_DIED', message: `${cell.id} ended: ${describe(reason)}` }
      node.router.route(node.router.toEnvelope(REPLY, { ok: false, error }, cell.self, to, ask))
    }
    links.announceEnd(node, cell, reason)
    stop?.onEnd?.()
    if (cell.parent === undefined) node.rootEnded(reason)
  }

  /** Ends all actors immediately, without notices. */
  abandon(): void {
    const stops = [...this.#cells.values()].flatMap((cell) => cell.stopping ?? [])
    for (const cell of this.#cells.values()) cell.release()
    this.#cells.clear()
    for (const stop of stops) this.#node.ports.clock.clearTimeout(stop.killTimer)
    // The stop of the whole node waits for its root.
    for (const stop of stops) stop.onEnd?.()
  }
}

function groupsToStop({ children }: Cell): Cell[][] {
  return children.size === 0 ? [] : stopOrder([...children], ({ spec }) => spec.behaviour.label)
}
