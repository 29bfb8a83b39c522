/** What a host has tried of the things that users depend on, and has found broken (src/host/checks). */
import Type, { type Static } from 'typebox'

export const checkTextMax = 300
export const failedChecksMax = 6
/** A host repeats its report for as long as a check fails. An older one says nothing about the present. */
export const checksFreshMs = 40_000

const text = Type.String({ maxLength: checkTextMax })

const FailedCheck = Type.Object({
  /** `disk`, `names`, `policy`, `bridge`, `forwarding`, `egress`, `proxy` or `peer`. Readers ignore others. */
  check: text,
  /** The directory, or the address of the bridge, the proxy or the peer. */
  target: text,
  error: text,
  /** Of a peer: a service with an instance there. */
  service: Type.Optional(text),
  /** Of a peer: the hostname of the agent with its address. The master adds it. */
  hostname: Type.Optional(text),
})
export type FailedCheck = Static<typeof FailedCheck>

export const FailedChecks = Type.Array(FailedCheck, { maxItems: failedChecksMax })
