/** `meseta team`: teams that share the cluster. */

import type { Team } from '../../../../protocol/access/teams.ts'
import {
  AddTeam,
  RemoveTeam,
  RemoveWeights,
  type TeamState,
  UpdateQuota,
} from '../../../../protocol/operator/index.ts'
import { roleOfName } from '../../../../protocol/work/names.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { revokeGrantsOf } from '../../../cluster/offer-grants.ts'
import { ignoreCodes } from '../../../cluster/refusals.ts'
import { teamsOf } from '../../../cluster/teams.ts'
import { directorySetting } from '../../../host/authority/place.ts'
import { isWithin, teamOfRole, teamProblem } from '../../../security/acl/index.ts'
import * as option from '../../../settings/option.ts'
import { confirmed, outputSettings, yesSetting } from '../../../settings/shared-settings.ts'
import { listJobs, listServices } from '../../../submit/client.ts'
import { scalarsText } from '../../../terminal/amounts.ts'
import { type Listing, printFacts, renderJson, renderListing } from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { durationText } from '../../../terminal/times.ts'
import { clusterCommand, viewCommand } from '../../options/cluster-command.ts'
import { noun } from '../../options/command.ts'
import { refuseHoldings } from './holdings.ts'
import { endMembership, memberCommand } from './members.ts'
import { seccompNote, setShare, settingsOf, teamOptions, withRootImages } from './settings.ts'
import { findTeam, type TeamRow, teamRowsOf } from './teams.ts'
import { userWarnings } from './user-warnings.ts'

const add = clusterCommand({
  name: 'add',
  operands: '<name>',
  summary: 'Add a team, with a quota and a weight.',
  about:
    'The team gets the role of its name. Its tasks run as a Unix user of its own, which no host needs to know, without ' +
    'privileges, and with limits on memory and processes. For a team that exists, this is the same as "meseta team set".',
  examples: [
    ['meseta team add shop --limit cpus:8,mem:16GB', 'at most this much'],
    ['meseta team add lab --guarantee cpus:4 --weight 3', 'four CPUs for sure, and more if free'],
  ],
  own: {
    ...teamOptions,
    adopt: option.flag(
      'give a new team the services, jobs, secrets and volumes that its role already has, and the teams below it',
    ),
  },
  async run({ client, options, operands: [name = ''], terminal }) {
    const { teams } = await teamsOf(client)
    const present = teams.find((each) => each.name === name)?.settings
    const given = settingsOf(options, present)
    const problem = teamProblem(name, given)
    if (problem !== undefined) throw usage(problem)
    const names = teams.map((each) => each.name)
    if (!options.adopt && !names.includes(name)) await refuseHoldings(client, name, names)
    const settings = options.root_images ? withRootImages(given, present) : given
    // The share first, so that the team never exists without its limit.
    await setShare(client, name, options, terminal)
    await client.master(AddTeam, { add_team: { name, settings } })
    const existed = teams.some((each) => each.name === name && each.settings !== undefined)
    terminal.out(`${existed ? 'updated' : 'added'} the team ${name}\n`)
    const note = seccompNote(settings)
    if (note !== undefined) terminal.note(note)
    warnOfUsers(name, given, teams, terminal)
    if (options.adopt && !existed && settings.own_user !== false)
      terminal.note(
        `warning: adopted services and jobs keep their users, and may reach the services of other teams. Apply their files again, so that they get the user of ${name}.`,
      )
    for (const other of teams.filter((each) => each.name !== name)) {
      const [outer, inner] = isWithin([name], other.name) ? [name, other.name] : [other.name, name]
      if (isWithin([outer], inner))
        terminal.note(
          `warning: ${inner} lies below the team ${outer}, whose members can use its work, its secrets and its user.`,
        )
    }
    if (!existed && teams.some((each) => each.name === name))
      terminal.note(
        `Its new documents run as a user of its own. Remove the rules for run_tasks that deny that user, and see "meseta team set --help" to keep the former one.`,
      )
    else if (!existed) terminal.note(`To add a member: meseta team member add ${name} PERSON`)
  },
})

