/** What a report says about its machine, about other programs on it, and about those of a saved run. */
import Type, { type Static } from 'typebox'
import type { Environment, OtherPrograms } from '../../../bench/machine.ts'
import { several } from './names.ts'

/** The fields that every saved result may have. Older files lack the optional ones. */
export const savedFields = {
  benchmark: Type.String(),
  version: Type.Optional(Type.String()),
  environment: Type.Optional(
    Type.Object({
      processor: Type.String(),
      cores: Type.Number(),
      load: Type.Number(),
      node: Type.String(),
      broker: Type.String(),
    }),
  ),
}
type Described = Static<ReturnType<typeof Type.Object<typeof savedFields>>>

/** Older files lack it. */
export const SavedOthers = Type.Optional(Type.Object({ interfered: Type.Boolean() }))

interface Origin {
  readonly version: string
  readonly environment?: Environment
}

/** Which release was measured, and when. A figure that is copied out of a report needs both. */
export function originText({ version, environment }: Origin): string {
  const time = environment && `, ${environment.date.slice(0, 16).replace('T', ' ')} UTC`
  return `Meseta ${version}${time ?? ''}.`
}

export function environmentText(report: Origin): string {
  if (report.environment === undefined) return `${originText(report)}\n`
  const { processor, cores, load, node, broker } = report.environment
  return `${originText(report)}\n${processor}, ${several(cores, 'core')}, load ${load.toFixed(1)}, Node ${node}, nats-server ${broker}.\n`
}

/** False if other programs did not interfere. */
export function busyWarning(all: readonly (OtherPrograms | undefined)[]): string | false {
  const [worst] = all.filter((each) => each?.interfered).sort((a, b) => b!.cores - a!.cores)
  if (worst === undefined) return false
  const took = `${worst.cores.toFixed(1)} of the machine's ${several(worst.machine_cores, 'core')}`
  return `Other programs took ${took}, so the figures are worse than they could be. Repeat the run on an idle machine.`
}

export const busyText = 'not comparable: a busy machine'
export const busySavedWarning = 'Other programs interfered with the saved run. Save it again.'

/** As in `-o json`. */
export type Differences = Readonly<
  Record<string, { readonly saved: unknown; readonly now: unknown }>
>

const labels = {
  version: 'Meseta',
  processor: 'processor',
  cores: 'cores',
  load: 'load',
  node: 'Node',
  broker: 'nats-server',
}
type Fact = keyof typeof labels

/** A fact that one of them lacks is not a difference. */
export function differencesOf(before: Described, after: Described): Differences {
  const factsOf = ({ version, environment }: Described) => ({ version, ...environment })
  const saved = factsOf(before)
  const now = factsOf(after)
  const differs = (name: Fact) =>
    saved[name] !== undefined &&
    now[name] !== undefined &&
    (name === 'load' ? Math.abs(saved.load! - now.load!) >= 1 : saved[name] !== now[name])
  const names = (Object.keys(labels) as Fact[]).filter(differs)
  return Object.fromEntries(names.map((name) => [name, { saved: saved[name], now: now[name] }]))
}

export function differencesText(differences: Differences = {}): string {
  const each = Object.entries(differences).map(
    ([name, { saved, now }]) => `  ${labels[name as Fact] ?? name}: ${saved}, now ${now}\n`,
  )
  return each.length === 0 ? '' : `The saved run differs in\n${each.join('')}`
}
