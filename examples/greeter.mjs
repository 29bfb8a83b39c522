// An actor, and a module with which the command hosts it on a node:
//     meseta start ./greeter.mjs --greeting hello
import { message } from 'meseta/protocol'
import { child, nodeModule, Type, table } from 'meseta/runtime'

export const Greet = message(
  'GREET',
  'Is answered with a greeting.',
  Type.Object({ name: Type.String() }),
  Type.String(),
)

const behaviour = table({
  label: 'greeter',
  messages: [Greet],
  init: (greeting) => ({ greeting }),
  handlers: {
    GREET: ({ greeting }, { name }, cx) => cx.reply(`${greeting}, ${name}`),
  },
})

export const greeter = (greeting) => child({ id: 'greeter', behaviour, args: greeting })

export default nodeModule({
  name: 'greeter',
  summary: 'Greets everybody who asks.',
  options: Type.Object({
    greeting: Type.String({ default: 'hello', description: 'what it says before the name' }),
  }),
  children: ({ greeting }) => [greeter(greeting)],
})
