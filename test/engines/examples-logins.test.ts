/** The frameworks of the manual and of `examples/` on a server of `meseta init`, each under a login. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { natsTransport } from '../../src/adapters/nats/nats.ts'
import { mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { copiedExamples, saveFilesOf } from '../support/examples.ts'
import type { Document } from '../support/master-world.ts'
import { meseta } from '../support/meseta.ts'
import { rootProblem } from '../support/needs.ts'
import { freePorts, patientCommands, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('examples of frameworks with logins')
/** Only root can run a task as the user of a team. */
const asRoot = test.skipIf(rootProblem())
const slow = { timeoutMs: 400_000 }
const root = resolve(import.meta.dirname, '..', '..')
const server = new Server('one', await freePorts())
const home = temporaryDirectory('ann')
const ann = { MESETA_CONFIG: join(home, 'config.toml'), ...patientCommands }
const copies = copiedExamples()
const programs: Program[] = []
/** By name: the variables that `security issue` has printed. */
const logins: Record<string, Record<string, string>> = {}

class Program {
  readonly child: ChildProcess
  readonly closed: Promise<unknown[]>
  output = ''

  constructor(args: readonly string[], env: NodeJS.ProcessEnv) {
    this.child = spawn(process.execPath, args, { cwd: root, env: { ...userEnvironment(), ...env } })
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.output += text
      })
    this.closed = once(this.child, 'close')
    programs.push(this)
  }

  /** Fails with its output, and at once if it has ended. */
  async says(pattern: RegExp): Promise<void> {
    const isOver = () => pattern.test(this.output) || this.child.stdout?.closed
    await until(isOver, { what: `${pattern}`, ...patiently }).catch(() => {})
    assert.ok(pattern.test(this.output), `expected ${pattern} in:\n${this.output}`)
  }

  async ends(pattern: RegExp, code = 0): Promise<void> {
    await this.says(pattern)
    assert.is((await this.closed)[0], code, this.output)
    assert.match(this.output, pattern)
  }
}

function argumentsFor(file: string): string[] {
  return [...(file.endsWith('.mts') ? ['--import', 'tsx'] : []), join(copies, file)]
}

function underLogin(name: string, file: string): Program {
  return new Program(argumentsFor(file), logins[name]!)
}

/** @param line after `meseta framework run` */
function asAnn(line: string, file: string): Program {
  const command = ['framework', 'run', ...line.split(' '), '--', process.execPath]
  return new Program([...mesetaCommand(), ...command, ...argumentsFor(file)], ann)
}

function snippetOf(page: string, pattern: RegExp): string {
  return pattern.exec(readFileSync(join(root, page), 'utf8'))?.[1] ?? ''
}

const fiveTasks = /(?:hello-\w+ TASK_FINISHED.*){5}/s
const volumeCycle = /reader-\w+ TASK_FINISHED.*unreserve OPERATION_FINISHED/s
const bothOfGroup = /client-1 TASK_FINISHED.*server-1 TASK_KILLED/s

test.after.each(async () => {
  for (const { child, closed } of programs.splice(0)) {
    child.kill()
    await closed
  }
})
test.after(() => server.stop())

asRoot('an admin issues logins, and adds a member', slow, async () => {
  saveFilesOf('start/tutorial.md', copies)
  await server.start('init')
  for (const name of 'json plain shop sdk till sized pod moving words'.split(' ')) {
    const { stdout, stderr } = await server.try(`security issue framework ${name}`)
    const printed = [...(stdout + stderr).matchAll(/(MESETA_NATS_\w+)=(\S+)/g)]
    logins[name] = Object.fromEntries(printed.map((each) => each.slice(1)))
    assert.ok(logins[name].MESETA_NATS_CREDENTIALS, stderr)
  }
  await server.run('team add lab')
  const line = await server.run('team member add lab ann')
  assert.is((await meseta([...line.split(' ').slice(1), '--dir', home])).code, 0)
})

asRoot("those with only a NATS client run under a framework's login", slow, async () => {
  await underLogin('json', 'json-framework.mjs').ends(/json-\S+ TASK_FINISHED/)
  await underLogin('plain', 'plain-framework.mts').ends(/plain-\S+ TASK_FINISHED/)
})

