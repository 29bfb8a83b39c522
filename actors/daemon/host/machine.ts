/**
 * The life of a host's daemon. Commands change the host's files and send RELOAD; the machine then
 * starts what the files ask for. So a reload and a start after a crash take the same path.
 */
import type { AnyStateMachine } from 'xstate'
import { fromPromise, setup } from 'xstate'
import { isNoSpace } from '../../../src/adapters/storage/disk.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { HostPart } from '../../../src/host/daemon/context.ts'
import { askForMoves, standingOf } from '../../../src/host/files/identity.ts'
import type { Context, StatechartInput } from '../../../src/runtime/index.ts'
import { keepRunning } from '../periodic.ts'
import { reportChecks } from './checks.ts'
import { watchMoves } from './moves.ts'
import type { HostEvent, HostState } from './state.ts'
import {
  dropProxy,
  endLostTasks,
  giveWay,
  isHostLost,
  missingParts,
  prepareHost,
  waitingOf,
} from './state.ts'

interface HostContext {
  readonly cx: Context
  readonly state: HostState
}

type Cause = { readonly cause: unknown }

const step = (run: (state: HostState) => Promise<unknown>) =>
  fromPromise<unknown, HostState>(({ input }) => run(input))

const chart = setup({
  types: {
    context: {} as HostContext,
    input: {} as StatechartInput<HostState>,
    events: {} as HostEvent,
  },
  actors: {
    askForMoves: step(({ daemon }) => askForMoves(daemon.host)),
    prepareHost: step(prepareHost),
    dropProxy: step(dropProxy),
    giveWay: step(giveWay),
    endLostTasks: step(endLostTasks),
  },
  guards: {
    isDiskFull: (_, { cause }: Cause) => isNoSpace(cause),
    hasMovedOn: ({ context }) => standingOf(context.state.daemon.host) === 'former',
    haveEnded: ({ context }, parts: readonly HostPart[]) =>
      !parts.some((part) => context.state.parts.has(part)),
    hasServer: ({ context }) => context.state.parts.has('server'),
    // A server that works keeps running: a script may repeat its command on all servers at once.
    serverWorks: ({ context: { state } }) =>
      waitingOf(state, 'server') === undefined && state.daemon.host.next === undefined,
    // The agent of a removed server goes on undisturbed.
    needsReload: ({ context }) => {
      const { host } = context.state.daemon
      return host.server !== undefined || host.login === undefined || isHostLost(context.state)
    },
    keepsProxy: ({ context }) => context.state.keepsProxy,
  },
  delays: { diskRetry: 2000 },
  actions: {
    startParts({ context: { state, cx }, self }) {
      state.keepsProxy = true
      for (const [part, spec] of missingParts(state, (event) => self.send(event))) {
        invariant(!state.parts.has(part), `a host runs one ${part} at a time`)
        state.parts.set(part, cx.spawn(spec))
      }
    },
    startWatchers({ context: { state, cx }, self }) {
      if (state.parts.has('watchers')) return
      const watchers = [
        reportChecks(state.daemon),
        watchMoves(state.daemon, () => self.send({ type: 'MOVED' })),
      ]
      state.parts.set('watchers', cx.spawn(keepRunning('watchers', watchers)))
      state.onLaunched()
    },
    stopParts({ context: { state, cx } }, parts: readonly HostPart[]) {
      for (const [part, pid] of state.parts) if (parts.includes(part)) cx.stop(pid)
    },
    reviewProxy({ context: { state } }) {
      state.keepsProxy = state.daemon.host.file?.proxy === true && !isHostLost(state)
    },
    noteLoss({ context: { state } }, { login }: { readonly login: string }) {
      state.lostLogin = login
    },
    stopProxyIf({ context: { state, cx } }, { isFinal }: { readonly isFinal: boolean }) {
      if (!isFinal) return
      state.keepsProxy = false
      const proxy = state.parts.get('proxy')
      if (proxy !== undefined) cx.stop(proxy)
    },
    logFullDisk: ({ context }, { cause }: Cause) => context.state.fullDisk.report(cause),
    keepFailure({ context: { state } }, { cause }: Cause) {
      state.failure ??= cause
    },
  },
})

const input = ({ context }: { readonly context: HostContext }) => context.state
const causeOf = ({ event }: { readonly event: { readonly error: unknown } }) => ({
  cause: event.error,
})
const keepFailure = { type: 'keepFailure', params: causeOf } as const
const fail = { target: '#host.stopping', actions: keepFailure } as const
const stopProxyIfFinal = {
  type: 'stopProxyIf',
  params: ({ event }: { readonly event: { readonly isFinal: boolean } }) => event,
} as const

