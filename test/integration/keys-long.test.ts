/** New keys and a restore on real hosts, as docs/operate/keys.md and docs/operate/backup.md say. One cluster serves all tests. */
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('keys on hosts')
const onHosts = test.skipIf(hostsProblem())
const slow = { timeoutMs: 900_000 }
const patiently = { timeoutMs: 300_000, intervalMs: 1500 }
const hosts = new Hosts()
let [h1, h2, h3, h4] = [] as unknown as [Host, Host, Host, Host]
test.after(() => hosts.close())

/** The other tests share the processor, so an election must not take a slow leader for dead. */
const settings = '[master]\nlease_ms = 6000\n[scheduler]\nlease_ms = 6000\n'
const server = '/var/lib/meseta/server'
const document = `[service.db]
command = 'echo $PASSWORD >>data/starts; cat data/starts; exec sleep 99999'
count = 2
cpus = 0.1
storage = 16
kill_grace = 1
place = { max_per = { host = 1 } }
secrets = { PASSWORD = "password" }
update = { healthy_after = 0 }
`

const lineFor = (role: string, printed: string) =>
  new RegExp(`meseta join \\S+\\.${role}\\..*`).exec(printed)?.[0] ?? printed
const processes = async () =>
  (await Promise.all([h2, h4].map((host) => host.run('pgrep -xf "sleep 99999"')))).join()
const keysOfSecrets = (host: Host) => host.run(`ls ${server}/scheduler/keys`)
const findings = async (host: Host): Promise<string[]> =>
  JSON.parse((await host.try('meseta doctor -o json')).stdout)
    .filter(({ level }: { level: string }) => level !== 'ok')
    .map(({ check }: { check: string }) => check)
const hasAgents = (host: Host, count: number) =>
  until(
    async () =>
      JSON.parse(await host.run('meseta agent ls -o json')).filter(
        ({ active }: { active: boolean }) => active,
      ).length === count,
    { what: `${count} active agents`, ...patiently },
  )

/** People work on h4, each with a directory of her own. */
const as = (name: string, line: string) => h4.try(`MESETA_CONFIG=/root/${name}/config.toml ${line}`)
async function issue(role: string, name: string, directory = name): Promise<void> {
  const token = await h1.run(`meseta security issue ${role} ${name} --join`)
  await h4.run(`meseta join - --dir /root/${directory}`, token)
}
const statusWith = (host: Host, token: string) =>
  host.run(
    `curl -so /dev/null -w '%{http_code}' -H 'Authorization: Bearer ${token.trim()}' http://127.0.0.1:5050/state`,
  )
const httpAnswers = (host: Host, token: string, status: string) =>
  until(async () => (await statusWith(host, token)) === status, { what: status, ...patiently })

let old = { agentLine: '', token: '', processes: '', secretKey: '', brokerKey: '' }
let printed = ''

onHosts('three servers and an agent run a service with a secret and volumes', slow, async () => {
  ;[h1, h2, h3, h4] = (await hosts.add(4)) as [Host, Host, Host, Host]
  for (const host of [h1, h2, h3]) await host.write('/etc/meseta/config.toml', settings)
  for (const host of hosts.all) await host.makeCommandsPatient()
  const lines = await h1.run('meseta init --no-agent')
  assert.match(lines, 'The web UI is at http://127.0.0.1:5050')
  await h2.run(lineFor('server', lines))
  await h3.run(`${lineFor('server', lines)} --no-agent`)
  await h4.run(lineFor('agent', lines))
  for (const line of lines.match(/meseta team .*/g) ?? [])
    printed = await h1.run(line.replace('NAME', 'shop').replace('PERSON', 'ann'))
  await h4.run(`${printed.trim()} --dir /root/ann`)
  await h1.run('meseta secret set password', 'hidden')
  await h1.write('/root/db.toml', document)
  await h1.run('meseta apply -f db.toml')
  old = {
    agentLine: lineFor('agent', lines),
    token: await h1.run('meseta security token ops --operator'),
    processes: await until(processes, { what: 'two instances', ...patiently }),
    secretKey: await keysOfSecrets(h1),
    brokerKey: await h3.run(`cat ${server}/broker/key.pem`),
  }
  for (const file of ['broker/cert.pem', 'broker/key.pem', 'security/credentials/admin-h3.creds'])
    await h4.write(`/root/old/${file.split('/').at(-1)}`, await h3.run(`cat ${server}/${file}`))
  assert.not.ok((await findings(h1)).includes('exposed-keys'))
})

onHosts('without --yes, the command shows what stays and what ends', slow, async () => {
  const { code, stdout } = await h2.try('meseta security replace-keys')
  assert.is(code, 2)
  assert.match(stdout, /^h3 +10\.99\.0\.3$/m)
  assert.match(stdout, /^member +ann$/m)
  assert.match(stdout, /^HTTP token +ann, ops$/m)
})

onHosts('a replacement goes on after a power failure, with the same keys', slow, async () => {
  const begun = h1.start('meseta security replace-keys --yes')
  await until(() => h1.run(`test -e ${server}/security/replacement.json && echo begun`), {
    what: 'the new keys',
    timeoutMs: 300_000,
  })
  await h1.powerOff()
  await begun.ended
  await h1.powerOn()
  printed = await h1.run('meseta security replace-keys --yes')
  assert.match(printed, /on each other server \(h2, h3\)/)
  assert.match(printed, /on each agent \(h4\)/)
  assert.match(printed, 'meseta team member login ann')
  assert.is(await h1.run('meseta security replace-keys --yes'), printed)
  assert.ok((await findings(h1)).includes('other-keys'))
})

