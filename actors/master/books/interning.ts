/**
 * Interns equal documents of many agents, such as the resources of identical machines. Data that is
 * cached by the identity of a document, such as its encoding, then also exists only once.
 */
import { LRUCache } from 'lru-cache'
import type { RegisterAgent } from '../../../protocol/agent/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Resource } from '../../../protocol/v1/index.ts'
import { deepFreeze } from '../../../src/runtime/index.ts'

/**
 * Total size of the cached documents, in characters. Beyond it, documents are stored once per
 * agent.
 */
const TEXT_MAX = 4 * 2 ** 20

export class Interned {
  readonly #documents = new LRUCache<string, object>({
    maxSize: TEXT_MAX,
    sizeCalculation: (_document, text) => text.length,
  })

  /** Equal documents mostly come in a row, and comparing two is cheaper than making a key. */
  #last: object | undefined
  #lastResources: Resource[] = []

  /** An equal document from the cache, or else this one. Frozen. */
  of<T extends object>(document: T): T {
    if (!isSame(document, this.#last)) this.#last = this.#lookUp(document)
    return this.#last as T
  }

  /**
   * The same for the resources of a task. Tasks of one kind differ in their ports, so a list with
   * ranges is not kept, and only shares its elements.
   */
  resources(list: Resource[]): Resource[] {
    const last = this.#lastResources
    if (list === last) return list
    this.#lastResources = list.some(({ ranges }) => ranges !== undefined)
      ? list.map((each, at) => (isSame(each, last[at]) ? last[at]! : this.of(each)))
      : this.of(list)
    return this.#lastResources
  }

  #lookUp(document: object): object {
    const text = JSON.stringify(document)
    const known = this.#documents.get(text)
    if (known !== undefined) return known
    this.#documents.set(text, deepFreeze(document))
    return document
  }
}

/** Compares plain data, several times faster than `isDeepStrictEqual`. */
function isSame(left: unknown, right: unknown): boolean {
  if (left === right) return true
  if (typeof left !== 'object' || typeof right !== 'object' || !left || !right) return false
  if (Array.isArray(left) !== Array.isArray(right)) return false
  if (Array.isArray(left)) return isSameList(left, right as unknown[])
  let fields = 0
  for (const name in left) {
    const field: unknown = left[name as never]
    if (field === undefined || !isSame(field, right[name as never])) return false
    fields++
  }
  for (const _ in right) fields--
  return fields === 0
}

function isSameList(left: readonly unknown[], right: readonly unknown[]): boolean {
  if (left.length !== right.length) return false
  for (let at = 0; at < left.length; at++) if (!isSame(left[at], right[at])) return false
  return true
}

/** Number of results that `oncePerDocument` keeps: more than the kinds of tasks that run at a time. */
const RESULTS_MAX = 256

/**
 * Remembers the results of a pure function for interned documents. A `WeakMap` would keep one for each
 * running task whose resources are unique, such as those with ports. Callers must not change results.
 */
export function oncePerDocument<Document extends object, Result extends object>(
  compute: (document: Document) => Result,
): (document: Document) => Result {
  const results = new LRUCache<Document, Result>({ max: RESULTS_MAX })
  return (document) => {
    if (!Object.isFrozen(document)) return compute(document)
    let result = results.get(document)
    if (result === undefined) {
      result = compute(document)
      results.set(document, result)
    }
    return result
  }
}

/** The data that an agent reports at each registration. */
export type Report = Pick<
  Payload<typeof RegisterAgent>,
  'agent_info' | 'version' | 'capabilities' | 'total_resources' | 'resource_version'
>

/** The report with interned documents. */
export function internReport<T extends Report>(interned: Interned, report: T): T {
  const { agent_info, capabilities, total_resources } = report
  const { resources, attributes } = agent_info
  return {
    ...report,
    agent_info: deepFreeze({
      ...agent_info,
      ...(resources !== undefined && { resources: interned.of(resources) }),
      ...(attributes !== undefined && { attributes: interned.of(attributes) }),
    }),
    ...(capabilities !== undefined && { capabilities: interned.of(capabilities) }),
    ...(total_resources !== undefined && { total_resources: interned.of(total_resources) }),
  }
}
