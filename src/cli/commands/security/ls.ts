import type { Issued } from '../../../security/broker/authority.ts'
import { command } from '../../options/command.ts'
import { outputSettings } from '../../options/shared-settings.ts'
import { type Listing, renderJson, renderListing } from '../../output/listing.ts'
import { timestamp } from '../../output/times.ts'
import { directorySetting, placeOf } from './place.ts'

export const lsCommand = command({
  name: 'ls',
  summary: 'List the issued credentials.',
  examples: [['meseta security ls', 'names, roles and expiry dates']],
  shared: { ...outputSettings },
  own: { ...directorySetting },
  async run({ options, terminal }) {
    const { issued } = placeOf(options.dir, terminal).open()
    if (options.output === 'json') return terminal.out(renderJson(issued))
    terminal.out(renderListing(listing, issued, options.output, terminal))
  },
})

const listing: Listing<Issued> = {
  empty: 'No credentials were issued.',
  name: ({ name }) => name,
  document: (issued) => issued,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'ROLE', value: ({ role }) => role },
    { title: 'ISSUED', value: ({ issued }) => timestamp(Date.parse(issued)) },
    { title: 'VALID', value: validity },
    { title: 'KEY', value: ({ key }) => key, wide: true },
  ],
}

function validity({ expires, revoked }: Issued): string {
  if (revoked !== undefined) return `revoked ${timestamp(Date.parse(revoked))}`
  return expires === undefined ? 'until revoked' : `until ${timestamp(Date.parse(expires))}`
}
