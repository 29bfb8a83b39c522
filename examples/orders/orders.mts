/** A node of the order backend. Its children stop in reverse, so the front ends before the entities. */
import { entities } from 'meseta/entities'
import { nodeModule, Type } from 'meseta/runtime'
import { Customer, orderType } from './entities.mts'
import { front } from './front.mts'
import { pretend, providerAt } from './payments.mts'

export default nodeModule({
  name: 'orders',
  summary: 'Takes orders and their payments over HTTP.',
  options: Type.Object({
    payments: Type.String({ default: '', description: 'the URL of the payment provider' }),
  }),
  children({ payments }) {
    const Order = orderType(payments === '' ? pretend : providerAt(payments))
    return [entities([Order, Customer]), front(Number(process.env.PORT ?? 8080), Order)]
  },
})
