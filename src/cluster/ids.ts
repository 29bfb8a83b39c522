/** Ids by unique prefix, so that nobody has to type a UUID. */
import { advice, failure } from '../../protocol/errors.ts'
import { CommandError, commandError, usage } from '../base/command-error.ts'
import { didYouMean } from '../base/input/suggestions.ts'
import type { Terminal } from '../terminal/terminal.ts'

/**
 * Something that the user can name: by its id, a prefix of it, or one of its other names in full.
 */
export interface Candidate {
  readonly id: string
  /** Other names, which need not be unique. */
  readonly names?: readonly string[]
  /** Its label in an error if the id alone is not unique. Default: the id. */
  readonly label?: string
  /** The beginning of the id that a person has chosen. An irreversible command needs all of it. */
  readonly chosen?: string
}

/** Number of candidates that an error lists. */
const listedMax = 10

/**
 * Several names: `a b`, `a,b`. A known name may contain a comma itself.
 * @example namesIn(['a,b', 'c']) // ['a', 'b', 'c']
 */
export function namesIn(
  operands: readonly string[],
  isKnown: (name: string) => boolean = () => false,
): string[] {
  const split = (text: string) => text.split(',').map((name) => name.trim())
  const names = operands.flatMap((text) =>
    !text.includes(',') || isKnown(text) ? [text] : split(text).filter((name) => name !== ''),
  )
  return [...new Set(names)]
}

/** The same for the ids and other names of candidates. */
export function idsIn(operands: readonly string[], candidates: readonly Candidate[]): string[] {
  return namesIn(operands, (name) =>
    candidates.some(({ id, names }) => id.startsWith(name) || names?.includes(name)),
  )
}

/**
 * The single matching candidate. An exact id wins, then an exact name, then a prefix of an id. If several match
 * equally, none is chosen.
 * @param kind for the message: `agent`
 * @throws CommandError NOT_FOUND, or AMBIGUOUS_ID with the candidates
 */
export function resolveId<C extends Candidate>(
  kind: string,
  given: string,
  candidates: readonly C[],
): C {
  const matches = matching(kind, given, candidates)
  const [match] = matches
  if (matches.length === 1) return match!
  const listed = matches.slice(0, listedMax).map(({ id, label }) => label ?? id)
  if (matches.length > listedMax) listed.push(`${matches.length - listedMax} more`)
  throw commandError('AMBIGUOUS_ID', { id: given, count: matches.length, candidates: listed })
}

/** How an irreversible command treats a prefix, which may match something unintended. */
export interface Caution<C> {
  /** The value of `--yes`. */
  readonly yes: boolean
  readonly terminal: Pick<Terminal, 'ask'>
  /** What would end, for the sentence: `with 12 tasks`. */
  readonly describe?: (candidate: C) => string
  /**
   * Scripts need `--yes`, too. For names that people choose: a script that removes `web` twice must
   * not remove `web-admin`.
   */
  readonly strict?: boolean
}

/**
 * The same for irreversible commands. On a terminal the user confirms what a prefix matches.
 * @throws CommandError also USAGE
 */
export async function resolveToEnd<C extends Candidate>(
  kind: string,
  given: string,
  candidates: readonly C[],
  caution: Caution<C>,
): Promise<C> {
  const meant = candidates.filter((each) => !isOtherName(given, each))
  if (!meant.some(({ id, names }) => id.startsWith(given) || names?.includes(given)))
    throw notFound(kind, given, candidates)
  return confirmMatch(kind, given, resolveId(kind, given, meant), caution)
}

/** Whether the id only begins like what was given, as `web-admin-0` does like `web`, and `web-12` like `web-1`. */
function isOtherName(given: string, { id, names, chosen }: Candidate): boolean {
  if (chosen === undefined || names?.includes(given) || !id.startsWith(given)) return false
  const splitsNumber =
    /(?:^|[\W_])\d+$/.test(given) && /^\d{1,5}(?:[\W_]|$)/.test(id.slice(given.length))
  const generatedAt = /[0-9a-f]{8}|-[0-9a-f]{6}(?:-\d+)?$/.exec(id.slice(chosen.length))?.index
  const reachesGenerated = generatedAt !== undefined && given.length > chosen.length + generatedAt
  return given.length < chosen.length || (splitsNumber && !reachesGenerated)
}

