/** A member's Compose project, on a whole cluster in memory. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CommandError } from '../../src/base/command-error.ts'
import { readFiles } from '../../src/cli/commands/apply.ts'
import { withRootImages } from '../../src/cli/commands/team/settings.ts'
import { projectIn } from '../../src/cli/options/files.ts'
import { allCapabilities } from '../../src/containers/images/index.ts'
import { applyApplication, planApplication } from '../../src/submit/compose/deploying.ts'
import { contentsOf } from '../../src/submit/compose/survey.ts'
import { resolveWorkload } from '../../src/submit/names.ts'
import { openFiles } from '../../src/submit/reading.ts'
import { setSecret } from '../../src/submit/secrets.ts'
import { removalOfProject } from '../../src/workloads/import/compose/application/removal.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('a Compose project of a team')

/** The login is ann's, of the team shop. Its project is called store. */
async function member(settings: object = {}) {
  const secured = { authenticate: true }
  const w = await WorkWorld.start({ agents: 1, master: secured, agent: secured })
  const admin = async (type: string, fields: object = {}) => {
    const answer = await w.request('meseta.master.call', { type, [type.toLowerCase()]: fields })
    await w.world.advance(1000)
    return answer
  }
  await w.until(async () => (await admin('GET_AGENTS'))?.get_agents?.agents[0])
  const setTeam = (settings: object) => admin('ADD_TEAM', { name: 'shop', settings })
  await setTeam(settings)
  await admin('ADD_MEMBER', { team: 'shop', name: 'ann' })
  // The world runs one request at a time.
  let last: Promise<unknown> = Promise.resolve()
  let dryRuns = 0
  const send = async (to: string, call: object) => {
    if (call.apply_work?.plan) dryRuns++
    const sent = last.then(() => w.request(`meseta.${to}.call`, call, 'ann'))
    last = sent
    const answer = await sent
    if (answer.error)
      throw new CommandError(answer.error.code, answer.error.message, '', answer.error)
    return answer
  }
  const directory = temporaryDirectory('compose')
  const client = {
    subjects: {},
    master: ({ name }) => send('master', { type: name }),
    agent: async () => ({ same: true, work_dir: directory }),
    request: (_subject, call) => send('work', call),
    scheduler: { send: (call, request) => request(call) },
  }
  const run = (command) => async (services: string) => {
    const path = join(directory, 'compose.yaml')
    writeFileSync(path, `name: store\nservices:\n${services}\nvolumes: { rows: }`)
    dryRuns = 0
    const notes: string[] = []
    const terminal = { env: {}, note: (line: string) => void notes.push(line), out() {} }
    const application = await (await readFiles([path], {}, terminal))(client)
    const changes = await command(client, application, terminal)
    return { changes: changes.map(({ change }) => change), notes: notes.join('\n'), dryRuns }
  }
  return {
    w,
    client,
    admin,
    setTeam,
    directory,
    plan: run(planApplication),
    apply: run(applyApplication),
    async userOf(name: string) {
      const call = { type: 'GET_SERVICE', get_service: { name: `shop/store/${name}` } }
      const { user, image_user } = (await send('work', call)).get_service.document
      return `${user ?? 'none'}${image_user ? ' in the image' : ''}`
    },
  }
}

/** The image is an archive that does not exist, so no registry is asked. */
const service = (name: string, keys = '') => `  ${name}: { image: /no/app.tar, ${keys} }\n`
const rows = 'volumes: ["rows:/rows"]'
const db = service('db', rows)

test('services keep their users when the team gains root, until the file names another', async () => {
  const { w, setTeam, apply, userOf } = await member({ users: ['redis'] })
  const project = db + service('cache', 'user: redis')
  await apply(project)
  await setTeam({ users: ['redis', 'root'] })
  const { changes, notes } = await apply(project)
  assert.equal(changes, ['none', 'none'])
  assert.match(notes, /^These run as team-shop, .*: db\. To switch one, give it a user/m)

  await apply(project + service('backup', rows) + service('web'))
  assert.equal([await userOf('backup'), await userOf('web')], ['team-shop', 'none in the image'])
  await apply(service('db', `${rows}, user: root`))
  assert.is(await userOf('db'), 'root in the image')
  await w.stop()
})

test('a team learns of the one setting that images such as nginx need, until it has that', async () => {
  const { w, setTeam, plan } = await member()
  const advice = /nginx and s6.* one of web does.*"meseta team set shop --root-images"/
  const notesOf = async () => (await plan(service('web') + service('app', 'user: team-shop'))).notes
  assert.match(await notesOf(), advice)
  await setTeam({ users: ['root'] })
  assert.match(await notesOf(), advice)
  await setTeam(withRootImages({}, undefined))
  assert.not.match(await notesOf(), advice)
  await w.stop()
})

