/** examples/orders with the real SDK and its OTLP exporter, by hand and as a service, whose module is a bundle. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { parse, stringify } from 'smol-toml'
import { mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { startCollector } from '../support/collector.ts'
import { copiedExamples } from '../support/examples.ts'
import { RunningUp } from '../support/meseta.ts'
import { freePorts, patiently } from '../support/servers.ts'
import { outline } from '../support/spans.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the traces of examples/orders')
const slow = { timeoutMs: 300_000 }
const folder = join(copiedExamples(), 'orders')
const firstPort = await freePorts()
let collector: Awaited<ReturnType<typeof startCollector>>
let up: RunningUp
/** The `traceparent` of each charge. */
const charges: string[] = []
let isApproving = true
const provider = createServer(({ headers }, response) => {
  charges.push(headers.traceparent)
  if (isApproving) response.end()
})
const payments = () => ['--payments', `http://127.0.0.1:${provider.address().port}`]

const paid = [
  'POST /orders/{id}/PAY (server)',
  '  order/PAY (client)',
  '    order/PAY (server)',
  '      turn order/PAY',
  '        commit order',
  '        invoke order/charge',
  '          POST (client)',
  '          turn order/done: charge',
  '            commit order',
  '            send customer/BOUGHT (producer)',
  '              process customer/BOUGHT (consumer)',
  '                commit customer',
]

test.before(async () => {
  collector = await startCollector()
  await once(provider.listen(0, '127.0.0.1'), 'listening')
  up = await new RunningUp(['--agents', '1']).ready()
}, slow)

test.after(async () => {
  collector.close()
  provider.close().closeAllConnections()
  up.child.kill('SIGTERM')
  await up.ended
}, slow)

/** Fills an order, and pays it in a trace. */
async function pay(port: number, trace: string) {
  const send = (method: string, path: string, body = {}, headers = {}) =>
    fetch(`http://127.0.0.1:${port}/orders/${path}`, {
      method,
      headers,
      body: JSON.stringify(body),
    })
  const key = { 'idempotency-key': 'first' }
  const isCreated = () =>
    send('PUT', 'o-1', { customer: 'ann' }, key).then(
      ({ ok }) => ok,
      () => false,
    )
  await until(isCreated, { what: 'the order', ...patiently })
  await send('POST', 'o-1/ADD', { name: 'secret-tea', cents: 900 })
  const traceparent = `00-${trace}-b7ad6b7169203331-01`
  assert.is((await send('POST', 'o-1/PAY', {}, { traceparent })).status, 200)
}

const spansOf = (trace: string) => collector.spans.filter((span) => span.trace === trace)

test('a node that is started by hand exports its spans before it ends', slow, async () => {
  const trace = '1'.repeat(32)
  // Its directory is not one where Node would find the loader of the sources.
  const command = mesetaCommand().map((word) => (word === 'tsx' ? import.meta.resolve(word) : word))
  const env = {
    ...userEnvironment(),
    ...collector.env,
    MESETA_NATS_URL: up.file.nats,
    PORT: `${firstPort}`,
    OTEL_SERVICE_NAME: 'by-hand',
    OTEL_TRACES_SAMPLER: 'parentbased_always_off',
    OTEL_BSP_SCHEDULE_DELAY: '600000',
  }
  const args = [
    ...command,
    'start',
    '--log-level',
    'error',
    join(folder, 'traced.mts'),
    ...payments(),
  ]
  const node = spawn(process.execPath, args, {
    cwd: temporaryDirectory('node'),
    env,
    stdio: 'inherit',
  })
  const ended = once(node, 'exit')
  try {
    await pay(firstPort, trace)
    const isCounted = async () => (await fetch(`http://127.0.0.1:${firstPort}/customers/ann`)).ok
    await until(isCounted, { what: 'the customer', ...patiently })
  } finally {
    node.kill('SIGTERM')
  }
  assert.equal(await ended, [0, null])
  // The sampler has dropped all other requests.
  assert.equal(outline(collector.spans), paid)
  assert.is(spansOf(trace)[0].resource['service.name'], 'by-hand')
  assert.match(charges.pop(), `00-${trace}-`)
})

test(
  'as a service, one trace goes on after a kill, and the gateway has metrics',
  slow,
  async () => {
    const trace = '2'.repeat(32)
    const path = join(folder, 'traced.toml')
    const document = parse(readFileSync(path, 'utf8'))
    const { orders } = document.service
    Object.assign(orders, { count: 1, state_replicas: 1, route: firstPort + 1, args: payments() })
    Object.assign(orders, { update: { healthy_after: '1s' } })
    Object.assign(orders.env, collector.env, { OTEL_BSP_SCHEDULE_DELAY: '100' })
    writeFileSync(path, stringify(document))
    const applied = await up.run('apply', '-f', path)
    assert.is(applied.code, 0, applied.stderr)
    assert.not.match(applied.stdout + applied.stderr, /warning/i)

    isApproving = false
    await pay(firstPort + 1, trace)
    const has = (length: number) => () => charges.length > 0 && spansOf(trace).length >= length
    await until(has(5), { what: 'the spans before the charge', ...patiently })
    const nodes = JSON.parse((await up.run('node', 'ls', '-o', 'json')).stdout)
    process.kill(nodes.find(({ kind }) => kind === 'orders').pid, 'SIGKILL')
    isApproving = true
    await until(has(paid.length), { what: 'the whole trace', ...patiently })
    assert.equal(outline(spansOf(trace)), paid)
    assert.equal(
      charges.map((each) => each.slice(3, 35)),
      [trace, trace],
    )
    assert.not.match(JSON.stringify(collector.spans), /secret-tea/)

    const turns = 'meseta_entity_turns_total{service="orders",type="customer"} 1\n'
    const headers = { authorization: `Bearer ${up.variables.MESETA_TOKEN}` }
    const metrics = async () => (await fetch(`${up.webAddress}/metrics`, { headers })).text()
    await until(async () => (await metrics()).includes(turns), {
      what: 'the metrics',
      ...patiently,
    })
    assert.match(await metrics(), /^meseta_state_elections_total\{service="orders"\} [12]$/m)
  },
)

test.run()
