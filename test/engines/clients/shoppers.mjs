/**
 * node shoppers.mjs SHOPPERS PAYMENTS_PORT FRONT...: the customers of examples/orders, and its payment provider.
 *
 * Prints a line of JSON for each acknowledged request and each charge. When its input ends, the shoppers
 * finish their orders. It then prints what the service has of each order and customer, and exits.
 */
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'

const [shoppers, paymentsPort, ...fronts] = process.argv.slice(2)
const ATTEMPT_MS = 2000
const THINKING_MS = 400

const print = (line) => console.log(JSON.stringify(line))
const paths = []
let isOver = false
process.stdin.resume().on('end', () => {
  isOver = true
})

const provider = createServer(async (request, response) => {
  const payment = await json(request).catch(() => undefined)
  if (payment) print({ type: 'charge', key: request.headers['idempotency-key'], ...payment })
  // Long enough for faults to hit payments that are under way.
  await pause(300)
  response.end()
}).listen(Number(paymentsPort))

/** A client stays with a front until that fails, and repeats each request until it has an answer. */
function clientAt(front) {
  return async (method, path, key, body) => {
    const sentMs = Date.now()
    const failures = []
    for (; ; front++) {
      const url = fronts[front % fronts.length]
      try {
        const response = await fetch(url + path, {
          method,
          headers: key === undefined ? {} : { 'idempotency-key': key },
          body: JSON.stringify(body),
          signal: AbortSignal.timeout(ATTEMPT_MS),
        })
        const { status } = response
        const text = await response.text()
        if ([502, 503, 504].includes(status) || response.headers.has('retry-after'))
          throw new Error(`${status} ${text}`)
        const tookMs = Date.now() - sentMs
        return { path, key, body, status, answer: JSON.parse(text), sentMs, tookMs, failures }
      } catch (error) {
        failures.push(`${url}: ${error.cause?.code ?? error.message}`)
        await pause(100)
      }
    }
  }
}

async function shop(shopper) {
  const client = clientAt(shopper)
  const customer = `c${shopper}`
  const send = async (...request) => {
    const done = await client(...request)
    print({ type: 'request', shopper, ...done })
    await pause(2 * THINKING_MS * Math.random())
    return done.answer
  }
  paths.push(`/customers/${customer}`)
  for (let number = shopper; !isOver; number++) {
    const order = `/orders/${customer}-${number}`
    const add = (name, cents) => send('POST', `${order}/ADD`, name, { name, cents })
    paths.push(order)
    await send('PUT', order, 'place', { customer })
    await add('tea', 100 + number)
    await add('milk', 20)
    await add('tea', 100 + number)
    await add('honey', 3)
    if (number % 4 !== 0) await send('POST', `${order}/PAY`, 'pay')
    while ((await send('GET', order)).status === 'charging');
  }
}

async function readBack(reader) {
  const client = clientAt(reader)
  // The customers come last, since they hear of an order after it is paid.
  while (paths.length > 0) print({ type: 'found', ...(await client('GET', paths.pop())) })
}

const all = (run) => Promise.all(Array.from({ length: Number(shoppers) }, (_, each) => run(each)))
await all(shop)
paths.sort()
await all(readBack)
provider.close().closeAllConnections()
