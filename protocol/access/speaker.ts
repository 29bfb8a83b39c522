/**
 * The principal on whose behalf a node calls. A gateway has clients of its own, and names the
 * sender in the call itself. Masters accept this from nodes only. For everyone else the broker
 * provides the name.
 */

interface CallWithPrincipal {
  readonly for_principal?: unknown
}

/** Puts a principal into the call and replaces any other. Undefined: the node calls for itself. */
export function onBehalfOf<Call extends object>(call: Call, principal: string | undefined): Call {
  const { for_principal: _, ...rest } = call as Call & CallWithPrincipal
  return (
    principal === undefined ? rest : Object.assign(rest, { for_principal: principal })
  ) as Call
}

/** The principal that a decoded call names. */
export function forPrincipalOf(call: unknown): string | undefined {
  const principal = (call as CallWithPrincipal | null)?.for_principal
  return typeof principal === 'string' ? principal : undefined
}
