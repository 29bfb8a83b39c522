/**
 * A program may contain several copies of Meseta. Actors and nodes of one version work together, whichever copy made
 * them. Others would misread each other's messages, so such an actor does not start.
 */
import { version } from '../../version.ts'

/** @throws Error unless the node of an actor from this copy has its version */
export function requireOwnNode(label: string, nodeVersion: string): void {
  if (nodeVersion !== version)
    throw new Error(
      `${label} was made with Meseta ${version}, but its node runs Meseta ${nodeVersion}. Use one version for both; "npm ls meseta" lists the copies`,
    )
}
