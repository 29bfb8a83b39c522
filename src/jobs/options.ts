/** Checks the arguments of calls. An option that was ignored could run a job twice, or stop all its tasks. */
import { inspect } from 'node:util'
import { taskStates } from '../../protocol/work/index.ts'
import { nearest } from '../base/input/suggestions.ts'
import { invalid } from './session.ts'

interface Kind {
  readonly takes: string
  fits(value: unknown): boolean
}

export const anything: Kind = { takes: 'anything', fits: () => true }
export const aText: Kind = { takes: 'a text', fits: (value) => typeof value === 'string' }
export const aFlag: Kind = { takes: 'true or false', fits: (value) => typeof value === 'boolean' }
export const aFunction: Kind = { takes: 'a function', fits: (value) => typeof value === 'function' }
export const aSignal: Kind = {
  takes: 'an AbortSignal',
  fits: (value) => value instanceof AbortSignal,
}
export const aNumber: Kind = {
  takes: 'a number from 0 up',
  fits: (value) => typeof value === 'number' && value >= 0,
}
export const anIndex: Kind = {
  takes: 'a whole number from 0 up',
  fits: (value) => Number.isInteger(value) && aNumber.fits(value),
}
export const someIndexes: Kind = {
  takes: 'an array of whole numbers from 0 up',
  fits: (value) => Array.isArray(value) && value.every(anIndex.fits),
}
export const aTaskState: Kind = oneOf(taskStates)
export const aStream: Kind = oneOf(['stdout', 'stderr'])

function oneOf(words: readonly unknown[]): Kind {
  return { takes: `one of ${words.join(', ')}`, fits: (value) => words.includes(value) }
}

/** @throws CallError USAGE */
export function checkValue(name: string, value: unknown, { takes, fits }: Kind): void {
  if (!fits(value)) throw invalid(`${name} must be ${takes}, not ${inspect(value)}`)
}

/**
 * A known option that is undefined counts as absent.
 * @throws CallError USAGE
 */
export function checkOptions<T extends object>(
  call: string,
  options: T,
  kinds: Readonly<Record<keyof T, Kind>>,
): void {
  const names = Object.keys(kinds)
  if (Object.prototype.toString.call(options) !== '[object Object]')
    throw invalid(`the options of ${call} must be an object, as in { ${names[0]} }`)
  for (const [name, value] of Object.entries(options)) {
    if (!names.includes(name)) {
      const near = nearest(name, names)
      const hint = near === undefined ? `it takes ${names.join(', ')}` : `did you mean ${near}?`
      throw invalid(`${call} has no option ${name}; ${hint}`)
    }
    if (value !== undefined) checkValue(name, value, kinds[name as keyof T])
  }
}
