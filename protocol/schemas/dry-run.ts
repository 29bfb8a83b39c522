/**
 * Unknown fields are ignored, so that releases can run together. A request for a dry run is the
 * exception: ignoring it would carry out the change.
 */

const dryRunName = /^(?:dry|dryrun|noop|plan)$/

/** The field of an object that asks for a dry run, in any spelling. */
export function dryRunField(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  return Object.entries(value).find(
    ([name, given]) =>
      dryRunName.test(name.toLowerCase().replaceAll(/[^a-z]/g, '')) &&
      !/^(?:false|no|off|0|null|undefined)$/i.test(
        typeof given === 'object' && given ? '' : `${given}`,
      ),
  )?.[0]
}

/** Why an operator's call is refused, if it asks for a dry run that it does not have. */
export function dryRunProblem(call: unknown): string | undefined {
  const fields = (call ?? {}) as Readonly<Record<string, unknown>>
  const { type } = fields
  if (typeof type !== 'string' || type.startsWith('GET_')) return undefined
  const own = fields[type.toLowerCase()]
  const hasPlan = type === 'APPLY_WORK' || type === 'SET_SECRET'
  const field =
    dryRunField(call) ?? dryRunField(hasPlan ? { ...(own as object), plan: false } : own)
  if (field === undefined) return undefined
  return `${field}: ${hasPlan ? `for a dry run, set ${type.toLowerCase()}.plan` : `${type} has no dry run`}`
}
