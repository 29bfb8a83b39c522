/** Checks the body of a request. */

import { isObject } from '../../../protocol/schemas/is-object.ts'
import { withoutNulls } from '../../../src/workloads/import/nulls.ts'
import type { Problem, Rule } from '../../../src/workloads/import/rules.ts'
import { absoluteId } from './app-definition.ts'
import { MarathonError } from './responses.ts'

export interface ValidatedBody {
  readonly fields: Readonly<Record<string, unknown>>
  readonly headers: Readonly<Record<string, string>>
}

/**
 * The supported fields; a header lists the others.
 * @param id what the address names
 */
export function validateBody(body: unknown, rule: Rule, id?: string): ValidatedBody {
  const problems = rule(body, '')
  const mistakes = problems.filter(({ kind }) => kind === 'mistake')
  if (mistakes.length > 0 || !isObject(body)) throw validationError(mistakes, 400)
  const refused = problems.filter(({ kind }) => kind === 'refused')
  if (id !== undefined && typeof body.id === 'string' && absoluteId(body.id) !== id) {
    refused.push({ path: '/id', kind: 'refused', problem: `differs from the id ${id} in the URL` })
  }
  if (refused.length > 0) throw validationError(refused, 422)
  const summary = problems.map(({ path, problem }) => `${path} ${problem}`).join('; ')
  // A header value is one line of plain characters.
  const plain = summary.replaceAll(/[^\x20-\x7e]/g, '?').slice(0, 2000)
  return { fields: withoutNulls(body), headers: plain === '' ? {} : { 'meseta-left-out': plain } }
}

export function validationError(
  problems: ReadonlyArray<Pick<Problem, 'path' | 'problem'>>,
  status = 422,
): MarathonError {
  const details = problems.map(({ path, problem }) => ({ path: path || '/', errors: [problem] }))
  return new MarathonError(status, status === 400 ? 'Invalid JSON' : 'Object is not valid', details)
}
