/** `meseta entity stuck TYPE ID --sent`: the messages of one entity that are not handled yet. */
import type { SentMessage } from '../../../../protocol/entities/history.ts'
import { usage } from '../../../base/command-error.ts'
import { clientOf, findType, sentBy } from '../../../cluster/entities.ts'
import type { ServiceOptions } from '../../../cluster/service-actors.ts'
import { type Listing, type OutputFormat, renderListing } from '../../../terminal/listing.ts'
import { oneLine } from '../../../terminal/plain-text.ts'
import type { Invocation, Outcome } from '../../options/command.ts'
import { whyOf } from './facts.ts'
import { absent, reaching } from './reaching.ts'

/** Long enough for a full state. */
const SEARCH_MS = 60_000

type Row = SentMessage & { readonly service: string }

export function listSent({
  options,
  operands: [type, id],
  terminal,
}: Invocation<
  ServiceOptions & { readonly output: OutputFormat; readonly kind?: string }
>): Outcome {
  if (type === undefined || id === undefined)
    throw usage(
      '--sent needs a type and an id',
      'For example: meseta entity stuck transfer t-17 --sent',
    )
  return reaching(options, async (reach) => {
    const hosted = await findType(reach, type, terminal.env.MESETA_SERVICE)
    const entity = (await clientOf(reach, hosted)).get(id)
    const { sent, gaps } = await sentBy(reach, hosted, id, SEARCH_MS)
    // The messages of a removed entity still wait. Without any, a mistyped id must not pass for good news.
    if (sent.length === 0) {
      const { state, problem, timers } = await entity.inspect({})
      if (state === undefined && problem === undefined) throw absent(type, id, timers)
    }
    for (const gap of gaps) terminal.note(`The list may be incomplete: ${oneLine(gap)}.`)
    const rows = sent.flatMap((each) =>
      (options.kind ?? each.kind) === each.kind ? { ...each, service: hosted.service } : [],
    )
    terminal.out(renderListing(listing, rows, options.output, terminal))
  })
}

const listing: Listing<Row> = {
  empty: 'No such message waits.',
  name: ({ to }) => `${to.entity}/${to.id}`,
  // In `meseta entity stuck`, `event` is an object too.
  document: ({ service, to, event, ...rest }) => ({
    service,
    type: to.entity,
    id: to.id,
    ...rest,
    event: { type: event },
  }),
  columns: [
    { title: 'TO', value: ({ to }) => `${to.entity}/${to.id}` },
    { title: 'EVENT', value: ({ event }) => event },
    { title: 'KIND', value: ({ kind }) => kind },
    { title: 'MESSAGE', value: ({ message }) => message },
    { title: 'SINCE', value: ({ since_ms }) => (since_ms ? new Date(since_ms).toJSON() : '-') },
    { title: 'WHY', value: whyOf },
  ],
}
