/** The supervision of a daemon's actors, on a simulated computer. */
import { invariant } from '../../src/base/invariant.ts'
import type { DaemonPorts } from '../../src/host/daemon/context.ts'
import { auditOnServer, unsentAuditOf } from '../../src/host/files/audit.ts'
import { found } from '../../src/host/setup/founding.ts'
import { defaultPort } from '../../src/security/servers/server.ts'
import { parseShared, removeDrafts } from '../../src/security/servers/shared-authority.ts'
import { scheduleBackups } from '../simulation/servers/backups.ts'
import { Computer } from '../simulation/servers/computer.ts'
import type { Operator } from '../simulation/servers/operator.ts'
import { runServers } from '../simulation/servers/run.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('daemon')

/** Runs a story on a server with an agent and a proxy. It gets the reports of crashed actors. */
async function onServer(
  ports: Partial<DaemonPorts>,
  story: (server: Computer, operator: Operator, crashes: string[]) => Promise<void>,
) {
  const { failure, lines } = await runServers('daemon', {}, async (operator) => {
    const server = new Computer(operator.world)
    const crashes: string[] = []
    server.daemonPorts = ports
    server.onCrash = (report) => void crashes.push(report)
    await operator.init(server, { proxy: true })
    await story(server, operator, crashes)
  })
  assert.is(failure, undefined, `${failure?.reason}\n${lines.slice(-30).join('\n')}`)
}

async function actorOf({ daemon }: Computer, name: string) {
  const { node } = await daemon!.running!.answer('actors')
  return node?.actors.find(({ id }) => id === `daemon-${name}`)
}

const pidsOf = ({ programs }: Computer) => [...programs].map(({ pid }) => pid)

test('a child that keeps crashing is restarted, and no process notices', () => {
  const bug = async () => invariant(false, 'a bug')
  const backups = { disk: { fileSystemOf: bug } } as unknown as DaemonPorts['backups']
  return onServer({ backups }, async (server, { world }, crashes) => {
    const before = pidsOf(server)
    scheduleBackups(server)
    await world.pass(60_000)
    assert.ok(crashes.length >= 4, String(crashes))
    assert.equal(pidsOf(server), before)
    assert.is((await actorOf(server, 'audit'))?.restarts, 0)
  })
})

test('a server whose actor crashes starts again, and leaves no process behind', () => {
  let starts = 0
  const describeSetup = () => {
    if (++starts === 1) throw new Error('a bug')
    return {}
  }
  return onServer({ describeSetup }, async (server) => {
    assert.is((await actorOf(server, 'server'))?.restarts, 1)
    const kinds = [...server.programs].map(({ kind }) => kind).sort()
    assert.is(kinds.join(' '), 'agent authority broker gateway master proxy scheduler')
  })
})

test('the children go on while the broker is down, and audit records wait for it', () =>
  onServer({}, async (server, { world }) => {
    const names = ['backups', 'health', 'audit', 'proxy-login', 'resolver', 'authority', 'checks']
    const handled = () =>
      Promise.all(names.map(async (name) => (await actorOf(server, name))!.handled))
    const unsent = () => server.files.list(unsentAuditOf(server.view)).length
    const before = await handled()
    server.program('broker')!.hungSinceMs = world.nowMs
    await server.run((host) => auditOnServer(host, [{ call: 'JOIN_HOST', of: 'h2' }]))
    await world.pass(15_000)
    const after = await handled()
    assert.equal(
      names.filter((_, at) => after[at] === before[at]),
      [],
    )
    assert.is(unsent(), 1)
    await world.pass(25_000)
    assert.is(unsent(), 0)
  }))

test('a reload restarts the agent, and leaves a working server alone', () =>
  onServer({}, async (server, operator) => {
    const [agent, master] = ['agent', 'master'].map((kind) => server.program(kind)?.pid)
    assert.ok((await server.daemon!.running!.answer('reload')).waiting)
    await operator.awaitUp(server)
    assert.is.not(server.program('agent')?.pid, agent)
    assert.is(server.program('master')?.pid, master)
  }))

test('a stop at any moment of the start ends every process', () =>
  onServer({}, async (server, { world }) => {
    for (const ms of [0, 5, 20, 100, 400, 1000, 5000, 0]) {
      const running = server.daemon!.running!
      const left = running.ended.then(() =>
        world.trace.lines.filter((line) => / (starts|ends) /.test(line)),
      )
      running.stop(true)
      const lines = await left
      assert.is(2 * lines.filter((line) => line.includes(' ends ')).length, lines.length)
      await world.pass(1)
      server.startDaemon()
      await world.pass(ms)
    }
  }))

test('the master restarts once, when the time for agents to fetch new keys is over', () =>
  onServer({}, async (server, operator) => {
    await operator.replaceKeys(server)
    await operator.settle()
    const { pid } = server.program('master')!
    assert.match(`${(await actorOf(server, 'server'))?.state}`, 'agents.rejoining')
    await operator.world.pass(1_805_000)
    assert.is.not(server.program('master')!.pid, pid)
    assert.match(`${(await actorOf(server, 'server'))?.state}`, 'agents.joined')
  }))

test('an agent saves new servers although its settings are invalid, and updates those later', () =>
  onServer({}, async (_, operator) => {
    const { world } = operator
    const agent = new Computer(world)
    const second = new Computer(world)
    await operator.join(agent, await operator.joinLine('agent'))
    await operator.awaitUp(agent)
    const setConfig = (text: string) =>
      agent.run(async (host) => host.ports.files.rewrite(host.config, text))
    const { configText } = agent.view
    await setConfig('[unclosed')
    await operator.addServer(second)
    await world.pass(30_000)
    assert.is(agent.view.list?.servers.length, 2)
    await setConfig(configText)
    await world.pass(30_000)
    assert.match(agent.view.configText, second.view.requireServer().address)
  }))

test("init removes the keys of an interrupted command, and none of the user's files", () =>
  onServer({}, (server) =>
    server.run(async (host) => {
      const { files } = host.ports
      for (const name of ['draft-a1B2c3', 'draft-report']) files.makeDirectory(host.path(name))
      for (const name of ['draft-a1B2c3/ca-key.pem', 'draft-report/text', 'draft-plan.md'])
        files.write(host.path(name), 'text', 0o600)
      removeDrafts(host.directory, files)
      const left = files.list(host.directory).filter((name) => name.startsWith('draft-'))
      assert.equal(left.sort(), ['draft-plan.md', 'draft-report'])
    }),
  ))

test('a restore that finds a live server goes on only with --yes or a typed answer', () =>
  onServer({}, async (server, { world }) => {
    const saved = parseShared(server.log!.text)
    const restore = async (yes: boolean, answer?: string) => {
      const spare = new Computer(world)
      const said = [] as string[]
      const ask = async (question: string) => {
        said.push(question)
        return answer
      }
      const terminal = {
        note: (line: string) => said.push(line),
        ...(answer !== undefined && { ask }),
      }
      const options = {
        name: '',
        address: '',
        peers: '',
        port: defaultPort,
        agent: false,
        start: true,
      }
      await spare
        .run((host) => found(host, { ...options, cluster: 'meseta', yes }, terminal, saved))
        .catch(({ message }) => said.push(message))
      assert.match(said[0], /retires all of them for good.*10\.0\.0\.1/)
      return spare.view.server !== undefined
    }
    const refused = [await restore(false), await restore(false, ''), await restore(false, 'no')]
    assert.equal(refused, [false, false, false])
    assert.equal([await restore(false, 'y'), await restore(true)], [true, true])
  }))

test.run()
