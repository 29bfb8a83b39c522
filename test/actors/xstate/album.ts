/** A machine with children of every origin. album-format-5.json is its record after `ADD` of two files, in format 5. */
import { assign, createMachine, fromPromise, sendTo, setup } from 'xstate'

export function albumMachine(upload, id?: string) {
  const file = createMachine({
    context: ({ input }) => input,
    on: {
      name: {
        actions: sendTo(
          ({ context }) => context.album,
          ({ self }) => ({ type: 'named', id: self.id }),
        ),
      },
    },
  })
  return setup({
    actors: { file, upload: fromPromise(upload) },
    delays: { optional: () => undefined },
  }).createMachine({
    id,
    context: { files: [], names: [] },
    invoke: { src: 'upload', input: 'a key' },
    after: { optional: { guard: () => false } },
    on: {
      ADD: {
        actions: assign({
          files: ({ context, event, spawn, self }) => [
            ...context.files,
            spawn('file', { id: event.body, input: { album: self } }),
          ],
        }),
      },
      LIST: { actions: ({ context }) => context.files.map((each) => each.send({ type: 'name' })) },
      named: { actions: assign({ names: ({ context, event }) => [...context.names, event.id] }) },
    },
  })
}