test('one dry run is enough to plan, to create and to update a project', async () => {
  const { w, plan, apply } = await member({ users: ['root'] })
  const changed = service('db', `${rows}, command: other`)
  const steps = [await plan(db), await apply(db), await apply(changed), await apply(changed)]
  assert.equal(
    steps.map(({ changes, dryRuns }) => `${changes} ${dryRuns}`),
    ['create 1', 'create 1', 'replace 1', 'none 1'],
  )
  await w.stop()
})

/** Commands for the projects in the folders PARENT/app. */
async function inFolders() {
  const { w, client, directory } = await member({ users: ['root'] })
  const terminal = { env: { PW: 'of the file' }, note() {}, out() {} }
  const write = (parent: string, services: string) => {
    const path = join(directory, parent, 'app', 'compose.yaml')
    mkdirSync(join(path, '..'), { recursive: true })
    writeFileSync(path, `services:\n${services}`)
    return [path]
  }
  return {
    w,
    client,
    call: (type: string, fields?: object) =>
      client.request('', { type, ...(fields && { [type.toLowerCase()]: fields }) }),
    async apply(parent: string, services: string, options = {}) {
      const read = await readFiles(write(parent, services), options, terminal)
      const changes = await applyApplication(client, await read(client), terminal)
      return changes.map(({ change }) => change)
    },
    async removal(parent: string, services: string, options = {}) {
      const project = projectIn(openFiles(write(parent, services)), {}, terminal)
      return removalOfProject(project, await contentsOf(client, project), options, terminal)
    },
  }
}

test('a project neither replaces nor removes a service that it has not made', async () => {
  const { w, call, apply, removal } = await inFolders()
  const web = service('web')
  const byHand = (document: object) =>
    call('APPLY_WORK', { work: { role: 'shop/app', service: { web: document } } })
  await byHand({ command: 'sleep infinity' })
  const refusal = 'this project did not make service shop/app/web'
  assert.match(await apply('a', web).catch(String), refusal)
  assert.match(await removal('a', web).catch(String), refusal)
  assert.equal((await removal('a', web, { overwrite: true })).services, ['shop/app/web'])
  assert.equal(await apply('a', web, { overwrite: true }), ['replace'])
  assert.equal((await removal('a', web)).services, ['shop/app/web'])

  // The oldest conversions have no labels.
  await byHand({ command: 'sleep infinity', port_variables: false })
  assert.equal((await removal('a', web)).services, ['shop/app/web'])
  await w.stop()
})

test('a project neither replaces nor removes a secret that it does not use yet', async () => {
  const { w, client, apply, removal } = await inFolders()
  const file = `${service('web', 'secrets: [pw]')}secrets: { pw: { environment: PW } }`
  await setSecret(client, 'shop/app/pw', Buffer.from('by hand'))
  assert.equal((await removal('a', file)).secrets, [])
  assert.match(await apply('a', file).catch(String), 'the secret shop/app/pw has another value')
  await apply('a', file, { overwrite: true })
  assert.equal((await removal('a', file)).secrets, ['shop/app/pw'])
  await w.stop()
})

test('a project that is named after its folder is not applied from another folder', async () => {
  const { w, apply } = await inFolders()
  const refusal = /shop\/app was applied from another folder/
  const [web, other] = ['web', 'other'].map((name) => service(name))
  await apply('a', web + service('cache'))
  assert.match(await apply('b', web).catch(String), refusal)
  assert.match(await apply('b', other).catch(String), refusal)

  assert.equal(await apply('b', web, { overwrite: true }), ['none'])
  assert.equal(await apply('b', web), ['none'])
  assert.match(await apply('a', web + service('cache')).catch(String), refusal)
  assert.equal(await apply('c', web, { project_name: 'app' }), ['none'])
  assert.equal(await apply('d', `${web}name: app`), ['none'])
  await w.stop()
})

test('the storage that a removed project has left stays with its folder', async () => {
  const { w, call, apply, removal } = await inFolders()
  const file = `${db}volumes: { rows: }`
  await apply('a', file)
  // These agents run no images, so another service creates the volume.
  const seed = { command: 'sleep infinity', storage: { rows: { name: 'rows', size: 10 } } }
  await call('APPLY_WORK', { work: { role: 'shop/app', service: { seed } } })
  await w.until(async () => (await call('GET_NAMED_STORAGE')).get_named_storage.storage[0].location)
  for (const name of ['db', 'seed']) await call('REMOVE_SERVICE', { name: `shop/app/${name}` })
  const refusal = 'shop/app was applied from another folder'
  assert.match(await apply('b', file).catch(String), refusal)
  assert.match(await removal('b', file).catch(String), refusal)
  assert.equal((await removal('a', file)).storage, ['shop/app/rows'])
  assert.equal(await apply('b', file, { overwrite: true }), ['create'])
  assert.equal(await apply('b', file), ['none'])
  await w.stop()
})

