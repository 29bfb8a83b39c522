/**
 * Checks the fields of Marathon's and Chronos' documents. Marathon's API refuses values of the wrong
 * type and unsupported fields, and lists the ignored ones. An import only warns. Empty values are
 * always accepted.
 */
import { isDeepStrictEqual } from 'node:util'
import { isObject } from '../../../protocol/schemas/is-object.ts'

export interface Problem {
  /** As in Marathon: `/healthChecks(0)/protocol`. */
  readonly path: string
  readonly problem: string
  readonly kind: 'mistake' | 'refused' | 'left out'
  /** For an import. Absent if nothing is lost, or the conversion has its own note. */
  readonly advice?: string
}

export type Rule = (value: unknown, path: string) => readonly Problem[]

const fault = (path: string, kind: Problem['kind'], problem: string) => [{ path, kind, problem }]

const typed =
  (isRight: (value: unknown) => boolean, problem: string): Rule =>
  (value, path) =>
    isRight(value) ? [] : fault(path, 'mistake', problem)

// The messages are Marathon's, for scripts that look for them.
export const text = typed((value) => typeof value === 'string', 'error.expected.jsstring')
export const number = typed((value) => typeof value === 'number', 'error.expected.jsnumber')
export const flag = typed((value) => typeof value === 'boolean', 'error.expected.jsboolean')

export const anything: Rule = () => []

/** Refuses everything but an empty value. An import does not mention the `usual` one. */
export const refused = (instead: string, usual?: unknown): Rule =>
  noted((_value, path) => fault(path, 'refused', instead), usual)

export const ignored = (instead: string, usual?: unknown): Rule =>
  noted((_value, path) => fault(path, 'left out', instead), usual)

/** For a field that the import converts, or has its own note for. */
export const refusedByApi = (instead: string): Rule => where(anything, () => false, instead)

export const readOnly: Rule = (_value, path) => fault(path, 'left out', 'is read-only')

const unknown: Rule = (value, path) =>
  ignored('it has no counterpart')(value, path).map((each) => ({ ...each, problem: 'is unknown' }))

/** Makes an import warn of the rule's problems. */
export function noted(rule: Rule, usual?: unknown): Rule {
  return (value, path) => {
    const problems = rule(value, path)
    if (usual === undefined ? isUnused(value) : isDeepStrictEqual(value, usual)) return problems
    return problems.map((each) => ({ ...each, advice: each.problem }))
  }
}

/** A sentence for each field that an import leaves out, so that none is lost silently. */
export function unconvertedNotes(given: unknown, rule: Rule): string[] {
  const notes = rule(given, '').flatMap(({ path, advice }) => {
    const field = path
      .slice(1)
      .replaceAll(/\(\d+\)/g, '')
      .replaceAll('/', '.')
    return advice === undefined ? [] : `${field} is not converted: ${advice}`
  })
  return [...new Set(notes)]
}

/** Refuses values that fail the test. */
export function where(rule: Rule, fits: (value: never) => boolean, instead: string): Rule {
  return (value, path) => {
    const problems = rule(value, path)
    if (problems.length > 0 || fits(value as never)) return problems
    return fault(path, 'refused', instead)
  }
}

export function oneOf(words: readonly string[], instead: string): Rule {
  return where(text, (value: string) => words.includes(value), instead)
}

export function list(item: Rule): Rule {
  return (value, path) =>
    Array.isArray(value)
      ? value.flatMap((each, index) => item(each, `${path}(${index})`))
      : fault(path, 'mistake', 'error.expected.jsarray')
}

/** A table with arbitrary keys. */
export function map(item: Rule): Rule {
  return (value, path) =>
    isObject(value)
      ? Object.entries(value).flatMap(([name, each]) => item(each, `${path}/${name}`))
      : fault(path, 'mistake', 'error.expected.jsobject')
}

export function object(fields: Readonly<Record<string, Rule>>): Rule {
  return (value, path) => {
    if (!isObject(value)) return fault(path, 'mistake', 'error.expected.jsobject')
    return Object.entries(value).flatMap(([name, each]) => {
      if (isEmpty(each)) return []
      const rule = Object.hasOwn(fields, name) ? fields[name] : undefined
      return (rule ?? unknown)(each, `${path}/${name}`)
    })
  }
}

function isEmpty(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.keys(value).length === 0
  return value === undefined || value === null || value === '' || value === false
}

/** Answers of the APIs contain unused fields, too. */
function isUnused(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.values(value).every(isUnused) : !value
}
