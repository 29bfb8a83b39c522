/** `meseta offer grant`, `revoke` and `grants`: exclusive offers for a role or a framework. */
import {
  type OfferGrant,
  type OfferGrantKey,
  offerGrantName,
} from '../../../../protocol/master/offer-grants.ts'
import {
  type OfferGrantState,
  RemoveOfferGrant,
  UpdateOfferGrant,
} from '../../../../protocol/operator/index.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import { defined } from '../../../base/defined.ts'
import { parseDuration } from '../../../base/input/duration.ts'
import { shellWord } from '../../../base/input/shell.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { frameworkCandidates } from '../../../cluster/frameworks.ts'
import { offerGrantsOf } from '../../../cluster/offer-grants.ts'
import { roleNameError } from '../../../resources/index.ts'
import * as option from '../../../settings/option.ts'
import { outputSettings } from '../../../settings/shared-settings.ts'
import { type Listing, renderJson, renderListing } from '../../../terminal/listing.ts'
import { grantText } from '../../../terminal/offer-grants.ts'
import { oneLine } from '../../../terminal/plain-text.ts'
import { durationText } from '../../../terminal/times.ts'
import { clusterCommand, viewCommand } from '../../options/cluster-command.ts'

const grant = clusterCommand({
  name: 'grant',
  operands: '<role> <time...>',
  summary: 'Keep the offers of a role, or of one framework, exclusive for a time.',
  about:
    'For frameworks that gather offers or think for long. Each offer in the role and its subroles is lent only after this time, up to the fair share or the guarantee. The grant lasts until you revoke it. The offers that it affects are rescinded and made again.',
  examples: [
    ['meseta offer grant mpi 1h', 'all frameworks in the role mpi'],
    [
      'meseta offer grant analytics 10m --framework spark --principal ann',
      'only the frameworks named spark that the login ann starts',
    ],
  ],
  shared: outputSettings,
  own: {
    framework: option.text('only this framework: its name, or its whole id', 'NAME'),
    principal: option.text(
      "the principal that the framework must have, which is the name of its login (default: for an id, the framework's own)",
      'NAME',
    ),
  },
  async run({ client, options, operands: [role = '', ...time], terminal }) {
    const key = keyOf(role, options.framework)
    const timeout_ms = timeoutOf(time.join(' '))
    if (options.principal !== '' && key.framework === undefined)
      throw usage('--principal requires --framework')
    const principal = options.principal || (await principalOf(client, key))
    const granted: OfferGrant = defined({ ...key, principal, timeout_ms })
    await client.master(UpdateOfferGrant, { update_offer_grant: granted })
    const state = find(await offerGrantsOf(client), key) ?? { ...granted, applies_to: [] }
    if (options.output === 'json') return terminal.out(renderJson(state))
    terminal.out(`${options.output === 'name' ? listing.name(state) : grantText(state)}\n`)
    if (state.applies_to.length > 0) return
    const needsPrincipal = key.framework !== undefined && principal === undefined
    const advice = needsPrincipal ? ' If it will use a login, grant again with --principal.' : ''
    terminal.note(`The grant applies to no framework at present.${advice}`)
  },
})

const revoke = clusterCommand({
  name: 'revoke',
  operands: '<role>',
  summary: 'End a grant of exclusive offers, and rescind its offers.',
  examples: [
    ['meseta offer revoke mpi', 'the grant for the whole role'],
    ['meseta offer revoke analytics --framework spark', 'the grant for one framework'],
  ],
  own: { framework: option.text('the framework, as "meseta offer grants" shows it', 'NAME') },
  async run({ client, options, operands: [role = ''], terminal }) {
    const key = keyOf(role, options.framework)
    const all = await offerGrantsOf(client)
    if (find(all, key) === undefined) throw noSuchGrant(key, all)
    await client.master(RemoveOfferGrant, { remove_offer_grant: key })
    terminal.out(`revoked the grant for ${listing.name(key)}\n`)
  },
})

const grants = viewCommand({
  name: 'grants',
  summary: 'List the grants of exclusive offers, and the frameworks that have them now.',
  examples: [['meseta offer grants', 'a table']],
  render: async ({ client, options, terminal }) =>
    renderListing(listing, await offerGrantsOf(client), options.output, terminal),
})

export const grantCommands = [grants, grant, revoke]

function keyOf(given: string, framework: string): OfferGrantKey {
  const role = given.trim()
  const problem = roleNameError(role)
  if (problem !== undefined) throw usage(problem)
  return framework === '' ? { role } : { role, framework }
}

function timeoutOf(text: string): number {
  const timeout = parseDuration(text)
  if (!timeout.ok) throw usage(`the time '${text}' ${timeout.error}`)
  if (timeout.value === 0)
    throw usage('the time must be above 0', 'To end a grant: meseta offer revoke ROLE')
  return timeout.value
}

/**
 * The principal of the framework with that id. A name does not tell which one the operator means,
 * because another team's framework may have taken it.
 * @throws CommandError USAGE if the grant would miss all running frameworks of that name
 */
async function principalOf(
  client: ClusterClient,
  { framework }: OfferGrantKey,
): Promise<string | undefined> {
  if (framework === undefined) return undefined
  const running = (await frameworkCandidates(client)).filter(({ row }) => !row.completed)
  const named = running.filter(({ names }) => names.includes(framework))
  const principals = named.map(({ row }) => row.framework.framework_info.principal)
  if (named.length === 0)
    return running.find(({ id }) => id === framework)?.row.framework.framework_info.principal
  if (principals.includes(undefined)) return undefined
  const choices = [...new Set(principals)].map((each) => `--principal ${shellWord(each!)}`)
  throw usage(
    `anybody can name a framework ${framework}, so the grant needs its principal`,
    `Add ${oneLine(choices.join(' or '))}.`,
  )
}

function find(all: readonly OfferGrantState[], key: OfferGrantKey): OfferGrantState | undefined {
  return all.find((each) => offerGrantName(each) === offerGrantName(key))
}

function noSuchGrant(key: OfferGrantKey, all: readonly OfferGrant[]): CommandError {
  const other = all.find(({ role }) => role === key.role)
  const flag = other?.framework === undefined ? '' : ` --framework ${shellWord(other.framework)}`
  const next =
    other === undefined
      ? 'To list them: meseta offer grants'
      : `Did you mean: meseta offer revoke ${shellWord(other.role)}${flag}`
  return new CommandError('NOT_FOUND', `there is no grant for ${listing.name(key)}`, next)
}

const listing = {
  empty: 'No exclusive offers are granted. To grant some: meseta offer grant ROLE TIME',
  name: (key: OfferGrantKey) => oneLine(offerGrantName(key)),
  columns: [
    { title: 'ROLE', value: ({ role }) => role },
    { title: 'FRAMEWORK', value: ({ framework = 'all' }) => oneLine(framework) },
    { title: 'PRINCIPAL', value: ({ principal = '-' }) => oneLine(principal) },
    { title: 'TIME-OUT', value: ({ timeout_ms }) => durationText(timeout_ms), right: true },
    {
      title: 'APPLIES TO',
      value: ({ applies_to }) => {
        const names = applies_to.map(({ name, framework_id }) => name || framework_id.value)
        return oneLine([...new Set(names)].join(', ')) || '-'
      },
    },
  ],
} satisfies Listing<OfferGrantState>
