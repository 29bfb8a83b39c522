/** `meseta log` and `meseta store` on real processes: three masters, and a state of three nodes. */
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { type Ended, meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('logs')
const slow = { timeoutMs: 180_000 }
const cluster = clusterFor(test, { masters: 3 })

function run(...args: string[]): Promise<Ended> {
  return meseta(args, { MESETA_NATS_URL: cluster().natsUrl })
}

async function done(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(...args)
  assert.is(code, 0, `meseta ${args.join(' ')}\n${stdout}${stderr}`)
  return stdout
}

interface Replica {
  readonly node: string
  readonly status: string
  readonly end: number
  readonly learned: number
  readonly holder?: string
}

async function replicas(...args: string[]): Promise<Replica[]> {
  return JSON.parse(await done('log', 'status', '-o', 'json', ...args))
}

/** The node of the leading master; undefined while there is none. */
async function leader(): Promise<string | undefined> {
  const { code, stdout } = await run('leader', '-o', 'json')
  return code === 0 ? /@([\w-]+)~/.exec(JSON.parse(stdout).master_info.pid)?.[1] : undefined
}

test('the log of the masters is shown, with the leader as its writer', slow, async () => {
  await cluster().replicasVoting()
  // A replica that has made a higher promise to a losing candidate grants nothing in this term.
  await until(
    async () => {
      const holder = await leader()
      const all = await replicas()
      assert.equal(
        all.map(({ node, status }) => [node, status]),
        cluster().masters.map((name) => [name, 'VOTING']),
      )
      const holders = all.flatMap((replica) => replica.holder ?? [])
      assert.ok(
        holders.length >= 2 && holders.every((each) => each === holder),
        `${holder} leads: ${JSON.stringify(all)}`,
      )
      return true
    },
    { what: 'a quorum to have granted the lease to the leader', timeoutMs: 60_000 },
  )
  const entries = JSON.parse(await done('log', 'read', '--from', '0', '-o', 'json'))
  const admitted = entries.flatMap(({ value }: { value: { changes: string[][] } }) => value.changes)
  assert.ok(
    admitted.some(([kind]: string[]) => kind === 'admitted'),
    'an agent was admitted',
  )
})

test('no other client can write to it', slow, async () => {
  // A follower's own campaign may take over the writer that the command asks. And for the
  // length of one lease after its start, a replica refuses without knowing the holder.
  const append = async () => {
    const ended = await run('log', 'append', 'x')
    return /LOG_NOT_ELECTED|leased to somebody/.test(ended.stderr) ? undefined : ended
  }
  const { code, stderr } = await until(append, { what: 'an answer', timeoutMs: 120_000 })
  assert.is(code, 1)
  assert.match(stderr, /LOG_LEASED: .* is leased to master-/, stderr)
})

test('a master with a lost disk is replaced under its name, and votes again', slow, async () => {
  const [first = ''] = cluster().masters
  await cluster().kill(first)
  rmSync(join(cluster().directory, first, 'log'), { recursive: true })
  await cluster().start(first)
  await cluster().replicasVoting()
  await until(
    async () => {
      const all = await replicas()
      const same = all.every(({ learned }) => learned === all[0]?.learned)
      return all.length === 3 && same && all.every(({ status }) => status === 'VOTING')
    },
    { what: 'all replicas to vote, and to have learned the same', timeoutMs: 30_000 },
  )
})

/** How old the registry knows the disk of the agent on a node to be. */
async function diskAge(node: string): Promise<number> {
  const agents = JSON.parse(await done('agent', 'ls', '-o', 'json'))
  const agent = agents.find(({ pid }: { pid: string }) => pid.includes(node))
  const entries = JSON.parse(
    await done('log', 'read', '--from', '0', '--limit', '1000', '-o', 'json'),
  )
  const ages = entries
    .flatMap(({ value }: { value: { changes: unknown[][] } }) => value.changes)
    .filter(([kind, id]: unknown[]) => kind === 'disks' && id === agent?.agent_info.id.value)
  return ages.at(-1)?.[2].disk_age ?? 0
}

test('an agent with an older copy of its work directory ends, and says so', slow, async () => {
  const directory = temporaryDirectory('copied')
  const workDir = join(directory, 'agent')
  const copy = join(directory, 'copy')
  const start = () =>
    new Running(['start', '--name', 'copied', 'agent', '--work-dir', workDir], {
      MESETA_NATS_URL: cluster().natsUrl,
    })
  for (const age of [1, 2]) {
    const agent = start()
    await until(async () => (await diskAge('copied')) >= age, {
      what: `the registry to know that the disk is ${age}`,
      timeoutMs: 60_000,
    })
    agent.child.kill('SIGTERM')
    await agent.ended
    if (age === 1) cpSync(workDir, copy, { recursive: true })
  }
  rmSync(workDir, { recursive: true })
  cpSync(copy, workDir, { recursive: true })
  const { code, stdout, stderr } = await start().ended
  assert.is(code, 78)
  assert.match(stdout + stderr, /the work directory is an older copy; use an empty one/)
})

test('a state on three nodes keeps its data when one is lost', slow, async () => {
  const names = ['s1', 's2', 's3']
  const nodes = new Map<string, Running>()
  for (const name of names) {
    const own = ['--replicas', names.join(','), '--work-dir', temporaryDirectory('state')]
    const args = ['start', '--name', name, 'state', ...own]
    nodes.set(name, new Running(args, { MESETA_NATS_URL: cluster().natsUrl }))
  }
  try {
    for (const node of nodes.values()) await node.says(/replica is VOTING/)
    const version = (await done('store', 'set', 'greeting', 'hello')).trim()
    assert.match(
      (await run('log', 'append', '--log', 'state-log', 'x')).stderr,
      'belongs to a state',
    )
    assert.is(await done('store', 'get', 'greeting', '--node', 's2'), 'hello')
    // On a busy machine another node may have to take over the log first.
    const stale = await until(
      async () => {
        const answer = await run('store', 'set', 'greeting', 'hi', '--if-version', 'another')
        return !answer.stderr.includes('LOG_NOT_WRITER') && answer
      },
      { what: 'the log to have a writer' },
    )
    assert.is(stale.code, 1)
    assert.match(
      stale.stderr,
      new RegExp(`CONFLICT: greeting has version ${version}`),
      stale.stderr,
    )
    nodes.get('s1')?.child.kill('SIGKILL')
    await nodes.get('s1')?.ended
    assert.is(await done('store', 'get', 'greeting', '--node', 's3'), 'hello')
    await done('store', 'set', 'greeting', 'hi', '--if-version', version, '--node', 's3')
    assert.is(await done('store', 'ls', 'gr', '-o', 'name', '--node', 's3'), 'greeting\n')
    const ifNew = ['--if-version', '', '--node', 's3']
    assert.match((await run('store', 'set', 'greeting', 'ho', ...ifNew)).stderr, 'exists already')
    assert.match((await run('store', 'rm', 'greeting', ...ifNew)).stderr, 'is empty')
    await done('store', 'set', 'owner', 'ann', ...ifNew)
    await done('store', 'rm', 'greeting', '--node', 's3')
    assert.is((await run('store', 'get', 'greeting', '--node', 's3')).code, 3)
    await until(
      async () => {
        const listed = await replicas('--log', 'state-log')
        return listed.filter(({ status }) => status !== 'no answer').length === 2
      },
      { what: 'the two replicas that are left to answer' },
    )
  } finally {
    for (const node of nodes.values()) node.child.kill('SIGTERM')
    for (const node of nodes.values()) await node.ended
  }
})

test(
  "a damaged replica is refilled; a log's only replica ends its node and leaves the data",
  slow,
  async () => {
    const start = (name: string, workDir: string, ...replicas: string[]) =>
      new Running(
        ['start', '--name', name, 'state', '--work-dir', workDir, '--replicas', replicas.join(',')],
        { MESETA_NATS_URL: cluster().natsUrl },
      )
    const names = ['d1', 'd2', 'd3']
    const directories = new Map(names.map((name) => [name, temporaryDirectory('damaged')]))
    const nodes = names.map((name) => start(name, directories.get(name) ?? '', ...names))
    const alone = temporaryDirectory('alone')
    const only = start('alone', alone, 'alone')
    try {
      for (const node of [...nodes, only]) await node.says(/replica is VOTING|"status":"VOTING"/)
      await done('store', 'set', 'greeting', 'hello', '--node', 'd1')
      for (const node of [nodes[2], only]) {
        node?.child.kill('SIGKILL')
        await node?.ended
      }
      rmSync(join(directories.get('d3') ?? '', 'CURRENT'))
      for (const name of readdirSync(alone).filter((each) => each.endsWith('.log')))
        writeFileSync(join(alone, name), 'overwritten')
      const back = start('d3', directories.get('d3') ?? '', ...names)
      nodes.push(back)
      await back.says(/damaged-1/)
      await until(
        async () => (await run('store', 'get', 'greeting', '--node', 'd3')).stdout === 'hello',
        {
          what: 'the replica to be filled again',
          timeoutMs: 60_000,
        },
      )
      const before = readdirSync(alone).filter((name) => /\.(log|ldb)$/.test(name))
      const { code, stdout, stderr } = await start('alone', alone, 'alone').ended
      assert.is(code, 78)
      assert.match(stdout + stderr, /is damaged and has no other replica/)
      for (const name of before) assert.ok(readdirSync(alone).includes(name), name)
    } finally {
      for (const node of nodes) node.child.kill('SIGTERM')
      for (const node of nodes) await node.ended
    }
  },
)

test('missing logs and replicas are reported', slow, async () => {
  const missing = await run('log', 'status', '--log', 'none')
  assert.is(missing.code, 3)
  assert.match(missing.stderr, /no node of the cluster .* has an actor called none/)
  assert.is((await run('log', 'init')).code, 1, 'that log is in use')
})

test.run()
