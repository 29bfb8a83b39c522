import { isObject } from '../../protocol/schemas/is-object.ts'

/**
 * A value without quotes, which its format reads as a number, a boolean, a date or null. Only the
 * field knows what is meant: `1.10` is a number as `cpus`, and four characters as a variable.
 */
export class Literal {
  readonly value: unknown
  /** As it was typed. */
  readonly source: string

  constructor(value: unknown, source: string) {
    this.value = value
    this.source = source
  }

  toJSON(): unknown {
    return this.value
  }
}

/** The value as its format reads it. */
export function plainValue(given: unknown): unknown {
  return given instanceof Literal ? given.value : given
}

/** The value as it was typed. */
export function typedValue(given: unknown): unknown {
  return given instanceof Literal ? given.source : given
}

/** A table of a document, as opposed to a list, a date or a literal. */
export function isTable(value: unknown): value is Readonly<Record<string, unknown>> {
  return isObject(value) && !(value instanceof Date || value instanceof Literal)
}