asRoot(
  "the manual's RESERVE and CREATE are accepted and acknowledged as printed",
  slow,
  async () => {
    const { MESETA_NATS_URL: url = '', MESETA_NATS_CREDENTIALS: credentialsFile = '' } =
      logins.shop!
    const transport = natsTransport({ servers: url.split(','), credentialsFile })
    const connection = await transport.connect({ name: 'shop' })
    const heard: Document[] = []
    for (const subject of ['meseta.framework.shop.event', '_INBOX.answers'])
      connection.subscribe(subject, ({ data }) => heard.push(JSON.parse(`${Buffer.from(data)}`)))
    const framework_id = { value: 'shop' }
    const send = (call: string | object, reply?: string) => {
      const text = typeof call === 'string' ? call : JSON.stringify({ framework_id, ...call })
      connection.publish('meseta.framework.shop.call', Buffer.from(text), reply)
    }
    const next = (field: string) =>
      until(() => heard.find((each) => each[field])?.[field], { what: field, ...patiently })
    try {
      const capabilities = [{ type: 'RESERVATION_REFINEMENT' }]
      const info = { id: framework_id, name: 'shop', role: 'shop', user: 'nobody', capabilities }
      send({ type: 'SUBSCRIBE', subscribe: { framework_info: info } })
      const [offer] = (await next('offers')).offers
      const accept = snippetOf(
        'docs/develop/scheduler-api.md',
        /^## Reservations.*?json\n(.*?)```/ms,
      )
      send(accept.replace('<offer id>', offer.id.value))
      const { state, message, uuid, agent_id, operation_id } = (
        await next('update_operation_status')
      ).status
      assert.is(state, 'OPERATION_FINISHED', message)
      const acknowledge_operation_status = { uuid: uuid.value, agent_id, operation_id }
      send({ type: 'ACKNOWLEDGE_OPERATION_STATUS', acknowledge_operation_status }, '_INBOX.answers')
      const answer = await until(() => heard.find(({ type }) => !type), {
        what: 'it',
        ...patiently,
      })
      assert.equal(answer, {})
      send({ type: 'TEARDOWN' })
    } finally {
      await connection.close()
    }
  },
)

asRoot(
  "those with the SDK take their id and principal from a framework's login",
  slow,
  async () => {
    await underLogin('sdk', 'hello-framework.mts').ends(fiveTasks)
    await underLogin('till', 'volume-framework.mts').ends(volumeCycle)
    await underLogin('sized', 'sized-framework.mts').ends(/offered cpus/)
    await underLogin('pod', 'pod-framework.mts').ends(bothOfGroup)
    await underLogin('words', 'words.mjs').ends(/(?:TASK_FINISHED.*){3}/s)
    await underLogin('moving', 'moving-framework.mts').says(/service-1 TASK_RUNNING/)
    await server.run('framework teardown moving --yes')
    // After its teardown, the login starts a new framework with the same id.
    await underLogin('sdk', 'hello-framework.mts').ends(/^framework sdk$/m)
  },
)

asRoot('a member runs frameworks, and a signal reaches them', slow, async () => {
  await asAnn('bare', 'json-framework.mjs').ends(/TASK_FINISHED/)
  const mover = asAnn('mover', 'moving-framework.mts')
  await mover.says(/service-1 TASK_RUNNING/)
  mover.child.kill('SIGTERM')
  await mover.ends(/TASK_RUNNING/, 143)
  const { code, stderr } = await meseta(['framework', 'teardown', 'moving', '--yes'], ann)
  assert.is(code, 0, stderr)
})

asRoot('a member runs frameworks with volumes and a state, without an admin', slow, async () => {
  const node = 'exec "$MESETA_COMMAND" start --name s1 state --work-dir state'
  const service = 'service run s1 --login actors --mem 256MB -- sh -c'.split(' ')
  const { code, stderr } = await meseta([...service, node], ann)
  assert.is(code, 0, stderr)
  const isVoting = async () => {
    const logs = await meseta(['service', 'logs', 's1', '--stderr'], ann)
    return /replica is VOTING/.test(logs.stdout + logs.stderr)
  }
  await until(isVoting, { what: 'the state', ...patiently })
  await asAnn('till --login reservations', 'volume-framework.mts').ends(volumeCycle)
  await asAnn('numbered --login actors', 'state-framework.mts').ends(/numbered-3 TASK_FINISHED/)
  await asAnn('pod', 'pod-framework.mts').ends(bothOfGroup)
})

asRoot('a member is told what she lacks', slow, async () => {
  await asAnn('till', 'volume-framework.mts').ends(/that needs the login "reservations"/, 1)
  await asAnn('till --role shop', 'hello.mjs').ends(/ann may not use the role shop/, 5)
  const file = readdirSync(home).find((name) => name.endsWith('.creds')) ?? ''
  const own = { ...logins.sdk, MESETA_NATS_CREDENTIALS: join(home, file) }
  await new Program(argumentsFor('hello-framework.mts'), own).ends(/"meseta framework run NAME/, 1)
})

test.run()