test('it warns if the user of an image gets storage that nothing mounts, as after a removal', async () => {
  const { w, client, plan } = await member({ users: ['root'] })
  assert.not.match((await plan(db)).notes, 'existing')
  const create_storage = { name: 'shop/store/rows', size: 100 }
  await client.request('', { type: 'CREATE_STORAGE', create_storage })
  assert.match((await plan(db)).notes, /^warning: .* existing storage.*: db\. .*"user: team-shop"/m)
  assert.not.match((await plan(service('db', `${rows}, user: team-shop`))).notes, 'existing')
  await w.stop()
})

test('when the team loses root, a service with storage must name its new user', async () => {
  const { w, setTeam, apply, userOf } = await member({ users: ['root'] })
  await apply(db + service('web'))
  await setTeam({ users: [] })
  const { message, advice } = await apply(db + service('web')).catch((error) => error)
  assert.match(message, /\n\S*compose.yaml:3: services.db needs a user, because its data .*$/)
  assert.match(advice, /team set shop --users root.*"user: team-shop"/)
  await apply(service('db', `${rows}, user: team-shop`) + service('web'))
  assert.equal([await userOf('db'), await userOf('web')], ['team-shop', 'team-shop'])
  await w.stop()
})

test('a refusal has a line of the file for each lack, and one command that allows all', async () => {
  const { w, setTeam, plan } = await member()
  const project = [
    service('a', 'privileged: true, shm_size: 1g'),
    service('b', 'user: root'),
    service('c', 'network_mode: "service:b", cap_add: [NET_ADMIN]'),
  ].join('')
  const { message } = await plan(project).catch((error) => error)
  assert.equal(message.replaceAll(/^\S*compose.yaml:| (which|that) .*/gm, '').split('\n'), [
    '3: services.a.privileged: asks for privileged,',
    '4: services.b.user: ann may not run tasks as root. Without a user, it runs as team-shop.',
    '3: services.a.shm_size: asks for a shm_size',
    '5: services.c.cap_add: asks for the capability NET_ADMIN,',
    'An administrator can allow this with "meseta team set shop --users root --capabilities ALL --no-memory-limit".',
  ])
  await setTeam({ users: ['root'], capabilities: allCapabilities, memory_limit: false })
  assert.equal((await plan(project)).changes, ['create', 'create'])
  await w.stop()
})

test('the command also allows what a long refusal leaves out', async () => {
  const { w, plan } = await member()
  const project = [...'abcdefghijkl'].map((name) => service(name, `user: ${name}`)).join('')
  const { message } = await plan(project).catch((error) => error)
  assert.match(message, /And 2 more\.\n.* --users a,b,c,d,e,f,g,h,i,j,k,l"\.$/)
  await w.stop()
})

test('a member learns why her folder is not live', async () => {
  const { w, client, plan, directory } = await member()
  const { master } = client
  client.master = async (call) => {
    const answer = await master(call)
    // Without an address, an agent may be on this machine.
    for (const { agent_info } of answer.get_agents?.agents ?? []) agent_info.ip = undefined
    return answer
  }
  writeFileSync(join(directory, 'app.conf'), 'port 80')
  const { notes, dryRuns } = await plan(service('web', 'volumes: ["./app.conf:/app.conf"]'))
  assert.match(notes, /no live folders, because your login .*app.conf\. .* mount_host_paths/)
  assert.is(dryRuns, 2)
  await w.stop()
})

test('a member names a service by its project, with or without her team', async () => {
  const { w, client, apply } = await member()
  await apply(db)
  for (const name of ['store/db', 'store/d', 'shop/store/db'])
    assert.is(await resolveWorkload(client, 'service', name), 'shop/store/db')
  const missing = await resolveWorkload(client, 'service', 'store/web').catch(String)
  assert.match(missing, 'shop/store/web')
  await w.stop()
})

test('a name in one of her teams never means a project of another', async () => {
  const { w, client, admin, apply } = await member()
  await apply(db)
  await admin('ADD_TEAM', { name: 'store', settings: {} })
  await admin('ADD_MEMBER', { team: 'store', name: 'ann' })
  assert.match(
    await resolveWorkload(client, 'service', 'store/db').catch(String),
    'no service store/db',
  )
  await w.stop()
})

test('a login outside the teams confirms a removal below its --role', async () => {
  const client = {
    role: 'shop',
    master: async () => ({ get_teams: { teams: [] } }),
    scheduler: { send: async () => ({ get_services: { services: [{ name: 'shop/qa/api' }] } }) },
  }
  const caution = { yes: false, terminal: {}, strict: true }
  const refusal = await resolveWorkload(client, 'service', 'qa/api', caution).catch(String)
  assert.match(refusal, 'qa/api matches the service shop/qa/api')
})

test.run()
