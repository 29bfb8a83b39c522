/** The field `reachable_from`: the other teams and projects that may connect to a service. */
import { ok } from '../../protocol/result.ts'
import { type Field, list, mustBe, normalized, text, withRule } from './fields.ts'
import { ROLE } from './task-spec.ts'

export type ReachableFrom = 'all' | readonly string[]

/** Each becomes a rule on every host. */
const ENTRIES_MAX = 100

const TAKES = '"all", or a list of teams and projects, as in ["lab", "shop/blog"]'

function problemOf(entry: string): string | undefined {
  if (/^[\d.]+(?:\/\d+)?$/.test(entry) && entry.split('.').length === 4)
    return `is an address: name a team or a project. The hosts' firewalls decide on machines outside the cluster`
  if (entry === '*') return 'is not a team or a project: to admit every task, write "all"'
  if (entry.endsWith('/*'))
    return `needs no "/*": ${entry.slice(0, -2)} includes its projects and the roles below it`
  return ROLE.test(entry)
    ? undefined
    : `must be a team or a project, as in lab or shop/blog, not ${JSON.stringify(entry)}`
}

const entries = normalized(
  withRule(list(withRule(text('a team or a project'), problemOf)), (all) => {
    if (all.length > ENTRIES_MAX) return `has ${all.length} entries; the limit is ${ENTRIES_MAX}`
    return all.length > 1 && all.includes('all')
      ? 'has "all" beside other entries: write either "all" or the list'
      : undefined
  }),
  (all): ReachableFrom => (all[0] === 'all' ? 'all' : [...new Set(all)]),
)

/** On a command line or in a variable, the list is `lab,shop/blog`, and the empty one is `none`. */
export const reachableFrom: Field<ReachableFrom> = {
  read(value) {
    if (Array.isArray(value)) return entries.read(value)
    if (typeof value !== 'string' || value.trim() === '') return mustBe(TAKES, value)
    if (/^all$/i.test(value)) return ok('all')
    return /^none$/i.test(value) ? ok([]) : entries.read(value.trim().split(/\s*,\s*/))
  },
}
