/** Resources as numbers for people. */
import type { Resource, ValueScalar } from '../../protocol/v1/resources.ts'
import { mebibyte } from '../base/bytes.ts'
import { counted } from '../base/counted.ts'
import {
  addQuantities,
  filter,
  formatQuantities,
  formatScalar,
  isRevocable,
  type Quantities,
  quantitiesOf,
  resources,
} from '../resources/index.ts'

/** Thousandths by name over all roles, without revocable resources. */
export function amountsOf(list: readonly Resource[] = []): Quantities {
  return quantitiesOf(filter(resources(list), (resource) => !isRevocable(resource)))
}

/**
 * One line such as `cpus:2; mem:1024` or `cpus:1; lent: cpus:2`. Ports are counted; `-` means none.
 */
export function amountsText(list: readonly Resource[] = []): string {
  const lent = formatQuantities(quantitiesOf(filter(resources(list), isRevocable)))
  const parts = [formatQuantities(amountsOf(list)), lent && `lent: ${lent}`]
  return parts.filter(Boolean).join('; ') || '-'
}

/** Scalars by name in one line: `cpus:2; mem:1024`; `-` for none. */
export function scalarsText(scalars: Readonly<Record<string, ValueScalar>> = {}): string {
  const parts = Object.entries(scalars).map(([name, { value }]) => `${name}:${formatScalar(value)}`)
  return parts.join('; ') || '-'
}

/** One resource, used and total: `0.3/2`. */
export function share(used: Quantities, total: Quantities, name: string): string {
  return `${number(used.get(name) ?? 0)}/${number(total.get(name) ?? 0)}`
}

export function sumAmounts(all: Iterable<Quantities>): Quantities {
  let sum: Quantities = new Map()
  for (const each of all) sum = addQuantities(sum, each)
  return sum
}

const sizeUnits = ['MB', 'GB', 'TB', 'PB'] as const
/** Smaller sizes are shown in MB, so that two similar ones do not look the same. */
const megabytesMax = 10 * 1024

/** Megabytes as people read them: `512 MB`, `16 GB`, `1.5 TB`. */
export function sizeText(megabytes: number): string {
  let value = megabytes
  let unit = 0
  while (megabytes >= megabytesMax && value >= 1024 && unit < sizeUnits.length - 1) {
    value /= 1024
    unit++
  }
  return `${Math.round(value * 100) / 100} ${sizeUnits[unit]}`
}

/** The size of a file: `12 bytes`, `3.4 KB`, `1.25 MB`. */
export function bytesText(bytes: number): string {
  if (bytes < 1024) return counted(bytes, 'byte')
  const kilobytes = Math.round(bytes / 102.4) / 10
  return kilobytes < 1024 ? `${kilobytes} KB` : sizeText(bytes / mebibyte)
}

/** An amount with its unit, if the resource has one: `2`, `512 MB`. */
export function amountText(name: string, millis: number): string {
  return name === 'mem' || name === 'disk' ? sizeText(millis / 1000) : number(millis)
}

/** Thousandths as a number with at most two decimals. */
export function number(millis: number): string {
  return String(Math.round(millis / 10) / 100)
}
