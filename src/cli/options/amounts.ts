/** The amounts of a quota, as options give them. */
import type { QuotaConfig } from '../../../protocol/v1/quota.ts'
import { usage } from '../../base/command-error.ts'
import { nearest } from '../../base/input/suggestions.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { readSummary } from '../../cluster/summary.ts'
import {
  formatFault,
  fromMillis,
  meantName,
  parseQuantities,
  parseResources,
} from '../../resources/index.ts'
import type { Terminal } from '../../terminal/terminal.ts'

export type Amounts = NonNullable<QuotaConfig['limits']>

/**
 * Parses `cpus:4;mem:1GB`, `cpus:4,mem:1GB` or a JSON array of resources, into amounts by name.
 * @throws CommandError USAGE, naming the source `where`
 */
export function parseAmounts(text: string, where: string): Amounts {
  if (text.trimStart().startsWith('[')) return amountsInJson(text, where)
  // A comma needs no quotes in a shell. Before a digit it is part of a number.
  const parsed = parseQuantities(
    text.replaceAll(/,(?=\s*[A-Za-z_][\w.-]*\s*:)/g, ';'),
    'is refused',
  )
  if (!parsed.ok) throw usage(`${where}: ${formatFault(parsed.error)}`)
  return Object.fromEntries(
    [...parsed.value].map(([name, millis]) => [name, { value: fromMillis(millis) }]),
  )
}

function amountsInJson(text: string, where: string): Amounts {
  const parsed = parseResources(text)
  if (!parsed.ok) throw usage(`${where}: ${formatFault(parsed.error)}`)
  const amounts = new Map<string, Amounts[string]>()
  for (const { name, scalar, reservations = [] } of parsed.value) {
    if (scalar === undefined) throw usage(`${where}: ${name} must be a number`)
    if (reservations.length > 0) throw usage(`${where}: ${name} must not name a role`)
    if (amounts.has(name)) throw usage(`${where}: duplicate ${name}`)
    amounts.set(name, scalar)
  }
  return Object.fromEntries(amounts)
}

/**
 * A future agent may have a resource that none has, so that is only a warning. Usually it is a typing error.
 */
export async function warnOfUnknownResources(
  client: ClusterClient,
  { guarantees = {}, limits = {} }: QuotaConfig,
  terminal: Terminal,
): Promise<void> {
  const { agents, resources } = await readSummary(client)
  const known = new Set(resources.map(({ name }) => name))
  for (const name of new Set([...Object.keys(guarantees), ...Object.keys(limits)])) {
    if (known.has(name)) continue
    const near = meantName(name) ?? nearest(name, [...known])
    if (agents.active + agents.inactive === 0 && near === undefined) continue
    const hint = near === undefined ? '' : ` Did you mean ${near}?`
    terminal.note(`warning: no agent has a resource called ${name}.${hint}`)
  }
}
