/** Whether a task names the executor that is already running. */
import { isDeepStrictEqual } from 'node:util'
import { isObject } from '../../../protocol/schemas/is-object.ts'
import type { ExecutorInfo } from '../../../protocol/v1/index.ts'
import { checkExecutorResources, contains } from '../../../src/resources/index.ts'
import { seal } from '../../../src/security/secrets/index.ts'

/** Values that mean the same as an absent field. JSON for Mesos has some of them written out. */
const defaults: Readonly<Record<string, readonly unknown[]>> = {
  shell: [true],
  extract: [true],
  executable: [false],
  cache: [false],
  privileged: [false],
  force_pull_image: [false],
  network: ['HOST'],
  name: [''],
  source: [''],
  user: [''],
  type: ['VALUE', 'CUSTOM', 'UNKNOWN'],
}
const unordered = new Set(['uris', 'variables', 'volumes', 'port_mappings', 'parameters'])

/**
 * As in Mesos, labels and the grace period do not count, and neither does the order of most lists.
 * Unlike in Mesos, the whole container counts: a task must not run in another image than it names.
 */
export function isSameExecutor(left: ExecutorInfo, right: ExecutorInfo): boolean {
  return isDeepStrictEqual(comparable(left), comparable(right)) && haveSameResources(left, right)
}

function haveSameResources(...executors: [ExecutorInfo, ExecutorInfo]): boolean {
  const [left, right] = executors.map(({ resources = [] }) =>
    checkExecutorResources(resources, true),
  )
  if (!left?.ok || !right?.ok) return false
  return contains(left.value, right.value) && contains(right.value, left.value)
}

/** The values of secrets are no longer known. */
function comparable(executor: ExecutorInfo): unknown {
  const { resources: _, labels: __, shutdown_grace_period: ___, ...rest } = executor
  return canonical(seal(rest), '')
}

function canonical(value: unknown, name: string): unknown {
  if (value instanceof Uint8Array) return canonical([...value], '')
  if (Array.isArray(value)) {
    const items = value.map((item) => JSON.stringify(canonical(item, '')))
    if (items.length === 0) return undefined
    return unordered.has(name) ? items.sort() : items
  }
  // A call may have fields that its type does not declare, such as `constructor`.
  const isDefault = Object.hasOwn(defaults, name) && defaults[name]!.includes(value)
  if (!isObject(value)) return isDefault ? undefined : value
  const fields = Object.keys(value)
    .sort()
    .map((key) => [key, canonical(value[key], key)])
    .filter(([, each]) => each !== undefined)
  // An empty list of capabilities differs from none, but an empty environment does not.
  return fields.length === 0 && name === 'environment' ? undefined : fields
}
