/**
 * Why a task does not fit, as data and in words. Decisions read only the data. Pure.
 *
 * An *obstacle* is the first reason against one agent. A *metric* has the obstacles of all agents,
 * like Nomad's `AllocMetric`.
 */
import { agentFeatures } from '../../../protocol/v1/agent.ts'
import type { RangeList } from '../../resources/index.ts'
import { AMOUNT_NAMES, type Amounts, excessOf, type SomeAmounts } from './amounts.ts'

export type Obstacle =
  | { readonly kind: 'amounts'; readonly shortages: readonly Shortage[] }
  /** `offered` is present if the agent does not offer that port at all. */
  | { readonly kind: 'port'; readonly port: number; readonly offered?: RangeList }
  /** `kept` of the free ports are for other teams. */
  | {
      readonly kind: 'ports'
      readonly wanted: number
      readonly free: number
      readonly kept: number
    }
  | {
      readonly kind: 'feature'
      readonly feature: keyof typeof agentFeatures
      readonly why?: string
    }
  | { readonly kind: 'region'; readonly wanted: string; readonly value: string }
  | {
      readonly kind: 'attribute'
      readonly name: string
      readonly wanted: string
      readonly value: string | undefined
    }
  | { readonly kind: 'excluded'; readonly name: string }
  | {
      readonly kind: 'max_per'
      readonly name: string
      readonly most: number
      readonly value: string | undefined
    }
  | { readonly kind: 'other_host' }
  /** Another part keeps the task off the agent for now, and gives its own reason. */
  | { readonly kind: 'barred'; readonly reason: string }
  /** `storage` is the name of named storage, and is absent for an instance's own. */
  | { readonly kind: 'data_elsewhere'; readonly host: string; readonly storage?: string }
  | { readonly kind: 'volume_unavailable'; readonly id: string }
  | { readonly kind: 'storage_unavailable' | 'storage_starting'; readonly storage: string }
  /** A volume cannot span several resources. */
  | { readonly kind: 'disk_in_pieces'; readonly wanted: number }

/** Memory and disk are in MB. */
export interface Shortage {
  readonly name: string
  readonly wanted: number
  readonly free: number
  readonly total?: number
  /** What is on offer to frameworks, and does not count as free. */
  readonly offered?: number
}

export interface Metric {
  /** Numbers of tasks that must run at once, and of those that have found room. */
  readonly wanted: number
  readonly placed: number
  /** Why the next task fits on none of the agents. Those that are large enough come first. */
  readonly hosts: readonly HostObstacle[]
}

export interface HostObstacle {
  readonly host: string
  readonly obstacle: Obstacle
  /** Other tasks use what the agent lacks. */
  readonly isBusy: boolean
}

/** The most hosts that a message lists. */
const LISTED_MAX = 5

/** Undefined if enough is free. A resource that `free` does not name is unlimited. */
export function shortageOf(wanted: Amounts, free: SomeAmounts): Obstacle | undefined {
  const shortages = AMOUNT_NAMES.filter(
    (name) => wanted[name] > 0 && excessOf({ [name]: wanted[name] }, free) !== undefined,
  ).map((name) => ({ name, wanted: wanted[name], free: Math.max(0, free[name] ?? 0) }))
  return shortages.length > 0 ? { kind: 'amounts', shortages } : undefined
}

/** The SDK's `Room`. */
interface Stock<Need> {
  lacks(need: Need): string[]
  left(name: string): number
}

/** The same for the rest of an offer. */
export function shortageIn<Need extends Amounts>(
  room: Stock<Need>,
  wanted: Need,
): Obstacle | undefined {
  const names = room.lacks(wanted) as Array<keyof Amounts>
  if (names.length === 0) return undefined
  const shortages = names.map((name) => ({ name, wanted: wanted[name], free: room.left(name) }))
  return { kind: 'amounts', shortages }
}

