/** One command a host, on real hosts with systemd. The first test follows docs/operate/servers.md. */
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('servers')
const onHosts = test.skipIf(hostsProblem())
const slow = { timeoutMs: 900_000 }
const patiently = { timeoutMs: 300_000, intervalMs: 3000 }
const manual = readFileSync(resolve(import.meta.dirname, '../../docs/operate/servers.md'), 'utf8')

let hosts: Hosts
let [h1, h2, h3, h4, h5, h6] = [] as unknown as [Host, Host, Host, Host, Host, Host]
let serverToken = ''
let agentToken = ''
test.after(() => hosts?.close())

/** The other tests share the processor, so an election must not take a slow leader for dead. */
const settings =
  '[master]\nlease_ms = 6000\nagent_reregister_timeout_ms = 600000\n[scheduler]\nlease_ms = 6000\n'

async function serversOf(host: Host): Promise<string> {
  const listed = JSON.parse(await host.run('meseta server ls -o json'))
  return listed.map(({ id, status }: Record<string, string>) => `${id} ${status}`).join(', ')
}

const hasServers = (host: Host, servers: string) =>
  until(async () => (await serversOf(host)) === servers, { what: servers, ...patiently })

const hasAgents = (host: Host, names: string) =>
  until(
    async () => {
      const agents = JSON.parse(await host.run('meseta agent ls -o json'))
      const active = agents.filter(({ active }: { active: boolean }) => active)
      return (
        active
          .map(({ agent_info }: { agent_info: { hostname: string } }) => agent_info.hostname)
          .sort()
          .join() === names
      )
    },
    { what: `the agents ${names}`, ...patiently },
  )

const taskProcesses = async () =>
  (await Promise.all([h4, h5, h6].map((host) => host.try('pgrep -xf "sleep 99999"'))))
    .map(({ stdout }) => stdout.trim())
    .join()

onHosts('six commands make a cluster of three servers and three agents', slow, async () => {
  hosts = new Hosts()
  ;[h1, h2, h3, h4, h5, h6] = (await hosts.add(6)) as [Host, Host, Host, Host, Host, Host]
  for (const host of [h1, h2, h3]) await host.write('/etc/meseta/config.toml', settings)
  const [, firstSection = ''] = manual.split('\n## ')
  const lines = [...firstSection.matchAll(/^(meseta .*?) +# on host(\d)$/gm)]
  assert.is(lines.length, 6)
  for (const [, line = '', number] of lines) {
    const typed = line.replace('SERVER-TOKEN', serverToken).replace('AGENT-TOKEN', agentToken)
    const printed = await hosts.all[Number(number) - 1]!.run(typed.replace('10.0.0.', '10.99.0.'))
    if (number !== '1') continue
    const tokens = [...printed.matchAll(/meseta join (\S+) 10\.99\.0\.1$/gm)]
    ;[serverToken = '', agentToken = ''] = tokens.map(([, token]) => token)
  }
  await hasServers(h3, 'h1 ready, h2 ready, h3 ready')
  await hasAgents(h2, 'h4,h5,h6')
  await h2.run('meseta service run --count 2 sleeper "exec sleep 99999"')
  await until(async () => (await taskProcesses()).match(/\d+/g)?.length === 2, {
    what: 'two tasks',
    ...patiently,
  })
})

onHosts('only the daemon and the authority run as root', slow, async () => {
  const processes = await h1.run('ps -eo user:20,args')
  for (const part of ['nats-server', 'master-h1', 'scheduler-h1', 'gateway-h1'])
    assert.match(processes, new RegExp(`^meseta-server .*${part}`, 'm'))
  const keys = '/var/lib/meseta/server/security/shared.json'
  assert.match((await h1.try(`runuser -u meseta-server cat ${keys}`)).stderr, /denied/)
})

onHosts('a login for HTTP works at the gateways of all servers', slow, async () => {
  const status = (header: string) =>
    h3.run(`curl -so /dev/null -w '%{http_code}' -H '${header}' http://127.0.0.1:5050/state`)
  assert.is(await status('Accept: */*'), '401')
  const token = (await h1.run('meseta security token ops --operator')).trim()
  await until(async () => (await status(`Authorization: Bearer ${token}`)) === '200', {
    what: 'the login',
    ...patiently,
  })
})

test.leaveRestToRelease()

onHosts('join says so if it reaches a server only by another address', slow, async () => {
  const block = (verb: string) => h6.run(`ip route ${verb} unreachable 10.99.0.0/30`)
  await h2.run('ip address add 10.99.0.102/24 dev eth0')
  await block('add')
  const { stderr } = await h6.try(`meseta join ${agentToken} 10.99.0.102`)
  await block('del')
  await h2.run('ip address del 10.99.0.102/24 dev eth0')
  assert.match(stderr, /cannot reach the addresses that the servers announce: 10\.99\.0\.1,/)
  assert.match(stderr, 'meseta init --address 10.99.0.102')
})

onHosts('a revoked token admits no host, at any server', slow, async () => {
  await h2.run(`meseta join-token revoke ${agentToken}`)
  const { code, stderr } = await h6.try(`meseta join ${agentToken} h3`)
  assert.match(stderr, /the token \w+ was revoked/)
  assert.is(code, 5)
})

onHosts(
  'the first server is lost for good, and the host of an agent replaces it',
  slow,
  async () => {
    const tasks = await taskProcesses()
    const login = await h1.run('cat /var/lib/meseta/server/credentials/master-h1.creds')
    await h1.powerOff()
    await hasServers(h2, 'h1 down, h2 ready, h3 ready')
    const refused = await h2.try('meseta server rm h3 --yes')
    assert.match(refused.stderr, /CONFLICT: without h3, the servers would lose their quorum/)

    await h4.run(`cat >>/etc/meseta/config.toml`, settings)
    await h4.run(`meseta join ${serverToken} h1,h2 --replace h1`)
    await hasServers(h3, 'h2 ready, h3 ready, h4 ready')
    await hasAgents(h4, 'h4,h5,h6')
    assert.is(await taskProcesses(), tasks)
    await h3.write('/root/old.creds', login)
    const old = await h3.try('meseta status --nats-credentials /root/old.creds')
    assert.match(old.stderr, /Authorization Violation/i)
  },
)

onHosts('a removed server that returns deletes its keys and stays down', slow, async () => {
  await h1.powerOn()
  await until(async () => (await h1.try('systemctl is-failed meseta')).code === 0, {
    what: 'the end of its daemon',
    ...patiently,
  })
  assert.is(await h1.run('find /var/lib/meseta -name "*.pem" -o -name "*.creds"'), '')
})

onHosts(
  'the cluster shrinks to a later server, which agents find with and without a reboot',
  slow,
  async () => {
    await h2.run('meseta server rm h2 --yes')
    await h4.run('meseta server rm h3 --yes')
    assert.match((await h4.try('meseta server rm h4 --yes')).stderr, /h4 is the only server/)
    await h6.reboot()
    await hasServers(h4, 'h4 ready')
    await until(async () => /agent running/.test(await h6.run('journalctl --boot --unit meseta')), {
      what: 'the agent',
      ...patiently,
    })
    await hasAgents(h4, 'h4,h5,h6')
    assert.match(await h4.run('meseta service ls'), /sleeper/)
    await until(
      () => h5.run('grep "^nats_url = .tls://10.99.0.4:4323.$" /etc/meseta/config.toml'),
      {
        what: 'commands on h5 to use the last server',
        ...patiently,
      },
    )
  },
)

test.run()
