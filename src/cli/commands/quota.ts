import { GetQuota, UpdateQuota } from '../../../protocol/operator/index.ts'
import type { QuotaState } from '../../../protocol/v1/quota.ts'
import { usage } from '../../base/command-error.ts'
import { didYouMean } from '../../base/input/suggestions.ts'
import { namesIn } from '../../cluster/ids.ts'
import * as option from '../../settings/option.ts'
import { scalarsText } from '../../terminal/amounts.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { noun } from '../options/command.ts'
import { changeQuota, quotaText } from '../options/quota.ts'

const ls = viewCommand({
  name: 'ls',
  summary: 'List the quotas of roles and their consumption.',
  about:
    'The consumption of a role includes its subroles. It consists of all reservations, whether used or not, and all other resources that tasks use. Offers do not count.',
  examples: [
    ['meseta quota ls', 'a table'],
    ['meseta quota ls -o json', 'as JSON'],
  ],
  async render({ client, options, terminal }) {
    const { status } = (await client.master(GetQuota)).get_quota
    return renderListing(listing, status.configs, options.output, terminal)
  },
})

const set = clusterCommand({
  name: 'set',
  operands: '<role>',
  summary: 'Set the guarantees and limits of a role.',
  about:
    'Only the named amounts change. "cpus:none" lifts one, and "none" all of that option. A limit of 0 forbids the resource. The role shares the quota with its subroles. Guarantees beyond the resources of the agents, and limits below the current use, are refused without --force.',
  examples: [
    ["meseta quota set eng --limit 'cpus:40;mem:65536'", 'at most this much'],
    ["meseta quota set eng --guarantee 'cpus:10' --limit 'cpus:10'", 'exactly this much'],
    ["meseta quota set eng --guarantee 'cpus:10' --force", 'even if the agents have less'],
    ['meseta quota set eng --limit mem:none', 'lift only the limit on memory'],
  ],
  own: {
    guarantee: option.text('resources guaranteed to the role', 'RESOURCES'),
    limit: option.text('maximum resources of the role', 'RESOURCES'),
    force: option.flag('skip the checks of available resources and current use'),
  },
  async run({ client, options, operands, terminal }) {
    const [role = ''] = operands
    const { guarantee, limit, force } = options
    if (guarantee === '' && limit === '') {
      throw usage('give --guarantee or --limit; use "meseta quota rm" to remove a quota')
    }
    const change = { guarantee: guarantee || undefined, limit: limit || undefined, force }
    terminal.out(`${quotaText(await changeQuota(client, role, change, terminal))}\n`)
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<role...>',
  summary: 'Remove the quotas of roles.',
  examples: [['meseta quota rm eng', 'of one role']],
  async run({ client, operands, terminal }) {
    const known = (await client.master(GetQuota)).get_quota.status.configs.map(({ role }) => role)
    const roles = namesIn(operands, (role) => known.includes(role))
    const quota_configs = roles.map((role) => ({ role }))
    // Forced, because the remaining quotas may already exceed the agents' resources. This call
    // does not cause that.
    await client.master(UpdateQuota, { update_quota: { force: true, quota_configs } })
    for (const role of roles) {
      const hint = didYouMean(role, known) ?? ''
      if (known.includes(role)) terminal.out(`removed the quota of role ${role}\n`)
      else terminal.note(`warning: role ${role} had no quota. ${hint}`.trimEnd())
    }
  },
})

export const quotaCommand = noun('quota', 'Manage quotas, the guarantees and limits of roles.', [
  ls,
  set,
  rm,
])

const listing: Listing<QuotaState> = {
  empty: 'No role has a quota. To set one: meseta quota set ROLE --limit RESOURCES',
  name: ({ role }) => role,
  columns: [
    { title: 'ROLE', value: ({ role }) => role },
    { title: 'GUARANTEED', value: ({ guarantees }) => scalarsText(guarantees) },
    { title: 'LIMITED TO', value: ({ limits }) => scalarsText(limits) },
    { title: 'CONSUMED', value: ({ consumed }) => scalarsText(consumed) },
  ],
}
