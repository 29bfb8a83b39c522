/**
 * SUBMIT_RUN applies a document, so it passes every check and gets every default as an APPLY_WORK.
 * These functions translate between the two.
 */
import { createHash } from 'node:crypto'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Consent, SubmitRun, WorkCall } from '../../../protocol/work/index.ts'
import { qualifyName, roleOfName, shortName } from '../../../protocol/work/names.ts'
import { defined } from '../../../src/base/defined.ts'
import { SUFFIX_LENGTH } from '../jobs/submissions.ts'
import { documentsOf } from './namespaces.ts'

const STEM_LENGTH_MAX = 50

/** Any other call stays as it is. */
export function asApplication(call: WorkCall): WorkCall {
  if (call.type !== 'SUBMIT_RUN') return call
  const { name, document, key, owner } = call.submit_run
  const job = { [owner && key !== undefined ? nameOfOwned(name, key) : name]: document }
  return { type: 'APPLY_WORK', apply_work: { work: { job }, ...consentOf(call.submit_run) } }
}

export function consentOf(request: Payload<typeof SubmitRun>['submit_run']): Consent {
  const { from_file, overwrite, leave_storage } = request
  return defined({ from_command: !from_file, overwrite, leave_storage })
}

/** The given call, with the full name and the complete document that its application has by now. */
export function fromApplication(given: WorkCall, applied: WorkCall): WorkCall {
  if (given.type !== 'SUBMIT_RUN' || applied.type !== 'APPLY_WORK') return applied
  const [[name, document] = ['', {}]] = Object.entries(documentsOf(applied).job)
  return { ...given, submit_run: { ...given.submit_run, name, document } }
}

function nameOfOwned(name: string, key: string): string {
  const digest = createHash('sha256').update(key).digest('hex')
  const stem = shortName(name).slice(0, STEM_LENGTH_MAX)
  return qualifyName(`${stem}-${digest.slice(0, SUFFIX_LENGTH - 1)}`, roleOfName(name))
}
