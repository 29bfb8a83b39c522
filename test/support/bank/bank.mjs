/** Accounts that send each other money by mail. A lost or repeated message shows in their counts. */
import { entities, entity } from 'meseta/entities'
import { message } from 'meseta/protocol'
import { nodeModule, Type } from 'meseta/runtime'

const Money = { to: Type.String(), note: Type.String() }
export const Transfer = message('TRANSFER', 'Sends one cent.', Type.Object(Money))
const Credit = message('CREDIT', 'Receives one cent.', Type.Object({ note: Type.String() }))

export const Account = entity({
  label: 'account',
  messages: [Transfer, Credit],
  init: () => ({ sent: 0, received: 0 }),
  handlers: {
    TRANSFER(account, { to, note }, cx) {
      account.sent++
      cx.send({ entity: 'account', id: to }, Credit, { note })
    },
    CREDIT(account) {
      account.received++
    },
  },
})

export default nodeModule({
  name: 'bank',
  summary: 'Keeps accounts.',
  options: Type.Object({
    work_dir: Type.Optional(Type.String()),
    replicas: Type.Optional(Type.String()),
  }),
  children: ({ work_dir: path, replicas }) => [
    entities([Account], path === undefined ? {} : { path, replicas: replicas.split(',') }),
  ],
})
