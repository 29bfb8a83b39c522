import {
  CreateVolumes,
  DestroyVolumes,
  GrowVolume,
  ShrinkVolume,
} from '../../../protocol/operator/index.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { usage } from '../../base/command-error.ts'
import { findAgent, idOf, reservingAgents } from '../../cluster/agents.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { resolveAllToEnd, resolveId, resolveToEnd } from '../../cluster/ids.ts'
import { principalFor } from '../../cluster/login.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import {
  kindOf,
  leftoverOf,
  reservationsOf,
  spaceFor,
  type VolumeEntry,
  volumesOf,
} from '../../cluster/reserved.ts'
import { roleFilter } from '../../cluster/roles.ts'
import { parseAmount, stripVolume } from '../../resources/index.ts'
import { isStaticServiceVolume, serviceReservation } from '../../resources/service-storage.ts'
import * as option from '../../settings/option.ts'
import { confirmed, yesSetting } from '../../settings/shared-settings.ts'
import { ownerOfVolume } from '../../submit/unused-volumes.ts'
import { amountsText, sizeText } from '../../terminal/amounts.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { noun } from '../options/command.ts'

const ls = viewCommand({
  name: 'ls',
  summary: 'List the persistent volumes.',
  examples: [
    ['meseta volume ls', 'all volumes'],
    ['meseta volume ls --role eng -o json', 'only of one role, as JSON'],
  ],
  own: { role: option.text('only volumes of this role') },
  async render({ client, options, terminal }) {
    const isMeant = await roleFilter(client, options.role, terminal)
    const shown = volumesOf(await reservingAgents(client)).filter(({ role }) => isMeant(role))
    return renderListing(listing, shown, options.output, terminal)
  },
})

const create = clusterCommand({
  name: 'create',
  operands: '<id> <megabytes>',
  summary: 'Create a persistent volume from reserved disk space.',
  about:
    "Tasks of the role can mount the volume at --path in their sandbox. Its data outlives the tasks. The id must be unique among the role's volumes on the agent.",
  examples: [
    ['meseta volume create db 1024 --agent host7 --role eng', 'mounted at ./volume'],
    ['meseta volume create db 1024 --agent 3f --role eng --path data', 'as ./data'],
    ['meseta volume create db 1024 --agent 3f --role eng --disk /ssd', 'on a separate disk'],
  ],
  own: {
    agent: option.text('agent for the volume: host name or id'),
    role: option.text('role whose reservation provides the space'),
    path: option.text('mount point, relative to the sandbox', 'string', { default: 'volume' }),
    disk: option.text("root of a PATH or MOUNT disk; default: the agent's own disk", 'ROOT'),
    shared: option.flag('allow several tasks to use it at the same time'),
    principal: option.text('principal to record as the creator; default for a member: her login'),
  },
  async run({ client, options, operands, terminal }) {
    const [id = '', amount = ''] = operands
    const { agent: agentGiven, role, path, disk } = options
    const principal = principalFor(options)
    if (role === '') throw usage('--role is missing: the role whose reservation provides the space')
    if (agentGiven === '') throw usage('--agent is missing: the host name or id of the agent')
    const agent = await findAgent(client, agentGiven)
    const root = disk === '' ? undefined : disk
    const space = spaceFor(agent, role, megabytes(amount), root)
    const volume: Resource = {
      ...space,
      disk: {
        ...space.disk,
        persistence: { id, ...(principal !== '' && { principal }) },
        volume: { mode: 'RW', container_path: path },
      },
      ...(options.shared && { shared: {} }),
    }
    await client.master(CreateVolumes, {
      create_volumes: { agent_id: { value: idOf(agent) }, volumes: [volume] },
    })
    terminal.out(`created volume ${id} on ${agent.agent_info.hostname}\n`)
  },
})

const grow = clusterCommand({
  name: 'grow',
  operands: '<id> <megabytes>',
  summary: 'Add reserved disk space to an unused volume.',
  about:
    'For the storage of a service, apply its document with a larger size, and run "meseta service move".',
  examples: [['meseta volume grow db 256', 'by 256 MB']],
  async run({ client, operands, terminal }) {
    const [given = '', amount = ''] = operands
    const { agent, id, resource } = await findVolume(client, given)
    const addition = { ...stripVolume(resource), scalar: { value: megabytes(amount) } }
    await client.master(GrowVolume, {
      grow_volume: { agent_id: { value: idOf(agent) }, volume: resource, addition },
    })
    terminal.out(`${id} has ${sizeText(size(resource) + megabytes(amount))}\n`)
  },
})

