/**
 * Checks the fields of a body. A value of the wrong type is an error (400). An unsupported field is
 * refused by name (422). A field that only tunes Marathon itself is ignored, and the answer says
 * so. Empty values are always accepted.
 */
import { isObject } from '../../../protocol/is-object.ts'

export interface Problem {
  /** As in Marathon: `/healthChecks(0)/protocol`. */
  readonly path: string
  readonly problem: string
  readonly kind: 'mistake' | 'refused' | 'left out'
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

/** Refuses everything but an empty value. */
export const refused =
  (instead: string): Rule =>
  (_value, path) =>
    fault(path, 'refused', instead)

export const ignored =
  (instead: string): Rule =>
  (_value, path) =>
    fault(path, 'left out', instead)

/** Refuses values that fail the test. */
export function where(rule: Rule, fits: (value: never) => boolean, instead: string): Rule {
  return (value, path) => {
    const problems = rule(value, path)
    if (problems.length > 0 || fits(value as never)) return problems
    return fault(path, 'refused', instead)
  }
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
      return (rule ?? ignored('is unknown'))(each, `${path}/${name}`)
    })
  }
}

function isEmpty(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.keys(value).length === 0
  return value === undefined || value === null || value === '' || value === false
}