/** Follows the name of a host, as in `a1: lacks cpus (wants 2, 0.5 free)`. */
export function obstacleText(obstacle: Obstacle): string {
  switch (obstacle.kind) {
    case 'amounts':
      return `lacks ${obstacle.shortages.map((each) => `${each.name} (${shortageText(each)})`).join(', ')}`
    case 'port': {
      const ranges = obstacle.offered?.map(({ begin, end }) => `${begin}-${end}`)
      if (ranges === undefined) return `port ${obstacle.port} is not free`
      return `port ${obstacle.port} is not among its ports (${ranges.join(', ') || 'none'})`
    }
    case 'ports':
      return obstacle.kept > 0
        ? `the last ${obstacle.kept} free ports are kept for other teams`
        : `lacks ports (${shortageText({ ...obstacle, name: 'ports' })})`
    case 'feature':
      return `does not support ${agentFeatures[obstacle.feature]}${obstacle.why ? `: ${obstacle.why}` : ''}`
    case 'region':
      return `is in the region ${obstacle.value}, not ${obstacle.wanted}`
    case 'attribute': {
      const { name, wanted, value } = obstacle
      return value === undefined
        ? `has no ${name} (wants ${wanted})`
        : `${name} is ${value}, not ${wanted}`
    }
    case 'excluded':
      return `${obstacle.name} is excluded`
    case 'max_per': {
      const { name, most, value } = obstacle
      const limit = `${most} of them, limited by ${name}`
      if (value === undefined) return `has no ${name}, and such agents together have ${limit}`
      return `${name === 'host' ? '' : `its ${name} ${value} `}already has ${limit}`
    }
    case 'other_host':
      return 'is another host'
    case 'barred':
      return obstacle.reason
    case 'data_elsewhere':
      return `${obstacle.storage ? `the storage ${obstacle.storage}` : 'its data'} is on ${obstacle.host}`
    case 'volume_unavailable':
      return `the volume ${obstacle.id} is in use or missing`
    case 'storage_unavailable':
      return `has not offered the storage ${obstacle.storage}`
    case 'storage_starting':
      return `is starting another instance with the storage ${obstacle.storage}`
    case 'disk_in_pieces':
      return `lacks disk in one piece (wants ${obstacle.wanted} MB)`
  }
}

/** `wants 512 MB, 100 MB free` */
export function shortageText({ name, wanted, free, total, offered }: Shortage): string {
  const whole = total === undefined ? '' : ` of ${numberText(name, total)}`
  const others = offered ? `, ${numberText(name, offered)} offered to others` : ''
  return `wants ${numberText(name, wanted)}, ${numberText(name, free)}${whole} free${others}`
}

/** `2 cpus`, `512 MB of mem` */
export function quantityText(name: string, amount: number): string {
  return `${numberText(name, amount)} ${isSize(name) ? 'of ' : ''}${name}`
}

function numberText(name: string, amount: number): string {
  return `${Number(amount.toFixed(3))}${isSize(name) ? ' MB' : ''}`
}

function isSize(name: string): boolean {
  return name === 'mem' || name === 'disk'
}

/** With 7 hosts, the obstacles of the first 5 and "2 more". */
export function metricText(metric: Metric, textOf = obstacleText): string {
  return [...gangTexts(metric), ...hostTexts(metric, textOf)].join('; ')
}

function gangTexts({ wanted, placed }: Metric): string[] {
  if (placed === 0) return []
  return [`all ${wanted} must run together, and the cluster has room for ${placed}`]
}

function hostTexts({ placed, hosts }: Metric, textOf: typeof obstacleText): string[] {
  const listed = relevantOf(hosts, placed)
  const others = hosts.length - listed.length
  return [
    ...listed.slice(0, LISTED_MAX).map(({ host, obstacle }) => `${host}: ${textOf(obstacle)}`),
    listed.length > LISTED_MAX && `${listed.length - LISTED_MAX} more`,
    others > 0 && `its place rules out ${others} other agent${others === 1 ? '' : 's'}`,
  ].filter((each) => each !== false)
}

