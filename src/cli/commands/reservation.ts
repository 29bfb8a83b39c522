import { ReserveResources, UnreserveResources } from '../../../protocol/operator/index.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import { findAgent, idOf, reservingAgents } from '../../cluster/agents.ts'
import { notFound, resolveToEnd } from '../../cluster/ids.ts'
import { principalFor } from '../../cluster/login.ts'
import {
  madeByHand,
  meantForRemoval,
  partOf,
  type Reservation,
  reservationsOf,
  withReservation,
} from '../../cluster/reserved.ts'
import { roleFilter } from '../../cluster/roles.ts'
import { contains, formatFault, merge, parseResources } from '../../resources/index.ts'
import * as option from '../../settings/option.ts'
import { yesSetting } from '../../settings/shared-settings.ts'
import { amountsText } from '../../terminal/amounts.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { noun } from '../options/command.ts'

const ls = viewCommand({
  name: 'ls',
  summary: 'List the reservations.',
  examples: [
    ['meseta reservation ls', 'all reservations'],
    ['meseta reservation ls --role eng', 'only of one role'],
    ['meseta reservation ls -o name', 'as AGENT/ROLE, for "reservation rm"'],
  ],
  own: { role: option.text('only reservations of this role') },
  async render({ client, options, terminal }) {
    const isMeant = await roleFilter(client, options.role, terminal)
    const shown = reservationsOf(await reservingAgents(client)).filter(({ role }) => isMeant(role))
    return renderListing(listing, shown, options.output, terminal)
  },
})

const create = clusterCommand({
  name: 'create',
  operands: '<agent> <resources>',
  summary: 'Reserve resources of an agent for a role.',
  about:
    'Offers with these resources are rescinded. Resources in use cannot be reserved. With --on, a subrole such as eng/web gets resources that are reserved for its parent eng.',
  examples: [
    ["meseta reservation create host7 'cpus:2;mem:512' --role eng", 'by host name'],
    ["meseta reservation create 3f 'disk:4096' --role eng", 'disk for volumes'],
    [
      "meseta reservation create 3f 'cpus:1' --role eng/web --on eng",
      'from the reservation of eng',
    ],
  ],
  own: {
    role: option.text('role to reserve them for'),
    on: option.text('take them from the reservation of this role', 'ROLE'),
    principal: option.text(
      'principal to record as the owner of the reservation; default for a member: her login',
    ),
  },
  async run({ client, options, operands, terminal }) {
    const [agentGiven = '', text = ''] = operands
    const { role, on } = options
    const principal = principalFor(options)
    if (role === '') throw usage('--role is missing, as in --role eng')
    const agent = await findAgent(client, agentGiven)
    const wanted = parse(text)
    const below = on === '' ? [] : reservationWith(wanted, agent, on).stack
    const top = { type: 'DYNAMIC' as const, role, ...(principal !== '' && { principal }) }
    const resources = withReservation(wanted, below, top)
    await client.master(ReserveResources, {
      reserve_resources: { agent_id: { value: idOf(agent) }, resources },
    })
    const { hostname } = agent.agent_info
    terminal.out(`${amountsText(resources)} of ${hostname} is reserved for role ${role}\n`)
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<reservation> [resources]',
  summary: 'Remove reservations.',
  about:
    'Name a reservation as AGENT/ROLE, with the host name or id of the agent. Without resources the whole reservation is removed, except volumes, which "meseta volume rm" destroys. What is reserved for the storage of services stays, unless the role has nothing else there. On a terminal, it asks before it acts on a prefix of the name, unless you give --yes.',
  examples: [
    ['meseta reservation rm host7/eng', 'the whole reservation of eng on host7'],
    ["meseta reservation rm host7/eng 'cpus:1'", 'only a part of it'],
  ],
  shared: yesSetting,
  async run({ client, options, operands, terminal }) {
    const [given = '', text = ''] = operands
    const candidates = dynamicOnes(reservationsOf(await reservingAgents(client)))
    if (!candidates.some(({ id, label }) => id.startsWith(given) || label === given)) {
      // The usual advice is a prefix, but only the end of this name may be left out.
      const { message } = notFound('reservation', given, [])
      throw new CommandError(
        'NOT_FOUND',
        message,
        'Name it as AGENT/ROLE, with the whole host name or id of the agent. "meseta reservation ls" lists them.',
      )
    }
    const { reservation, all } = await resolveToEnd('reservation', given, candidates, {
      yes: options.yes,
      terminal,
    })
    const resources = partOf(meantForRemoval(all), text === '' ? [] : parse(text))
    await client.master(UnreserveResources, {
      unreserve_resources: { agent_id: { value: idOf(reservation.agent) }, resources },
    })
    const { hostname } = reservation.agent.agent_info
    const { role } = reservation
    terminal.out(
      `${amountsText(resources)} of ${hostname} is no longer reserved for role ${role}\n`,
    )
  },
})

export const reservationCommand = noun(
  'reservation',
  'Manage reservations of resources for roles.',
  [ls, create, rm],
)

function parse(text: string): Resource[] {
  const parsed = parseResources(text)
  if (!parsed.ok) throw usage(`resources: ${formatFault(parsed.error)}`)
  if (parsed.value.length === 0) throw usage('resources are missing, as in cpus:2;mem:512')
  return parsed.value
}

/** Static reservations belong to the agent's configuration. Only dynamic ones can be removed. */
function dynamicOnes(all: readonly Reservation[]) {
  const dynamic = all.filter(({ stack }) => stack.at(-1)?.type === 'DYNAMIC')
  return [...Map.groupBy(dynamic, nameOf)].map(([id, all]) => {
    const [reservation] = all as [Reservation]
    const name = `${reservation.agent.agent_info.hostname}/${reservation.role}`
    return { id, names: [name], label: name, reservation, all }
  })
}

/** If no reservation of the role has the resources, any will do: the master says what is missing. */
function reservationWith(wanted: readonly Resource[], agent: AgentState, role: string) {
  const all = madeByHand(reservationsOf([agent]).filter((each) => each.role === role))
  const hasThem = ({ resources, stack }: Reservation) =>
    contains(resources, merge(wanted.map((each) => ({ ...each, reservations: [...stack] }))))
  const found = all.find(hasThem) ?? all[0]
  if (found === undefined) throw notFound('reservation', role, [])
  return found
}

function nameOf({ agent, role }: Reservation): string {
  return `${idOf(agent)}/${role}`
}

const listing: Listing<Reservation> = {
  empty:
    'There are no reservations. To create one: meseta reservation create AGENT RESOURCES --role ROLE',
  name: nameOf,
  document: ({ agent, role, resources }) => ({
    agent_id: agent.agent_info.id,
    hostname: agent.agent_info.hostname,
    role,
    resources,
  }),
  columns: [
    { title: 'HOST', value: ({ agent }) => agent.agent_info.hostname },
    { title: 'ROLE', value: ({ role }) => role },
    { title: 'TYPE', value: ({ stack }) => stack.at(-1)?.type?.toLowerCase() ?? '' },
    { title: 'RESOURCES', value: ({ resources }) => amountsText(resources) },
    { title: 'AGENT', value: ({ agent }) => idOf(agent) },
    { title: 'PRINCIPAL', value: ({ stack }) => stack.at(-1)?.principal ?? '-', wide: true },
    {
      title: 'ON',
      value: ({ stack }) =>
        stack
          .slice(0, -1)
          .map(({ role }) => role)
          .join(' < ') || '-',
      wide: true,
    },
  ],
}
