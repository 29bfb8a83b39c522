import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { allGone, meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('nodes that share a process')
const slow = { timeoutMs: 120_000 }
let up: Running
let directory: string
const file = () => JSON.parse(readFileSync(join(directory, 'up.json'), 'utf8'))
const run = (...args) =>
  meseta(args, { MESETA_NATS_URL: file().nats, MESETA_REQUEST_TIMEOUT_MS: '60000' })

test.before(async () => {
  up = new Running(['up', '--port', '0', '--http-port', '0', '--agents', '1'])
  await up.says(/is running/)
  directory = /work dir +(\S+)/.exec(up.stdout)[1]
})
test.after(async () => {
  const pids = Object.values(file().pids)
  up.child.kill('SIGTERM')
  await up.ended
  await allGone(pids)
})

test('under "up", master, scheduler and gateway have one, and their log names the writer', () => {
  const { pids } = file()
  assert.equal([pids.scheduler, pids.gateway], [pids['master-1'], pids['master-1']])
  assert.is.not(pids['agent-1'], pids['master-1'])
  const log = readFileSync(join(directory, 'logs', 'master-1.log'), 'utf8')
  for (const name of ['master-1', 'scheduler', 'gateway'])
    assert.match(log, new RegExp(`"node":"${name}".*"${name} is up"`))
})

test('all three return after a kill, with the services', slow, async () => {
  assert.is((await run('service', 'run', 'web', '--', 'sleep', '1000')).code, 0)
  const before = file().pids['master-1']
  process.kill(before, 'SIGKILL')
  const [, address] = /web pages +(http:\/\/[^/]+)/.exec(up.stdout)
  const isBack = async () =>
    ![undefined, before].includes(file().pids.gateway) &&
    (await fetch(`${address}/health`).catch(() => undefined))?.ok &&
    (await run('service', 'ls')).stdout.includes('web')
  await until(isBack, { what: 'the three nodes', timeoutMs: 90_000, intervalMs: 200 })
})

test('if one cannot start, the others stop and its error is shown', slow, async () => {
  const taken = createServer()
  await new Promise((resolve) => taken.listen(0, '127.0.0.1', resolve))
  const { code, stderr } = await run(
    ...['start', 'state', '--work-dir', temporaryDirectory(), '--name', 'second'],
    ...['--and', 'gateway', '--listen', `127.0.0.1:${taken.address().port}`],
  ).finally(() => taken.close())
  assert.is.not(code, 0)
  assert.match(stderr, /error: .*in use/)
})

test('an agent cannot share one, and each node needs its own name', slow, async () => {
  const withAgent = await run('start', 'master', '--and', 'agent')
  assert.is(withAgent.code, 2)
  assert.match(withAgent.stderr, 'only these modules can share a process: master, gateway')
  const alike = await run('start', '--name', 'one', 'gateway', '--and', 'scheduler')
  assert.is(alike.code, 2)
  assert.match(alike.stderr, 'two nodes are called one')
})

test('an option that would put one node into another cluster is refused', slow, async () => {
  const { code, stderr } = await run('start', 'gateway', '--and', 'proxy', '--cluster', 'other')
  assert.is(code, 2)
  assert.match(stderr, '--cluster would apply only to proxy')
})

test.run()
