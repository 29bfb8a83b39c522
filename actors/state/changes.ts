/** The requests that change variables. */
import { type Failure, failure } from '../../protocol/errors.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import {
  COMMIT_BYTES_MAX,
  CommitVariables,
  type ExpungeVariable,
  type StoreVariable,
  VALUE_BYTES_MAX,
} from '../../protocol/state/index.ts'
import type { Handlers } from '../../src/runtime/index.ts'
import { recordOf } from './changing.ts'
import { roomProblem } from './room.ts'
import { Request } from './serving.ts'
import { type StateActor, versionOf } from './state.ts'

type Changes = readonly [typeof StoreVariable, typeof ExpungeVariable, typeof CommitVariables]

export const changes: Handlers<StateActor, Changes> = {
  STORE_VARIABLE(state, { name, value, version: expected }, cx) {
    const request = new Request(state, cx)
    const problem = storeProblem('STORE_VARIABLE', name, value)
    if (problem !== undefined) return request.fail(problem)
    request.whenSettled([name], () => {
      const present = versionOf(state, name)
      if (present !== expected) return request.answer({ changed: false, version: present })
      const version = cx.newId()
      request.write(recordOf(state, name, version, value), { changed: true, version })
    })
  },

  EXPUNGE_VARIABLE(state, { name, version: expected }, cx) {
    const request = new Request(state, cx)
    request.whenSettled([name], () => {
      const version = versionOf(state, name)
      if (version !== expected || version === '') request.answer({ changed: false, version })
      else request.write({ type: 'EXPUNGE', name }, { changed: true, version: '' })
    })
  },

  COMMIT_VARIABLES(state, body, cx) {
    const request = new Request(state, cx)
    const problem = commitProblem(body)
    if (problem !== undefined) return request.fail(problem)
    const { expect = [], store = [], expunge = [] } = body
    const stored = store.map(({ name }) => name)
    const written = [...stored, ...expunge]
    request.whenSettled([...expect.map(({ name }) => name), ...written], () => {
      const conflicts = expect.flatMap(({ name, version }) =>
        versionOf(state, name) === version ? [] : name,
      )
      if (conflicts.length > 0 || written.length === 0)
        return request.answer({ conflicts, version: '' })
      if (cx.now() > (body.until_ms ?? Number.POSITIVE_INFINITY))
        return request.fail(
          failure('CONFLICT', { problem: 'The commit is too old. Check the clocks.' }),
        )
      const full = roomProblem(state, stored, expunge, body.excess ?? 0, cx)
      if (full !== undefined) return request.fail(full)
      const version = cx.newId()
      const values = store.map(({ name, value }) => ({ name, value }))
      request.write({ type: 'BATCH', version, store: values, expunge }, { conflicts, version })
    })
  },
}

/** What the log would not return as it was given. The runtime does not check bodies from this node. */
function storeProblem(request: string, name: unknown, value: unknown): Failure | undefined {
  const invalid = (text: string) => failure('INVALID_MESSAGE', { problem: `${request}.${text}` })
  if (typeof name !== 'string') return invalid('name: must be string')
  if (/\p{Surrogate}/u.test(name)) return invalid('name: must be valid Unicode')
  if (!(value instanceof Uint8Array)) return invalid('value: must be bytes (a Uint8Array)')
  if (value.length <= VALUE_BYTES_MAX) return undefined
  return failure('TOO_LARGE', { size: value.length, limit: VALUE_BYTES_MAX })
}

function commitProblem(body: Payload<typeof CommitVariables>): Failure | undefined {
  const problem = CommitVariables.check(body)
  if (problem !== undefined) return failure('INVALID_MESSAGE', { problem })
  const empty = new Uint8Array()
  const all = [
    ...(body.store ?? []),
    ...(body.expunge ?? []).map((name) => ({ name, value: empty })),
  ]
  let size = 0
  for (const { name, value } of all) {
    const wrong = storeProblem('COMMIT_VARIABLES', name, value)
    if (wrong !== undefined) return wrong
    size += Buffer.byteLength(name) + value.length
  }
  if (new Set(all.map(({ name }) => name)).size < all.length)
    return failure('INVALID_MESSAGE', { problem: 'COMMIT_VARIABLES: changes a variable twice' })
  return size > COMMIT_BYTES_MAX
    ? failure('TOO_LARGE', { size, limit: COMMIT_BYTES_MAX })
    : undefined
}
