import { CommandError, usage } from '../../base/command-error.ts'
import { changeShared } from '../../host/files/changes.ts'
import { Host, hostDirectorySetting } from '../../host/files/host.ts'
import { createJoinLines, defaultLifeMs } from '../../host/setup/join-lines.ts'
import {
  hostRoles,
  type JoinTokenRecord,
  parseJoinToken,
  statusOf,
  withoutOldTokens,
} from '../../security/servers/join-tokens.ts'
import { allowsProxy } from '../../security/servers/proxies.ts'
import * as option from '../../settings/option.ts'
import { outputSettings } from '../../settings/shared-settings.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import { parseDuration, timestamp } from '../../terminal/times.ts'
import { command, noun } from '../options/command.ts'

const lifeMsMax = 100 * 365 * defaultLifeMs

const create = command({
  name: 'create',
  section: 'join_token_create',
  operands: '<role>',
  summary: 'Print the command with which hosts join as a server or as an agent.',
  about:
    'Run it on any server. The role is server or agent. Any number of hosts can use the token until it expires or is revoked. ' +
    "Whoever has a server's token can take over the cluster.",
  examples: [
    ['meseta join-token create server --ttl 1h', 'for the next server'],
    ['meseta join-token create agent --ttl never', 'for hosts that are created automatically'],
  ],
  own: {
    ...hostDirectorySetting,
    proxy: option.flag('the hosts also run a proxy, which can read the keys of all certificates'),
    ttl: option.text('period of validity, as in 90d; never: until revoked', 'DURATION', {
      default: '24h',
    }),
  },
  async run({ options, operands: [given = ''], terminal }) {
    const role = hostRoles.find((each) => each === given.toLowerCase())
    if (role === undefined) throw usage(`${JSON.stringify(given)} is neither server nor agent`)
    const isLasting = options.ttl.toLowerCase() === 'never'
    const lifeMs = isLasting ? undefined : parseDuration(options.ttl, '--ttl')
    if (lifeMs !== undefined && (lifeMs <= 0 || lifeMs > lifeMsMax))
      throw usage('--ttl: must be more than 0 and at most 100 years, or "never"')
    const host = new Host(options.dir, terminal.env)
    terminal.out(`${await createJoinLines(host, [role], lifeMs, terminal, options)}\n`)
  },
})

const ls = command({
  name: 'ls',
  section: 'join_token_ls',
  summary: 'List the join tokens, without their secrets.',
  examples: [['meseta join-token ls', 'ids, roles and expiry dates']],
  shared: outputSettings,
  own: hostDirectorySetting,
  async run({ options, terminal }) {
    const host = new Host(options.dir, terminal.env)
    host.requireServer()
    const records = withoutOldTokens(host.shared.join_tokens, new Date())
    terminal.out(renderListing(listing, records, options.output, terminal))
  },
})

const listing: Listing<JoinTokenRecord> = {
  empty: 'There are no join tokens.',
  name: ({ id }) => id,
  document(record) {
    const { secret_sha256: _, ...shown } = record
    return { ...shown, status: statusOf(record, new Date()) }
  },
  columns: [
    { title: 'ID', value: ({ id }) => id },
    { title: 'ROLE', value: ({ role }) => role },
    { title: 'PROXY', value: (record) => (allowsProxy(record) ? 'yes' : 'no'), wide: true },
    { title: 'STATUS', value: (record) => statusOf(record, new Date()) },
    { title: 'CREATED', value: ({ created }) => timestamp(Date.parse(created)) },
    {
      title: 'EXPIRES',
      value: ({ expires }) => (expires === undefined ? 'never' : timestamp(Date.parse(expires))),
    },
  ],
}

const revoke = command({
  name: 'revoke',
  section: 'join_token_revoke',
  operands: '<id>',
  summary: 'Revoke a join token. Hosts that have joined with it stay.',
  examples: [['meseta join-token revoke 5f0c2a91', 'by its id, or by the whole token']],
  own: hostDirectorySetting,
  async run({ options, operands: [given = ''], terminal }) {
    const whole = parseJoinToken(given)
    const id = whole.ok ? whole.value.id : given.toLowerCase()
    const revoked = new Date().toISOString()
    await changeShared(
      new Host(options.dir, terminal.env),
      (draft) => {
        if (!draft.join_tokens.some((each) => each.id === id))
          throw new CommandError('NOT_FOUND', `there is no join token ${id}`, listAdvice)
        draft.join_tokens = draft.join_tokens.map((each) =>
          each.id === id ? { revoked, ...each } : each,
        )
      },
      terminal.note,
    )
    terminal.out(`${id} is revoked\n`)
  },
})

const listAdvice = 'To list them: meseta join-token ls'

export const joinTokenCommand = noun('join-token', 'Manage the tokens with which hosts join.', [
  create,
  ls,
  revoke,
])
