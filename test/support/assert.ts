/** uvu's assertions, without the forms that cannot fail. */
import { throws as uvuThrows } from 'uvu/assert'

export * from 'uvu/assert'

// biome-ignore lint/suspicious/noExplicitAny: tests look into errors of any kind
type Expected = RegExp | ((error: any) => unknown)

/**
 * uvu takes a string for the message of the failure, calls a class as a predicate, and ignores an
 * object. With each of them it accepts any error, so they are refused.
 */
export function throws(body: () => unknown, expected?: Expected, message?: string): void {
  const isPredicate = typeof expected === 'function' && !isErrorClass(expected)
  if (expected !== undefined && !(expected instanceof RegExp) && !isPredicate) {
    throw new TypeError('assert.throws would accept any error. Give it a RegExp or a predicate.')
  }
  uvuThrows(body, expected, message)
}

function isErrorClass(value: object): boolean {
  return value === Error || ('prototype' in value && value.prototype instanceof Error)
}
