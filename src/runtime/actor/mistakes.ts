/**
 * Warns of arguments that only JavaScript can pass, and that would otherwise vanish. They are not
 * errors, because programs with such a mistake run, and must keep running. A node logs each warning once.
 */
import type { Log, LogLevel, Tracer } from '../ports.ts'
import { logFieldsOf } from '../tracing/spans.ts'
import type { AskOptions, ChildSpec } from './context.ts'
import { crashed, type ExitKind, type ExitReason, NORMAL } from './exit.ts'

/** The actor that has made the mistake. */
interface Author {
  readonly id: string
  readonly owner: { readonly ports: { readonly log: Log }; readonly tracer: Tracer | undefined }
}

const WARNINGS_MAX = 1000
const warnings = new WeakMap<object, Set<string>>()

const levels: ReadonlySet<unknown> = new Set<LogLevel>([
  ...(['trace', 'debug', 'info', 'warn', 'error', 'fatal'] as const),
])
const kinds: readonly ExitKind[] = [
  ...(['normal', 'shutdown', 'killed', 'crashed', 'noproc', 'noconnection'] as const),
  ...(['overloaded', 'fenced', 'intensity'] as const),
]
const optionNames = {
  ask: ['timeoutMs', 'urgent'],
  request: ['timeoutMs', 'urgent'],
  after: ['upkeep'],
  fence: ['pauses'],
  subscribe: ['queue', 'lane', 'urgent'],
  publish: ['reply', 'lane'],
}
const specNumbers = ['shutdownMs', 'mailboxMax', 'mailboxMemory'] as const
const specFields: ReadonlyArray<keyof ChildSpec> = [
  ...(['id', 'behaviour', 'args', 'restart', 'significant', 'backoff'] as const),
  ...specNumbers,
  ...(['fence', 'steadyClock', 'traced', 'annotations'] as const),
]

export function warn({ id, owner }: Author, message: string): void {
  const given = warnings.get(owner) ?? new Set()
  if (given.has(message) || given.size >= WARNINGS_MAX) return
  warnings.set(owner, given.add(message))
  owner.ports.log.write('warn', message, { actor: id })
}

/** @param what such as 'the delay of cx.after' */
export function expect(
  by: Author,
  type: 'string' | 'function',
  value: unknown,
  what: string,
): void {
  if (typeof value !== type) warn(by, `${what} must be a ${type}, but is ${typeOf(value)}`)
}

export function expectNumber(by: Author, value: unknown, what: string): void {
  if (typeof value !== 'number' || Number.isNaN(value))
    warn(by, `${what} must be a number, but is ${typeOf(value)}`)
}

export function checkOptions(by: Author, call: keyof typeof optionNames, options: unknown): void {
  if (options === undefined) return
  const known = optionNames[call]
  if (typeof options !== 'object') {
    warn(
      by,
      `the options of cx.${call} must be { ${known.join(', ')} }, but are ${typeOf(options)}`,
    )
    return
  }
  for (const name in options)
    if (!known.includes(name))
      warn(by, `unknown option '${name}' of cx.${call}: it is ignored. Use ${known.join(', ')}`)
}

export function checkRequest(
  by: Author,
  call: 'ask' | 'request',
  options: AskOptions,
  then: unknown,
): void {
  checkOptions(by, call, options)
  if (options.timeoutMs !== undefined) expectNumber(by, options.timeoutMs, 'timeoutMs')
  if (typeof then !== 'function') expect(by, 'function', then, `the last argument of cx.${call}`)
}

export function checkSpec(by: Author, spec: ChildSpec): void {
  for (const name in spec)
    if (!specFields.includes(name as keyof ChildSpec))
      warn(by, `unknown field '${name}' of a child: it is ignored. Use ${specFields.join(', ')}`)
  for (const name of specNumbers) if (spec[name] !== undefined) expectNumber(by, spec[name], name)
}

/** Writes a line whose level is unknown as `info`, and an Error in place of the fields as `error` beside its own fields. */
export function writeLine(by: Author, level: LogLevel, message: string, fields?: object): void {
  const { log } = by.owner.ports
  if (levels.has(level)) {
    const own = typeof fields === 'object' || fields === undefined ? fields : { value: fields }
    const more = fields instanceof Error ? { error: fields, ...own } : own
    log.write(level, message, { actor: by.id, ...logFieldsOf(by.owner.tracer?.active()), ...more })
    return
  }
  warn(by, `the first argument of cx.log must be one of ${[...levels].join(', ')}`)
  if (typeof message === 'string') writeLine(by, 'info', message, fields)
  else writeLine(by, 'info', String(level), message)
}

/** What the authors wrote, for the reasons that `reasonOf` has made. */
const spellings = new WeakMap<ExitReason, unknown>()

/**
 * Notices need a reason with a kind. One that names none counts as `shutdown`, so that it ends no
 * linked actor.
 */
export function reasonOf(by: Author, given: unknown): ExitReason {
  if (given === null) return NORMAL
  if (given instanceof Error) return crashed(given)
  if (typeof (given as ExitReason).kind === 'string') return given as ExitReason
  const kind = kinds.find((each) => each === given)
  if (kind === undefined)
    warn(
      by,
      `a reason without a kind counts as shutdown. Use { kind: 'crashed', detail } for a failure`,
    )
  const rest = typeof given === 'object' ? given : { detail: String(given) }
  const reason: ExitReason = kind === undefined ? { ...rest, kind: 'shutdown' } : { kind }
  spellings.set(reason, given)
  return reason
}

/** The hook `terminate` gets a reason as its author wrote it. */
export function asSpelled(reason: ExitReason): ExitReason {
  return (spellings.get(reason) as ExitReason | undefined) ?? reason
}

function typeOf(value: unknown): string {
  if (value === undefined || value === null || Number.isNaN(value)) return String(value)
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}
