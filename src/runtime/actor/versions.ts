/**
 * A program may contain several copies of Meseta. Actors and nodes of one version work together, whichever copy made
 * them. Others would misread each other's messages, so such an actor does not start.
 */
import { version } from '../../version.ts'
import type { Behaviour } from './context.ts'

/** For an actor of this copy. @param nodeVersion undefined before 0.4.0 */
export function requireOwnNode(label: string, nodeVersion: string | undefined): void {
  if (nodeVersion !== version) throw mismatch(label, version, nodeVersion ?? earlier)
}

/** For a node of this copy. Actors before 0.4.0 neither name their version nor check it, so their code must tell. */
export function earlierVersion({ label, logic }: Behaviour<unknown>): Error | undefined {
  if (current.has(logic)) return undefined
  if (String(logic.transition).includes(' instanceof Envelope'))
    return mismatch(label, earlier, version)
  current.add(logic)
  return undefined
}

/** The logic whose code has been read. */
const current = new WeakSet<object>()
const earlier = '0.3.0 or earlier'

function mismatch(label: string, ofActor: string, ofNode: string): Error {
  return new Error(
    `${label} was made with Meseta ${ofActor}, but its node runs Meseta ${ofNode}. Use one version for both; "npm ls meseta" lists the copies`,
  )
}
