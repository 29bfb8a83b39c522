/** What the daemon does about processes that hang, and about its proxy when it restarts. Each test builds on the one before. */
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('the daemon')
const onHosts = test.skipIf(hostsProblem())
const hosts = new Hosts()
const slow = { timeoutMs: 400_000 }
const patiently = { timeoutMs: 180_000, intervalMs: 1000 }
let host: Host

test.after(() => hosts.close())

const services = `
[service.web]
command = "echo hello >index.html; exec busybox httpd -f -p $PORT"
ports = ["http"]
routes = [{ host = "web" }, { host = "secure", tls = "certificate" }]
update = { healthy_after = "1s" }

[service.echo]
command = "exec busybox nc -ll -p $PORT -e cat"
ports = { echo = { service = 7 } }
route = { kind = "tcp", listen = 7000 }
update = { healthy_after = "1s" }`

const patterns = {
  ...Object.fromEntries(
    ['authority', 'master', 'scheduler', 'gateway', 'agent', 'proxy'].map((name) => [
      name,
      `[-]-name=${name}-`,
    ]),
  ),
  'nats-server': '[n]ats-server -c',
  resolver: '[n]ames/main',
  tasks: '^busybox httpd -f',
}

/** The oldest, because a child has the command line of its parent until it starts its program. */
const pidOf = async (name: string) =>
  (await host.try(['pgrep', '-of', patterns[name]])).stdout.trim()
const proxies = async () => Number((await host.try(['pgrep', '-cf', patterns.proxy])).stdout)
const secure = 'curl -fsk -m 10 --resolve secure:443:127.0.0.1 https://secure/'
const serves = () => until(() => host.run(secure), { what: 'the site', ...patiently })
const logs = (pattern: RegExp) =>
  until(async () => pattern.test(await host.journal('--unit', 'meseta')), {
    what: `${pattern} in the log`,
    ...patiently,
  })
const isUp = () =>
  until(async () => /h1 is up/.test(await host.run('systemctl show -p StatusText meseta')), {
    what: 'all processes',
    ...patiently,
  })

async function withoutInterruption(work: () => Promise<unknown>): Promise<void> {
  const clients = host.start(['/opt/node', '/opt/meseta/test/support/traffic.mjs', '7000'])
  await clients.says(/begun/)
  await work().finally(() => clients.child.stdin.end())
  assert.is((await clients.ended).stdout, 'begun\n[]\n')
}

async function hang(...names: string[]): Promise<void> {
  const pids = await Promise.all(names.map(pidOf))
  await host.run(['kill', '-STOP', ...pids])
  for (const [at, name] of names.entries()) {
    const isReplaced = async () => !['', pids[at]].includes(await pidOf(name))
    await until(isReplaced, { what: `another ${name}`, ...patiently })
  }
  await isUp()
}

onHosts('a broker that hangs is restarted, and the nodes behind it are not', slow, async () => {
  ;[host] = (await hosts.add(1)) as [Host]
  await host.makeCommandsPatient()
  await host.write('/root/services.toml', services)
  await host.run(`set -e
    meseta init --proxy
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=secure \\
      -addext subjectAltName=DNS:secure | meseta secret set certificate
    meseta apply -f services.toml`)
  await serves()

  await hang('nats-server')
  const kills = (await host.journal('--unit', 'meseta')).match(
    /[\w-]+(?= did not answer for .* killed)/g,
  )
  assert.equal(kills, ['nats-server'])
})

onHosts('a restart of the daemon keeps the proxy', slow, async () => {
  const proxy = await pidOf('proxy')
  await withoutInterruption(() => host.run('systemctl restart meseta').then(isUp))
  assert.is(await pidOf('proxy'), proxy)
})

onHosts('with new settings, another proxy takes over once they are valid', slow, async () => {
  const restartWith = (settings: string) =>
    host.run(`echo '${settings}' >/etc/default/meseta && systemctl restart meseta`)
  await withoutInterruption(async () => {
    await restartWith('MESETA_PROXY_METRICS=nonsense')
    await logs(/proxy-h1 ended \(exit 2\)/)
    await restartWith('MESETA_PROXY_METRICS=127.0.0.1:9100')
    await logs(/takes over/)
    await host.run(secure)
    await isUp()
    await host.run('curl -fs http://127.0.0.1:9100/metrics')
  })
  await until(async () => (await proxies()) === 1, { what: 'the old proxy to end', ...patiently })
})

onHosts('all other processes are restarted if they hang, and tasks go on', slow, async () => {
  const names = ['authority', 'master', 'scheduler', 'gateway', 'agent', 'resolver', 'proxy']
  const tasks = await pidOf('tasks')
  await hang(...names)
  await serves()
  assert.is(await pidOf('tasks'), tasks)
  const { stdout } = await host.try('meseta doctor')
  for (const name of names)
    assert.match(
      stdout,
      new RegExp(`${name}\\S* was restarted \\w+ ago: it did not answer for 20 s`),
    )
})

onHosts('new keys cost no request, and the proxy follows the routes again', slow, async () => {
  await withoutInterruption(() => host.run('meseta security replace-keys --yes'))
  await host.run(`sed -i 's/host = "web"/hosts = ["web", "www"]/' services.toml
    meseta apply -f services.toml`)
  const page = () => host.run('curl -fs -H "Host: www" http://127.0.0.1/')
  await until(page, { what: 'the new route', ...patiently })
})

onHosts('a stop ends the proxy, also one that hangs', slow, async () => {
  await host.run(`kill -STOP ${await pidOf('proxy')} && systemctl stop meseta`)
  assert.is(await proxies(), 0)
  assert.is(await host.run('systemctl show --value -p Result meseta'), 'success\n')
})

onHosts('a host that leaves ends a proxy whose daemon is gone', slow, async () => {
  const daemon = host.start('exec meseta daemon 2>/root/daemon.log')
  await serves()
  await host.run('kill -HUP $(cat /var/lib/meseta/daemon.pid)')
  await until(() => daemon.child.exitCode !== null, { what: 'the daemon to end', ...patiently })
  await host.run(secure)
  await host.run('meseta host leave --yes')
  assert.is(await proxies(), 0)
})

test.run()
