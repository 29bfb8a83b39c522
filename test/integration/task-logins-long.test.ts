/** The logins of tasks on a server of `meseta init`. The test uses them in place of their programs. */
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect, credsAuthenticator, JSONCodec, type NatsConnection } from 'nats'
import Type from 'typebox'
import { message } from '../../protocol/schemas/message.ts'
import { connectActors } from '../../src/framework/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { meseta, Running } from '../support/meseta.ts'
import { rootProblem } from '../support/needs.ts'
import { freePorts, patientCommands, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('logins of tasks')
/** Only root can run a task as the user of a team. */
const asRoot = test.skipIf(rootProblem())
const slow = { timeoutMs: 300_000 }
const server = new Server('one', await freePorts())
const home = temporaryDirectory('ann')
const json = JSONCodec()
const connections: NatsConnection[] = []

test.after(async () => {
  await Promise.all(connections.map((each) => each.close()))
  await server.stop()
})

async function asAnn(line: string): Promise<string> {
  const env = { MESETA_CONFIG: join(home, 'config.toml'), ...patientCommands }
  const { code, stdout, stderr } = await meseta(line.split(' '), env)
  assert.is(code, 0, `${line}\n${stdout}${stderr}`)
  return stdout
}

function documentOf(role: string, logins: Record<string, string | string[]>): string {
  const command = 'cd / && env && cat "$MESETA_NATS_CREDENTIALS" && echo ready && exec sleep 1000'
  const services = Object.entries(logins).map(([name, login]) => [name, { command, login }])
  const file = join(home, `${role}.json`)
  writeFileSync(file, JSON.stringify({ role, service: Object.fromEntries(services) }))
  return file
}

/** What the instance of a service was given. */
async function taskOf(name: string) {
  const output = await until(
    async () => {
      const { stdout } = await server.try(`service logs ${name}`)
      return stdout.includes('ready') && stdout.replaceAll(/^\S+ +\| ?/gm, '')
    },
    { what: `the instance of ${name}`, ...patiently },
  )
  const variables = [...output.matchAll(/^(MESETA_\w+)=(.*)$/gm)].map((each) => each.slice(1))
  const env = Object.fromEntries(variables)
  const credentials = output.slice(output.indexOf('-----BEGIN NATS'), output.indexOf('\nready'))
  const logIn = async () => {
    const connection = await connect({
      servers: env.MESETA_NATS_URL.split(','),
      // With the key, a broker would end the connection at each reload.
      authenticator: (nonce) => ({
        ...credsAuthenticator(Buffer.from(credentials))(nonce),
        nkey: undefined,
      }),
      tls: { ca: credentials.slice(credentials.indexOf('-----BEGIN CERTIFICATE')) },
      reconnect: false,
      timeout: 60_000,
    })
    connections.push(connection)
    return connection
  }
  // The broker reloads for the next task, and then refuses a login that is under way.
  const connection = await logIn().catch(logIn).catch(logIn).catch(logIn)
  return { env, credentials, logIn, connection }
}
type Task = Awaited<ReturnType<typeof taskOf>>

/** The answer, or the code of the broker's or the cluster's refusal. */
function ask({ connection }: Task, subject: string, body: object) {
  return connection.request(subject, json.encode(body), { timeout: 60_000 }).then(
    ({ data }) => json.decode(data).error?.code ?? json.decode(data),
    ({ code }) => code,
  )
}

function heardBy({ connection }: Task, subject: string) {
  const heard: Array<{ subject: string; body }> = []
  connection.subscribe(subject, {
    callback: (_, message) => heard.push({ subject: message.subject, body: message.string() }),
  })
  return heard
}

const tasks: Record<string, Task> = {}

asRoot('the services of a member get logins, which work when their tasks start', slow, async () => {
  await server.start('init')
  await server.run('team add shop')
  const line = await server.run('team member add shop ann')
  assert.is((await meseta([...line.split(' ').slice(1), '--dir', home])).code, 0)
  await asAnn(`apply -f ${documentOf('shop', { a: 'actors', b: 'actors', f: 'framework' })}`)
  await server.run(`apply -f ${documentOf('lab', { a: 'actors' })}`)
  for (const name of ['shop/a', 'shop/b', 'shop/f', 'lab/a']) tasks[name] = await taskOf(name)
  const { MESETA_CLUSTER, MESETA_FRAMEWORK_ROLE, MESETA_FRAMEWORK_USER } = tasks['shop/f'].env
  assert.equal(
    [MESETA_CLUSTER, MESETA_FRAMEWORK_ROLE, MESETA_FRAMEWORK_USER],
    ['meseta', 'shop', 'team-shop'],
  )
  assert.is(tasks['shop/a'].env.MESETA_FRAMEWORK_ID, undefined)
})

asRoot('actors hear those of their role, and nothing else', slow, async () => {
  const [own, other, framework] = ['shop/b', 'lab/a', 'shop/f'].map((name) =>
    heardBy(tasks[name], '>'),
  )
  const flushAll = () => Promise.all(Object.values(tasks).map((each) => each.connection.flush()))
  await flushAll()
  // This causes calls and events in the cluster.
  await server.run('run -- true')
  tasks['shop/a'].connection.publish('meseta.pid.node.actor', 'hello')
  await until(() => own.length > 0, { what: 'the message', ...patiently })
  await flushAll()
  assert.equal(own, [{ subject: 'meseta.pid.node.actor', body: 'hello' }])
  assert.equal([...other, ...framework], [])
  // Without these subscriptions, which would count as responders below.
  for (const task of Object.values(tasks)) {
    await task.connection.close()
    task.connection = await task.logIn()
  }
})

asRoot('actors reach no part of the cluster', slow, async () => {
  const { MESETA_FRAMEWORK_ID: id } = tasks['shop/f'].env
  for (const rest of [
    'master.call',
    'work.call',
    'agent.A.call',
    `framework.${id}.call`,
    `framework.${id}.event`,
  ])
    assert.is(await ask(tasks['lab/a'], `meseta.${rest}`, {}), 'PERMISSIONS_VIOLATION', rest)
  // The broker allows these, but nobody listens in its account.
  for (const subject of ['meseta.work.logins', 'meseta.work.file', '$SRV.PING'])
    assert.is(await ask(tasks['lab/a'], subject, {}), '503', subject)
})

asRoot('a service with the login "jobs" runs one, and reads its output', slow, async () => {
  await asAnn(`apply -f ${documentOf('shop', { j: ['actors', 'jobs'] })}`)
  const task = await taskOf('shop/j')
  const call = (type: string, fields: object, subject = 'work') =>
    ask(task, `meseta.${subject}.call`, { type, [type.toLowerCase()]: fields })
  const submitted = await call('SUBMIT_RUN', { name: 'who', document: { command: 'id -un' } })
  assert.is(submitted.submit_run.submission.name, 'shop/who')
  const finished = async () => {
    const { run } = (await call('GET_RUN', { name: 'who', run: 1, wait_ms: 20_000 })).get_run
    return run.state === 'finished' && run.tasks[0]
  }
  const { task_id, agent_id } = await until(finished, { what: 'the run', ...patiently })
  const [framework] = (await call('GET_SCHEDULER', {})).get_scheduler.framework_ids
  const path = `/frameworks/${framework}/executors/${task_id}/runs/latest/stdout`
  const { read_file } = await call('READ_FILE', { path, offset: 0 }, `agent.${agent_id}`)
  assert.is(Buffer.from(read_file.data, 'base64').toString(), 'team-shop\n')
  assert.is(await call('GET_JOB', { name: 'lab/a' }), 'DENIED')
  assert.is(await call('GET_STATE', {}, `agent.${agent_id}`), 'DENIED')
  assert.is(await call('GET_STATE', {}, 'master'), 'PERMISSIONS_VIOLATION')
  // Their common account now has a way to the scheduler, but only for this login.
  assert.is(await ask(tasks['shop/a'], 'meseta.work.call', {}), 'PERMISSIONS_VIOLATION')
  await task.connection.close()
  await asAnn('service rm j --yes')
})

asRoot('each login lists the nodes that it may see, and is told of the others', slow, async () => {
  const all = await server.try('node ls')
  for (const kind of ['master', 'agent', 'scheduler'])
    assert.match(all.stdout, new RegExp(`^\\S+ +${kind} .* \\d+ MB$`, 'm'))
  assert.match(all.stderr, 'cannot see proxies, or nodes with the login of a task')
  const ofMember = await meseta(['node', 'ls'], { MESETA_CONFIG: join(home, 'config.toml') })
  assert.match(ofMember.stderr, 'DENIED: this login may not list nodes')
  const file = join(home, 'task.creds')
  writeFileSync(file, tasks['shop/a'].credentials)
  const env = { ...tasks['shop/a'].env, MESETA_NATS_CREDENTIALS: file, ...patientCommands }
  const greeter = new Running(['start', '--name', 'g1', 'examples/greeter.mjs'], env)
  try {
    await greeter.says(/g1 is up/)
    const { stdout, stderr } = await meseta(['node', 'ls'], env)
    assert.match(stdout, /^NAME .*\ng1 +greeter .*\n$/)
    assert.match(stderr, "sees only the nodes of the task's role")
  } finally {
    greeter.child.kill()
    await greeter.ended
  }
})

const Where = message('WHERE', 'Names the node.', Type.Object({}), Type.String())
const module = `
  import { child, nodeModule, singleton, table, Type } from 'meseta/runtime'
  const WHERE = (_state: unknown, _body: unknown, cx: any) => cx.reply(cx.node)
  function init(flood: number, cx: any) {
    for (let i = 0; i < flood; i++) cx.send(cx.self, { name: 'WHERE' }, {})
  }
  const behaviour = table({ label: 'till', messages: [], init, handlers: { WHERE } })
  const drawer = child({ id: 'drawer', behaviour, args: 20, mailboxMax: 5 })
  const children = () => [singleton(drawer), singleton(child({ id: 'till', behaviour, args: 0 }))]
  export default nodeModule({ name: 'tills', summary: 'Sells.', options: Type.Object({}), children })`

asRoot("a member asks her team's actors from her own program, and no others", slow, async () => {
  writeFileSync(join(home, 'tills.ts'), module)
  writeFileSync(join(home, 'tills.toml'), '[service.tills]\nmodule = "./tills.ts"')
  await asAnn(`apply -f ${join(home, 'tills.toml')}`)
  const login = readdirSync(home).find((name) => name !== 'task.creds' && name.endsWith('.creds'))
  const servers = tasks['shop/a'].env.MESETA_NATS_URL.split(',')
  const hers = { servers, credentialsFile: join(home, login) }
  const refusal = (options: object) =>
    connectActors({ ...hers, ...options }).catch((error) => error)
  assert.match((await refusal({})).message, "connectActors({ service: 'shop' })")
  assert.is((await refusal({ service: 'lab/a' })).code, 'DENIED')
  const ofTask = (name: string) => {
    const credentialsFile = join(home, `${name.replace('/', '-')}.login`)
    writeFileSync(credentialsFile, tasks[name].credentials)
    return connectActors({ servers, credentialsFile })
  }
  // As after `meseta join`: the program finds her login by itself.
  const before = process.env.MESETA_CONFIG
  process.env.MESETA_CONFIG = join(home, 'config.toml')
  const connecting = connectActors({ service: 'tills' })
  process.env.MESETA_CONFIG = before ?? '/dev/null'
  const all = [await connecting]
  try {
    all.push(await ofTask('shop/a'), await ofTask('lab/a'))
    const [member, ownTask, otherTask] = all
    const where = await member.ask({ singleton: 'till' }, Where, {}, { timeoutMs: 120_000 })
    assert.match(where, /^shop:tills-0-/)
    const till = pid('till', where)
    assert.is(await ownTask.ask(till, Where, {}, { timeoutMs: 60_000 }), where)
    const outside = await otherTask.ask(till, Where, {}).catch(({ code }) => code)
    assert.match(outside, /^(DISCONNECTED|TIMEOUT)$/)
  } finally {
    await Promise.all(all.map((each) => each.close()))
  }
})

asRoot('doctor tells of a full mailbox, although it cannot reach that node', slow, async () => {
  const warning = /dropped 15 messages, the last one to drawer@shop:tills-0-/
  await until(async () => warning.test((await server.try('doctor')).stdout), {
    what: 'the warning',
    ...patiently,
  })
  await asAnn('service rm tills --yes')
})

function call(type: string, body: object, id = tasks['shop/f'].env.MESETA_FRAMEWORK_ID) {
  const whole = { type, framework_id: { value: id }, [type.toLowerCase()]: body }
  return ask(tasks['shop/f'], `meseta.framework.${id}.call`, whole)
}

const infoOf = (more: object, id = tasks['shop/f'].env.MESETA_FRAMEWORK_ID) => ({
  framework_info: { id: { value: id }, name: 'f', user: 'team-shop', role: 'shop', ...more },
})

asRoot('a framework has one id and one role, and cannot operate the cluster', slow, async () => {
  const task = tasks['shop/f']
  for (const role of ['lab', '*', 'shop/below'])
    assert.is(await call('SUBSCRIBE', infoOf({ role })), 'DENIED', role)
  assert.is(await call('SUBSCRIBE', infoOf({ principal: 'ann' })), 'DENIED')
  assert.is(await call('SUBSCRIBE', infoOf({}, 'other'), 'other'), '503')
  for (const type of ['GET_STATE', 'GET_TASKS', 'GET_METRICS', 'GET_TEAMS', 'GET_FRAMEWORKS'])
    assert.is(await ask(task, 'meseta.master.call', { type }), 'DENIED', type)
  assert.is((await ask(task, 'meseta.master.call', { type: 'GET_AGENTS' })).type, 'GET_AGENTS')
  for (const rest of ['work.call', 'agent.A.call'])
    assert.is(await ask(task, `meseta.${rest}`, {}), 'PERMISSIONS_VIOLATION', rest)
})

asRoot('it launches tasks only as its own user, and its team may tear it down', slow, async () => {
  const { MESETA_FRAMEWORK_ID: id } = tasks['shop/f'].env
  const heard = heardBy(tasks['shop/f'], `meseta.framework.${id}.event`)
  const events = (type: string) =>
    heard.map(({ body }) => JSON.parse(body)).filter((event) => event.type === type)
  assert.is((await call('SUBSCRIBE', infoOf({}))).type, 'SUBSCRIBED')
  const { offers } = await until(() => events('OFFERS')[0], { what: 'an offer', ...patiently })
  const [{ id: offerId, agent_id }] = offers.offers
  const taskOf = (name: string, more: object) => ({
    name,
    task_id: { value: name },
    agent_id,
    command: { value: 'sleep 1000' },
    resources: [
      { name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } },
      { name: 'mem', type: 'SCALAR', scalar: { value: 32 } },
    ],
    ...more,
  })
  const volumes = [{ host_path: '/etc', container_path: 'etc', mode: 'RW' }]
  const task_infos = [
    taskOf('own', {}),
    taskOf('root', { command: { value: 'true', user: 'root' } }),
    taskOf('nobody', { command: { value: 'true', user: 'nobody' } }),
    taskOf('mount', { container: { type: 'MESOS', volumes } }),
  ]
  await call('ACCEPT', {
    offer_ids: [offerId],
    operations: [{ type: 'LAUNCH', launch: { task_infos } }],
  })
  const first = (name: string) =>
    events('UPDATE').find(({ update }) => update.status.task_id.value === name)?.update.status
  await until(() => first('own'), { what: 'the launch', ...patiently })
  assert.match(first('own').state, /STARTING|RUNNING/)
  for (const name of ['root', 'nobody', 'mount'])
    assert.is(first(name).reason, 'REASON_TASK_UNAUTHORIZED', name)
  await asAnn(`framework teardown ${id} --yes`)
})

