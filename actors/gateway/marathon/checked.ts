/** Checks the body of a request. */
import { Refused } from './answers.ts'
import { absolute } from './app-definition.ts'
import { isTable, type Problem, type Rule } from './rules.ts'

export interface Checked {
  readonly fields: Readonly<Record<string, unknown>>
  readonly headers: Readonly<Record<string, string>>
}

/**
 * The supported fields; a header lists the others.
 * @param id what the address names
 */
export function checked(body: unknown, rule: Rule, id?: string): Checked {
  const problems = rule(body, '')
  const mistakes = problems.filter(({ kind }) => kind === 'mistake')
  if (mistakes.length > 0 || !isTable(body)) throw notValid(mistakes, 400)
  const refused = problems.filter(({ kind }) => kind === 'refused')
  if (id !== undefined && typeof body.id === 'string' && absolute(body.id) !== id) {
    refused.push({ path: '/id', kind: 'refused', problem: `differs from the id ${id} in the URL` })
  }
  if (refused.length > 0) throw notValid(refused, 422)
  const told = problems.map(({ path, problem }) => `${path} ${problem}`).join('; ')
  // A header value is one line of plain characters.
  const plain = told.replaceAll(/[^\x20-\x7e]/g, '?').slice(0, 2000)
  return { fields: withoutNulls(body), headers: plain === '' ? {} : { 'meseta-left-out': plain } }
}

export function withoutNulls(fields: object): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== null))
}

export function notValid(
  problems: ReadonlyArray<Pick<Problem, 'path' | 'problem'>>,
  status = 422,
): Refused {
  const details = problems.map(({ path, problem }) => ({ path: path || '/', errors: [problem] }))
  return new Refused(status, status === 400 ? 'Invalid JSON' : 'Object is not valid', details)
}
