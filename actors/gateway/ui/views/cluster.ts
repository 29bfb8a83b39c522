/** Offers, roles and maintenance, which are requested from the master while somebody looks. */

import {
  GetMaintenanceSchedule,
  GetMaintenanceStatus,
  GetOffers,
  GetRoles,
} from '../../../../protocol/operator/index.ts'
import type { Role } from '../../../../protocol/v1/index.ts'
import type { ValueScalar } from '../../../../protocol/v1/resources.ts'
import { defined } from '../../../../src/base/defined.ts'
import type {
  MaintenanceView,
  OffersView,
  RoleRow,
  RolesView,
  Series,
} from '../../../../src/ui/view-models/index.ts'
import { allows } from '../../access/viewers.ts'
import { byText, facetOf, increment, partOf, textFilter } from '../pagination.ts'
import { mayInterfere, seesMetrics } from '../permissions.ts'
import { clusterSums, frameworkName, rounded, sumsOf } from '../rows.ts'
import { downsample } from './overview.ts'
import { shareChart } from './shares.ts'
import type { Page } from './sources.ts'
import { takenOffers } from './taken-offers.ts'

const offerRates = {
  Made: 'master/offers_made',
  Accepted: 'master/calls/accept',
  Declined: 'master/offers_declined',
  Rescinded: 'master/offers_rescinded',
  Taken: 'master/offers_taken',
}

export async function offersView(page: Page): Promise<OffersView> {
  const { query, contents, context, history } = page
  const { get_offers } = await context.reads.read(GetOffers)
  const matches = textFilter(page)
  const framework = query.get('framework') ?? ''
  const frameworks = new Map<string, number>()
  const offers = get_offers.offers.filter(({ framework_id: { value }, hostname }) => {
    if (!matches(hostname, frameworkName(value, contents))) return false
    increment(frameworks, value)
    return framework === '' || framework === value
  })
  const part = partOf(page, get_offers.offers.length, offers.length)
  const series = ([name, metric]: readonly [string, string]): Series => ({
    name,
    unit: 'a second',
    from: history.from ?? 0,
    to: history.to ?? 0,
    values: downsample(history.rates(metric)).map(rounded),
  })
  return {
    page: 'offers',
    ...part,
    facets: [facetOf('framework', 'Framework', frameworks, (id) => frameworkName(id, contents))],
    series: seesMetrics(context) ? Object.entries(offerRates).map(series) : [],
    taken: takenOffers(
      [...contents.frameworks].flatMap(([id, each]) =>
        framework === '' || framework === id ? each : [],
      ),
    ),
    rows: offers.slice(part.from, part.from + part.size).map((offer) => {
      const { cpus, mem, disk } = sumsOf(offer.resources)
      const info = contents.frameworks.get(offer.framework_id.value)?.framework_info
      return {
        ...(!mayInterfere(context, info) && { locked: true }),
        id: offer.id.value,
        framework: offer.framework_id.value,
        frameworkName: frameworkName(offer.framework_id.value, contents),
        role: offer.allocation_info?.role ?? info?.role ?? '*',
        agent: offer.agent_id.value,
        host: offer.hostname,
        cpus: rounded(cpus),
        mem: rounded(mem),
        disk: rounded(disk),
      }
    }),
  }
}

type Scalars = Readonly<Record<string, ValueScalar>> | undefined

export async function rolesView(page: Page): Promise<RolesView> {
  const { contents, context, history, now } = page
  const { get_roles } = await context.reads.read(GetRoles)
  const { total } = clusterSums(contents)
  const rowOf = (role: Role): RoleRow => {
    const { name, weight, frameworks = [], quota } = role
    const value = (scalars: Scalars, of: string) => scalars?.[of]?.value
    const values = (scalars: Scalars = {}) =>
      Object.fromEntries(Object.entries(scalars).map(([of, each]) => [of, each.value]))
    const mayChange =
      allows(context, 'update_quotas', name) || allows(context, 'update_weights', name)
    return {
      ...(!mayChange && { locked: true }),
      name,
      depth: name.split('/').length - 1,
      weight,
      frameworks: frameworks.length,
      amounts: (['cpus', 'mem', 'disk', 'gpus'] as const)
        .filter((of) => total[of] > 0)
        .map((of) => ({
          name: of,
          total: rounded(total[of]),
          allocated: value(role.allocated, of) ?? 0,
          offered: value(role.offered, of) ?? 0,
          ...defined({
            guarantee: value(quota?.guarantees, of),
            limit: value(quota?.limits, of),
          }),
        })),
      quota: { guarantees: values(quota?.guarantees), limits: values(quota?.limits) },
    }
  }
  const mayAdd = allows(context, 'update_quotas', '*')
  return {
    page: 'roles',
    rows: (get_roles.roles ?? []).map(rowOf).sort((left, right) => byText(left.name, right.name)),
    ...(mayAdd && { unused: rowOf({ name: '', weight: 1 }) }),
    shares: shareChart(page, history, now()),
  }
}

export async function maintenanceView({ contents, context }: Page): Promise<MaintenanceView> {
  const [{ get_maintenance_schedule }, { get_maintenance_status }] = await Promise.all([
    context.reads.read(GetMaintenanceSchedule),
    context.reads.read(GetMaintenanceStatus),
  ])
  const { draining_machines = [], down_machines = [] } = get_maintenance_status.status
  const down = new Set(down_machines.map(({ hostname = '' }) => hostname))
  const windows = (get_maintenance_schedule.schedule.windows ?? []).map((window) => {
    const hosts = window.machine_ids.map(({ hostname = '' }) => hostname)
    const begin = window.unavailability.start.nanoseconds / 1e6
    const duration = window.unavailability.duration?.nanoseconds
    const answers = new Map<string, string>()
    for (const { id, statuses = [] } of draining_machines) {
      if (!hosts.includes(id.hostname ?? '')) continue
      for (const { framework_id, status } of statuses) {
        // One refusal counts for the whole window.
        if (answers.get(framework_id.value) !== 'DECLINE') answers.set(framework_id.value, status)
      }
    }
    return {
      hosts,
      begin,
      down: hosts.filter((host) => down.has(host)),
      answers: [...answers].map(([id, answer]) => ({
        framework: frameworkName(id, contents),
        answer,
      })),
      ...defined({ end: duration === undefined ? undefined : begin + duration / 1e6 }),
    }
  })
  const hosts = new Set(contents.agents.values().map(({ agent_info }) => agent_info.hostname))
  return {
    page: 'maintenance',
    hosts: [...hosts].sort(byText),
    windows: windows.sort((left, right) => left.begin - right.begin),
  }
}