/** During a reload, a login can also end with a TLS error, which says nothing about it. */
const isRefused = (task: Task, attempts = 5) =>
  task.logIn().then(
    () => false,
    (error) => {
      if (error.code === 'AUTHORIZATION_VIOLATION') return true
      if (attempts === 1) throw error
      return isRefused(task, attempts - 1)
    },
  )

asRoot('a login ends with its task, and the others of the role stay connected', slow, async () => {
  for (const name of ['a', 'f']) await asAnn(`service rm ${name} --yes`)
  for (const name of ['shop/a', 'shop/f']) {
    await tasks[name].connection.closed()
    assert.ok(await isRefused(tasks[name]), name)
  }
  await tasks['shop/b'].connection.flush()
})

asRoot(
  "status warns of a member's state that is nearly full, until it has room",
  slow,
  async () => {
    writeFileSync(
      join(home, 'small.mjs'),
      `import { nodeModule, Type } from 'meseta/runtime'
    import { replicatedState } from 'meseta/state'
    export default nodeModule({ name: 'small', summary: 'Has a state.', options: Type.Object({}),
      children: () => [replicatedState({ variablesMax: 1 })] })`,
    )
    const small = { module: './small.mjs', storage: '10MB', state_replicas: 1 }
    writeFileSync(join(home, 'small.json'), JSON.stringify({ service: { small } }))
    await asAnn(`apply -f ${join(home, 'small.json')}`)
    const options = { ...patiently, intervalMs: 2000 }
    await until(() => asAnn('store set x 1 --service small').then(() => true), options)
    const isWarned = async () =>
      /shop\/small uses 100 % of the variables/.test(await asAnn('status'))
    await until(isWarned, { what: 'the warning', ...options })
    await asAnn('store rm x --service small')
    await until(async () => !(await isWarned()), { what: 'the warning to end', ...options })
    await asAnn('service rm small --yes')
  },
)

asRoot('after a restart, a server accepts the logins of the running tasks', slow, async () => {
  await server.stop()
  await server.start('init')
  await until(() => tasks['shop/b'].logIn(), { what: 'the login', ...patiently })
  assert.ok(await isRefused(tasks['shop/a']))
})

test.run()
