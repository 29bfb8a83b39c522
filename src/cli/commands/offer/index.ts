import { GetOffers, RescindOffers } from '../../../../protocol/operator/index.ts'
import type { FrameworkId, OfferId } from '../../../../protocol/v1/ids.ts'
import type { Offer } from '../../../../protocol/v1/offer.ts'
import { usage } from '../../../base/command-error.ts'
import { counted } from '../../../base/counted.ts'
import { findAgent } from '../../../cluster/agents.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import { findRunningFramework } from '../../../cluster/frameworks.ts'
import { idsIn, resolveId } from '../../../cluster/ids.ts'
import * as option from '../../../settings/option.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { amountsText } from '../../../terminal/amounts.ts'
import { type Listing, renderListing } from '../../../terminal/listing.ts'
import { viewCommand } from '../../options/cluster-command.ts'
import { command, noun } from '../../options/command.ts'
import { grantCommands } from './grants.ts'
import { watchCommand } from './watch.ts'

const ls = viewCommand({
  name: 'ls',
  summary: 'List the pending offers.',
  about: 'A lent offer is valid, but other frameworks may be offered its resources too.',
  examples: [
    ['meseta offer ls', 'with framework, role and resources'],
    ['meseta offer ls --watch', 'refreshed every two seconds'],
  ],
  async render({ client, options, terminal }) {
    const { get_offers } = await client.master(GetOffers)
    return renderListing(listing, get_offers.offers, options.output, terminal)
  },
})

const rescind = command({
  name: 'rescind',
  operands: '[id...]',
  summary: 'Rescind offers and free their resources.',
  about:
    'Give ids of offers, or select offers with --framework, --agent or --all. The freed resources are offered again in the next allocation cycle, possibly to the same framework.',
  examples: [
    ['meseta offer rescind 3f-O17', 'one offer'],
    ['meseta offer rescind --framework 3f', 'all offers of a framework'],
    ['meseta offer rescind --agent host7', 'all offers of an agent'],
    ['meseta offer rescind --all', 'all pending offers'],
  ],
  shared: connectionSettings,
  own: {
    framework: option.text('offers of this framework: id, or a prefix of it', 'ID'),
    agent: option.text('offers of this agent: host name, id, or a prefix of the id', 'AGENT'),
    all: option.flag('all offers'),
  },
  run: ({ options, operands, terminal }) => {
    const { framework, agent, all } = options
    const ways = [operands.length > 0, framework !== '' || agent !== '', all]
    if (ways.filter(Boolean).length !== 1) {
      throw usage('give ids of offers, or use --framework, --agent or --all')
    }
    return withCluster(options, async (client) => {
      const selection = {
        ...(operands.length > 0 && { offer_ids: await offersNamed(client, operands) }),
        ...(framework !== '' && { framework_id: await frameworkNamed(client, framework) }),
        ...(agent !== '' && { agent_id: (await findAgent(client, agent)).agent_info.id! }),
        ...(all && { all }),
      }
      const { rescind_offers } = await client.master(RescindOffers, { rescind_offers: selection })
      const { count } = rescind_offers
      terminal.out(`rescinded ${counted(count, 'offer')}\n`)
    })
  },
})

export const offerCommand = noun('offer', 'Inspect and rescind offers, and grant exclusive ones.', [
  ls,
  watchCommand,
  rescind,
  ...grantCommands,
])

async function offersNamed(client: ClusterClient, given: readonly string[]): Promise<OfferId[]> {
  const { offers } = (await client.master(GetOffers)).get_offers
  const candidates = offers.map(({ id }) => ({ id: id.value }))
  return idsIn(given, candidates).map((each) => ({
    value: resolveId('offer', each, candidates).id,
  }))
}

async function frameworkNamed(client: ClusterClient, given: string): Promise<FrameworkId> {
  return (await findRunningFramework(client, given)).framework.framework_info.id!
}

const listing: Listing<Offer> = {
  empty: 'There are no offers: no framework accepts offers, or no resources are free.',
  name: ({ id }) => id.value,
  columns: [
    { title: 'ID', value: ({ id }) => id.value },
    { title: 'FRAMEWORK', value: ({ framework_id }) => framework_id.value },
    { title: 'HOST', value: ({ hostname }) => hostname },
    { title: 'ROLE', value: ({ allocation_info }) => allocation_info?.role ?? '*' },
    { title: 'RESOURCES', value: ({ resources }) => amountsText(resources) },
    { title: 'AGENT', value: ({ agent_id }) => agent_id.value, wide: true },
    { title: 'LENT', value: ({ lent }) => (lent ? 'yes' : 'no') },
  ],
}