const shrink = clusterCommand({
  name: 'shrink',
  operands: '<id> <megabytes>',
  summary: 'Remove disk space from an unused volume.',
  examples: [['meseta volume shrink db 256', 'by 256 MB']],
  async run({ client, operands, terminal }) {
    const [given = '', amount = ''] = operands
    const unasked = { yes: true, terminal }
    const { entry } = await resolveToEnd('volume', given, await volumeCandidates(client), unasked)
    const { agent, id, resource } = entry
    const subtract = { value: megabytes(amount) }
    await client.master(ShrinkVolume, {
      shrink_volume: { agent_id: { value: idOf(agent) }, volume: resource, subtract },
    })
    terminal.out(`${id} has ${sizeText(size(resource) - subtract.value)}\n`)
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<id...>',
  summary: 'Destroy unused volumes and their data.',
  about:
    'The data cannot be recovered. The disk space stays reserved for the role. On a terminal, it asks before it acts on a prefix of an id, unless you give --yes. A volume with the present data of a stopped or removed service, or of named storage, always needs --yes.',
  examples: [
    ['meseta volume rm db', 'by its id'],
    ['meseta volume rm host7/eng/db', 'if several volumes have the same id'],
  ],
  shared: yesSetting,
  async run({ client, options, operands, terminal }) {
    const candidates = await volumeCandidates(client)
    const caution = { yes: options.yes, terminal }
    const meant = await resolveAllToEnd('volume', operands, candidates, caution)
    for (const { entry } of options.yes ? [] : meant) {
      const owner = await ownerOf(client, entry)
      if (owner !== undefined) confirmed(options, `${entry.id} holds the data of ${owner}`)
    }
    for (const { entry } of meant) {
      const { agent, id, resource } = entry
      await client.master(DestroyVolumes, {
        destroy_volumes: { agent_id: { value: idOf(agent) }, volumes: [resource] },
      })
      terminal.out(`destroyed volume ${id}\n`)
      const note = await leftoverNote(client, entry)
      if (note !== undefined) terminal.note(note)
    }
  },
})

/** Undefined if a framework or a person has made the volume, or its service has gone on with another. */
async function ownerOf(client: ClusterClient, { id, resource, used }: VolumeEntry) {
  // The master refuses a volume that a task uses.
  if (used || !(serviceReservation(resource) || isStaticServiceVolume(resource))) return undefined
  return ownerOfVolume(client, id).catch(
    (error) => ignoreRefusal(error) ?? 'a service that may still need it',
  )
}

/** An instance has also reserved its CPUs and memory, which nobody expects to stay with the disk space. */
async function leftoverNote(
  client: ClusterClient,
  entry: VolumeEntry,
): Promise<string | undefined> {
  const { agent, role, resource } = entry
  if (serviceReservation(resource) === undefined) return undefined
  const all = reservationsOf((await reservingAgents(client).catch(ignoreRefusal)) ?? [])
  const left = leftoverOf(all, entry)
  if (left === undefined) return undefined
  const fact = `${amountsText(left.reservation.resources)} stays reserved, and counts in the quota of ${role}.`
  const command = `meseta reservation rm ${agent.agent_info.hostname}/${role}`
  return left.isAlone
    ? `${fact} To free it: ${command}`
    : `${fact} The role has other reservations there, which "${command}" would remove.`
}

export const volumeCommand = noun('volume', 'Manage persistent volumes.', [
  ls,
  create,
  grow,
  shrink,
  rm,
])

/** Finds a volume by unique prefix of its id, or as HOST/ROLE/ID. */
async function findVolume(client: ClusterClient, given: string): Promise<VolumeEntry> {
  return resolveId('volume', given, await volumeCandidates(client)).entry
}

async function volumeCandidates(client: ClusterClient) {
  return volumesOf(await reservingAgents(client)).map((entry) => {
    const label = `${entry.agent.agent_info.hostname}/${entry.role}/${entry.id}`
    // Only the generated part of an id may be cut short: removing `db` twice must not destroy `db-old`.
    const chosen = entry.id.replace(/(?<=-\d+-)[0-9a-f]{8}-.*|[0-9a-f]{8}-[0-9a-f]{4}-.*/, '')
    return { id: entry.id, names: [label], label, chosen, entry }
  })
}

function megabytes(text: string): number {
  const amount = parseAmount('disk', text)
  if (!amount.ok) throw usage(`megabytes: '${text}' ${amount.error}`)
  if (amount.value === 0) throw usage(`megabytes: '${text}' must be above 0`)
  return amount.value
}

function size({ scalar }: Resource): number {
  return scalar?.value ?? 0
}

const listing: Listing<VolumeEntry> = {
  empty:
    'There are no volumes. To create one: meseta volume create ID MEGABYTES --agent AGENT --role ROLE',
  name: ({ id }) => id,
  document: ({ agent, role, id, resource, used }) => ({
    id,
    agent_id: agent.agent_info.id,
    hostname: agent.agent_info.hostname,
    role,
    used,
    resource,
  }),
  columns: [
    { title: 'ID', value: ({ id }) => id },
    { title: 'ROLE', value: ({ role }) => role },
    { title: 'HOST', value: ({ agent }) => agent.agent_info.hostname },
    { title: 'MB', value: ({ resource }) => String(size(resource)), right: true },
    { title: 'PATH', value: ({ resource }) => resource.disk?.volume?.container_path ?? '' },
    { title: 'USED', value: ({ used }) => (used ? 'yes' : 'no') },
    { title: 'DISK', value: kindOf, wide: true },
    { title: 'AGENT', value: ({ agent }) => idOf(agent), wide: true },
  ],
}
