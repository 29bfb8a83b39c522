/**
 * GET_USAGE. Calls that arrive during a report share the next collection, and are summed one after
 * the other. So no answer is older than its call, however many there are.
 */

import type { Failure } from '../../../protocol/errors.ts'
import { ReadUsage } from '../../../protocol/master/registrar.ts'
import type { UsageRow } from '../../../protocol/master/usage.ts'
import type { UsageQuery } from '../../../protocol/operator/usage.ts'
import { err } from '../../../protocol/result.ts'
import { hasRoom, type Share } from '../../../src/base/fair.ts'
import { type Context, inSlices } from '../../../src/runtime/index.ts'
import { noRoom } from '../../../src/security/acl/owners.ts'
import { sumUsage } from '../../../src/usage/report.ts'
import { DAY_MS, dateOf } from '../../../src/usage/rows.ts'
import type { May } from '../access/index.ts'
import type { MasterState, UsageGaps } from '../books/state.ts'
import { type Answer, invalid } from '../operator/answer.ts'
import { refresh } from './collection.ts'

const WAITING_MAX = 32

export function reportUsage(
  state: MasterState,
  query: UsageQuery,
  may: May,
  share: Share,
  { list, answer }: { readonly list: (body: object) => void; readonly answer: Answer },
  cx: Context,
): undefined {
  const { reports } = state.metering
  const wrong = [query.since, query.until].find((date) => date !== undefined && !isDate(date))
  if (wrong !== undefined) return answer(invalid(`get_usage: ${wrong} is not a date`))
  const waiting = { size: reports.length, values: () => reports }
  if (!hasRoom(share, WAITING_MAX, waiting, ({ owner }) => owner))
    return answer(err(noRoom(WAITING_MAX, share)))
  const isSeen = ({ role, user }: UsageRow) =>
    may('use_role', role || undefined) && may('view_tasks', user || undefined)
  const { since = '1970-01-01', until = '9999-12-31' } = query
  const period = { first: Date.parse(since) / DAY_MS, last: Date.parse(until) / DAY_MS }
  const make = (gaps: UsageGaps, done: () => void) =>
    cx.ask(state.registrar, ReadUsage, period, {}, (outcome) => {
      if (!outcome.ok) {
        answer(err(outcome.error as Failure))
        return done()
      }
      inSlices(sumUsage(outcome.value.days, query, isSeen), cx, (usage) => {
        list({ get_usage: { usage, ...gaps } })
        done()
      })
    })
  reports.push({ owner: share.owner, make })
  if (reports.length === 1) serve(state, cx)
}

function isDate(text: string): boolean {
  const ms = Date.parse(text)
  return !Number.isNaN(ms) && dateOf(ms / DAY_MS) === text
}

function serve(state: MasterState, cx: Context): void {
  const { reports } = state.metering
  let left = reports.length
  const next = (gaps: UsageGaps): void =>
    reports[0]?.make(gaps, () => {
      reports.shift()
      if (--left > 0) next(gaps)
      else if (reports.length > 0) serve(state, cx)
    })
  refresh(state, cx, next)
}
