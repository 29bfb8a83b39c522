/** Counts the entities that the nodes of a service cannot read. */
import { setTimeout as sleep } from 'node:timers/promises'
import { ListStuck } from '../../protocol/entities/index.ts'
import { hostedTypes } from '../cluster/entities.ts'
import type { Reach } from '../cluster/service-actors.ts'
import { pid } from '../runtime/index.ts'

const PAUSE_MS = 1_000

export interface Unreadable {
  /** By label. */
  readonly counts: ReadonlyMap<string, number>
  /** The nodes have read all their entities, and have listed all that they found. */
  readonly isComplete: boolean
}

/** Waits for the nodes to read their entities, until this `performance.now()`. */
export async function countUnreadable(reach: Reach, untilMs: number): Promise<Unreadable> {
  for (; ; await sleep(PAUSE_MS)) {
    const types = await hostedTypes(reach, untilMs)
    const found = new Map<string, Set<string>>()
    let isChecking = false
    let isCut = false
    for (const node of new Set(types.flatMap(({ nodes }) => nodes)))
      for (let offset = 0, more = true; more;) {
        const page = await reach.ask(pid('entities', node), ListStuck, { offset })
        for (const { to, kind } of page.stuck)
          if (kind === 'unreadable')
            found.set(to.entity, (found.get(to.entity) ?? new Set()).add(to.id))
        isChecking ||= page.is_checking
        isCut ||= page.is_cut === true
        offset += page.stuck.length
        more = page.more
      }
    if (isChecking && performance.now() < untilMs) continue
    const counts = new Map([...found].map(([label, ids]) => [label, ids.size]))
    return { counts, isComplete: !isChecking && !isCut }
  }
}
