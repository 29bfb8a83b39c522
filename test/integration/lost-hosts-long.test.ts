/** A lost host that returns, and one that is reinstalled. Each test builds on the one before. */
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('lost hosts')
const onHosts = test.skipIf(hostsProblem())
const hosts = new Hosts()
const slow = { timeoutMs: 300_000 }
const patiently = { timeoutMs: 120_000, intervalMs: 1000 }
let server: Host
let host: Host
let joinLine: string

test.after(() => hosts.close())

const pidOfTask = async () => (await host.try(['pgrep', '-xf', 'sleep 1000'])).stdout
const rows = () => host.run('cat $(find /var/lib/meseta/agent/volumes -name rows) /dev/null')
const awaitUnreachable = () =>
  until(async () => /h2 +unreachable/.test(await server.run('meseta agent ls')), {
    what: 'an unreachable agent',
    ...patiently,
  })

onHosts('the drain of a host that is cut off fails, because its task runs', slow, async () => {
  ;[server, host] = (await hosts.add(2)) as [Host, Host]
  for (const each of hosts.all) await each.makeCommandsPatient()
  await server.write('/etc/meseta/config.toml', '[master]\nagent_reregister_timeout_ms = 10000\n')
  const printed = await server.run('meseta init --no-agent')
  joinLine = /meseta join \S+\.agent\..*/.exec(printed)?.[0] ?? printed
  await host.run(joinLine)
  await server.write(
    '/root/db.toml',
    `[service.db]
command = "echo order-17 >data/rows; exec sleep 1000"
storage = "10MB"
update = { healthy_after = "1s" }`,
  )
  await server.run('meseta service update db.toml')

  await host.cut()
  const { code, stderr } = await server.try('meseta agent drain h2 --wait')
  assert.is.not(code, 0)
  assert.match(stderr, /h2 is not drained: its agent is unreachable/)
  assert.ok(await pidOfTask())
})

onHosts('a lost host that returns ends its task, keeps its data, and says so', slow, async () => {
  await server.run('meseta host lost h2 --yes')
  await host.heal()
  await until(async () => (await pidOfTask()) === '', { what: 'the task to end', ...patiently })
  const exitCode = () => host.run('systemctl show --value -p ExecMainStatus meseta')
  await until(async () => (await exitCode()) === '78\n', { what: 'its daemon', ...patiently })

  const advice = /declared the host h2 lost[\s\S]*meseta join-token create agent/
  assert.match(await host.journal('--unit', 'meseta'), advice)
  for (const command of ['agent ls', 'doctor']) {
    const { stdout, stderr } = await host.try(`meseta ${command}`)
    assert.match(stdout + stderr, advice, stdout + stderr)
  }
  assert.is(await rows(), 'order-17\n')
})

onHosts('it joins anew with its data', slow, async () => {
  await host.run(joinLine)
  await until(pidOfTask, { what: 'the task to run again', ...patiently })
  assert.is(await rows(), 'order-17\n')
})

onHosts('after a reinstallation, "host lost" means the old host', slow, async () => {
  await host.wipe()
  await awaitUnreachable()
  await host.powerOn()
  await host.install()
  await host.makeCommandsPatient()
  await host.run(joinLine)
  const id = await server.run('meseta agent ls -o name')

  const ambiguous = await server.try('meseta agent gone h2 --yes')
  assert.is(ambiguous.code, 2)
  assert.match(ambiguous.stderr, /\(active\), \S+ \(unreachable\)/)
  assert.match(await server.run('meseta host lost h2 --yes'), 'its agent is gone; revoked agent-h2')
  // Without an absent agent, only the key that the new one tells shows which login must stay.
  assert.match(await server.run('meseta host lost h2 --yes'), 'revoked no login')
  assert.is(await server.run('meseta agent ls --all -o name'), id)
  assert.match(await server.run('meseta agent ls'), /h2 +active/)
  assert.match(await server.run('meseta security ls'), /agent-h2 .* until revoked/)
})

test.run()
