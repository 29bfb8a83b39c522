/** The commands for teams, members, rules and tokens, on a server of `meseta init`. */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { meseta, Running } from '../support/meseta.ts'
import { rootProblem } from '../support/needs.ts'
import { freePorts, patientCommands, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('commands for teams')
/** Only root can run a task as the user of a team. */
const asRoot = test.skipIf(rootProblem())
const slow = { timeoutMs: 240_000 }
const directory = temporaryDirectory('team-commands')
const server = new Server('one', await freePorts())
const shells: Running[] = []

test.before(() => server.start('init'))
test.after(async () => {
  for (const { child } of shells) child.kill('SIGKILL')
  await server.stop()
})

const json = async (line: string) => JSON.parse(await server.run(`${line} -o json`))

async function fails(line: string, code: number, words: string | RegExp): Promise<void> {
  const ended = await server.try(line)
  assert.is(ended.code, code, `${line}\n${ended.stdout}${ended.stderr}`)
  assert.match(ended.stdout + ended.stderr, words, `${line}\n${ended.stdout}${ended.stderr}`)
}

function fileWith(content: string | Buffer): string {
  writeFileSync(join(directory, 'acls.json'), content)
  return join(directory, 'acls.json')
}

/** Somebody who has run `meseta join` on her own machine. */
async function personWith(line: string) {
  const home = temporaryDirectory('person')
  const joined = await meseta([...line.split(' ').slice(1), '--dir', home])
  assert.is(joined.code, 0, joined.stderr)
  const env = { MESETA_CONFIG: join(home, 'config.toml'), ...patientCommands }
  return { home, env, printed: joined.stdout, try: (line: string) => meseta(line.split(' '), env) }
}

async function addMember(team: string, name: string) {
  const line = await server.run(`team member add ${team} ${name}`)
  assert.match(line, /^meseta join \S+$/)
  const person = await personWith(line)
  return { ...person, token: readFileSync(join(person.home, `${name}.token`), 'utf8').trim() }
}
type Person = Awaited<ReturnType<typeof addMember>>
let ann: Person

test(
  'a new team has a user of its own, limits for its tasks, and the given quota',
  slow,
  async () => {
    assert.equal(await json('team ls'), [])
    assert.is(await server.run('team add shop --limit cpus:2,mem:1GB'), 'added the team shop')
    const { members, weight, quota, settings } = await json('team info shop')
    assert.equal([members, weight], [[], 1])
    assert.equal(quota.limits, { cpus: { value: 2 }, mem: { value: 1024 } })
    assert.ok(settings.user.uid >= 1_900_000_000)
    assert.equal(settings, {
      name: 'shop',
      user: { name: 'team-shop', uid: settings.user.uid },
      own_user: true,
      users: [],
      new_privileges: false,
      capabilities: [],
      memory_limit: true,
      processes: 4096,
      hosts: [],
    })
    assert.match(await server.run('team info shop'), /^processes +4096 for each task$/m)
  },
)

test('set changes only what it is given, and so does a repeated add', slow, async () => {
  await server.run('team add lab --limit cpus:3 --guarantee cpus:1 --users postgres')
  const before = await json('team info lab')
  await server.run('team set lab --weight 3 --capabilities cap_net_bind_service --processes none')
  assert.is(
    await server.run('team add lab --limit none --hosts *.Lab.example'),
    'updated the team lab',
  )
  const { weight, quota, settings } = await json('team info lab')
  assert.equal([weight, quota.guarantees, quota.limits ?? {}], [3, { cpus: { value: 1 } }, {}])
  const changed = { capabilities: ['NET_BIND_SERVICE'], processes: 0, hosts: ['*.lab.example'] }
  assert.equal(settings, { ...before.settings, ...changed })
  assert.is.not(settings.user.uid, (await json('team info shop')).settings.user.uid)
  assert.is(await server.run('team ls -o name'), 'lab\nshop')
  assert.match(await server.run('team ls'), /^shop +- +1 +- +cpus:2/m)
})

test('a bad value or name is refused, and changes nothing', slow, async () => {
  const state = () => Promise.all(['team ls', 'quota ls', 'weight ls'].map(json))
  const before = await state()
  for (const [line, code, words] of [
    ['team add *', 2, 'is not a name for a team'],
    ['team add services', 2, 'choose another name'],
    ['team add new --limit cpus:many', 2, '--limit'],
    ['team add new --limit cpus:1 --weight 0', 2, '--weight'],
    ['team add new --limit cpus:1 --capabilities FLY', 2, 'is not a Linux capability'],
    ['team add new --guarantee cpus:100', 1, 'but the agents have 4'],
    ['team set shop', 2, 'give an option to change'],
    ['team set shop --weight 2 --processes 1.5', 2, '--processes'],
    ['team set shop --files much', 2, '--files'],
    ['team set shop --hosts a/b', 2, 'is not a host name'],
    ['team set lab --users redis', 2, 'does not say what becomes of postgres'],
    ['team set lab --users -redis', 2, 'the list has no redis'],
    ['security token anne', 2, '--operator'],
    ['team set shoq --weight 2', 3, 'Did you mean shop?'],
    ['team info sho', 3, 'there is no team sho'],
    ['team rm absent --yes', 3, 'there is no team absent'],
    ['team member add absent ann', 3, 'there is no team absent'],
    ['team member add shop a.b', 2, 'only letters, digits'],
    ['team member add shop ann --ttl soon', 2, '--ttl'],
    ['team member add shop agent-one', 2, 'Choose another name'],
    ['team member rm shop ann', 3, 'ann is not in the team shop'],
    ['team member forget ann', 3, 'not a former member'],
  ] as const)
    await fails(line, code, words)
  assert.equal(await state(), before)
})

test('a team below another is shown to be open to its members', slow, async () => {
  for (const name of ['lab/x', 'lab'])
    assert.match((await server.try(`team add ${name}`)).stderr, 'lab/x lies below the team lab')
  assert.match(await server.run('team info lab/x'), /^members +all of the team lab$/m)
  await server.run('team rm lab/x --yes')
})

test('a new team gets what a removed one has left only with --adopt', slow, async () => {
  await server.run('team add old')
  await server.run('storage create old/data --size 16')
  await server.run('team rm old --yes')
  await fails('team add old --limit cpus:1', 1, 'the storage old/data')
  assert.not.match(await server.run('quota ls'), 'old')
  assert.is(await server.run('team add old --adopt'), 'added the team old')
  await server.run('storage rm old/data --yes')
  await server.run('team rm old --yes')
})

test('advice names a job with the role of --role', slow, async () => {
  await fails('job run --role ops --retries 0 --wait k -- false', 1, 'meseta job logs ops/k 1 0')
  await server.run('job rm ops/k --yes')
})

test('the line for a member logs her in, for the command and for HTTP', slow, async () => {
  ann = await addMember('shop', 'ann')
  assert.match(ann.printed, ann.token)
  assert.match(ann.printed, server.gateway)
  await server.answers(ann.token, 200)
  const lists = async () => (await ann.try('service ls')).code === 0
  await until(lists, { what: 'the scheduler', ...patiently })
  for (const line of [
    'team set shop --limit none',
    'team set shop --users root',
    'team member add shop eve',
    'acl get',
  ])
    assert.is((await ann.try(line)).code, 5, line)
  assert.equal((await json('team info shop')).members, ['ann'])
})

test('she keeps her login when she joins a second team, and when she leaves it', slow, async () => {
  const inLab = async () => (await ann.try('service run --role lab --count 0 idle -- true')).code
  assert.is(await inLab(), 5)
  assert.is(await server.run('team member add lab ann'), '')
  await until(async () => (await inLab()) === 0, { what: 'her second team', ...patiently })
  assert.is(await server.run('team member rm lab ann'), 'removed ann from the team lab')
  await until(async () => (await inLab()) === 5, { what: 'the end of that', ...patiently })
  assert.is((await ann.try('service ls')).code, 0)
  assert.is(await server.statusWith(ann.token), 200)
})

test(
  'a team is removed with its share and its members, once its services are gone',
  slow,
  async () => {
    const bob = await addMember('lab', 'bob')
    await server.answers(bob.token, 200)
    await fails('team rm lab --yes', 1, 'still has services or jobs: lab/idle')
    await server.run('service rm lab/idle')
    await fails('team rm lab', 2, '--yes')
    assert.match(await server.run('team rm lab --yes'), 'bob has no team left, and is revoked')
    assert.is(await server.run('team ls -o name'), 'shop')
    for (const line of ['quota ls', 'weight ls']) assert.not.match(await server.run(line), 'lab')
    await server.answers(bob.token, 401)
  },
)

test('the name of a former member can do nothing until it is forgotten', slow, async () => {
  const token = await server.run('security token bob --operator')
  await server.answers(token, 403)
  await fails('security can bob view_tasks root', 5, 'no: bob has left its teams')
  await server.run('team member forget bob')
  await server.answers(token, 200)
})

test('commands name the flags that the state of the host makes useless', slow, async () => {
  const warns = async (host: Server, line: string, ...warnings: readonly string[]) => {
    const { code, stderr } = await host.try(line)
    assert.is(code, 0, stderr)
    assert.equal(stderr.match(/(?<=^warning: ).* ignored .*/gm), warnings)
  }
  const joinAs = async (role: string) =>
    /meseta (join .*)/.exec(await server.run(`join-token create ${role}`))?.[1]
  await warns(
    server,
    `init --dir ${server.host.directory} --cluster other --port 1 --no-agent --foreground`,
    '--cluster, --port, --no-agent are ignored because this host already is a server',
    '--foreground is ignored because the daemon already runs',
  )
  await warns(
    server,
    `${await joinAs('server')} --port 1 --no-start`,
    '--port is ignored because this host already is a server',
  )
  await warns(
    new Server('idle', await freePorts()),
    `${await joinAs('agent')} --name idle --port 1 --no-start`,
    '--port is ignored with the token of an agent',
  )
  await warns(
    server,
    'team member add shop robot --no-login --ttl 1d',
    '--ttl is ignored because robot gets no new login',
  )
  await server.run('team member rm shop robot')
})

test('security ls shows tokens, without their secrets', slow, async () => {
  const token = await server.run('security token screen --read-only --ttl 1d')
  const table = await server.run('security ls')
  assert.match(table, /^ann +member .* until revoked$/m)
  assert.match(table, /^ann +token +- +until revoked$/m)
  assert.match(table, /^screen +read-only token +- +until \d/m)
  assert.not.match(table, token)
  assert.is(await server.run('security ls --tokens -o name'), 'ann\nbob\nscreen')
  assert.equal((await json('security ls --tokens'))[0], { name: 'ann', role: 'token' })
  assert.not.match(await server.run('security ls -o name'), 'screen')
})

const denying = (name: string) => ({
  view_flags: [{ principals: { values: [name] }, flags: { type: 'NONE' } }],
})

test('stored rules apply at once, and security can asks the cluster for them', slow, async () => {
  const token = await server.run('security token ops --operator')
  await server.answers(token, 200, '/flags')
  await fails('acl rm --yes', 3, 'has no ACL document')
  assert.equal(JSON.parse(await server.run('acl get')), {})
  await server.run(`acl set ${fileWith(JSON.stringify(denying('ops')))}`)
  await server.answers(token, 403, '/flags')
  await fails('security can ops view_flags', 5, 'no: rule 1 of view_flags')
  assert.match(await server.run('security can ops drain_agents'), 'no rule matches')
  assert.is(await server.run('security can ann run_tasks team-shop'), 'yes: ann is limited to shop')
  await fails('security can ann run_tasks root', 5, 'no: ann is limited to shop')
  await fails('acl rm', 2, '--yes')
  assert.is(await server.run('acl rm --yes'), 'removed the rules')
  await server.answers(token, 200, '/flags')
  assert.equal((await json('team info shop')).members, ['ann'])
})

test(
  'acl set reads the files of Windows, and keeps the rules if a file is wrong',
  slow,
  async () => {
    const stored = async () => JSON.parse(await server.run('acl get'))
    for (const encoding of ['utf8', 'utf16le', 'utf16be'] as const) {
      const text = `\ufeff${JSON.stringify(denying(encoding), undefined, 2).replaceAll('\n', '\r\n')}`
      const bytes =
        encoding === 'utf16be' ? Buffer.from(text, 'utf16le').swap16() : Buffer.from(text, encoding)
      await server.run(`acl set ${fileWith(bytes)}`)
      assert.equal(await stored(), denying(encoding))
    }
    for (const content of ['', '{', '[]', '{"view_flag": []}', '{"view_flags": [{}]}'])
      await fails(`acl set ${fileWith(content)}`, 2, 'acls.json')
    await fails(`acl set ${join(directory, 'absent')}`, 2, 'absent')
    assert.equal(await stored(), denying('utf16be'))
  },
)

/** Opens a shell in a task of the team. `ends` waits for the end of its process and its client. */
async function openShell(env: NodeJS.ProcessEnv) {
  await server.run('service run --role shop --cpus 0.1 web -- sleep 600')
  const running = async () =>
    (await json('service info shop/web')).instances.find(
      ({ state }: { state: string }) => state !== 'starting',
    )?.task_id
  const task: string = await until(running, { what: 'the task', ...patiently })
  const command = `sleep 900.${process.pid}${shells.length}`
  const runs = () => spawnSync('pgrep', ['-xf', command]).status === 0
  const shell = new Running(['task', 'exec', '-i', task, '--', ...command.split(' ')], env, 'open')
  shells.push(shell)
  await until(() => runs() || shell.child.exitCode !== null, { what: 'the shell', ...patiently })
  assert.is(shell.child.exitCode, null, shell.stderr)
  return async function ends() {
    // After 20 s without its client, it would end anyway.
    await until(() => !runs(), { what: 'the end of the process in the task', timeoutMs: 15_000 })
    await until(() => shell.child.exitCode !== null, { what: 'the client to exit', ...patiently })
    assert.is.not(shell.child.exitCode, 0, shell.stderr)
    assert.is(await running(), task)
  }
}

asRoot('removing a member ends her shell, her login and her token', slow, async () => {
  const ends = await openShell(ann.env)
  assert.match(await server.run('team member rm shop ann'), 'ann has no team left, and is revoked')
  await ends()
  await server.answers(ann.token, 401)
  assert.match((await ann.try('service ls')).stderr, /revoked/)
})

asRoot('revoking an operator ends his shell, his login and his token', slow, async () => {
  const joe = await personWith(
    `meseta join ${await server.run('security issue operator joe --join')}`,
  )
  const token = await server.run('security token joe --operator')
  await server.answers(token, 200)
  const ends = await openShell(joe.env)
  await server.run('security revoke joe --yes')
  await ends()
  await server.answers(token, 401)
  const { code, stderr } = await joe.try('service ls')
  assert.equal([code, /revoked/.test(stderr)], [5, true])
})

asRoot('the audit log says who has done all that, and shows no secret', slow, async () => {
  const token = await server.run('security token screen --read-only')
  const joinToken = (await server.run('join-token create server')).match(/meseta2\.\S+/)![0]
  await server.run(`backup save ${join(directory, 'backup')} --unencrypted`)
  await server.run(`join-token revoke ${joinToken}`)
  const late = new Server('late', await freePorts())
  const place = `--name late --address 127.0.0.1 --port ${late.port} --foreground`
  const refused = await late.try(`join ${joinToken} 127.0.0.1:${server.port} ${place}`)
  assert.match(refused.stderr, 'was revoked')
  await server.answers('wrong', 401)
  const kim = await addMember('shop', 'kim')
  assert.match((await kim.try('audit')).stderr, 'only operators and admins read it')
  const line = `meseta join ${await server.run('security issue operator ops --join')}`
  const ops = await personWith(line)
  await ops.try('service rm \u001b[2Jgone --yes')
  const hasJoin = async () => (await json('audit --of late')).length > 0
  await until(hasJoin, { what: 'the record of the join', ...patiently })
  const { stdout } = await ops.try('audit --since 1h -o json')
  for (const secret of [token, kim.token, joinToken.split('.').at(-1)!])
    assert.not.match(stdout, secret)
  const table = (await ops.try('audit')).stdout
  assert.not.match(table, '\u001b')
  const admin = `${process.env.SUDO_USER || 'root'}@\\S+`
  for (const row of [
    `${admin} +ADD_TEAM +ok +shop`,
    `${admin} +SET_TEAM +ok +lab: .*"processes":"none"`,
    `${admin} +ISSUE_LOGIN +ok +ann: member`,
    `${admin} +ISSUE_TOKEN +ok +screen: read-only`,
    `${admin} +REVOKE_LOGIN +ok +joe`,
    `${admin} +REVOKE_TOKEN +ok +joe`,
    `${admin} +CREATE_JOIN_TOKEN +ok +\\w+: server`,
    `${admin} +SAVE_BACKUP +ok +\\S+backup`,
    '- +JOIN_HOST +DENIED +late: the token \\w+ was revoked, from \\S+',
    '- +SIGN_IN +DENIED +from \\S+',
    'joe +OPEN_SESSION +ok +\\S+: \\S+',
  ])
    assert.match(table, new RegExp(row), `${row}\n${table}`)
  const people = JSON.parse(await server.run('audit --by joe -o json')).map(
    ({ by }: { by: string }) => by,
  )
  assert.equal([...new Set(people)], ['joe'])
  await fails('audit --since soon', 2, '"soon" is not a time')
})

test.run()
