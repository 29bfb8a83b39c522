/**
 * A leader whose disk is full or fails hands over, if others can lead. Its lease does not end by itself,
 * because the other replicas extend it.
 */
import { Resign } from '../../protocol/log/index.ts'
import type { Context } from '../../src/runtime/index.ts'
import { askOtherVoters, askOwnDisk } from '../log/index.ts'
import { die, type ElectionState } from './contending.ts'

/** How long the leader waits for the lease to be returned. After that it simply expires. */
const RESIGN_TIMEOUT_MS = 1_000

export function checkDisks(state: ElectionState, cx: Context): void {
  const { log, dataLog } = state.args
  for (const id of dataLog === undefined ? [log] : [log, dataLog]) {
    askOwnDisk(id, cx, (problem) => {
      if (problem !== undefined)
        askOtherVoters(id, state.members, cx, () => handOver(state, problem, cx))
    })
  }
}

function handOver(state: ElectionState, problem: string, cx: Context): void {
  if (state.epoch === undefined) return
  cx.log('warn', `handing over to another node: ${problem}`)
  // First, so that nothing acts as the leader once the lease is free.
  cx.fence(state.args.fence, Number.NEGATIVE_INFINITY, { pauses: true })
  resign(state, cx, () => die('it cannot use its disk'))
}

/** Returns the lease, if this node holds it. */
export function resign(state: ElectionState, cx: Context, then: () => void): void {
  const { epoch, monitor, args } = state
  if (epoch === undefined) {
    then()
    return
  }
  state.epoch = undefined
  if (monitor !== undefined) cx.demonitor(monitor)
  cx.ask(args.writer, Resign, { epoch }, { timeoutMs: RESIGN_TIMEOUT_MS }, then)
}
