/** Programs that only ask, while their broker loses its routes. The routes go through relays, which the test closes. */
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import Type from 'typebox'
import { message } from '../../protocol/schemas/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import { systemPorts } from '../../src/adapters/index.ts'
import { natsTransport } from '../../src/adapters/nats/nats.ts'
import { startNatsServer } from '../../src/adapters/nats/nats-server.ts'
import { connectActors, connectAsker } from '../../src/framework/asking.ts'
import { child, joinGroup, pid, startNode, table } from '../../src/runtime/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('programs on a broker that is cut off')
const Greet = message('GREET', 'Is answered.', Type.Object({}), Type.String())
const closers = []

test.after.each(async () => {
  for (const close of closers.splice(0).reverse()) await close()
})

/** Two brokers, `near` and `far`. A third belongs to the side of `far`, which so has the majority. */
async function cluster() {
  const sockets = new Set()
  const relay = async (target) => {
    const server = createServer((client) => {
      const other = connect(target(), '127.0.0.1')
      for (const socket of [client, other]) sockets.add(socket.on('error', () => {}))
      client.pipe(other).pipe(client)
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return { server, url: `nats-route://127.0.0.1:${server.address().port}` }
  }
  const start = async (to) => {
    // Brokers would tell each other their real ports for routes. Nothing listens on this one.
    const broker = await startNatsServer({ routes: { to, advertise: '127.0.0.1:1' } })
    closers.push(() => broker.kill())
    return broker
  }
  const far = await start([])
  const third = await start([`nats-route://127.0.0.1:${far.routePort}`])
  const relays = await Promise.all([far, third].map((each) => relay(() => each.routePort)))
  const near = await start(relays.map(({ url }) => url))
  const cut = () => {
    for (const { server } of relays) server.close()
    for (const socket of sockets) socket.destroy()
  }
  closers.push(cut)
  await until(async () => (await announcedBy(near)).length === 3, { what: 'the routes' })
  return { near, far, cut }
}

async function announcedBy({ port }) {
  const socket = connect(port, '127.0.0.1')
  const [greeting] = await once(socket, 'data')
  socket.destroy()
  return JSON.parse(`${greeting}`.slice('INFO '.length)).connect_urls ?? []
}

/** A node that keeps its broker. It is the only member of a group with its name. */
async function greeter(name, { url }) {
  const behaviour = table({
    label: 'greeter',
    messages: [Greet],
    init: (_args, cx) => ({ group: joinGroup(cx, name) }),
    handlers: { GREET: (_state, _body, cx) => cx.reply(name) },
  })
  const ports = systemPorts({
    transport: natsTransport({ servers: [url] }),
    log: { level: 'fatal' },
  })
  const node = await startNode({ name, ports, children: [child({ id: 'greeter', behaviour })] })
  closers.push(() => node.stop())
  return pid('greeter', name)
}

/** The ports of a program, which count its moves and the checks that have let it stay. */
function observed({ url }) {
  const seen = { moves: 0, stays: 0 }
  const real = natsTransport({ servers: [url], search: { pauseMs: 50 } })
  const transport = {
    async connect(options) {
      const connection = await real.connect(options)
      connection.onStatus(({ type }) => type === 'reconnected' && seen.moves++)
      const stayWhile = connection.stayWhile.bind(connection)
      connection.stayWhile = (check) =>
        stayWhile(async (periodMs) => (await check(periodMs)) && ++seen.stays > 0)
      return connection
    },
  }
  return { seen, ports: systemPorts({ transport, log: { level: 'fatal' } }) }
}

/** It has got an answer from the target. */
async function program(broker, target) {
  const { seen, ports } = observed(broker)
  const actors = await connectActors({ ports })
  closers.push(actors.close)
  const ask = (to = target) => actors.ask(to, Greet, {}, { timeoutMs: 1000 })
  await until(ask, { what: 'the first answer' })
  return { seen, ask }
}

const stayed = ({ seen }) => until(() => seen.stays > 0, { what: 'a check that lets it stay' })
const moved = ({ seen }) => until(() => seen.moves > 0, { what: 'the move' })

test('a program stays on the side of the node that it asks, even while it is idle', async () => {
  const { near, far, cut } = await cluster()
  const here = await greeter('here', near)
  const there = await greeter('there', far)
  const staying = [await program(near, here), await program(near, { group: 'here' })]
  const leaving = [await program(near, there), await program(near, { group: 'there' })]
  cut()
  await Promise.all([...staying.map(stayed), ...leaving.map(moved)])
  for (const { ask, seen } of staying) assert.equal([await ask(), seen.moves], ['here', 0])
  for (const { ask } of leaving) assert.is(await ask(), 'there')
})

test('it leaves as soon as a request gets no answer', async () => {
  const { near, far, cut } = await cluster()
  const here = await greeter('here', near)
  const targets = [await greeter('there', far), { group: 'there' }]
  const programs = [await program(near, here), await program(near, here)]
  cut()
  await Promise.all(programs.map(stayed))
  const answers = programs.map(({ ask }, index) =>
    until(() => ask(targets[index]), { what: 'an answer from beyond the cut' }),
  )
  await Promise.all(answers)
  assert.equal(
    programs.map(({ seen }) => seen.moves),
    [1, 1],
  )
})

test('a program with raw requests stays while the leader answers', async () => {
  const { near, cut } = await cluster()
  const master = await natsTransport({ servers: [near.url] }).connect({ name: 'master' })
  closers.push(() => master.close())
  const leads = master.subscribe(subjects('meseta').leader, ({ reply }) =>
    master.publish(reply, Buffer.from('{}')),
  )
  await master.flush()
  const operator = observed(near)
  closers.push((await connectAsker(operator.ports, 'meseta', { reachable: false })).close)
  cut()
  await stayed(operator)
  assert.is(operator.seen.moves, 0)
  leads.close()
  await moved(operator)
})

test.run()
