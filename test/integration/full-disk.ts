/** Real processes on a small tmpfs that fills up. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { distribute } from '../../src/host/files/changes.ts'
import { askDaemon } from '../../src/host/files/control.ts'
import { killProcessesIn } from '../../src/host/up/leftovers.ts'
import type { UpFile } from '../../src/host/up/up-file.ts'
import { removeToken, tokenFileOf } from '../../src/security/http/token-file.ts'
import { type Draft, revise } from '../../src/security/servers/shared-authority.ts'
import { mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { meseta } from '../support/meseta.ts'
import { rootProblem } from '../support/needs.ts'
import { freePorts, patientCommands, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('full disk')
const asRoot = test.skipIf(rootProblem())
const slow = { timeoutMs: 400_000 }

/** Mounts a small disk, until this process ends. */
function smallDisk(directory: string) {
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64m,mode=755', 'small', directory])
  process.prependOnceListener('exit', () => execFileSync('umount', ['--lazy', directory]))
  const filler = join(directory, 'filler')
  return {
    fill: () => assert.throws(() => writeFileSync(filler, Buffer.alloc(2 ** 26)), /ENOSPC/),
    free: () => rmSync(filler),
  }
}

function isClosed(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  return once(socket, 'connect')
    .then(() => false, Boolean)
    .finally(() => socket.destroy())
}

asRoot('a server that cannot save a revocation admits nobody until it can', slow, async () => {
  const server = new Server('s1', await freePorts())
  const { host } = server
  const settings = readFileSync(host.config)
  const disk = smallDisk(host.directory)
  writeFileSync(host.config, settings)
  /** Sends the next version, as another server does. */
  const send = (present: typeof host.shared, edit: (draft: Draft) => unknown) => {
    const { shared } = revise(present, temporaryDirectory('draft'), edit)
    return distribute(host, shared).then((problems) => ({ shared, problems: problems.join() }))
  }
  const waiting = async () => (await askDaemon(host, 'status'))?.waiting?.reason
  try {
    await server.start('init --no-agent')
    await server.run('security issue operator eve')
    const eve = ['--nats-credentials', join(host.keys, 'credentials', 'eve.creds')].join(' ')
    const token = await server.run('security token eve --operator')
    await server.run(`agent ls ${eve}`)
    await server.answers(token, 200)

    disk.fill()
    const harmless = await send(host.shared, () => undefined)
    assert.match(harmless.problems, 'no space left')
    assert.is(await waiting(), undefined)
    await server.answers(token, 200)

    const revoked = await send(harmless.shared, ({ authority }) => {
      authority.revoke('eve', new Date())
      removeToken(tokenFileOf(authority), 'eve')
    })
    assert.match(revoked.problems, 'no space left')
    assert.match(`${await waiting()}`, 'the broker and the gateway are stopped')
    await until(() => isClosed(server.port + 3), { what: 'the end of the gateway', ...patiently })
    await until(() => isClosed(server.port + 1), { what: 'the end of the broker', ...patiently })

    disk.free()
    await until(async () => (await waiting()) === undefined, { what: 'the server', ...patiently })
    assert.is(host.shared.version, revoked.shared.version)
    await server.answers(token, 401)
    assert.match((await server.try(`agent ls ${eve}`)).stderr, 'may be revoked')
    const isStored = async () => (await server.try('weight set web=2')).code === 0
    await until(isStored, { what: 'a change of the registry', ...patiently })
  } finally {
    await server.stop()
  }
})

asRoot('"meseta up" restarts a node on a full disk, and goes on with space', slow, async () => {
  const directory = temporaryDirectory('up')
  const disk = smallDisk(directory)
  const work = join(directory, 'work')
  const output = join(directory, 'output')
  const args = ['up', '--port', '0', '--http-port', '0', '--agents', '1', '--work-dir', work]
  const log = openSync(output, 'a')
  const up = spawn(process.execPath, [...mesetaCommand(), ...args], {
    env: userEnvironment(),
    stdio: ['ignore', log, log],
  })
  const ended = once(up, 'exit')
  const file = () => JSON.parse(readFileSync(join(work, 'up.json'), 'utf8')) as UpFile
  const children = () => readFileSync(`/proc/${up.pid}/task/${up.pid}/children`, 'utf8').split(' ')
  try {
    const isReady = () => readFileSync(output, 'utf8').includes('The cluster is running')
    await until(isReady, { what: 'the cluster', ...patiently })
    const { pids, nats } = file()
    // The last page of a file has room even on a full disk.
    execFileSync('truncate', ['--size', '%4096', output])
    disk.fill()
    const before = children()
    process.kill(pids['agent-1']!, 'SIGKILL')
    const isNew = (pid: string) => !before.includes(pid) && existsSync(`/proc/${pid}`)
    await until(() => children().some(isNew), { what: 'another agent', ...patiently })

    disk.free()
    const hasNewAgent = () => ![undefined, pids['agent-1']].includes(file().pids['agent-1'])
    await until(hasNewAgent, { what: 'the new agent in up.json', ...patiently })
    const task = await meseta(['run', '--nats', nats, '--', 'true'], patientCommands)
    assert.is(task.code, 0, task.stderr)
  } finally {
    up.kill('SIGTERM')
    await ended
    killProcessesIn(directory)
  }
  assert.is(up.exitCode, 0)
})

test.run()
