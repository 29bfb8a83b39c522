/** Values as text, as flags for resources and attributes accept them. */
import { err, ok, type Result } from '../../protocol/result.ts'
import type { Resource, Value, ValueRange } from '../../protocol/v1/resources.ts'
import { parseAmount, ungrouped } from './amount.ts'
import { coalesce, formatRanges } from './ranges.ts'
import { formatScalar } from './scalar.ts'
import { formatSet } from './sets.ts'

const BRACKETS = [
  ['{', '}'],
  ['[', ']'],
  ['(', ')'],
] as const

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$/

/** The smallest double with full precision. Below it a number has lost bits. */
const SMALLEST_NORMAL = 2 ** -1022

/**
 * Parses one value. `4.5` is a scalar, `[1-3, 7]` are ranges, `{a, b}` is a set, and everything
 * else is text, including negative and infinite numbers. The error is the end of a sentence that
 * begins with the text.
 */
export function parseValue(input: string): Result<Value> {
  const text = input.trim()
  if (text === '') return err('must not be empty')
  for (const [open, close] of BRACKETS) {
    if (!isBalanced(text, open, close)) return err(`has unbalanced '${open}${close}'`)
  }
  if (text.startsWith('[')) return parseRanges(text)
  if (text.startsWith('{')) return parseSet(text)
  if (DECIMAL.test(text)) {
    const number = Number(text)
    if (number !== 0 && Math.abs(number) < SMALLEST_NORMAL) return err('is too small a number')
    if (Number.isFinite(number) && number >= 0) {
      return ok({ type: 'SCALAR', scalar: { value: number + 0 } })
    }
  }
  return ok({ type: 'TEXT', text: { value: text } })
}

/**
 * Parses the value of the resource `name`: amounts may have units, ports need no brackets, and text
 * is refused.
 * @example parseResourceValue('ports', '8080') // one port, not 8080 of them
 */
export function parseResourceValue(name: string, text: string): Result<Value> {
  if (name === 'ports' && !text.startsWith('{')) {
    // No program can listen on port 0. As for other resources, 0 means none.
    if (text === '0') return parseRanges('[]')
    const ranges = parseRanges(/^[[(]/.test(text) ? text : `[${text}]`)
    return ranges.ok ? ranges : err(`${ranges.error}; write ports as in [8080, 31000-32000]`)
  }
  if (/^[[{]/.test(text)) return parseValue(text)
  const amount = parseAmount(name, text)
  return amount.ok ? ok({ type: 'SCALAR', scalar: { value: amount.value } }) : amount
}

/** `4.5`, `[1-3, 7-7]`, `{a, b}`, or the text itself. */
export function formatValue(value: Value | Resource): string {
  switch (value.type) {
    case 'SCALAR':
      return formatScalar(value.scalar?.value ?? 0)
    case 'RANGES':
      return formatRanges(value.ranges?.range ?? [])
    case 'SET':
      return formatSet(value.set?.item ?? [])
    default:
      return 'text' in value ? (value.text?.value ?? '') : ''
  }
}

/** Numbers and ranges of them, separated by commas or line breaks. */
function parseRanges(text: string): Result<Value> {
  const inside = /^\[([^[\]{}()]*)\]$/.exec(text)?.[1]
  if (inside === undefined) return err('must be numbers and ranges in one pair of []')
  const ranges: ValueRange[] = []
  for (const token of inside.split(/[,\n]/).map((each) => each.trim())) {
    if (token === '') continue
    // Word processors turn a hyphen into a dash.
    const plain = token.replace('\u2013', '-')
    // Outside of a range, `80 443` may be two numbers.
    const bounds = plain.includes('-') ? ungrouped(plain) : plain
    const [, begin, end = begin] = /^(\d+)(?:\s*-\s*(\d+))?$/.exec(bounds) ?? []
    if (begin === undefined) return err(`has '${token}', which must be NUMBER or BEGIN-END`)
    const range = { begin: Number(begin), end: Number(end) }
    if (!Number.isSafeInteger(range.begin) || !Number.isSafeInteger(range.end)) {
      return err(`has '${token}', which exceeds the largest bound, ${Number.MAX_SAFE_INTEGER}`)
    }
    ranges.push(range)
  }
  // A reversed range is left unchanged, so that validation (R4) reports it.
  const valid = ranges.every((range) => range.begin <= range.end)
  return ok({ type: 'RANGES', ranges: { range: valid ? [...coalesce(ranges)] : ranges } })
}

function parseSet(text: string): Result<Value> {
  const inside = /^\{([^{}]*)\}$/.exec(text)?.[1]
  if (inside === undefined) return err('must be items in one pair of {}')
  const items = inside.split(/[,\n]/).map((item) => item.trim())
  return ok({ type: 'SET', set: { item: items.filter((item) => item !== '') } })
}

function isBalanced(text: string, open: string, close: string): boolean {
  let depth = 0
  for (const character of text) {
    if (character === open) depth++
    else if (character === close) depth--
    if (depth < 0) return false
  }
  return depth === 0
}
