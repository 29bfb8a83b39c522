/** The message for all that a call was refused: a line for each, and one command that allows them. */
import type { Team } from '../../../protocol/access/teams.ts'
import type { Finding } from '../../../protocol/work/index.ts'
import type { Grant } from '../../../src/security/acl/index.ts'

/** With the team and its setting, if one would allow it. */
export interface Lack extends Grant {
  readonly line: string
  readonly about: Omit<Finding, 'message'>
  readonly team?: Team | undefined
}

const LINES_MAX = 10

export function messageOf(lacks: readonly Lack[]): string {
  const lines = [...new Set(lacks.map(({ line }) => line))]
  const more = lines.length > LINES_MAX ? [`And ${lines.length - LINES_MAX} more.`] : []
  const teams = new Map(lacks.flatMap(({ team }) => (team ? [[team.name, team] as const] : [])))
  const commands = [...teams.values()].map((team) => {
    const own = lacks.filter((each) => each.team?.name === team.name)
    return `"meseta team set ${team.name} ${optionsFor(team, own)}"`
  })
  const what = lacks.every(({ team }) => team !== undefined) ? 'this' : 'what needs no rule'
  const advice = `An administrator can allow ${what} with ${commands.join(' and ')}.`
  return [...lines.slice(0, LINES_MAX), ...more, ...(teams.size > 0 ? [advice] : [])].join('\n')
}

/** An option replaces the team's whole list. */
function optionsFor(team: Team, grants: readonly Grant[]): string {
  const list = (name: 'users' | 'capabilities') => {
    const had: readonly string[] = team[name]
    const added = grants.flatMap((each) => each[name] ?? []).filter((each) => !had.includes(each))
    const all = name === 'capabilities' && added.includes('ALL') ? ['ALL'] : [...had, ...added]
    return added.length === 0 ? [] : [`--${name} ${[...new Set(all)].join(',')}`]
  }
  const options = new Set(grants.flatMap(({ option }) => option ?? []))
  return [...list('users'), ...list('capabilities'), ...options].join(' ')
}

export function findingsOf(lacks: readonly Lack[]): Finding[] {
  return [...new Map(lacks.map(({ line, about }) => [line, { ...about, message: line }])).values()]
}
