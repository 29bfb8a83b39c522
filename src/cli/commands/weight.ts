/** `meseta weight`: the share of each role relative to others. */

import {
  GetWeights,
  RemoveWeights,
  UpdateWeights,
  type WeightInfo,
} from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { usage } from '../../base/command-error.ts'
import { namesIn, notFound } from '../../cluster/ids.ts'
import { parseWeights } from '../../resources/weights.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { noun } from '../options/command.ts'

const ls = viewCommand({
  name: 'ls',
  summary: 'List the weights of roles. Unlisted roles have weight 1.',
  examples: [['meseta weight ls', 'a table']],
  async render({ client, options, terminal }) {
    const { weight_infos } = (await client.master(GetWeights)).get_weights
    return renderListing(listing, weight_infos, options.output, terminal)
  },
})

const set = clusterCommand({
  name: 'set',
  operands: '<role=weight...>',
  summary: 'Set the weights of roles.',
  about:
    'A role with weight 2 gets twice the share of a role with weight 1. Running tasks are not affected. Pending offers are rescinded if one of the roles is in use.',
  examples: [
    ['meseta weight set eng=2', 'one role'],
    ['meseta weight set eng=2 ops=0.5', 'several at once'],
  ],
  async run({ client, operands, terminal }) {
    const parsed = parseWeights(operands)
    if (!parsed.ok) throw usage(parsed.error)
    const weight_infos = [...parsed.value].map(([role, weight]) => ({ role, weight }))
    await client.master(UpdateWeights, { update_weights: { weight_infos } })
    for (const { role, weight } of weight_infos) terminal.out(`${role} has weight ${weight}\n`)
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<role...>',
  summary: "Reset the weights of roles to the masters' option --weights, or to 1.",
  examples: [
    ['meseta weight rm eng', 'one role'],
    ['meseta weight rm eng ops', 'several at once'],
  ],
  async run({ client, operands, terminal }) {
    const known = weightsOf(await client.master(GetWeights))
    const roles = namesIn(operands, (role) => known.has(role))
    const unknownRole = roles.find((role) => !known.has(role))
    if (unknownRole !== undefined) throw notFound('weight of role', unknownRole, [...known.keys()])
    await client.master(RemoveWeights, { remove_weights: { roles } })
    const now = weightsOf(await client.master(GetWeights))
    for (const role of roles) terminal.out(`${role} has weight ${now.get(role) ?? 1}\n`)
  },
})

export const weightCommand = noun('weight', 'Manage weights, the relative shares of roles.', [
  ls,
  set,
  rm,
])

function weightsOf({ get_weights }: Reply<typeof GetWeights>): ReadonlyMap<string, number> {
  return new Map(get_weights.weight_infos.map(({ role = '', weight }) => [role, weight]))
}

const listing: Listing<WeightInfo> = {
  empty:
    'No weights are set for the roles that you may see, so each has weight 1. To set one: meseta weight set ROLE=WEIGHT',
  name: ({ role = '' }) => role,
  columns: [
    { title: 'ROLE', value: ({ role = '' }) => role },
    { title: 'WEIGHT', value: ({ weight }) => String(weight), right: true },
  ],
}
