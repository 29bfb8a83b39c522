/**
 * The registrar stores everything that must survive the loss of all masters in the replicated log.
 * Only the elected epoch can write there, so two masters never change the registry at the same
 * time. It is supervised together with its master. If either is lost, both restart from the log.
 *
 * Requests are answered once their changes are chosen. Operations are applied in the order of their
 * arrival, and the log combines those that arrive during a write. A failed write ends the
 * registrar: the change may or may not be in the log, and only a new election can tell.
 */
import { failure } from '../../protocol/errors.ts'
import { Append, Positions, SkipEpochs } from '../../protocol/log/index.ts'
import { registrarMessages } from '../../protocol/master/registrar.ts'
import { readRun } from '../../src/framework/log-reading.ts'
import {
  apply,
  type Change,
  changesOf,
  commit,
  emptyContents,
  fromRegistry,
  occupiedBy,
  restore,
  toRegistry,
} from '../../src/registry/index.ts'
import {
  encodeEntry,
  type Problems,
  readEntry,
  refuseProblems,
  weightOf,
} from '../../src/registry/records.ts'
import { countUsage, restoreUsage, storedDays } from '../../src/registry/usage.ts'
import {
  type ChildSpec,
  type Context,
  child,
  pid,
  type ReplyTo,
  statechart,
} from '../../src/runtime/index.ts'
import { dayOf } from '../../src/usage/rows.ts'
import { backUpChanges, backUpDaily } from './backup.ts'
import { capabilityProblem, settleCapabilities } from './capabilities.ts'
import { compactIfNeeded } from './compaction.ts'
import { lifecycle } from './machine.ts'
import { APPEND_TIMEOUT_MS, type RegistrarArgs, type RegistrarState } from './state.ts'

export interface RegistrarOptions {
  readonly node: string
  /** Id of the log; its replica and writer are on the same node. Default `log`. */
  readonly log?: string
  /** Absolute path of a directory for daily backups. Default: no backups. */
  readonly backupDir?: string
}

/** Limit for reading a part of the log, on the same node. */
const READ_TIMEOUT_MS = 30_000

/** The child spec of a registrar, called `registrar`. */
export function registrar({ node, log = 'log', backupDir = '' }: RegistrarOptions): ChildSpec {
  const args = { replica: pid(log, node), writer: pid(`${log}-writer`, node), backupDir }
  return child({ id: 'registrar', behaviour, args, restart: 'permanent' })
}

const behaviour = statechart<RegistrarState, typeof registrarMessages, RegistrarArgs>({
  label: 'registrar',
  messages: registrarMessages,
  machine: lifecycle,
  refused: (_state, _type, cx) => cx.refuse(failure('NOT_LEADING')),
  handlers: {
    RECOVER_REGISTRY(state, { epoch, position }, cx) {
      const held = cx.hold()
      state.master = cx.from
      cx.raise({ type: 'RECOVER' })
      state.contents = emptyContents()
      state.written = 0
      const problems: Problems = new Map()
      cx.ask(state.replica, Positions, {}, {}, (outcome) => {
        if (!outcome.ok) throw new Error(`could not read the log: ${outcome.error.message}`)
        read(state, problems, outcome.value.begin, position, cx, () => {
          // Checked first, because a master that lacks a capability may not understand the records.
          const missing = capabilityProblem(state.contents)
          if (missing !== undefined) {
            cx.deny(held, missing)
            cx.raise({ type: 'REFUSED' })
            return
          }
          refuseProblems(problems)
          begin(state, epoch, held, cx)
        })
      })
    },

    APPLY_REGISTRY(state, { operations }, cx) {
      if (cx.from !== state.master) return cx.refuse(failure('NOT_LEADING'))
      const held = cx.hold()
      // The master restarts in a moment. A refusal would end it before the restore is complete.
      if (state.restoring) return
      const decisions = operations.map((operation) => apply(state.contents, operation))
      const applied = decisions.map(({ outcome }) => outcome === 'changed')
      const changes = decisions.flatMap(changesOf)
      // Written even if nothing has changed, because the answer may depend on a pending write.
      const all = [...changes, ...settleCapabilities(state.contents)]
      append(state, all, cx, () => cx.answer(held, { applied }))
      backUpChanges(state, changes, cx)
      compactIfNeeded(state, cx)
    },

    RECORD_USAGE(state, { agents }, cx) {
      if (cx.from !== state.master) return cx.refuse(failure('NOT_LEADING'))
      const held = cx.hold()
      const changes = countUsage(state.contents, agents, dayOf(cx.now()), cx.newId())
      commit(state.contents, changes)
      append(state, changes, cx, () => cx.answer(held, {}))
      compactIfNeeded(state, cx)
    },

    READ_USAGE({ contents }, { first, last }, cx) {
      const days = storedDays(contents).filter(({ day }) => day >= first && day <= last)
      cx.reply({ days: days.map(({ day, data }) => ({ day, data })) })
    },

    RESTORE_REGISTRY(state, { registry, force = false }, cx) {
      const occupied = occupiedBy(state.contents)
      if (occupied !== undefined && !force) {
        const problem = `the registry of this cluster is in use: it contains records of ${occupied}`
        cx.refuse(failure('CONFLICT', { problem }))
        return
      }
      const held = cx.hold()
      const changes = [
        ...restore(state.contents, fromRegistry(registry)),
        ...restoreUsage(state.contents, registry.usage ?? []),
      ]
      commit(state.contents, changes)
      cx.raise({ type: 'RESTORE' })
      append(state, [...changes, ...settleCapabilities(state.contents)], cx, () =>
        passLostEpochs(state, registry.epoch, cx, () => {
          cx.answer(held, { changes: changes.length })
          // The master does not know about the restore. Both restart and read the registry from the
          // log.
          cx.stop(undefined, { kind: 'shutdown', detail: 'restored the registry' })
        }),
      )
    },
  },
})

