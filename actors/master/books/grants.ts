/** The option `exclusive_offers_for`, with which an operator grants exclusive offers. */
import type { FrameworkOptions } from '../../../protocol/allocator.ts'
import { MesetaError } from '../../../protocol/errors.ts'
import { parseDuration } from '../../../src/base/input/duration.ts'
import { isInSubtree, roleNameError } from '../../../src/resources/index.ts'
import type { MasterOptions } from '../options.ts'
import type { Framework } from './state.ts'

/** A grant always names a role, because rules decide who may use one. Anyone can choose a name. */
interface Grant {
  readonly role: string
  /** The name or id of a framework. Undefined: all frameworks in the role. */
  readonly framework: string | undefined
  readonly timeoutMs: number
}

type Options = Pick<MasterOptions, 'exclusive_offers' | 'exclusive_offers_for'>

/** @throws MesetaError if the option is invalid */
export function configuredGrants({ exclusive_offers_for: texts = [] }: Options): Grant[] {
  return texts.filter((text) => text.trim() !== '').map(parseGrant)
}

/** The grants for a framework's roles. If several apply to a role, the last one wins. */
export function grantsFor(
  options: Options,
  { id, info, roles }: Framework,
): Pick<FrameworkOptions, 'grants'> {
  if (options.exclusive_offers) return {}
  const own = configuredGrants(options).filter(
    ({ framework = id }) => framework === id || framework === info.name,
  )
  const grants = roles.flatMap((role) => {
    const grant = own.findLast((each) => isInSubtree(role, each.role))
    return grant === undefined ? [] : [{ role, exclusive_ms: grant.timeoutMs }]
  })
  return grants.length > 0 ? { grants } : {}
}

function parseGrant(text: string): Grant {
  const invalid = (problem: string) =>
    new MesetaError('USAGE', { problem: `exclusive_offers_for: ${problem}` })
  const [, framework, role, time] = /^(?:(.+)@)?([^@]+)=([^=]+)$/.exec(text.trim()) ?? []
  if (role === undefined || time === undefined)
    throw invalid(`'${text}' must be ROLE=TIME or FRAMEWORK@ROLE=TIME, as in mpi=30m`)
  const problem = roleNameError(role.trim())
  if (problem !== undefined) throw invalid(problem)
  const timeout = parseDuration(time)
  if (!timeout.ok) throw invalid(`'${time}' ${timeout.error}`)
  if (timeout.value === 0) throw invalid(`the time in '${text}' must be above 0`)
  return { role: role.trim(), framework: framework?.trim(), timeoutMs: timeout.value }
}