/** The agents that `place` rules out would hide the few that matter, unless there are no others. */
function relevantOf(hosts: readonly HostObstacle[], placed: number): readonly HostObstacle[] {
  const allowed = hosts.filter((each) => !isRuledOut(each))
  return allowed.length > 0 || placed > 0 ? allowed : hosts
}

export function isRuledOut({ obstacle: { kind } }: HostObstacle): boolean {
  return kind === 'attribute' || kind === 'excluded' || kind === 'region'
}

/** For a metric of idle agents. One cause that rules out all of them stands in place of the list. */
export function idleMetricText(metric: Metric): string {
  return idleTexts.getOrInsertComputed(metric, summarize)
}

/** Thousands of documents may share a metric of thousands of agents. */
const idleTexts = new WeakMap<Metric, string>()

function summarize(metric: Metric): string {
  const all = relevantOf(metric.hosts, metric.placed).map(({ obstacle }) => obstacle)
  const agent = all.length < metric.hosts.length ? 'agent that its place allows' : 'agent'
  const [first] = all
  if (first === undefined) return metricText(metric)
  if (metric.placed > 0) return [...gangTexts(metric), limitsText(metric)].join('; ')
  if (
    first.kind === 'attribute' &&
    all.every((each) => each.kind === 'attribute' && each.name === first.name)
  )
    return `no active agent has the ${first.name} ${first.wanted}`
  if (
    first.kind === 'port' &&
    all.every((each) => each.kind === 'port' && each.port === first.port)
  )
    return `wants port ${first.port}, which no ${agent} offers; see --resources in "meseta start agent --help"`
  const shortages = all.flatMap((each) => (each.kind === 'amounts' ? each.shortages : []))
  const scarce = Map.groupBy(shortages, ({ name }) => name)
    .values()
    .filter(({ length }) => length === all.length)
  // An idle agent that is large enough has reserved the rest for other roles.
  const share = metric.hosts.some(({ isBusy }) => isBusy) ? ' for its role' : ''
  const texts = scarce.map((each) => {
    const { name, wanted, free } = each.reduce((a, b) => (b.free > a.free ? b : a))
    const most = free > 0 ? `more than ${numberText(name, free)}` : 'any'
    return `wants ${quantityText(name, wanted)}, and no ${agent} has ${most}${share}`
  })
  return [...texts].join('; ') || metricText(metric, idleText)
}

/** What an idle agent has free is its size, and may well be in use now. */
function idleText(obstacle: Obstacle): string {
  if (obstacle.kind !== 'amounts') return obstacleText(obstacle)
  const texts = obstacle.shortages.map(
    ({ name, wanted, free }) =>
      `${name} (wants ${numberText(name, wanted)}, has ${numberText(name, free)})`,
  )
  return `lacks ${texts.join(', ')}`
}

/** For a metric of idle agents that have room for some of the tasks: why they take no more. */
export function limitsText(metric: Metric): string {
  const hosts = metric.hosts.filter((each) => limitsOn(each).length === 0)
  const limits = new Set(metric.hosts.flatMap(limitsOn))
  return [...limits, ...hostTexts({ ...metric, hosts }, idleText)].join('; ')
}

/** Why an idle agent takes no further task. Empty if the tasks have not filled it. */
function limitsOn({ obstacle, isBusy }: HostObstacle): string[] {
  if (obstacle.kind === 'max_per') {
    const { most, name, value } = obstacle
    const limit = `max_per allows ${most} per ${name}`
    return value === undefined ? [limit, `all agents without a ${name} count as one`] : [limit]
  }
  if (obstacle.kind === 'port') return [`each wants port ${obstacle.port}`]
  if (obstacle.kind !== 'amounts' || !isBusy) return []
  return obstacle.shortages.map(({ name, wanted }) => `each wants ${quantityText(name, wanted)}`)
}
