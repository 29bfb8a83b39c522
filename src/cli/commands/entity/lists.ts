/** The verbs of `meseta entity` that list and count. They start no entity. */

import Type from 'typebox'
import { type EntityPage, LIST_LENGTH_MAX } from '../../../../protocol/entities/index.ts'
import { usage } from '../../../base/command-error.ts'
import {
  type Client,
  clientOf,
  findType,
  type HostedType,
  hostedTypes,
  idsOf,
} from '../../../cluster/entities.ts'
import { serviceSetting } from '../../../cluster/service-actors.ts'
import * as option from '../../../settings/option.ts'
import { type Listing, renderListing } from '../../../terminal/listing.ts'
import { command } from '../../options/command.ts'
import { warnOfIgnored } from '../../options/ignored-flags.ts'
import { reaching, shared } from './reaching.ts'

type Listed = EntityPage['entities'][number]

export const ls = command({
  name: 'ls',
  operands: '[type]',
  summary: 'List the types of entities with their counts, or the ids of one type.',
  examples: [
    ['meseta entity ls --service shop', 'its types'],
    ['meseta entity ls order --state unpaid', 'those that have been unpaid longest come first'],
    ['meseta entity ls order --prefix o-1 --limit 20', 'the first ids that begin like this'],
  ],
  shared,
  own: {
    ...serviceSetting,
    state: option.text('only the entities in this state, such as unpaid or open.unpaid', 'PATH'),
    prefix: option.text('only ids that begin with this', 'TEXT', { maxLength: 128 }),
    limit: Type.Optional(
      Type.Integer({ description: 'number of ids (default: all)', minimum: 1, placeholder: 'N' }),
    ),
    after: option.text('continue a list that --limit has cut short', 'CURSOR'),
  },
  async run({ options, operands: [type], terminal, sources }) {
    const { state, prefix, limit = Number.POSITIVE_INFINITY, output } = options
    if (type === undefined && (state || options.after))
      throw usage(
        '--state and --after need a type',
        'For example: meseta entity ls order --state unpaid',
      )
    if (state && prefix) throw usage('--state and --prefix cannot be combined', 'Leave one out.')
    if (type === undefined) warnOfIgnored({ sources, terminal }, ['--limit'], 'without a type')
    const after = positionOf(options.after)
    return reaching(options, async (reach) => {
      if (type === undefined) {
        const rows = []
        for (const hosted of await hostedTypes(reach))
          rows.push({ ...hosted, count: (await idsOf(reach, hosted, prefix)).length })
        return terminal.out(renderListing(typeListing, rows, output, terminal))
      }
      const hosted = await findType(reach, type, terminal.env.MESETA_SERVICE)
      let next: string | undefined
      if (state) {
        const page = await inState(await clientOf(reach, hosted), state, limit, after)
        terminal.out(renderListing(stateListing, page.entities, output, terminal))
        next = page.next
      } else {
        const ids = await idsOf(reach, hosted, prefix, limit + 1, after)
        terminal.out(renderListing(idListing, ids.slice(0, limit), output, terminal))
        next = ids.length > limit ? ids[limit - 1] : undefined
      }
      if (next !== undefined)
        terminal.note(`There are more than these ${limit}. To continue: --after ${cursorOf(next)}`)
    })
  },
})

export const count = command({
  name: 'count',
  operands: '<type>',
  summary: 'Count the entities of a type in each of its states.',
  about: 'An entity counts in each of its active states, and so also in their parents.',
  examples: [['meseta entity count order --service shop', 'how many are unpaid, paid, and so on']],
  shared,
  own: serviceSetting,
  run: ({ options, operands: [type = ''], terminal }) =>
    reaching(options, async (reach) => {
      const client = await clientOf(reach, await findType(reach, type, terminal.env.MESETA_SERVICE))
      const rows = Object.entries(await client.counts())
      terminal.out(renderListing(countListing, rows, options.output, terminal))
    }),
})

async function inState(client: Client, state: string, limit: number, after: string) {
  const entities: Listed[] = []
  let next: string | undefined = after
  while (next !== undefined && entities.length < limit) {
    const length = Math.min(limit - entities.length, LIST_LENGTH_MAX)
    const page: EntityPage = await client.list({ state, limit: length, after: next })
    entities.push(...page.entities)
    next = page.next
  }
  return { entities, next }
}

/** A position contains an id, which may not be safe to paste into a shell. */
function cursorOf(position: string): string {
  return Buffer.from(position).toString('base64url')
}

function positionOf(cursor: string): string {
  const position = Buffer.from(cursor, 'base64url').toString()
  if (cursorOf(position) === cursor) return position
  throw usage('--after is not a cursor', 'A list that --limit cuts short prints one at its end.')
}

const typeListing: Listing<HostedType & { readonly count: number }> = {
  empty: 'There are no types of entities.',
  name: ({ type }) => type,
  document: ({ nodes, ...row }) => ({ ...row, nodes: nodes.toSorted() }),
  columns: [
    { title: 'SERVICE', value: ({ service }) => service },
    { title: 'TYPE', value: ({ type }) => type },
    { title: 'VERSION', value: ({ version }) => String(version), right: true },
    { title: 'ENTITIES', value: ({ count }) => String(count), right: true },
    { title: 'NODES', value: ({ nodes }) => nodes.toSorted().join(','), wide: true },
  ],
}

const idListing: Listing<string> = {
  empty: 'There are no such entities.',
  name: (id) => id,
  document: (id) => ({ id }),
  columns: [{ title: 'ID', value: (id) => id }],
}

const stateListing: Listing<Listed> = {
  empty: 'There are no entities in this state.',
  name: ({ id }) => id,
  document: ({ id, sinceMs }) => ({ id, since_ms: sinceMs }),
  columns: [
    { title: 'ID', value: ({ id }) => id },
    { title: 'SINCE', value: ({ sinceMs }) => new Date(sinceMs!).toJSON() },
  ],
}

const countListing: Listing<[state: string, count: number]> = {
  empty: 'Its machine has no states.',
  name: ([state]) => state,
  document: ([state, count]) => ({ state, count }),
  columns: [
    { title: 'STATE', value: ([state]) => state },
    { title: 'ENTITIES', value: ([, count]) => String(count), right: true },
  ],
}
