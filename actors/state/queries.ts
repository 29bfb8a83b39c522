/** The requests that read variables. */
import { failure } from '../../protocol/errors.ts'
import {
  type FetchVariable,
  type FetchVariables,
  LEASE_PREFIX,
  type ListVariables,
  type SnapshotVariables,
} from '../../protocol/state/index.ts'
import type { Handlers } from '../../src/runtime/index.ts'
import type { Catalog } from './catalog.ts'
import { pageOf, sizeOf, type Values } from './reading.ts'
import { measureDisk, roomOf } from './room.ts'
import { Request } from './serving.ts'
import type { Named, StateActor } from './state.ts'

/** Number of snapshots that can be read at a time, and how long one waits for the request of its next page. */
const SNAPSHOTS_MAX = 2
const SNAPSHOT_MS = 30_000
const PAGE_LENGTH = 2_048

type Queries = readonly [
  typeof FetchVariable,
  typeof FetchVariables,
  typeof ListVariables,
  typeof SnapshotVariables,
]

export const queries: Handlers<StateActor, Queries> = {
  FETCH_VARIABLE(state, { name }, cx) {
    const request = new Request(state, cx)
    request.whenSettled([name], () => {
      const variable = state.catalog.variables.get(name)
      if (variable === undefined) return request.answer({ version: '' })
      request.read([[name, variable]], ([value]) => ({ version: variable.version, value: value! }))
    })
  },

  FETCH_VARIABLES(state, { names, allows_unreadable }, cx) {
    const request = new Request(state, cx)
    request.whenSettled([], () => {
      const all = names.map((name) => [name, state.catalog.variables.get(name)] as const)
      const exists = (each: (typeof all)[number]): each is Named => each[1] !== undefined
      const page = pageOf(all, (each) => (exists(each) ? sizeOf(each) : 0), names.length)
      const answerOf = (values: Values) => {
        const found = values.values()
        const variables = page.map(([, variable]) => {
          if (variable === undefined) return { version: '' }
          const { version } = variable
          const { value } = found.next()
          return value === undefined ? { version, is_unreadable: true } : { version, value }
        })
        return { variables }
      }
      if (allows_unreadable) request.readPartly(page.filter(exists), answerOf)
      else request.read(page.filter(exists), answerOf)
    })
  },

  LIST_VARIABLES(state, body, cx) {
    const { limit = Number.POSITIVE_INFINITY, counts, measures, tells_restore, ...range } = body
    const request = new Request(state, cx)
    request.whenSettled([], () => {
      const counted = () => ({ names: [], count: countOf(state.catalog, range.prefix) })
      if (counts && measures) {
        const measured = { ...counted(), room: roomOf(state, cx) }
        measureDisk(state, cx)
        return request.answer(measured)
      }
      if (counts) return request.answer(counted())
      const names = pageOf(namesIn(state.catalog, range), () => 0, limit + 1)
      const page = names.length > limit ? { names: names.slice(0, limit), more: true } : { names }
      request.answer(tells_restore ? { ...page, restored: state.catalog.restored } : page)
    })
  },

  SNAPSHOT_VARIABLES(state, { snapshot, offset = 0 }, cx) {
    const request = new Request(state, cx)
    const { snapshots, readers } = state
    request.whenSettled([], () => {
      if (snapshot === undefined && snapshots.size >= SNAPSHOTS_MAX) {
        const details = { log: state.writer, limit: SNAPSHOTS_MAX, what: 'snapshots' }
        return request.fail(failure('LOG_BUSY', details))
      }
      const id = snapshot ?? cx.newId()
      const all =
        snapshot === undefined
          ? [...state.catalog.variables].filter(([name]) => !name.startsWith(LEASE_PREFIX))
          : snapshots.get(id)
      if (all === undefined) return request.fail(failure('PAGE_EXPIRED'))
      const page = pageOf(all.slice(offset, offset + PAGE_LENGTH), sizeOf, PAGE_LENGTH)
      const end = () => snapshots.delete(id) && readers.delete(all)
      snapshots.set(id, all)
      // They are in the order of their positions, and compaction spares those from this page on.
      readers.set(all, page[0]?.[1].position ?? state.catalog.next)
      request.read(page, (values) => ({
        snapshot: id,
        count: all.length,
        variables: page.map(([name], index) => ({ name, value: values[index]! })),
      }))
      cx.after(`snapshot ${id}`, offset + page.length < all.length ? SNAPSHOT_MS : 0, end)
    })
  },
}

function countOf({ names }: Catalog, prefix = ''): number {
  const hidesLeases = LEASE_PREFIX.startsWith(prefix) && prefix !== LEASE_PREFIX
  return names.count(prefix) - (hidesLeases ? names.count(LEASE_PREFIX) : 0)
}

function* namesIn(
  { names }: Catalog,
  { prefix = '', after, before }: { prefix?: string; after?: string; before?: string },
): Generator<string> {
  // Programs that list their variables do not expect the runtime's variables.
  const showsLeases = prefix.startsWith(LEASE_PREFIX)
  for (const name of names.from(after !== undefined && after > prefix ? after : prefix)) {
    if (!name.startsWith(prefix) || (before !== undefined && name >= before)) return
    if (name !== after && (showsLeases || !name.startsWith(LEASE_PREFIX))) yield name
  }
}
