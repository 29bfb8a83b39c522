/**
 * The age of the agent's disk: a number on it that only grows. Masters keep it in the registry, so
 * they recognise an agent whose work directory was replaced by an older copy. It is raised when the
 * agent registers, and every few minutes if the disk has changed. So an older copy with different
 * contents is noticed.
 */
import { DiskAged } from '../../../protocol/agent/index.ts'
import type { AskError, Context, Pid } from '../../../src/runtime/index.ts'
import { putAge } from '../disk/checkpoints.ts'
import { close } from '../life/stop.ts'
import type { AgentState } from '../state.ts'

/** Each increase costs one write of the agent and one of the registry. */
const raiseMs = 300_000
/**
 * The age of an unchanged disk is also raised, but rarely, because the registry forgets ages that
 * have not been reported for long.
 */
const idleRaiseMs = 86_400_000

/** Entry of RUNNING: tells the leader, which may be a new one. */
export function advanceDiskAge(state: AgentState, cx: Context): void {
  if (!raise(state, cx)) reportDiskAge(state, cx)
}

/** Raises the age now if the disk has changed, and checks again from time to time. */
function raise(state: AgentState, cx: Context): boolean {
  cx.after('age', raiseMs, () => raise(state, cx))
  if (isEnding(state)) return false
  const { store, aged } = state
  const isIdle = aged !== undefined && aged.changes === store.changes
  if (isIdle && cx.monotonic() - aged.atMs < idleRaiseMs) return false
  const age = state.diskAge + 1
  state.aged = { changes: store.changes + 1, atMs: cx.monotonic() }
  cx.job(
    () => store.commit([putAge(age)]),
    (outcome) => {
      if (isEnding(state)) return
      if (!outcome.ok) throw outcome.error
      state.diskAge = age
      reportDiskAge(state, cx)
    },
  )
  return true
}

function reportDiskAge(state: AgentState, cx: Context): void {
  if (state.phase === 'RUNNING')
    cx.send(state.leader?.pid as Pid, DiskAged, { disk_age: state.diskAge })
}

/** Its store may be closed. */
function isEnding({ phase, stop }: AgentState): boolean {
  return phase === 'TERMINATING' || stop === 'CLOSING'
}

/**
 * The master knows a higher age than this agent reported. Unless the agent has raised it since, its
 * disk is outdated: the agent ends, tells nobody anything, and leaves the disk unchanged.
 */
export function endIfOld(state: AgentState, { details }: AskError, cx: Context): void {
  const { known } = details as { readonly known: number }
  if (known <= state.diskAge) return
  cx.cancel('register')
  const detail = 'the work directory is an older copy; use an empty one'
  cx.log('fatal', detail, {
    work_dir: state.options.work_dir,
    disk_age: state.diskAge,
    known,
  })
  close(state, cx, { kind: 'shutdown', detail, lasting: true })
}
