/** The list of frameworks, and one framework. */

import { summaryOf } from '../../../../protocol/scheduler/dropped-calls.ts'
import type { AttributeConstraint } from '../../../../protocol/v1/framework.ts'
import type { FrameworkState } from '../../../../protocol/v1/state.ts'
import { defined } from '../../../../src/base/defined.ts'
import type {
  FrameworksView,
  FrameworkView,
  MissingView,
} from '../../../../src/ui/view-models/index.ts'
import { allows } from '../../access/viewers.ts'
import { byText, paginate, textFilter } from '../pagination.ts'
import { mayInterfere } from '../permissions.ts'
import { amountsOf, clusterSums, frameworkRow, frameworkSums, sumsOf } from '../rows.ts'
import { recentRefusal } from './refusals.ts'
import type { Page } from './sources.ts'
import { takenOffers } from './taken-offers.ts'
import { latestTasks } from './tasks.ts'

const endedMax = 50
const tasksShown = 50

export function frameworksView(page: Page): FrameworksView {
  const { contents, query, now } = page
  const matches = textFilter(page)
  const whole = clusterSums(contents).total
  const listed = (frameworks: Iterable<FrameworkState>, ended: boolean) =>
    [...frameworks]
      .filter((framework) => !query.has('refused') || recentRefusal(framework, now()))
      .map((framework) => frameworkRow(framework, contents, whole, ended))
      .filter(({ name, id }) => matches(name, id))
  const ended = listed(contents.completedFrameworks.values(), true)
  const active = listed(contents.frameworks.values(), false).sort(
    (left, right) => right.share - left.share || byText(left.name, right.name),
  )
  return {
    page: 'frameworks',
    ...paginate(page, contents.frameworks.size, active, (row) => row),
    ended: ended.sort((left, right) => (right.ended ?? 0) - (left.ended ?? 0)).slice(0, endedMax),
    endedTotal: ended.length,
  }
}

/** `/frameworks/ID`, or `/frameworks/NAME`. */
export function frameworkView(page: Page): FrameworkView | MissingView {
  const { path, contents, context } = page
  const wanted = path[1] ?? ''
  const named = (list: ReadonlyMap<string, FrameworkState>) =>
    list.get(wanted) ?? [...list.values()].find((each) => each.framework_info.name === wanted)
  const active = named(contents.frameworks)
  const framework = active ?? named(contents.completedFrameworks)
  if (framework === undefined) {
    return {
      page: 'missing',
      title: 'There is no such framework',
      text: `The master has no registered or ended framework ${wanted}.`,
    }
  }
  const { framework_info: info, offered_resources, offer_constraints, lending } = framework
  const { total } = clusterSums(contents)
  const row = frameworkRow(framework, contents, total, active === undefined)
  return {
    page: 'framework',
    ...row,
    ...(!mayInterfere(context, info) && { locked: true }),
    ...(!row.roles.every((role) => allows(context, 'use_role', role)) && { foreign: true }),
    user: info.user,
    failoverSeconds: info.failover_timeout ?? 0,
    labels: (info.labels?.labels ?? []).map(({ key, value = '' }) => ({ name: key, value })),
    constraints: Object.entries(offer_constraints?.role_constraints ?? {}).flatMap(
      ([role, { groups = [] }]) =>
        groups.map(({ attribute_constraints = [] }) => {
          const all = attribute_constraints.map(constraintText).join(' and ')
          return row.roles.length > 1 ? `${role}: ${all}` : all
        }),
    ),
    amounts: amountsOf(total, frameworkSums(framework), sumsOf(offered_resources)),
    latest: latestTasks(page, ({ framework: id }) => id === row.id, tasksShown),
    offersLent: lending?.offers_lent ?? 0,
    offersTaken: lending?.offers_taken ?? 0,
    taken: takenOffers([framework]),
    callsDropped: framework.dropped_calls?.count ?? 0,
    dropped: (framework.dropped_calls?.latest ?? [])
      .map((each) => ({
        summary: summaryOf(each),
        message: each.message,
        count: each.count,
        at: each.time.nanoseconds / 1e6,
      }))
      .reverse(),
    failedOperations: (framework.failed_operations ?? [])
      .map(({ type, message, time }) => ({ type, message, at: time.nanoseconds / 1e6 }))
      .reverse(),
    ...defined({
      host: info.hostname || undefined,
      principal: info.principal,
      webui: webAddress(info.webui_url),
    }),
  }
}

/** Only URLs that a browser opens as a page, because the framework chooses the text. */
function webAddress(text = ''): string | undefined {
  return /^https?:\/\/[^\s]+$/i.test(text) ? text : undefined
}

function constraintText({ selector, predicate }: AttributeConstraint): string {
  const name = selector.attribute_name ?? selector.pseudoattribute_type?.toLowerCase() ?? ''
  const { text_equals, text_not_equals, text_matches, text_not_matches } = predicate
  if (text_equals) return `${name} is ${text_equals.value}`
  if (text_not_equals) return `${name} is not ${text_not_equals.value}`
  if (text_matches) return `${name} matches ${text_matches.regex}`
  if (text_not_matches) return `${name} does not match ${text_not_matches.regex}`
  return predicate.exists ? `has ${name}` : `has no ${name}`
}
