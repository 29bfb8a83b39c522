/** The replicated state of a service in a section. Each frame is a page of variables, in MessagePack. */
import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import { type Reach, withActors } from '../../cluster/service-actors.ts'
import { findState, type RemoteState } from '../../cluster/states.ts'
import { restoreState } from '../state-copy.ts'
import type { NamedValue } from '../state-file.ts'
import { type ReadOptions, stateReader } from '../state-reading.ts'
import type { Frames, Sink, Subject } from './part.ts'

const stateId = 'state'

/** Resolves with whether the copy is stale. */
export function saveServiceState(
  subject: Subject,
  sink: Sink,
  options: ReadOptions,
): Promise<boolean> {
  return withState(subject, async (state, reach) => {
    const reader = await stateReader(reach, state, stateId, options)
    await reader.read(async (pages) => {
      sink.clear()
      for await (const { variables } of pages) {
        subject.signal.throwIfAborted()
        sink.write(pack(variables.map(({ name, value }) => ({ name, value }))))
      }
    })
    return reader.isStale
  })
}

export function restoreServiceState(subject: Subject, frames: Frames): Promise<void> {
  function* variables(): Generator<NamedValue> {
    for (const frame of frames()) yield* unpack(frame) as NamedValue[]
  }
  const names = new Set(Array.from(variables(), ({ name }) => name))
  return withState(subject, (state) => restoreState(state, { names, variables }, true))
}

function withState<T>(
  { options, service }: Subject,
  use: (state: RemoteState, reach: Reach) => Promise<T>,
): Promise<T> {
  return withActors({ ...options, service }, async (reach) =>
    use(await findState(reach, { state: stateId, node: '' }, undefined), reach),
  )
}
