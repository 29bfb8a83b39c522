import { decode } from '../../../../protocol/encoding/codec.ts'
import { WatchOffers } from '../../../../protocol/operator/index.ts'
import { type Event, validateEvent } from '../../../../protocol/scheduler/index.ts'
import type { Offer } from '../../../../protocol/v1/offer.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { frameworkCandidates, frameworksOf } from '../../../cluster/frameworks.ts'
import { idFilter } from '../../../cluster/ids.ts'
import * as option from '../../../settings/option.ts'
import { outputSettings } from '../../../settings/shared-settings.ts'
import { amountsText } from '../../../terminal/amounts.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { timestamp } from '../../../terminal/times.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { eventLines } from '../../options/event-lines.ts'

/**
 * A third of the duration of a watch, because a new leader does not know about existing watches.
 */
const RENEW_MS = 10_000

/** One offer that was made or withdrawn. */
type Change =
  | { readonly type: 'OFFER'; readonly framework_id: string; readonly offer: Offer }
  | { readonly type: 'RESCIND'; readonly framework_id: string; readonly offer_id: string }

export const watchCommand = clusterCommand({
  name: 'watch',
  summary: 'Show offers as they are made and rescinded, until Ctrl-C.',
  about: 'Existing offers are listed by "meseta offer ls". Answers of frameworks are not shown.',
  examples: [
    ['meseta offer watch', 'a line each'],
    ['meseta offer watch --framework 3f', 'only of one framework'],
    ['meseta offer watch -o json', 'documents, one a line'],
  ],
  shared: outputSettings,
  own: {
    framework: option.text('only this framework: name, id, or a prefix of the id', 'ID'),
    count: option.integer('exit after this many lines; 0: never', 0, {
      minimum: 0,
      placeholder: 'N',
    }),
  },
  async run({ client, options, terminal }) {
    const { framework } = options
    const frameworks = framework === '' ? [] : await frameworkCandidates(client)
    const isMeant = idFilter('framework', framework, frameworks, terminal.note)
    const roles = new Map<string, string>()
    const { show, ended } = eventLines(options, terminal, (change: Change) =>
      line(change, roles, terminal),
    )
    let shown = Promise.resolve()
    client.connection.subscribe(client.subjects.allOffers, ({ subject, data }) => {
      const id = client.subjects.parseOffers(subject)
      if (id === undefined || !isMeant(id)) return
      const decoded = decode(data)
      const event = decoded.ok ? validateEvent(decoded.value.value) : decoded
      if (!event.ok) return terminal.note('skipped a malformed event')
      shown = shown.then(async () => {
        if (!roles.has(id)) await learnRoles(client, id, roles)
        for (const change of changesOf(id, event.value)) show(change)
      })
    })
    await client.connection.flush()
    await client.master(WatchOffers)
    const stop = renew(client, terminal)
    await ended
    stop()
  },
})

/** Renews the watch at the current leader. Returns a function that stops that. */
function renew(client: ClusterClient, terminal: Terminal): () => void {
  let failed = false
  const ask = () =>
    client.master(WatchOffers).then(
      () => {
        failed = false
      },
      (error: Error) => {
        if (!failed) terminal.note(`cannot watch offers at the moment: ${error.message}`)
        failed = true
      },
    )
  client.connection.subscribe(client.subjects.events('leader'), () => void ask())
  const timer = setInterval(ask, RENEW_MS)
  return () => clearInterval(timer)
}

/** Asks once for each unknown framework. If that fails, its offers are shown without a role. */
async function learnRoles(
  client: ClusterClient,
  id: string,
  roles: Map<string, string>,
): Promise<void> {
  roles.set(id, '-')
  for (const { framework } of await frameworksOf(client).catch(() => [])) {
    const info = framework.framework_info
    roles.set(info.id!.value, info.role ?? '*')
  }
}

function changesOf(framework_id: string, event: Event): Change[] {
  if (event.type === 'OFFERS') {
    const { offers = [] } = event.offers
    return offers.map((offer) => ({ type: 'OFFER', framework_id, offer }))
  }
  if (event.type !== 'RESCIND') return []
  return [{ type: 'RESCIND', framework_id, offer_id: event.rescind.offer_id.value }]
}

function line(change: Change, roles: ReadonlyMap<string, string>, { color }: Terminal): string {
  const head = (id: string) =>
    `${color.dim(timestamp(Date.now()))}  ${change.type.padEnd(7)}  ${id}  ${change.framework_id}`
  if (change.type === 'RESCIND') return head(change.offer_id)
  const { id, hostname, allocation_info, resources } = change.offer
  // The offers of a framework with a single role do not name it.
  const role = allocation_info?.role ?? roles.get(change.framework_id) ?? '-'
  return `${head(id.value)}  ${hostname}  ${role}  ${amountsText(resources)}`
}
