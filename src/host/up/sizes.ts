/** A work directory remembers the size of its cluster, because the data is spread over those nodes. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { rewrite } from '../../adapters/storage/whole-file.ts'
import { systemHost } from '../../adapters/system/system-host.ts'
import { attempt } from '../../base/attempt.ts'
import { CommandError } from '../../base/command-error.ts'
import type { Machine } from './shares.ts'

export interface Sizes {
  readonly masters: number
  readonly agents: number
  /** Of each agent. Empty: shares of the machine. */
  readonly resources: string
  readonly machine: Machine
}

/** Those of the last start. Empty for a new directory. */
export function storedSizes(directory: string): Partial<Sizes> {
  const count = (kind: string) =>
    readdirSync(directory).filter((name) => new RegExp(`^${kind}-\\d+$`).test(name)).length
  const stored = attempt(() => JSON.parse(readFileSync(pathIn(directory), 'utf8')) as Sizes)
  if (stored !== undefined) return stored
  // The first start was interrupted, or made by a release that wrote no such file.
  const masters = count('master')
  const agents = count('agent')
  return { ...(masters > 0 && { masters }), ...(agents > 0 && { agents }) }
}

export function storeSizes(directory: string, sizes: Sizes): void {
  rewrite(pathIn(directory), `${JSON.stringify(sizes)}\n`, 0o600)
}

/**
 * What the user leaves out is as at the last start.
 * @throws CommandError CONFLICT for another number of nodes
 */
export function chooseSizes(
  directory: string,
  given: Partial<Sizes>,
  defaults: Omit<Sizes, 'machine'>,
): Sizes {
  const stored = storedSizes(directory)
  const { masters, agents, resources } = { ...defaults, ...stored, ...given }
  if (masters !== (stored.masters ?? masters)) throw refusal(directory, 'masters', stored.masters!)
  if (agents !== (stored.agents ?? agents)) throw refusal(directory, 'agents', stored.agents!)
  // An agent's resources may only grow, but the memory of a machine changes even with its kernel.
  const machine = {
    cpus: Math.max(systemHost.cpus(), stored.machine?.cpus ?? 0),
    memoryMb: Math.max(systemHost.memory() / 2 ** 20, stored.machine?.memoryMb ?? 0),
  }
  return { masters, agents, resources, machine }
}

/** What to do about stored data that does not fit. */
export const startAnew =
  'To delete its data and start anew, add --reset. For a cluster beside it, add --temporary, or --cluster NAME.'

function refusal(directory: string, option: string, count: number): CommandError {
  return new CommandError(
    'CONFLICT',
    `the cluster in ${directory} was made with --${option} ${count}, and cannot change that number`,
    `Leave out --${option}. ${startAnew}`,
  )
}

function pathIn(directory: string): string {
  return join(directory, 'sizes.json')
}
