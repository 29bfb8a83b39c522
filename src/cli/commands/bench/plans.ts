/** Turns options into the cases to measure. Pure. */

import { usage } from '../../../base/command-error.ts'
import { parseDuration } from '../../../base/input/duration.ts'
import type { ActorsCase } from '../../../bench/actors.ts'
import { type OffersCase, transports } from '../../../bench/frameworks.ts'
import type { Plan } from '../../../bench/plan.ts'
import { figure } from '../../../bench/testbed.ts'
import type { Values } from '../../../settings/settings.ts'
import {
  actorsSettings,
  entitiesSettings,
  offersSettings,
  sweeps,
  type tasksSettings,
} from './settings.ts'

export const agentsMax = 50_000
const casesMax = 100
/** Well below what a connection buffers. */
const bytesInFlightMax = 16 * 2 ** 20

/** @throws CommandError USAGE, like all others here */
export function offersPlan(options: Values<typeof offersSettings>): Plan {
  return limited({ benchmark: 'offers', durationMs: durationOf(options), cases: casesOf(options) })
}

export function tasksPlan(options: Values<typeof tasksSettings>): Plan {
  const inFlight = counts('--in-flight', options.in_flight, 100_000)
  const cases = casesOf(options).flatMap((each) =>
    inFlight.map((in_flight) => ({ ...each, in_flight })),
  )
  const idle = cases.find(({ in_flight, frameworks }) => in_flight < frameworks)
  if (idle !== undefined)
    throw usage(
      `--in-flight: ${idle.in_flight} is too few for ${idle.frameworks} frameworks, which need a task each`,
    )
  return limited({ benchmark: 'tasks', durationMs: durationOf(options), cases })
}

export function actorsPlan(options: Values<typeof actorsSettings>): Plan {
  const sizes = counts('--bytes', swept('bytes', options, actorsSettings.bytes), 65_536)
  const inFlight = requestsOf(options.in_flight, sizes)
  const cases = counts('--nodes', options.nodes, 2).flatMap((count): ActorsCase[] => {
    const nodes = count === 1 ? 1 : 2
    const frozen = nodes === 1 && options.frozen && { frozen: true }
    // The sizes are meant for the broker, so one node gets only the first.
    return (nodes === 1 ? sizes.slice(0, 1) : sizes).flatMap((bytes) => [
      { nodes, bytes },
      ...inFlight.map((in_flight) => ({ nodes, bytes, in_flight, ...frozen }) as const),
    ])
  })
  return limited({ benchmark: 'actors', durationMs: durationOf(options), cases })
}

export function entitiesPlan(options: Values<typeof entitiesSettings>): Plan {
  const numbers = counts('--entities', swept('entities', options, entitiesSettings.entities), 1e6)
  const sizes = counts('--bytes', options.bytes, 65_536)
  const inFlight = requestsOf(options.in_flight, sizes)
  const { history } = options
  const cases = numbers.flatMap((entities) =>
    sizes.flatMap((bytes) =>
      inFlight.map((in_flight) => ({
        entities,
        bytes,
        in_flight,
        ...(history > 0 && { history }),
      })),
    ),
  )
  return limited({ benchmark: 'entities', durationMs: durationOf(options), cases })
}

function requestsOf(text: string, sizes: readonly number[]): number[] {
  const inFlight = counts('--in-flight', text, 10_000)
  if (Math.max(...sizes) * Math.max(...inFlight) <= bytesInFlightMax) return inFlight
  throw usage(`--in-flight times --bytes must be at most ${bytesInFlightMax / 2 ** 20} MiB`)
}

function casesOf(options: Values<typeof offersSettings>): OffersCase[] {
  const sizes = counts('--agents', swept('agents', options, offersSettings.agents), agentsMax)
  const frameworks = counts('--frameworks', options.frameworks, 1000)
  const ways = itemsOf('--transport', options.transport.toLowerCase()).map((given) => {
    const transport = transports.find((each) => each === (given === 'http' ? 'json' : given))
    if (transport !== undefined) return transport
    throw usage(`--transport: '${given}' must be one of ${transports.join(', ')}`)
  })
  const intervals = itemsOf('--interval', options.interval).map(intervalOf)
  return sizes.flatMap((agents) =>
    frameworks.flatMap((frameworks) =>
      ways.flatMap((transport) =>
        intervals.map((interval_ms) => ({ agents, frameworks, transport, interval_ms })),
      ),
    ),
  )
}

function swept<Key extends keyof typeof sweeps>(
  key: Key,
  options: Readonly<Record<Key, string>> & { readonly sweep: boolean },
  setting: object,
): string {
  if (!options.sweep) return options[key]
  if (options[key] === (setting as { readonly default?: string }).default) return sweeps[key]
  throw usage(`--sweep sets --${key}`, `For your own sizes, leave it out: --${key} ${sweeps[key]}`)
}

function limited(plan: Plan): Plan {
  if (plan.cases.length <= casesMax) return plan
  throw usage(`the lists make ${figure(plan.cases.length)} combinations; the limit is ${casesMax}`)
}

function itemsOf(flag: string, text: string): string[] {
  const items = text
    .split(',')
    .map((item) => item.trim())
    .filter(Boolean)
  if (items.length === 0) throw usage(`${flag}: must not be empty`)
  return items
}

function counts(flag: string, text: string, max: number): number[] {
  const items = itemsOf(flag, text)
  if (items.slice(1).some((item) => /^0\d\d$/.test(item)))
    throw usage(
      `${flag}: the commas in '${text}' separate values`,
      'Write ten thousand as 10000 or 10k.',
    )
  return items.map((item) => countOf(flag, item, max))
}

/** A whole number, such as `1500`, `1_500` or `1.5k`. */
export function countOf(flag: string, text: string, max: number): number {
  const plain = text.trim().replaceAll(/[_,](?=\d{3}(?!\d))/g, '')
  const [, digits, k] = /^(\d+(?:\.\d+(?=k))?)(k?)$/i.exec(plain) ?? []
  const count = Number(k ? `${digits}e3` : digits)
  if (Number.isInteger(count) && count >= 1 && count <= max) return count
  throw usage(`${flag}: '${text}' must be a whole number from 1 to ${max}`)
}

/** In ms. @param alone the unit of a plain number */
export function timeOf(
  flag: string,
  text: string,
  alone: 's' | 'ms',
  [least, most]: readonly [least: string, most: string],
): number {
  const [ms, min, max] = [text, least, most].map((each) => {
    const read = parseDuration(each, alone)
    if (read.ok) return read.value
    throw usage(`${flag}: '${text}' ${read.error}`)
  }) as [number, number, number]
  if (ms >= min && ms <= max) return Math.round(ms)
  throw usage(`${flag}: '${text}' must be from ${least} to ${most}`)
}

export function intervalOf(text: string): number {
  return timeOf('--interval', text, 'ms', ['1ms', '1m'])
}

export function durationOf({ duration }: { readonly duration: string }): number {
  return timeOf('--duration', duration, 's', ['100ms', '24h'])
}
