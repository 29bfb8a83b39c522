/** A node of entities restarts again and again, on LevelDB, while mail flows and the log is truncated. */
import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Positions } from '../../protocol/log/index.ts'
import { FetchVariables, ListVariables, LocateState } from '../../protocol/state/index.ts'
import { connectActors } from '../../src/framework/asking.ts'
import { pid } from '../../src/runtime/index.ts'
import { Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('restarts under mail')
const broker = natsServerFor(test)
const slow = { timeoutMs: 1_200_000 }
const bank = join(import.meta.dirname, '../support/bank')
const directory = temporaryDirectory('restarts')
/** The first one serves the state whenever it is up. */
const names = ['a', 'b', 'c']
const nodes = new Map<string, Running>()
let actors: Awaited<ReturnType<typeof connectActors>>
let transfers: ChildProcess | undefined

const ask = (id, node, message, body = {}) => actors.ask(pid(id, node), message, body)
const soon = (what, condition) => until(condition, { what, timeoutMs: 90_000, intervalMs: 100 })

async function start(name: string): Promise<void> {
  const own = ['--work-dir', join(directory, name), '--replicas', names.join()]
  const node = new Running(['start', '--name', name, join(bank, 'bank.mjs'), ...own], {
    MESETA_NATS_URL: broker().url,
  })
  nodes.set(name, node)
  await node.says(/is up/)
}

async function restart(signal: NodeJS.Signals): Promise<void> {
  const { begin } = await ask('state-log', 'b', Positions)
  nodes.get('a')!.child.kill(signal)
  await nodes.get('a')!.ended
  // The node returns with a beginning of the log that the others have already dropped.
  await soon('a truncation', async () => (await ask('state-log', 'b', Positions)).begin > begin)
  await start('a')
  await soon(
    'a to serve again',
    async () => (await ask('state-server', 'a', LocateState)).elections > 0,
  )
  const { names } = await soon('the mail', () =>
    ask('state', 'b', ListVariables, { prefix: '@mail/', limit: 500 }),
  )
  await soon('the waiting mail to arrive', async () => {
    const { variables } = await ask('state', 'b', FetchVariables, { names })
    return variables.every(({ version }) => version === '')
  })
}

/** Restarts the node under load, and then compares all accounts with the acknowledged transfers. */
async function restartUnderLoad(times: number, prefix: string): Promise<void> {
  const load = JSON.stringify({ callers: 32, accounts: 200, noteBytes: 20_000, prefix })
  transfers = spawn(process.execPath, [join(bank, 'transfers.mjs'), load], {
    env: { ...process.env, MESETA_NATS_URL: broker().url },
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  let report = { acknowledged: 0, wrong: undefined }
  createInterface(transfers.stdout).on('line', (line) => {
    report = JSON.parse(line)
  })
  await soon('the first transfers', () => report.acknowledged > 100)
  for (let count = 0; count < times; count++) await restart(count % 2 ? 'SIGTERM' : 'SIGKILL')
  transfers.stdin.end()
  await until(() => report.wrong, { what: 'the accounts', timeoutMs: 200_000 })
  assert.equal(report.wrong, [])
  assert.is((await ask('state', 'b', ListVariables, { prefix: '@mail/', counts: true })).count, 0)
}

test.before(async () => {
  await Promise.all(names.map(start))
  actors = await connectActors({ servers: [broker().url] })
  for (const name of names)
    await soon(`${name} to vote`, async () => {
      const { status, replicas } = await ask('state-log', name, Positions)
      return status === 'VOTING' && replicas.length === names.length
    })
})

test.after.each(() => void transfers?.kill('SIGKILL'))

test.after(async () => {
  await actors?.close()
  for (const { child } of nodes.values()) child.kill('SIGKILL')
  await Promise.all([...nodes.values()].map(({ ended }) => ended))
})

test('after 3 restarts, all mail has arrived once', slow, () => restartUnderLoad(3, 'few'))

test('after 30 restarts, all mail has arrived once', slow, () => restartUnderLoad(30, 'many'))

test.run()
