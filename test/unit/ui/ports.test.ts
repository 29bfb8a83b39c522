import { once } from 'node:events'
import { createServer } from 'node:net'
import { freePort } from '../../../src/host/up/occupied.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the port of the web pages')

test('a port in use is skipped', async () => {
  const server = createServer()
  const taken = await new Promise<number>((resolve) => {
    server.listen(0, '127.0.0.1', () => resolve((server.address() as { port: number }).port))
  })
  try {
    const port = await freePort(taken)
    assert.is.not(port, taken)
    assert.ok(port > 0)
  } finally {
    await new Promise((resolve) => server.close(resolve))
  }
})

test('port 5060 is skipped, since browsers block it', async () => {
  assert.not.ok([5060, 5061].includes(await freePort(5060)))
})

test('a chosen port goes to no listener that asks for any port, but to one that names it', async () => {
  const servers = []
  const listen = async (port) => {
    const server = createServer().listen(port, '127.0.0.1')
    servers.push(server)
    await once(server, 'listening')
    return server.address().port
  }
  // So many that some would coincide by chance.
  const many = (take) => Promise.all(Array.from({ length: 300 }, () => take(0)))
  try {
    const chosen = new Set(await many(freePort))
    assert.is(chosen.size, 300)
    assert.equal([...chosen.intersection(new Set(await many(listen)))], [])
    await Promise.all([...chosen].map(listen))
  } finally {
    for (const server of servers) server.close()
  }
})

test.run()