const set = clusterCommand({
  name: 'set',
  operands: '<name>',
  summary: 'Change the quota, the weight or the restrictions of a team.',
  about:
    'Only what is named changes. In a list, +NAME adds an entry, -NAME removes one, and "none" removes all. Running tasks keep the restrictions that they began with.',
  examples: [
    ['meseta team set shop --limit cpus:16,mem:32GB', 'another limit'],
    ['meseta team set shop --capabilities +NET_BIND_SERVICE', 'its tasks may also ask for that'],
    ['meseta team set lab --no-memory-limit --processes none', 'its tasks have no limits'],
  ],
  own: teamOptions,
  async run({ client, options, operands: [name = ''], terminal }) {
    const { teams } = await teamsOf(client)
    const team = findTeam(teams, name)
    const given = settingsOf(options, team.settings)
    const hasSettings = Object.keys(given).length > 0 || options.root_images
    if (!hasSettings && (options.limit ?? options.guarantee ?? options.weight) === undefined)
      throw usage('give an option to change, such as --limit')
    const settings = options.root_images ? withRootImages(given, team.settings) : given
    if (hasSettings && team.settings === undefined)
      throw new CommandError(
        'CONFLICT',
        `only the ACL document has the team ${name}, so it has no settings`,
        `Give it a user and limits of its own: meseta team add ${name}`,
      )
    const problem = hasSettings ? teamProblem(name, settings) : undefined
    if (problem !== undefined) throw usage(problem)
    await setShare(client, name, options, terminal)
    if (hasSettings) await client.master(AddTeam, { add_team: { name, settings } })
    terminal.out(`updated the team ${name}\n`)
    const note = seccompNote(settings)
    if (note !== undefined) terminal.note(note)
    warnOfUsers(name, settings, teams, terminal)
  },
})

const ls = viewCommand({
  name: 'ls',
  summary: 'List the teams, with their members and quotas.',
  examples: [['meseta team ls', 'a table']],
  async render({ client, options, terminal }) {
    return renderListing(listing, await teamRowsOf(client), options.output, terminal)
  },
})