/**
 * Agents, frameworks and gateways ignore epochs below the highest that they have seen. Nobody knows
 * how many leaders came after the backup, or whether it was restored before. So the epochs continue
 * from the time in milliseconds, which grows faster than any number of elections.
 */
function passLostEpochs(state: RegistrarState, saved: number, cx: Context, then: () => void): void {
  const body = { epoch: state.contents.epoch, to: Math.max(saved, Math.floor(cx.now())) }
  cx.ask(state.writer, SkipEpochs, body, { timeoutMs: APPEND_TIMEOUT_MS }, (outcome) => {
    if (!outcome.ok) throw new Error(`could not raise the epoch: ${outcome.error.message}`)
    then()
  })
}

/** Reads the entries of a range (`to` included) in parts. */
function read(
  state: RegistrarState,
  problems: Problems,
  from: number,
  to: number,
  cx: Context,
  then: () => void,
): void {
  if (from > to) {
    then()
    return
  }
  readRun(cx, state.replica, { from, to }, READ_TIMEOUT_MS, (outcome) => {
    if (!outcome.ok) throw new Error(`could not read the log: ${outcome.error.message}`)
    const { entries, next } = outcome.value
    for (const { position, data } of entries) {
      const records = readEntry(state.contents, data, problems)
      if (!records.ok) throw new Error(`entry ${position} of the registry ${records.error}`)
      state.written += records.value
    }
    read(state, problems, next, to, cx, then)
  })
}

/**
 * The first write of an epoch proves that no other node writes. It also records the capabilities
 * that a stored registry may lack.
 */
function begin(state: RegistrarState, epoch: number, held: ReplyTo | undefined, cx: Context): void {
  state.contents.epoch = epoch
  append(state, settleCapabilities(state.contents), cx, () => {
    cx.raise({ type: 'RECOVERED' })
    backUpDaily(state, cx)
    cx.answer(held, toRegistry(state.contents))
  })
}

function append(
  state: RegistrarState,
  changes: readonly Change[],
  cx: Context,
  then: () => void,
): void {
  const { epoch } = state.contents
  for (const { value } of changes) state.written += weightOf(value)
  state.appending++
  const body = { epoch, data: encodeEntry(epoch, changes) }
  cx.ask(state.writer, Append, body, { timeoutMs: APPEND_TIMEOUT_MS }, (outcome) => {
    // Memory may now be ahead of the log, so this registrar and its master must restart.
    if (!outcome.ok) throw new Error(`could not write the registry: ${outcome.error.message}`)
    state.appending--
    state.position = outcome.value.position
    then()
  })
}
