/**
 * Notices work that code on a virtual clock hands to the real world, such as reading a file, a fetch
 * or a real timer. Virtual time passes at once, so every time-out would expire before that work
 * ends, unless the clock waits for it.
 *
 * Node reports each asynchronous resource to a hook. One counts if it begins in a step of a clock, or
 * while other work is pending. Timers from elsewhere, such as those of a test runner, start no work.
 * The asynchronous context cannot tell this, because each turn of an actor begins without one.
 */
import { createHook, executionAsyncId, executionAsyncResource } from 'node:async_hooks'

export interface RealWork {
  /** Work is noticed only until the promise settles. */
  watch(run: () => Promise<void>): Promise<void>
  /** The steps of a clock run from `enter` until `leave`. */
  enter(): void
  leave(): void
  /** False once it has been true for `waitMsMax`, because work may never end. */
  isPending(): boolean
  /** Calls back soon, so that waiting does not keep a core busy. */
  pause(then: () => void): void
}

interface Work {
  readonly resource: { hasRef?(): boolean | undefined }
  readonly isRequest: boolean
}

const waitMsMax = 10_000
/** Resources that end with their only callback. */
const requests = /REQ(?:UEST|CALLBACK|PROMISE|WRAP)$|^(?:QUERY|TCPCONNECT|PIPECONNECT)WRAP$/
/** Resources that work while they keep the process alive. An idle connection of a pool does not. */
const handles = new Set(['Timeout', 'TCPWRAP', 'PROCESSWRAP'])

/** By the id of the resource. */
const all = new Map<number, Work>()
let watchers = 0
/** Whether work counts that the latest callback, or a promise after it, begins. */
let counts = false
/** Real time since which work has been pending without a break. */
let pendingSinceMs: number | undefined

const beginnings = createHook({
  trackPromises: false,
  init(id, type, trigger, resource) {
    if (!counts || type === 'Immediate') return
    const isRequest = requests.test(type)
    if (!(isRequest || handles.has(type))) return
    // Only a connection that this process opens has the running code as its trigger.
    if (type === 'TCPWRAP' && trigger !== executionAsyncId()) return
    all.set(id, { resource, isRequest })
    callbacks.enable()
  },
})

/** Enabled only while there is work, because it slows down every callback. */
const callbacks = createHook({
  trackPromises: false,
  before(id) {
    const kind = executionAsyncResource().constructor?.name
    // A plain object is a callback of `nextTick`, which continues the one before it.
    if (kind !== 'Object') counts = kind !== 'Timeout' || all.has(id)
  },
  after(id) {
    if (all.get(id)?.isRequest) all.delete(id)
  },
  destroy: (id) => all.delete(id),
})

export const realWork: RealWork = {
  async watch(run) {
    if (watchers++ === 0) beginnings.enable()
    try {
      await run()
    } finally {
      if (--watchers === 0) beginnings.disable()
      pendingSinceMs = undefined
    }
  },

  enter() {
    counts = true
  },

  leave() {
    counts = false
    if (all.size === 0) callbacks.disable()
  },

  isPending() {
    const isBusy = ({ isRequest, resource }: Work) => isRequest || resource.hasRef?.()
    if (all.size > 0 && all.values().some(isBusy)) {
      pendingSinceMs ??= performance.now()
      if (performance.now() - pendingSinceMs < waitMsMax) return true
      all.clear()
    }
    pendingSinceMs = undefined
    return false
  },

  pause(then) {
    counts = false
    setTimeout(then, 1)
  },
}
