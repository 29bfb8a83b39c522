/** Refuses documents that lack a field whose default has changed. A plan warns instead, and assumes the former value. */
import type { Failure } from '../../../protocol/errors.ts'
import type { Finding, WorkCall } from '../../../protocol/work/index.ts'
import type { Core } from '../core/state.ts'
import {
  lackingFormerDefaults,
  refusalOfLacking,
  withFormerDefaults,
} from '../migration/defaults.ts'
import { documentsOf } from './namespaces.ts'

interface Checked {
  readonly call: WorkCall
  readonly refusal?: Failure | undefined
}

/** The handler gets the documents only after the scheduler has written its defaults into them. */
const warnings = Symbol('warnings')

export function checkFormerDefaults(state: Core, call: WorkCall): Checked {
  if (call.type !== 'APPLY_WORK') return { call }
  const lacking = lackingFormerDefaults(state, documentsOf(call))
  if (!call.apply_work.plan) return { call, refusal: refusalOfLacking(lacking) }
  const work = { ...withFormerDefaults(state, documentsOf(call), lacking) }
  const planned = { ...call, apply_work: { ...call.apply_work, work }, [warnings]: lacking }
  return { call: planned }
}

export function formerDefaultWarnings(call: WorkCall & { [warnings]?: Finding[] }): Finding[] {
  return call[warnings] ?? []
}