const onLost = {
  target: 'lost',
  actions: {
    type: 'noteLoss',
    params: ({ event }: { readonly event: { readonly login: string } }) => event,
  },
} as const

const ifDiskFull = (target: string) =>
  ({
    guard: { type: 'isDiskFull', params: causeOf },
    target,
    actions: { type: 'logFullDisk', params: causeOf },
  }) as const

/** A state that stops some parts, and goes on when they have ended. */
const stopThen = (parts: readonly HostPart[], target: string) =>
  chart.createStateConfig({
    entry: { type: 'stopParts', params: parts },
    always: { guard: { type: 'haveEnded', params: parts }, target },
  })

/** The agent needs the server to sign off. A proxy that stays is released last, since it waits only a minute. */
const shutdownThen = (target: string) =>
  chart.createStateConfig({
    initial: 'agent',
    states: {
      agent: stopThen(['retired', 'watchers', 'agent'], 'deciding'),
      deciding: { always: [{ guard: 'keepsProxy', target: 'server' }, { target: 'draining' }] },
      draining: stopThen(['proxy'], 'server'),
      server: stopThen(['server'], 'proxy'),
      proxy: stopThen(['proxy'], 'orphans'),
      orphans: {
        invoke: {
          src: 'dropProxy',
          input,
          onDone: target,
          onError: { target, actions: keepFailure },
        },
      },
    },
  })

const active = chart.createStateConfig({
  initial: 'identifying',
  on: {
    STOP: { target: '#host.stopping', actions: stopProxyIfFinal },
    FAILED: fail,
    MOVED: '#host.leaving',
  },
  // The states that ignore RELOAD come before the files are read.
  states: {
    identifying: {
      invoke: {
        src: 'askForMoves',
        input,
        onDone: [{ guard: 'hasMovedOn', target: '#host.leaving' }, { target: 'preparing' }],
        // The only write records that the host has left.
        onError: [ifDiskFull('#host.leaving'), fail],
      },
    },
    preparing: {
      invoke: {
        src: 'prepareHost',
        input,
        onDone: [
          { guard: 'hasServer', target: 'running', actions: 'startParts' },
          { target: 'launching', actions: 'startParts' },
        ],
        onError: [ifDiskFull('diskFull'), fail],
      },
      on: { RELOAD: 'reloading', PART_ENDED: 'reloading' },
    },
    diskFull: { after: { diskRetry: 'preparing' } },
    launching: {
      always: { guard: { type: 'haveEnded', params: ['server'] }, target: 'running' },
      on: {
        SERVER_LAUNCHED: 'running',
        LOST: onLost,
        RELOAD: 'reloading',
        PART_ENDED: { guard: 'needsReload', target: 'reloading' },
      },
    },
    running: {
      entry: 'startWatchers',
      // Only a server ends by itself.
      on: {
        LOST: onLost,
        RELOAD: 'reloading',
        PART_ENDED: { guard: 'needsReload', target: 'reloading' },
      },
    },
    lost: {
      initial: 'agent',
      states: {
        agent: stopThen(['agent'], 'tasks'),
        tasks: {
          invoke: { src: 'endLostTasks', input, onDone: '#host.active.reloading', onError: fail },
        },
      },
    },
    reloading: {
      entry: 'reviewProxy',
      initial: 'agent',
      states: {
        agent: stopThen(['agent'], 'proxy'),
        proxy: stopThen(['proxy', 'retired'], 'orphans'),
        orphans: {
          invoke: {
            src: 'dropProxy',
            input,
            onDone: [
              { guard: 'serverWorks', target: '#host.active.preparing' },
              { target: 'server' },
            ],
            onError: fail,
          },
        },
        server: stopThen(['server'], '#host.active.preparing'),
      },
    },
  },
})

export const hostMachine: AnyStateMachine = chart.createMachine({
  id: 'host',
  options: { maxIterations: 1000 },
  context: ({ input: { cx, args } }) => ({ cx, state: args }),
  initial: 'active',
  // PART_ENDED makes the states that wait for parts test their guards.
  on: { PART_ENDED: {}, STOP: { actions: stopProxyIfFinal }, FAILED: { actions: keepFailure } },
  states: {
    active,
    leaving: {
      ...shutdownThen('#host.endingTasks'),
      entry: { type: 'stopProxyIf', params: { isFinal: true } },
    },
    endingTasks: {
      invoke: {
        src: 'giveWay',
        input,
        onDone: 'ended',
        onError: [ifDiskFull('unrecorded'), { target: 'ended', actions: keepFailure }],
      },
    },
    unrecorded: { after: { diskRetry: 'endingTasks' }, on: { STOP: 'ended' } },
    stopping: shutdownThen('#host.ended'),
    ended: { type: 'final' },
  },
})