const info = clusterCommand({
  name: 'info',
  operands: '<name>',
  summary: 'Show a team: its members, its quota and what its tasks may do.',
  examples: [['meseta team info shop', 'one team']],
  shared: outputSettings,
  async run({ client, options, operands: [name = ''], terminal }) {
    const teams = await teamRowsOf(client)
    const team = findTeam(teams, name)
    if (options.output === 'json') return terminal.out(renderJson(team))
    if (options.output === 'name') return terminal.out(`${team.name}\n`)
    printFacts(terminal, [...shareFacts(team, teams), ...taskFacts(team)])
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<name>',
  summary: 'Remove a team, with its quota, weight and grants of exclusive offers.',
  about:
    'Its services and jobs must be removed first. Members who have no other team are revoked. Its volumes and secrets stay, and a new team of that name gets them only with --adopt.',
  examples: [['meseta team rm shop --yes', 'the team, and the logins of its members']],
  shared: yesSetting,
  own: directorySetting,
  async run({ client, options, operands: [name = ''], terminal }) {
    const { teams } = await teamsOf(client)
    const team = findTeam(teams, name)
    const teamRoles = new Map(teams.map((each) => [each.name, each.settings]))
    const work = (await workOf(client, name)).filter(
      (each) => teamOfRole({ teamRoles }, roleOfName(each))?.name === name,
    )
    if (work.length > 0)
      throw new CommandError(
        'CONFLICT',
        `the team ${name} still has services or jobs: ${work.slice(0, 10).join(', ')}`,
        'Remove them first, with "meseta service rm" and "meseta job rm".',
      )
    if (team.members.length > 0)
      confirmed(options, `${team.members.join(', ')} can then no longer work in ${name}`)
    await client.master(RemoveTeam, { remove_team: { name } })
    const quota_configs = [{ role: name }]
    if (!name.includes('/'))
      await client.master(UpdateQuota, { update_quota: { force: true, quota_configs } })
    await client.master(RemoveWeights, { remove_weights: { roles: [name] } })
    await revokeGrantsOf(client, name)
    terminal.out(`removed the team ${name}\n`)
    await endMembership(client, team.members, options, terminal)
  },
})

export const teamCommand = noun('team', 'Manage teams that share the cluster, and their members.', [
  add,
  set,
  ls,
  info,
  rm,
  memberCommand,
])

/** @param teams before the change */
function warnOfUsers(
  name: string,
  { users, member_users }: Partial<Pick<Team, 'users' | 'member_users'>>,
  teams: readonly TeamState[],
  { note }: Terminal,
): void {
  if (users === undefined) return
  const all = teams.flatMap((each) => each.settings ?? [])
  // With it, the list gives nobody the account of a member.
  const isGuarded = member_users ?? all.find((each) => each.name === name)?.member_users
  const members = isGuarded ? [] : teams.flatMap((each) => each.members)
  for (const line of userWarnings(name, users, all, members)) note(`warning: ${line}`)
}

/** The names of at least the services and jobs in a role and below it; none without a scheduler. */
async function workOf(client: ClusterClient, role: string): Promise<string[]> {
  const selection = { containing: `${role}/` }
  const all = await Promise.all([
    listServices(client, selection),
    listJobs(client, selection),
  ]).catch(ignoreCodes('NO_SCHEDULER'))
  return all?.flat().map(({ name }) => name) ?? []
}

type Fact = readonly [name: string, value: string]

const namesText = (names: readonly string[]) => names.join(', ') || '-'

function shareFacts(
  { name, members, members_in_acls, weight, quota }: TeamRow,
  teams: readonly TeamRow[],
): Fact[] {
  const above = teams
    .map((each) => each.name)
    .filter((each) => each !== name && isWithin([each], name))
  const shown = members.map((each) => (members_in_acls.includes(each) ? `${each} (ACLs)` : each))
  return [
    ['team', name],
    ['members', namesText([...shown, ...above.map((each) => `all of the team ${each}`)])],
    ['weight', String(weight)],
    ['guaranteed', scalarsText(quota?.guarantees)],
    ['limited to', scalarsText(quota?.limits)],
    ['consumed', scalarsText(quota?.consumed)],
  ]
}

function taskFacts({ name, settings }: TeamRow): Fact[] {
  if (settings === undefined)
    return [['tasks', `as the ACL document allows; for a user of its own: meseta team add ${name}`]]
  const { user, own_user, users, new_privileges, memory_limit, processes, files_mib } = settings
  const shared = own_user ? `${user.name} (${user.uid})` : 'any but root and those of other teams'
  const { job_ttl } = settings
  return [
    ['user', settings.member_users ? "each member's own account" : shared],
    ['other users', namesText(users)],
    ['new privileges', new_privileges ? 'allowed' : 'denied'],
    ['capabilities', namesText(settings.capabilities)],
    ['seccomp', settings.seccomp === false ? 'as each task chooses' : "the agent's filter"],
    ['memory limit', memory_limit ? 'what each task asks for' : 'none'],
    ['shell memory', settings.shell_mem ? `${settings.shell_mem} MB` : 'the default'],
    ['processes', processes === 0 ? 'no limit' : `${processes} for each task`],
    ['stored files', files_mib === undefined ? 'an equal part' : `${files_mib} MiB`],
    ['one-off jobs', job_ttl ? `expire ${durationText(job_ttl * 1000)} after their end` : 'stay'],
    ['host names', namesText(settings.hosts)],
  ]
}

const listing: Listing<TeamRow> = {
  empty: 'There are no teams. To add one: meseta team add NAME --limit cpus:8,mem:16GB',
  name: ({ name }) => name,
  columns: [
    { title: 'TEAM', value: ({ name }) => name },
    { title: 'MEMBERS', value: ({ members }) => members.join(',') || '-' },
    { title: 'WEIGHT', value: ({ weight }) => String(weight), right: true },
    { title: 'GUARANTEED', value: ({ quota }) => scalarsText(quota?.guarantees) },
    { title: 'LIMITED TO', value: ({ quota }) => scalarsText(quota?.limits) },
    { title: 'CONSUMED', value: ({ quota }) => scalarsText(quota?.consumed) },
    {
      title: 'USER',
      value: ({ settings }) =>
        settings?.member_users ? 'each member' : settings?.own_user ? settings.user.name : '-',
      wide: true,
    },
  ],
}