/** Asks unless `given` is the id or a name of the match. @throws CommandError USAGE */
export async function confirmMatch<C extends Candidate>(
  kind: string,
  given: string,
  match: C,
  { yes, terminal: { ask }, describe, strict = false }: Caution<C>,
): Promise<C> {
  const { id, names, label = id } = match
  if (yes || id === given || names?.includes(given)) return match
  const found = `${given} matches the ${kind} ${label}${describe ? `, ${describe(match)}` : ''}`
  const next = 'To confirm, add --yes or give the full id. Nothing was changed.'
  if (ask === undefined) {
    if (strict) throw usage(found, next)
  } else if (!(await agrees(ask, `${found}. Continue?`))) {
    throw usage('not confirmed', next)
  }
  return match
}

export async function agrees(ask: NonNullable<Terminal['ask']>, question: string) {
  return /^y(es)?$/i.test((await ask(`${question} [y/N] `)).trim())
}

/** The same for several operands. All are confirmed before the command changes anything. */
export async function resolveAllToEnd<C extends Candidate>(
  kind: string,
  operands: readonly string[],
  candidates: readonly C[],
  caution: Caution<C>,
): Promise<C[]> {
  const all = new Set<C>()
  for (const given of idsIn(operands, candidates)) {
    all.add(await resolveToEnd(kind, given, candidates, caution))
  }
  return [...all]
}

/**
 * Whether an id passes a filter such as `--framework shop`. All pass if there is no filter. A prefix
 * also passes ids that appear later.
 * @param warn gets a line if no candidate matches; without it, that is an error
 * @throws CommandError NOT_FOUND
 */
export function idFilter(
  kind: string,
  given: string,
  candidates: readonly Candidate[],
  warn?: (line: string) => void,
): (id: string) => boolean {
  const ids = new Set(named(given, candidates).map(({ id }) => id))
  if (given !== '' && ids.size > 0) return (id) => ids.has(id)
  if (given !== '' && !candidates.some(({ id }) => id.startsWith(given))) {
    const error = notFound(kind, given, candidates)
    if (warn === undefined) throw error
    warn(`warning: ${error.message} ${error.advice}`)
  }
  return (id) => id.startsWith(given)
}

/** The candidates with exactly this id, or else this name. */
function named<C extends Candidate>(given: string, candidates: readonly C[]): readonly C[] {
  const byId = candidates.filter(({ id }) => id === given)
  return byId.length > 0 ? byId : candidates.filter(({ names }) => names?.includes(given))
}

/** The equally good matches, at least one. */
function matching<C extends Candidate>(
  kind: string,
  given: string,
  candidates: readonly C[],
): readonly C[] {
  const exact = named(given, candidates)
  if (exact.length > 0) return exact
  const begun = candidates.filter(({ id }) => given !== '' && id.startsWith(given))
  if (begun.length > 0) return begun
  throw notFound(kind, given, candidates)
}

/** With the nearest name, if there is a similar one. */
export function notFound(
  kind: string,
  given: string,
  known: ReadonlyArray<Candidate | string>,
): CommandError {
  const names = known.flatMap((each) =>
    typeof each === 'string' ? each : [...(each.names ?? []), each.id],
  )
  const { message } = failure('NOT_FOUND', { kind, id: given })
  // If a name begins like this, the command has refused a prefix.
  const longer = given === '' ? undefined : names.find((name) => name.startsWith(given))
  const next =
    longer === undefined ? advice('NOT_FOUND') : `Give the whole name, such as ${longer}.`
  return new CommandError('NOT_FOUND', message, didYouMean(given, names) ?? next)
}
