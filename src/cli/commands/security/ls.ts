import { directorySetting, placeOf } from '../../../host/authority/place.ts'
import type { Issued } from '../../../security/broker/authority.ts'
import { type Credential, kindOf } from '../../../security/http/credentials.ts'
import { readTokens, tokenFileOf } from '../../../security/http/token-file.ts'
import * as option from '../../../settings/option.ts'
import { outputSettings } from '../../../settings/shared-settings.ts'
import { type Listing, renderListing } from '../../../terminal/listing.ts'
import { timestamp } from '../../../terminal/times.ts'
import { command } from '../../options/command.ts'

export const lsCommand = command({
  name: 'ls',
  summary: 'List the issued logins, and the tokens for HTTP.',
  about: 'With "-o json" and "-o name" it lists the logins, or with --tokens the tokens.',
  examples: [['meseta security ls', 'names, roles and expiry dates']],
  shared: outputSettings,
  own: {
    ...directorySetting,
    tokens: option.flag('list only the tokens for HTTP'),
  },
  async run({ options, terminal }) {
    const place = placeOf(options.dir, terminal)
    const logins = options.tokens ? [] : place.open().issued
    const isTable = options.output === 'table' || options.output === 'wide'
    const tokens = options.tokens || isTable ? readTokens(tokenFileOf(place)).map(rowOfToken) : []
    terminal.out(renderListing(listing, [...logins, ...tokens], options.output, terminal))
  },
})

type Row = Partial<Omit<Issued, 'role' | 'waiting'>> & {
  readonly name: string
  readonly role: string
  readonly waiting?: unknown
}

/** Without its secret, or the digest of that. */
function rowOfToken(token: Credential): Row {
  const { principal, read_only, expires, waiting } = token
  return {
    name: principal,
    role: read_only ? `${kindOf(token)} token` : 'token',
    ...(expires && { expires }),
    ...(waiting && { waiting }),
  }
}

const listing: Listing<Row> = {
  empty: 'No credentials were issued.',
  name: ({ name }) => name,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'ROLE', value: ({ role }) => role },
    { title: 'ISSUED', value: ({ issued }) => (issued ? timestamp(Date.parse(issued)) : '-') },
    { title: 'VALID', value: validity },
    { title: 'KEY', value: ({ key = '-' }) => key, wide: true },
  ],
}

function validity({ expires, revoked, waiting }: Row): string {
  if (revoked !== undefined) return `revoked ${timestamp(Date.parse(revoked))}`
  if (waiting !== undefined) return 'after "meseta security confirm"'
  return expires === undefined ? 'until revoked' : `until ${timestamp(Date.parse(expires))}`
}
