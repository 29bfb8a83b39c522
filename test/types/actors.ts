/** What the compiler accepts of actors. Checked by the compiler alone. */
import Type from 'typebox'
import { message } from '../../protocol/schemas/message.ts'
import { type Context, type ReplyTo, table } from '../../src/runtime/index.ts'

const List = message('LIST', 'For this test.', Type.Object({}), Type.Array(Type.String()))
const Tell = message('TELL', 'For this test.', Type.Object({}))
const common = {
  label: 'typed',
  messages: [List, Tell] as const,
  init: () => ({ names: [] as readonly string[], held: [] as Array<ReplyTo | undefined> }),
}
const helper = (cx: Context): void => cx.reply('anything')

table({
  ...common,
  handlers: {
    LIST(state, _body, cx) {
      cx.reply(state.names)
      cx.answer(cx.hold(), ['a'])
      state.held.push(cx.hold())
      const later: ReplyTo<string[]> | undefined = cx.hold()
      cx.answer(later, state.names)
      helper(cx)
      // @ts-expect-error The answer is a list.
      cx.reply('a')
      // @ts-expect-error So is one that comes later.
      cx.answer(cx.hold(), 'a')
    },
    // A handler may return anything but a promise.
    TELL: (state) => state.held.splice(0),
  },
})

table({
  ...common,
  handlers: {
    // @ts-expect-error A handler must not wait.
    async LIST() {},
    TELL: (_state, _body, cx) => cx.reply(1),
  },
  // @ts-expect-error Nor must a hook.
  async stopping() {},
})
