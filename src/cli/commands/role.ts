/** `meseta role`: the roles that share the cluster. */
import { GetFrameworks } from '../../../protocol/operator/index.ts'
import type { Role } from '../../../protocol/v1/state.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { resolveId } from '../../cluster/ids.ts'
import { offerGrantsOf } from '../../cluster/offer-grants.ts'
import { rolesOf } from '../../cluster/roles.ts'
import { isInSubtree } from '../../resources/index.ts'
import { outputSettings } from '../../settings/shared-settings.ts'
import { scalarsText } from '../../terminal/amounts.ts'
import { type Listing, printFacts, renderJson, renderListing } from '../../terminal/listing.ts'
import { grantFacts } from '../../terminal/offer-grants.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { noun } from '../options/command.ts'

const ls = viewCommand({
  name: 'ls',
  summary: 'List the roles and their share of the cluster.',
  about:
    'Lists roles with a framework, weight, quota, reservation or allocated resources, and their parents. Amounts include subroles.',
  examples: [
    ['meseta role ls', 'a table'],
    ['meseta role ls -o wide', 'with quotas and their consumption'],
  ],
  render: async ({ client, options, terminal }) =>
    renderListing(listing, await rolesOf(client), options.output, terminal),
})

const info = clusterCommand({
  name: 'info',
  operands: '<role>',
  summary: 'Show one role, its frameworks, quota and resources.',
  examples: [['meseta role info eng', 'the role eng and its subroles']],
  shared: outputSettings,
  async run({ client, options, operands, terminal }) {
    const candidates = (await rolesOf(client)).map((role) => ({ id: role.name, role }))
    const { role } = resolveId('role', operands[0]!, candidates)
    if (options.output === 'json') return terminal.out(renderJson(role))
    if (options.output === 'name') return terminal.out(`${role.name}\n`)
    const below = candidates.filter(({ id }) => id.startsWith(`${role.name}/`))
    const grants = await offerGrantsOf(client)
    printFacts(terminal, [
      ['role', role.name],
      ['weight', String(role.weight)],
      ['guaranteed', scalarsText(role.quota?.guarantees)],
      ['limited to', scalarsText(role.quota?.limits)],
      ['consumed', scalarsText(role.quota?.consumed)],
      ['used', scalarsText(role.allocated)],
      ['offered', scalarsText(role.offered)],
      ['reserved', scalarsText(role.reserved)],
      ...grantFacts(grants.filter((grant) => isInSubtree(role.name, grant.role))),
      ['subroles', below.map(({ id }) => id).join('\n') || '-'],
      ['frameworks', await frameworksText(client, role)],
    ])
  },
})

export const roleCommand = noun('role', 'Inspect roles, among which the cluster is shared.', [
  ls,
  info,
])

/** Ids with names, one per line. */
async function frameworksText(client: ClusterClient, { frameworks = [] }: Role): Promise<string> {
  if (frameworks.length === 0) return '-'
  const listed = (await client.master(GetFrameworks)).get_frameworks.frameworks
  const names = new Map(listed.map(({ framework_info: { id, name } }) => [id?.value ?? '', name]))
  return frameworks.map(({ value }) => `${value}  ${names.get(value) ?? ''}`.trimEnd()).join('\n')
}

const listing: Listing<Role> = {
  empty: 'No role is in use.',
  name: ({ name }) => name,
  columns: [
    { title: 'ROLE', value: ({ name }) => name },
    { title: 'WEIGHT', value: ({ weight }) => String(weight), right: true },
    {
      title: 'FRAMEWORKS',
      value: ({ frameworks }) => String(frameworks?.length ?? 0),
      right: true,
    },
    { title: 'USED', value: ({ allocated }) => scalarsText(allocated) },
    { title: 'OFFERED', value: ({ offered }) => scalarsText(offered) },
    { title: 'RESERVED', value: ({ reserved }) => scalarsText(reserved) },
    { title: 'GUARANTEED', value: ({ quota }) => scalarsText(quota?.guarantees), wide: true },
    { title: 'LIMITED TO', value: ({ quota }) => scalarsText(quota?.limits), wide: true },
    { title: 'CONSUMED', value: ({ quota }) => scalarsText(quota?.consumed), wide: true },
  ],
}