onHosts(
  'only the new token of a server gets the new keys, and tasks keep running',
  slow,
  async () => {
    const asServer = lineFor('agent', printed).replace('.agent.', '.server.')
    assert.match((await h2.try(asServer)).stderr, /does not know this token/)
    assert.match((await h2.try(lineFor('agent', printed))).stderr, /token of a server and --yes/)
    for (const host of [h2, h3]) await host.run(lineFor('server', printed))
    await h4.run(lineFor('agent', printed))
    await hasAgents(h3, 2)
    assert.is(await processes(), old.processes)
    assert.is.not(await h3.run(`cat ${server}/broker/key.pem`), old.brokerKey)
    const key = await keysOfSecrets(h1)
    assert.match(key, /^\w+\.key\n$/)
    assert.is.not(key, old.secretKey)
    await until(async () => (await keysOfSecrets(h3)) === key, { what: 'the key', ...patiently })
    // A server fetches the latest logins only every few seconds.
    const caughtUp = async () => {
      const all = await findings(h2)
      return !all.includes('old-keys') && all
    }
    const found = await until(caughtUp, { what: 'the latest logins on h2', ...patiently })
    assert.equal(
      found.filter((check) => /keys|broker|replicas/.test(check)),
      [],
    )
  },
)

onHosts('no old login, token or certificate works at any server', slow, async () => {
  for (const host of [h1, h2, h3]) {
    // A thief would trust the new authority.
    await h4.write('/root/old/ca.pem', await host.run(`cat ${server}/security/ca.pem`))
    const broker = `--nats tls://${host.address}:4323 --nats-ca old/ca.pem`
    const login = await h4.try(`meseta status ${broker} --nats-credentials old/admin-h3.creds`)
    assert.match(login.stderr, /Authorization Violation/i)
    const url = `https://${host.address}:4322/v1/authority`
    assert.match(await h4.run(`curl -sk --cert old/cert.pem --key old/key.pem ${url}`), 'DENIED')
    await httpAnswers(host, old.token, '401')
  }
  assert.match((await h4.try(`${old.agentLine} --dir /root/x`)).stderr, /another cluster/)
  assert.match((await as('ann', 'meseta service ls')).stderr, /keys of the cluster were replaced/)
})

onHosts('the secret, the volumes and the team have stayed', slow, async () => {
  await h4.run(`${(await h3.run('meseta team member login ann')).trim()} --dir /root/ann`)
  assert.is((await as('ann', 'meseta service ls')).code, 0)
  assert.match(await h1.run('meseta quota ls'), /shop/)
  await h1.run('meseta service restart db')
  const starts = 'cat $(find /var/lib/meseta/agent/volumes -name starts)'
  for (const host of [h2, h4])
    await until(async () => (await host.run(starts)) === 'hidden\nhidden\n', {
      what: 'a second start on the same volume',
      ...patiently,
    })
})

onHosts('after a restore, only confirmed logins work', slow, async () => {
  await issue('operator', 'bob')
  await issue('admin', 'boss')
  const token = await h1.run('meseta security token ops --operator')
  await h1.run('meseta backup save backup --unencrypted')
  await issue('operator', 'later')
  await issue('admin', 'later-admin')
  await issue('operator', 'bob', 'bob-again')
  const backup = Buffer.from(await h1.run('base64 backup'), 'base64')
  await Promise.all([h2.powerOff(), h3.powerOff(), h1.wipe()])
  await h1.powerOn()
  await h1.install()
  await h1.makeCommandsPatient()
  await h1.write('/root/backup', backup)

  const restoring = h1.start('meseta init --from-backup backup --timeout 0s')
  await restoring.ended
  assert.match((await h1.try('meseta security confirm --yes')).stderr, /restore is not complete/)
  const { stderr } = await h1.try('meseta init --from-backup backup')
  assert.match(stderr, 'meseta security confirm')
  const working = async () => {
    const names = []
    for (const name of ['ann', 'bob', 'bob-again', 'boss', 'later', 'later-admin'])
      if ((await as(name, 'meseta service ls')).code === 0) names.push(name)
    return names
  }
  assert.equal(await working(), [])
  assert.match((await as('bob', 'meseta status')).stderr, 'meseta security confirm')
  await httpAnswers(h1, token, '401')
  assert.ok((await findings(h1)).includes('waiting-logins'))
  assert.match(await h1.run('meseta security confirm'), /^operator +bob$/m)
  assert.match((await h1.try('meseta security confirm --except bop --yes')).stderr, /NOT_FOUND/)

  await h1.run('meseta security confirm --except bob,boss --yes')
  assert.equal(await working(), ['ann'])
  await httpAnswers(h1, token, '200')
  assert.is(await h1.run('meseta security confirm'), 'No login is waiting.\n')
})

onHosts('the only server replaces all keys with one command', slow, async () => {
  const key = await keysOfSecrets(h1)
  const task = await h4.run('pgrep -xf "sleep 99999"')
  printed = await h1.run('meseta security replace-keys --yes')
  assert.match(printed, 'All keys are replaced.')
  assert.is.not(await keysOfSecrets(h1), key)
  await h4.run(lineFor('agent', printed))
  await hasAgents(h1, 2)
  assert.is(await h4.run('pgrep -xf "sleep 99999"'), task)
})

onHosts("a server's own agent follows a rotation", slow, async () => {
  await h1.run('meseta security rotate agent --yes')
  await h1.run('meseta wait agent-h1')
})

test.run()
