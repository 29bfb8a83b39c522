/** The live page of examples/orders in Chromium, on three real nodes behind a proxy. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type RequestListener, request, type Server } from 'node:http'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { STATE_REPLICAS } from '../../protocol/state/index.ts'
import { browserFor, browserMissing, findChromium } from '../support/browser.ts'
import { mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { copiedExamples } from '../support/examples.ts'
import { meseta } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { freePorts, patientCommands, patiently } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the page of examples/orders')
const slow = { timeoutMs: 300_000 }
const chromium = await findChromium()

if (chromium === undefined) test.skip(browserMissing)
else {
  const open = browserFor(test, chromium)
  const broker = natsServerFor(test)
  const env = () => ({ MESETA_NATS_URL: broker().url, ...patientCommands })
  const names = ['a', 'b', 'c']
  const nodes = new Map<string, ChildProcess>()
  const servers: Server[] = []
  const firstPort = await freePorts()
  const chargeKeys: unknown[] = []
  /** The node that gets the proxy's requests. */
  let front = 0
  let badGateways = 0
  let isApproving = false
  let shop = ''

  async function listen(listener: RequestListener): Promise<string> {
    const server = createServer(listener).listen(0, '127.0.0.1')
    servers.push(server)
    await once(server, 'listening')
    return `http://127.0.0.1:${server.address().port}`
  }

  /** Answers 502 once for a dead node, and then uses the next. */
  const proxy: RequestListener = (incoming, outgoing) => {
    const { method, url: path, headers } = incoming
    const to = { host: '127.0.0.1', port: firstPort + front, method, path, headers, agent: false }
    const forwarded = request(to, (answer) =>
      pipeline(answer, outgoing.writeHead(answer.statusCode, answer.headers), () => {}),
    )
    incoming.pipe(forwarded).on('error', () => {
      if (outgoing.headersSent) return
      badGateways++
      front = (front + 1) % names.length
      outgoing.writeHead(502).end()
    })
  }

  test.before(async () => {
    shop = await listen(proxy)
    const payments = await listen(({ headers }, response) => {
      chargeKeys.push(headers['idempotency-key'])
      if (isApproving) response.end()
    })
    // Each node has a directory of its own, where Node would not find the loader of the sources.
    const command = mesetaCommand().map((word) =>
      word === 'tsx' ? import.meta.resolve(word) : word,
    )
    const module = join(copiedExamples(), 'orders', 'orders.mts')
    for (const [index, name] of names.entries()) {
      const args = [
        ...command,
        'start',
        '--name',
        name,
        '--log-level',
        'error',
        module,
        '--payments',
        payments,
      ]
      const own = { PORT: `${firstPort + index}`, [STATE_REPLICAS]: names.join() }
      nodes.set(
        name,
        spawn(process.execPath, args, {
          cwd: temporaryDirectory(name),
          env: { ...userEnvironment(), ...env(), ...own },
          stdio: ['ignore', 'ignore', 'inherit'],
        }),
      )
    }
    for (const index of names.keys()) {
      const answers = async () =>
        (await fetch(`http://127.0.0.1:${firstPort + index}/orders/none`)).status === 404
      await until(answers, { what: 'the nodes', ...patiently })
    }
  }, slow)

  test.after(() => {
    for (const node of nodes.values()) node.kill('SIGKILL')
    for (const server of servers) server.close().closeAllConnections()
  })

  test(
    'it shows the final state after the node with its order and its stream was killed',
    slow,
    async () => {
      const { page, faults } = await open(`${shop}/?order=o-17`)
      const shows = (status: string) => page.getByRole('status').getByText(status).waitFor()
      await page.getByRole('button', { name: 'Add tea' }).click()
      await page.getByRole('row', { name: 'Total 9.00' }).waitFor()
      const { node } = JSON.parse(
        (await meseta('entity get order o-17 -o json'.split(' '), env())).stdout,
      )
      front = names.indexOf(node)
      await page.reload()
      await page.getByRole('button', { name: 'Pay' }).click()
      await shows('charging')
      await until(() => chargeKeys.length > 0, { what: 'the charge', ...patiently })

      nodes.get(node).kill('SIGKILL')
      await once(nodes.get(node), 'exit')
      isApproving = true
      await shows('paid')
      assert.ok(badGateways > 0, 'the page has reconnected after a 502')
      assert.is(new Set(chargeKeys).size, 1)
      assert.equal(
        faults.filter((fault) => !fault.includes('Failed to load resource')),
        [],
      )
    },
  )

  test('a body that is too large gets its answer', slow, async () => {
    const response = await fetch(`http://127.0.0.1:${firstPort + front}/orders/o-18`, {
      method: 'PUT',
      body: ' '.repeat(300_000),
    })
    assert.is((await response.json()).code, 'TOO_LARGE')
  })

  test('a node that stops ends its streams', slow, async () => {
    const stream = await fetch(`${shop}/watch?orders=o-18`)
    const node = nodes.get(names[front])
    const exited = once(node, 'exit')
    node.kill('SIGTERM')
    assert.match(await stream.text(), /^retry: /)
    assert.equal(await exited, [0, null])
  })
}

test.run()
