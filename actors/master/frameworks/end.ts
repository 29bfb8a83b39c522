/**
 * Ends frameworks: when their scheduler leaves or stops listening, the failover time-out expires,
 * or they are torn down.
 */
import { failure } from '../../../protocol/errors.ts'
import { type Context, inSlices } from '../../../src/runtime/index.ts'
import { sendEvent } from '../books/events.ts'
import * as books from '../books/frameworks.ts'
import type { Framework, MasterState } from '../books/state.ts'
import { noteFramework } from '../intake/intake.ts'
import { shutDownFramework } from '../tasks/kill.ts'
import { failoverTimer, stopTimers } from './timers.ts'

/** Starts the failover time-out of a framework that no longer listens. */
export function disconnectFramework(
  state: MasterState,
  framework: Framework,
  why: string,
  cx: Context,
): void {
  stopTimers(framework, cx)
  books.disconnectFramework(state, framework, cx)
  cx.log('info', 'framework disconnected', { framework: framework.id, why })
  const failoverMs = failoverMsOf(framework)
  if (failoverMs === 0) removeFramework(state, framework, 'failover time-out', cx)
  else awaitFailover(state, framework, failoverMs, cx)
}

export function failoverMsOf({ info }: Framework): number {
  return Math.max(0, info.failover_timeout ?? 0) * 1000
}

/** Platform timers are limited to 2^31 - 1 ms, so a longer time-out needs several. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** Removes the framework after this time, unless it subscribes. */
export function awaitFailover(
  state: MasterState,
  framework: Framework,
  leftMs: number,
  cx: Context,
): void {
  const stepMs = Math.min(leftMs, TIMER_MS_MAX)
  cx.after(failoverTimer(framework), stepMs, () => {
    if (leftMs > stepMs) awaitFailover(state, framework, leftMs - stepMs, cx)
    else removeFramework(state, framework, 'failover time-out', cx)
  })
}

/** Removes a framework on an operator's order, and tells its scheduler. */
export function tearDownFramework(state: MasterState, framework: Framework, cx: Context): void {
  const { code, message } = failure('FRAMEWORK_REMOVED')
  sendEvent(state, framework, { type: 'ERROR', error: { message, code } }, cx)
  removeFramework(state, framework, 'torn down by an operator', cx)
}

/** Removes a framework and kills its tasks, without notifying it. */
export function removeFramework(
  state: MasterState,
  framework: Framework,
  why: string,
  cx: Context,
): void {
  stopTimers(framework, cx)
  books.removeFramework(state, framework, cx)
  noteFramework(framework, false, cx)
  inSlices(shutDown(state, framework, cx), cx)
  cx.log('info', 'framework removed', { framework: framework.id, why })
}

/**
 * Notifies the connected agents. Others are notified when they return (agents/reregistration.ts).
 */
function* shutDown(state: MasterState, framework: Framework, cx: Context): Generator<void, void> {
  for (const agent of state.agents.values()) {
    if (agent.connected) shutDownFramework(state, agent, framework.info, cx)
    yield
  }
}
