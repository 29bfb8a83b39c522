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

test.run()
