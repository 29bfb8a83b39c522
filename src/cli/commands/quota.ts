/** `meseta quota`: guarantees and limits of roles. */
import Type from 'typebox'
import { GetQuota, UpdateQuota } from '../../../protocol/operator/index.ts'
import type { QuotaConfig, QuotaState } from '../../../protocol/v1/quota.ts'
import { usage } from '../../base/command-error.ts'
import { agentsOf } from '../../cluster/agents.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { namesIn } from '../../cluster/ids.ts'
import { nearest } from '../../input/suggestions.ts'
import {
  formatFault,
  fromMillis,
  meantName,
  parseQuantities,
  parseResources,
} from '../../resources/index.ts'
import { amountsOf, scalarsText } from '../../terminal/amounts.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { noun } from '../options/command.ts'

type Amounts = NonNullable<QuotaConfig['limits']>

const ls = viewCommand({
  name: 'ls',
  summary: 'List the quotas of roles and their consumption.',
  about:
    'The consumption of a role includes its subroles. It consists of all reservations, whether used or not, and all other resources that tasks use. Offers do not count.',
  examples: [
    ['meseta quota ls', 'a table'],
    ['meseta quota ls -o json', 'as JSON'],
  ],
  async render({ client, options, terminal }) {
    const { status } = (await client.master(GetQuota)).get_quota
    return renderListing(listing, status.configs, options.output, terminal)
  },
})

const set = clusterCommand({
  name: 'set',
  operands: '<role>',
  summary: 'Set the guarantees and limits of a role.',
  about:
    'This replaces the previous quota of the role. Resources that are not named have no guarantee and no limit. A limit of 0 forbids the resource. The role shares the quota with its subroles. Guarantees beyond the resources of the agents, and limits below the current use, are refused without --force.',
  examples: [
    ["meseta quota set eng --limit 'cpus:40;mem:65536'", 'at most this much'],
    ["meseta quota set eng --guarantee 'cpus:10' --limit 'cpus:10'", 'exactly this much'],
    ["meseta quota set eng --guarantee 'cpus:10' --force", 'even if the agents have less'],
  ],
  own: {
    guarantee: Type.String({
      description: 'resources guaranteed to the role',
      default: '',
      placeholder: 'RESOURCES',
    }),
    limit: Type.String({
      description: 'maximum resources of the role',
      default: '',
      placeholder: 'RESOURCES',
    }),
    force: Type.Boolean({
      description: 'skip the checks of available resources and current use',
      default: false,
    }),
  },
  async run({ client, options, operands, terminal }) {
    const [role = ''] = operands
    const { guarantee, limit, force } = options
    if (guarantee === '' && limit === '') {
      throw usage('give --guarantee or --limit; use "meseta quota rm" to remove a quota')
    }
    const config: QuotaConfig = {
      role,
      ...(guarantee !== '' && { guarantees: parseAmounts(guarantee, '--guarantee') }),
      ...(limit !== '' && { limits: parseAmounts(limit, '--limit') }),
    }
    await client.master(UpdateQuota, { update_quota: { force, quota_configs: [config] } })
    await warnOfUnknownResources(client, config, terminal)
    const parts = [
      config.guarantees && `is guaranteed ${scalarsText(config.guarantees)}`,
      config.limits && `is limited to ${scalarsText(config.limits)}`,
    ]
    terminal.out(`${role} ${parts.filter(Boolean).join(' and ')}\n`)
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<role...>',
  summary: 'Remove the quotas of roles.',
  examples: [['meseta quota rm eng', 'of one role']],
  async run({ client, operands, terminal }) {
    const known = (await client.master(GetQuota)).get_quota.status.configs.map(({ role }) => role)
    const roles = namesIn(operands, (role) => known.includes(role))
    const quota_configs = roles.map((role) => ({ role }))
    // Forced, because the remaining quotas may already exceed the agents' resources. This call
    // does not cause that.
    await client.master(UpdateQuota, { update_quota: { force: true, quota_configs } })
    for (const role of roles) {
      if (known.includes(role)) {
        terminal.out(`removed the quota of role ${role}\n`)
        continue
      }
      const near = nearest(role, known)
      const hint = near === undefined ? '' : ` Did you mean ${near}?`
      terminal.note(`warning: role ${role} had no quota.${hint}`)
    }
  },
})

export const quotaCommand = noun('quota', 'Manage quotas, the guarantees and limits of roles.', [
  ls,
  set,
  rm,
])

/**
 * A future agent may have such a resource, so this is only a warning. Usually it is a typing error.
 */
export async function warnOfUnknownResources(
  client: ClusterClient,
  { guarantees = {}, limits = {} }: QuotaConfig,
  terminal: Terminal,
): Promise<void> {
  const agents = await agentsOf(client)
  const known = new Set(agents.flatMap((agent) => [...amountsOf(agent.total_resources).keys()]))
  for (const name of new Set([...Object.keys(guarantees), ...Object.keys(limits)])) {
    if (known.has(name)) continue
    const near = meantName(name) ?? nearest(name, [...known])
    if (agents.length === 0 && near === undefined) continue
    const hint = near === undefined ? '' : ` Did you mean ${near}?`
    terminal.note(`warning: no agent has a resource called ${name}.${hint}`)
  }
}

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

const listing: Listing<QuotaState> = {
  empty: 'No role has a quota. To set one: meseta quota set ROLE --limit RESOURCES',
  name: ({ role }) => role,
  document: (config) => config,
  columns: [
    { title: 'ROLE', value: ({ role }) => role },
    { title: 'GUARANTEED', value: ({ guarantees }) => scalarsText(guarantees) },
    { title: 'LIMITED TO', value: ({ limits }) => scalarsText(limits) },
    { title: 'CONSUMED', value: ({ consumed }) => scalarsText(consumed) },
  ],
}
