/** `meseta queue`: the services and jobs that wait. */
import { GetQueue, type QueueEntry } from '../../../protocol/work/index.ts'
import { callScheduler, roleSetting } from '../../submit/client.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import { age, timestamp } from '../../terminal/times.ts'
import { viewCommand } from '../options/cluster-command.ts'

export const queueCommand = viewCommand({
  name: 'queue',
  summary: 'Show which services and jobs wait, in what order, and why.',
  about:
    'The role with the smallest share of the cluster, divided by its weight, goes first. Work without a position waits for ' +
    'something other than resources.',
  examples: [
    ['meseta queue', 'all waiting work that you may see'],
    ['meseta queue --role shop --watch', 'the queue of one role, until Ctrl-C'],
  ],
  shared: roleSetting,
  async render({ client, options, terminal }) {
    const { get_queue } = await callScheduler(client, GetQueue, {})
    return renderListing(listing, get_queue.queue, options.output, terminal)
  },
})

const listing: Listing<QueueEntry> = {
  empty: 'Nothing waits.',
  name: ({ kind, name }) => `${kind}/${name}`,
  columns: [
    { title: 'POS', value: ({ position }) => String(position ?? '-'), right: true },
    { title: 'KIND', value: ({ kind, together }) => (together ? 'gang' : kind) },
    { title: 'NAME', value: ({ name }) => name },
    { title: 'RUN', value: ({ run }) => String(run ?? '-'), right: true },
    { title: 'OWNER', value: ({ owner }) => owner ?? '-' },
    { title: 'ROLE', value: ({ role }) => role, wide: true },
    { title: 'SHARE', value: ({ share }) => `${Math.round(share * 100)}%`, right: true },
    { title: 'WEIGHT', value: ({ weight }) => String(weight), right: true, wide: true },
    { title: 'RUNNING', value: ({ running }) => String(running), right: true },
    { title: 'WAITING', value: ({ waiting }) => String(waiting), right: true },
    { title: 'AGE', value: ({ submitted }) => age(submitted * 1000), right: true },
    {
      title: 'REASON',
      value: ({ reason, starts_by, preempts_at }) =>
        [
          reason,
          preempts_at && `preempts at ${timestamp(preempts_at * 1000)}`,
          starts_by && `starts by ${timestamp(starts_by * 1000)}`,
        ]
          .filter(Boolean)
          .join('; '),
    },
  ],
}
