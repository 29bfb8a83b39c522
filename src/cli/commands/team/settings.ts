/** The options of `meseta team add` and `meseta team set`. Those that are not given change nothing. */
import Type from 'typebox'
import type { Team } from '../../../../protocol/access/teams.ts'
import { UpdateWeights } from '../../../../protocol/operator/index.ts'
import { usage } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { allCapabilities, imageCapabilities } from '../../../containers/images/index.ts'
import { parseAmount } from '../../../resources/amount.ts'
import * as option from '../../../settings/option.ts'
import type { Values } from '../../../settings/settings.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { parseAge } from '../../options/ages.ts'
import { changeQuota, quotaText } from '../../options/quota.ts'
import { changedList } from './lists.ts'

const text = (description: string, placeholder: string) =>
  Type.Optional(Type.String({ description, placeholder }))
const toggle = (description: string) => Type.Optional(Type.Boolean({ description }))

export const teamOptions = {
  limit: text(
    'the most that the team may take, as in cpus:8,mem:16GB; cpus:none lifts one limit, and "none" all',
    'RESOURCES',
  ),
  guarantee: text('resources that are kept free for the team; "none" ends that', 'RESOURCES'),
  weight: Type.Optional(
    Type.Number({
      description: 'its share of what is contended, relative to other roles (at first 1)',
      exclusiveMinimum: 0,
      placeholder: 'NUMBER',
    }),
  ),
  force: option.flag('set a quota that the agents cannot meet, or that is below the current use'),
  own_user: toggle("run its tasks as the team's own user (at first on)"),
  member_users: toggle(
    "run each member's tasks as the account with her name, which the agents must have (at first off)",
  ),
  users: text('other users that members may name, as in postgres,root; or "none"', 'NAMES'),
  new_privileges: toggle('let its tasks gain privileges through setuid programs (at first off)'),
  capabilities: text('Linux capabilities that its tasks may ask for; or "all" or "none"', 'NAMES'),
  root_images: option.flag(
    "let images start as root, as those of nginx and s6 do: adds root to --users, and Docker's capabilities to --capabilities",
  ),
  seccomp: toggle(
    'filter the system calls of its tasks with an image; if off, they get no filter by default and may choose any (at first on)',
  ),
  memory_limit: toggle('hold each task to the memory that it asks for (at first on)'),
  shell_mem: text(
    'default memory of a shell from "meseta run -it", as in 2GB; or "none" (at first up to 512MB)',
    'SIZE',
  ),
  processes: text('processes and threads of each task, or "none" (at first 4096)', 'COUNT'),
  files: text('its part of the stored files, as in 200MB (at first an equal part)', 'SIZE'),
  job_ttl: text(
    'remove one-off jobs this long after their end, as in 7d; or "none" (at first none)',
    'DURATION',
  ),
  hosts: text('host names that only this team may route, as in *.shop.example; or "none"', 'NAMES'),
}
type Options = Values<typeof teamOptions>

const isNone = (given: string) => given.trim().toLowerCase() === 'none'

/** @throws CommandError USAGE */
export function settingsOf(options: Options, present?: Team): Partial<Team> {
  const { own_user, users, new_privileges, capabilities, memory_limit, processes, files, hosts } =
    options
  const capability = (name: string): readonly string[] =>
    /^all$/i.test(name) ? allCapabilities : [name.toUpperCase().replace(/^CAP_/, '')]
  const host = (name: string) => [name.toLowerCase().replace(/\.$/, '')]
  return {
    ...(own_user !== undefined && { own_user }),
    ...(options.member_users !== undefined && { member_users: options.member_users }),
    ...(options.job_ttl !== undefined && { job_ttl: secondsOf(options.job_ttl) }),
    ...(users !== undefined && { users: changedList(present?.users ?? [], users, '--users') }),
    ...(new_privileges !== undefined && { new_privileges }),
    ...(capabilities !== undefined && {
      capabilities: changedList(
        present?.capabilities ?? [],
        capabilities,
        '--capabilities',
        capability,
      ),
    }),
    ...(options.seccomp !== undefined && { seccomp: options.seccomp }),
    ...(memory_limit !== undefined && { memory_limit }),
    ...(options.shell_mem !== undefined && {
      shell_mem: isNone(options.shell_mem) ? 0 : mebibytesOf(options.shell_mem, '--shell-mem'),
    }),
    ...(processes !== undefined && { processes: processesOf(processes) }),
    ...(files !== undefined && { files_mib: mebibytesOf(files, '--files') }),
    ...(hosts !== undefined && {
      hosts: changedList(present?.hosts ?? [], hosts, '--hosts', host),
    }),
  }
}

/** The settings with what `--root-images` adds to the lists that the team has or gets. */
export function withRootImages(settings: Partial<Team>, present: Team | undefined): Partial<Team> {
  const { users = [], capabilities = [] } = { ...present, ...settings }
  return {
    ...settings,
    users: [...new Set([...users, 'root'])],
    capabilities: [...new Set([...capabilities, ...imageCapabilities])],
  }
}

/** What an admin should know after a change to these settings. */
export function seccompNote({ seccomp }: Partial<Team>): string | undefined {
  return seccomp === false
    ? "The team's new tasks with an image get no filter for their system calls by default, except those of Compose, and may choose any filter or none."
    : undefined
}

function processesOf(given: string): number {
  if (isNone(given)) return 0
  if (/^[1-9]\d{0,6}$/.test(given.trim())) return Number(given)
  throw usage(
    `--processes: must be a whole number above 0, or "none", not ${JSON.stringify(given)}`,
  )
}

function secondsOf(given: string): number {
  if (isNone(given)) return 0
  const seconds = Math.ceil(parseAge(given, '--job-ttl') / 1000)
  if (seconds > 0) return seconds
  throw usage('--job-ttl: must be above 0, or "none"')
}

function mebibytesOf(given: string, flag: string): number {
  const amount = parseAmount('disk', given)
  if (amount.ok) return Math.ceil(amount.value)
  throw usage(`${flag}: ${JSON.stringify(given)} ${amount.error}`)
}

/**
 * Sets the quota and the weight of the team's role, as far as the options name them.
 * @throws CommandError USAGE, NOT_AVAILABLE
 */
export async function setShare(
  client: ClusterClient,
  role: string,
  { limit, guarantee, weight, force }: Options,
  terminal: Terminal,
): Promise<void> {
  if (limit !== undefined || guarantee !== undefined) {
    const quota = await changeQuota(client, role, { limit, guarantee, force }, terminal)
    terminal.note(`${quotaText(quota)}.`)
  }
  if (weight !== undefined)
    await client.master(UpdateWeights, { update_weights: { weight_infos: [{ role, weight }] } })
}
