/** Offers, roles and maintenance, which are requested from the master while somebody looks. */

import {
  GetMaintenanceSchedule,
  GetMaintenanceStatus,
  GetOffers,
  GetRoles,
} from '../../../../protocol/operator/index.ts'
import type { ValueScalar } from '../../../../protocol/v1/resources.ts'
import type {
  MaintenanceView,
  OffersView,
  RoleRow,
  RolesView,
  Series,
} from '../../../../src/ui/view-models.ts'
import type { Contents } from '../../mirror/index.ts'
import type { PageLocation } from '../location.ts'
import { byText, countedValues, increment, offsetOf, pageSize, textFilter } from '../pagination.ts'
import { allows, mayInterfere, seesMetrics } from '../permissions.ts'
import { clusterSums, frameworkName, rounded, sumsOf, withoutUndefined } from '../rows.ts'
import { downsample } from './overview.ts'
import { shareChart } from './shares.ts'
import type { ViewSources } from './sources.ts'

export async function offersView(
  location: PageLocation,
  contents: Contents,
  { context, history }: ViewSources,
): Promise<OffersView> {
  const { get_offers } = await context.reads.read(GetOffers)
  const matches = textFilter(location)
  const framework = location.query.get('framework') ?? ''
  const frameworks = new Map<string, number>()
  const offers = get_offers.offers.filter(({ framework_id: { value }, hostname }) => {
    if (matches !== undefined && !matches(hostname, frameworkName(value, contents))) return false
    increment(frameworks, value)
    return framework === '' || framework === value
  })
  const from = Math.min(offsetOf(location), Math.max(0, offers.length - 1))
  const series = ([name, metric]: readonly [string, string]): Series => ({
    name,
    unit: 'a second',
    from: history.from ?? 0,
    to: history.to ?? 0,
    values: downsample(history.rates(metric)).map(rounded),
  })
  return {
    page: 'offers',
    total: get_offers.offers.length,
    matching: offers.length,
    from,
    size: pageSize,
    facets: [
      {
        field: 'framework',
        title: 'Framework',
        values: countedValues(frameworks, (id) => frameworkName(id, contents)),
      },
    ],
    series: (
      [
        ['Made', 'master/offers_made'],
        ['Accepted', 'master/calls/accept'],
        ['Declined', 'master/offers_declined'],
        ['Rescinded', 'master/offers_rescinded'],
      ] as const
    )
      .filter(() => seesMetrics(context))
      .map(series),
    rows: offers.slice(from, from + pageSize).map((offer) => {
      const { cpus, mem, disk } = sumsOf(offer.resources)
      const info = contents.frameworks.get(offer.framework_id.value)?.framework_info
      return {
        ...(!mayInterfere(context, info) && { locked: true }),
        id: offer.id.value,
        framework: offer.framework_id.value,
        frameworkName: frameworkName(offer.framework_id.value, contents),
        role: offer.allocation_info?.role ?? offer.resources?.[0]?.allocation_info?.role ?? '*',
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

export async function rolesView(
  location: PageLocation,
  contents: Contents,
  { context, history, now }: ViewSources,
): Promise<RolesView> {
  const { get_roles } = await context.reads.read(GetRoles)
  const { total } = clusterSums(contents)
  const rows = (get_roles.roles ?? []).map((role): RoleRow => {
    const { name, weight, frameworks = [], quota } = role
    const value = (scalars: Scalars, of: string) => scalars?.[of] && rounded(scalars[of].value)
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
          ...withoutUndefined({
            guarantee: value(quota?.guarantees, of),
            limit: value(quota?.limits, of),
          }),
        })),
      quota: { guarantees: values(quota?.guarantees), limits: values(quota?.limits) },
    }
  })
  return {
    page: 'roles',
    rows: rows.sort((left, right) => byText(left.name, right.name)),
    shares: shareChart(location, history, now()),
  }
}

export async function maintenanceView(
  _: PageLocation,
  contents: Contents,
  { context }: ViewSources,
): Promise<MaintenanceView> {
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
      ...withoutUndefined({ end: duration === undefined ? undefined : begin + duration / 1e6 }),
    }
  })
  return {
    page: 'maintenance',
    windows: windows.sort((left, right) => left.begin - right.begin),
  }
}
