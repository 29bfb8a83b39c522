/**
 * The minimum capabilities that a master needs to lead with this registry. The registry requires a
 * capability while it contains anything that a master without it would misread. A master that lacks
 * a required capability refuses to recover.
 *
 * Any addition to the registry that earlier versions cannot read needs a capability here.
 */
import { type Failure, failure } from '../../protocol/errors.ts'
import {
  type Change,
  type Contents,
  commit,
  hasPolicy,
  put,
  remove,
} from '../../src/registry/index.ts'

/** The capabilities of this master, by Mesos' names, and whether the contents require them. */
const capabilities: Readonly<Record<string, (contents: Contents) => boolean>> = {
  AGENT_DRAINING: ({ drains, deactivated }) => drains.size > 0 || deactivated.size > 0,
  DISK_AGES: ({ disks }) => disks.size > 0,
  QUOTA_V2: ({ quotas }) => quotas.size > 0,
  TEAMS: hasPolicy,
}

/** Records newly required capabilities, and removes those that are no longer required. */
export function settleCapabilities(contents: Contents): Change[] {
  const changes = Object.entries(capabilities).flatMap(([name, isNeeded]) => {
    const needed = isNeeded(contents)
    if (needed === contents.capabilities.has(name)) return []
    return needed ? [put('capabilities', name, true)] : remove(contents, 'capabilities', name)
  })
  commit(contents, changes)
  return changes
}

/** The reason why a master of this version cannot recover the contents; undefined if it can. */
export function capabilityProblem(contents: Contents): Failure | undefined {
  const missing = [...contents.capabilities.keys()].filter(
    (name) => !Object.hasOwn(capabilities, name),
  )
  if (missing.length === 0) return undefined
  return failure('MISSING_CAPABILITY', {
    missing: missing.sort().join(', '),
    capabilities: Object.keys(capabilities).join(', '),
  })
}
