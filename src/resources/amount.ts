/**
 * Amounts of resources as users write them: `cpus:0.5`, `cpus:500m`, `mem:1.5GB`, `disk:10G`.
 *
 * Memory and disk are in MB, and 1 MB is 2^20 bytes, as in Mesos and in the kernel. The units k, M,
 * G, T and P are powers of 1024 in every spelling: `1G`, `1GB` and `1GiB` are all 1024 MB.
 */
import { err, ok, type Result } from '../../protocol/result.ts'
import { meantName } from './entries.ts'
import { fromMillis, toMillis } from './scalar.ts'

/** Names whose amounts are sizes. */
const SIZES: readonly string[] = ['mem', 'disk']

/** In MB; `''` is a byte. */
const SIZE_UNITS: Readonly<Record<string, number>> = {
  '': 2 ** -20,
  k: 2 ** -10,
  m: 1,
  g: 2 ** 10,
  t: 2 ** 20,
  p: 2 ** 30,
}

/**
 * Mesos starts no executor with fewer, so smaller amounts in thousandths probably mean megabytes.
 */
const CPU_MILLIS_MIN = 10

const NUMBER = /^\+?((?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?)\s*([a-zA-Z]*)$/

/**
 * Parses an amount of the resource `name`: MB for `mem` and `disk`, else a plain number. The error
 * is the end of a sentence that begins with the text.
 * @example parseAmount('mem', '1.5GB') // 1536
 */
export function parseAmount(name: string, text: string): Result<number> {
  const [, digits, unit = ''] = NUMBER.exec(ungrouped(text.trim())) ?? []
  if (digits === undefined) return err(notNumber(name, text))
  const factor = unit === '' ? 1 : factorOf(name, unit)
  if (factor === undefined) {
    const meant = meantName(name)
    return err(`must be ${example(name)}${meant === undefined ? '' : `; did you mean ${meant}?`}`)
  }
  const value = Number(digits) * factor
  if (!Number.isFinite(value)) return err('is too large')
  if (unit === '') return ok(value)
  if (name === 'cpus' && value > 0 && toMillis(value) < CPU_MILLIS_MIN) {
    return err(`is ${value} of a processor; write ${digits} without a unit for whole processors`)
  }
  if (value > 0 && toMillis(value) === 0)
    return err('is less than 0.001 MB, the smallest possible amount')
  return ok(fromMillis(toMillis(value)))
}

/** `16 384` becomes `16384`. Unlike a comma or a point, a space cannot begin the decimals. */
export function ungrouped(text: string): string {
  return text.replaceAll(/(?<![\d.])\d{1,3}(?: \d{3})+(?!\d)/g, (found) =>
    found.replaceAll(' ', ''),
  )
}

function factorOf(name: string, unit: string): number | undefined {
  if (name === 'cpus') return unit === 'm' ? 0.001 : undefined
  const size = SIZES.includes(name) ? /^(?:([kmgtp])i?b?|b)$/.exec(unit.toLowerCase()) : null
  return size === null ? undefined : SIZE_UNITS[size[1] ?? '']
}

function notNumber(name: string, text: string): string {
  if (/^\s*\d+([.,' ]\d+)+\s*[a-zA-Z]*\s*$/.test(text)) {
    return 'must have a decimal point and no thousands separators, as in 0.5 or 8192'
  }
  return `must be ${example(name)}`
}

function example(name: string): string {
  if (SIZES.includes(name)) return 'a size in MB or with a unit, as in 512, 512m or 1.5GB'
  return name === 'cpus' ? 'a number of processors, as in 2, 0.5 or 500m' : 'a number, as in 3'
}
