import { createHash, randomBytes } from 'node:crypto'
import { chmodSync, globSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import type { TestCluster } from '../../support/cluster.ts'
import { python } from '../../support/python.ts'
import { assert } from '../../support/suite.ts'
import type { Fields, Program } from '../program.ts'
import { plainCluster, secureCluster, Topic } from '../scenario.ts'

export const topic = new Topic('The files of tasks')

async function finish(program: Program, id: string, command: string): Promise<Fields> {
  await program.do('files.run', { id, command })
  return program.status(id, 'TASK_FINISHED')
}

function read(program: Program, task: unknown, path = 'stdout', more = {}): Promise<string> {
  return program.do('files.read', { task, path, ...more })
}

function codeOf(attempt: Promise<unknown>): Promise<string> {
  return attempt.then(
    (value) => `no error, but ${JSON.stringify(value)}`,
    ({ code }) => code,
  )
}

function sandboxOf({ directory }: TestCluster, { container_status }: Fields): string {
  const run = container_status.container_id.value
  return globSync(join(directory, `agent-1/slaves/*/frameworks/*/executors/*/runs/${run}`))[0]!
}

topic.scenario(
  'a task has `uris` and a `user`',
  'the agent fetches the files into its sandbox, and runs it as that user',
  async (sdk) => {
    const server = createServer((request, response) => response.end(`${request.url}\n`))
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    sdk.afterwards(() => server.close())
    const site = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const program = await sdk.framework(await plainCluster())
    const uris = [`${site}/first`, { value: `${site}/second`, output_file: 'renamed' }]
    const isRoot = process.getuid?.() === 0
    const command = ['sh', '-c', `cat first renamed; ${isRoot ? 'id -un' : 'echo daemon'}`]
    await program.do('files.run', { id: 'one', command, uris, ...(isRoot && { user: 'daemon' }) })
    await program.status('one', 'TASK_FINISHED')
    assert.is(await read(program, 'one'), '/first\n/second\ndaemon\n')
  },
)

topic.scenario(
  'a task has ended',
  '`files.read` returns its output and its files, whole or in part, and `files.list` names them. An unknown option is a `TypeError`',
  async (sdk) => {
    const program = await sdk.framework(await plainCluster())
    const script = 'echo out; echo err >&2; mkdir d; printf 0123456789 >d/f; : >d/e; ln -s f d/l'
    const status = await finish(program, 'one', script)
    assert.is(await read(program, 'one'), 'out\n')
    assert.is(await read(program, status, 'stderr'), 'err\n')
    assert.is(await read(program, 'one', 'd/e'), '')
    assert.is(await read(program, 'one', 'd/l', { offset: 2, length: 3 }), '234')
    assert.is(await read(program, 'one', 'd/../d/f', { offset: -3 }), '789')
    assert.is(await read(program, 'one', 'd/f', { offset: 99 }), '')
    const entries = await program.do<Fields[]>('files.entries', { task: 'one', path: 'd' })
    const described = entries.map(({ name, kind, size }) => `${name} ${kind} ${size}`)
    assert.equal(described, ['e file 0', 'f file 10', 'l symlink 1'])
    for (const path of ['absent', 'd'])
      assert.is(await codeOf(read(program, 'one', path)), 'NOT_FOUND')
    for (const wrong of [{ size: 2 }, { follow: true }])
      assert.is(await read(program, 'one', 'd/f', wrong).catch(({ name }) => name), 'TypeError')
  },
)

topic.scenario(
  'a file has megabytes of any bytes, or a directory has many entries',
  'they arrive whole, also in many calls at once, and also with a login',
  async (sdk) => {
    const cluster = await secureCluster()
    const program = await sdk.framework(cluster)
    const sandbox = sandboxOf(
      cluster,
      await finish(program, 'one', 'mkdir d && touch $(seq -f d/%g 700)'),
    )
    const content = randomBytes(2_500_000)
    writeFileSync(join(sandbox, 'large'), content)
    const digests = await program.do('files.digests', { task: 'one', path: 'large', times: 20 })
    assert.equal(digests, Array(20).fill(createHash('sha256').update(content).digest('hex')))
    const entries = await program.do<Fields[]>('files.entries', { task: 'one', path: 'd' })
    assert.is(new Set(entries.map(({ name }) => name)).size, 700)
  },
)

topic.scenario(
  'a task runs',
  '`files.read` returns its output so far, and `files.stream` can follow it to its end',
  async (sdk) => {
    const cluster = await plainCluster()
    const program = await sdk.framework(cluster)
    const command = 'echo first; until [ -e go ]; do sleep 0.05; done; echo last'
    await program.do('files.run', { id: 'one', command })
    const followed = program.do('files.follow', { task: 'one' })
    await program.next('output', { text: 'first\n' })
    assert.is(await read(program, 'one'), 'first\n')
    writeFileSync(join(sandboxOf(cluster, await program.status('one', 'TASK_RUNNING')), 'go'), '')
    await followed
    await program.next('output', { text: 'last\n' })
  },
)

topic.scenario(
  'the callback for updates waits for a file',
  'it gets the file, and the status is acknowledged afterwards',
  async (sdk) => {
    const program = await sdk.framework(await plainCluster())
    await program.do('files.collect')
    await program.do('files.run', { id: 'one', command: 'echo 42' })
    await program.next('output', { text: '42\n' })
  },
)

topic.scenario(
  'tasks run in an executor',
  "they share the executor's sandbox, and so its output",
  async (sdk) => {
    const cluster = await secureCluster()
    // The executor runs as nobody.
    chmodSync(cluster.directory, 0o755)
    const program = await sdk.framework(cluster)
    const env = { PATH: `${dirname(python)}:/usr/bin:/bin`, PYTHONDONTWRITEBYTECODE: '1' }
    for (const id of ['one', 'two']) {
      await program.do('files.execute', { id, env })
      await program.status(id, 'TASK_FINISHED')
    }
    assert.is(await read(program, 'one'), 'one\ntwo\n')
  },
)

topic.scenario(
  'a task id is used again',
  'the id stands for the latest task, and a status for its own',
  async (sdk) => {
    const program = await sdk.framework(await plainCluster())
    const first = await finish(program, 'one', 'echo first')
    await finish(program, 'one', 'echo second')
    assert.equal([await read(program, first), await read(program, 'one')], ['first\n', 'second\n'])
  },
)

topic.scenario(
  'a path or a link leads out of the sandbox, also to another task of its group',
  'the error is `DENIED`',
  async (sdk) => {
    const program = await sdk.framework(await plainCluster())
    const links = 'ln -s /etc/passwd file; ln -s /etc folder; ln -s .. up'
    await program.do('files.group', { commands: { one: `echo 1; ${links}`, two: 'echo 2' } })
    for (const id of ['one', 'two']) await program.status(id, 'TASK_FINISHED')
    assert.equal([await read(program, 'one'), await read(program, 'two')], ['1\n', '2\n'])
    const paths = [
      '/etc/passwd',
      '../../tasks/two/stdout',
      'file',
      'folder/passwd',
      'up/../x/..//up/x',
    ]
    for (const path of paths) assert.is(await codeOf(read(program, 'one', path)), 'DENIED', path)
    for (const path of ['..', 'up', 'folder'])
      assert.is(await codeOf(program.do('files.entries', { task: 'one', path })), 'DENIED', path)
  },
)

topic.scenario(
  "a framework asks for another framework's task",
  'the error is `UNKNOWN_TASK`, or `NO_SANDBOX` if it has a status of that task',
  async (sdk) => {
    const cluster = await plainCluster()
    const owner = await sdk.framework(cluster)
    const other = await sdk.framework(cluster)
    const status = await finish(owner, 'one', 'echo secret')
    assert.is(await codeOf(read(other, 'one')), 'UNKNOWN_TASK')
    assert.is(await codeOf(read(other, status)), 'NO_SANDBOX')
    const { id } = owner.events.find(({ event }) => event === 'subscribed')!
    const executor_id = { value: `../../${id}/executors/one` }
    assert.is(await codeOf(read(other, { ...status, executor_id })), 'INVALID_MESSAGE')
  },
)

topic.scenario(
  'another login takes over the id of an ended framework',
  "the error for that one's tasks is `DENIED`",
  async (sdk) => {
    const cluster = await secureCluster()
    const id = `inherited-${sdk.language}`
    const admin = join(dirname(cluster.login.credentialsFile!), 'admin.creds')
    const former = await sdk.framework(cluster, { id, env: { MESETA_NATS_CREDENTIALS: admin } })
    const status = await finish(former, 'one', 'echo secret')
    assert.is(await read(former, status), 'secret\n')
    await former.do('framework.teardown')
    await former.next('ended')
    const heir = await sdk.framework(cluster, { id, javascript: { reuseId: true } })
    assert.is(await codeOf(read(heir, status)), 'DENIED')
    assert.is(await codeOf(heir.do('files.entries', { task: status, path: '.' })), 'DENIED')
    assert.is(await read(heir, await finish(heir, 'two', 'echo own')), 'own\n')
  },
)

topic.scenario(
  'the sandbox is removed, the agent is gone, or the framework has ended',
  'the error is `NO_SANDBOX`, `UNKNOWN_AGENT` or `CONNECTION_CLOSED`, at once',
  async (sdk) => {
    const cluster = await plainCluster()
    const program = await sdk.framework(cluster)
    const status = await finish(program, 'one', 'true')
    rmSync(sandboxOf(cluster, status), { recursive: true })
    assert.is(await codeOf(read(program, 'one')), 'NO_SANDBOX')
    const elsewhere = { ...status, agent_id: { value: 'former' } }
    assert.is(await codeOf(read(program, elsewhere)), 'UNKNOWN_AGENT')
    await program.do('framework.teardown')
    await program.next('ended')
    assert.is(await codeOf(read(program, 'one')), 'CONNECTION_CLOSED')
  },
)

topic.scenario(
  'the program, the agent or the master restarts',
  'ended tasks keep their files. A call waits for 30 s, or for as long as you say',
  async (sdk) => {
    const cluster = await plainCluster()
    const id = `files-${sdk.language}`
    const former = await sdk.framework(cluster, { id })
    const stored = await finish(former, 'old', 'echo old')
    await former.do('framework.close')
    const program = await sdk.framework(cluster, { id })
    assert.is(await read(program, 'old'), 'old\n')
    await program.do('files.group', { commands: { member: 'echo member' } })
    await program.status('member', 'TASK_FINISHED')
    assert.is(await read(program, 'member'), 'member\n')

    const members = ['master', 'agent-1']
    await sdk.together(() => Promise.all(members.map((name) => cluster.kill(name))))
    const early = await codeOf(read(program, stored, 'stdout', { seconds: 0.3 }))
    const waiting = Promise.all([read(program, stored), read(program, 'member')])
    await sdk.together(() => Promise.all(members.map((name) => cluster.start(name))))
    assert.is(early, 'NO_LEADER')
    assert.equal(await waiting, ['old\n', 'member\n'])
  },
)
