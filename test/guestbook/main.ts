/**
 * `npm run guestbook`: examples/guestbook from its Compose file, under load, on three test hosts with
 * logins. All have an agent; the first also has the servers, the proxy and the clients.
 */
import { Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, refuse, suite } from '../support/suite.ts'
import { Guestbook, isSignedWith } from './application.ts'
import { canBuildGuestbook } from './images.ts'

const problem = hostsProblem() ?? (canBuildGuestbook ? undefined : 'run: node src/setup.mjs --all')
if (problem !== undefined) refuse(problem)

const test = suite('the guestbook on three hosts')
const slow = { timeoutMs: 600_000 }
const hosts = new Hosts()
let guestbook: Guestbook

const apply = () => guestbook.run('meseta apply -f compose.yaml')

async function hostsOf(service: string): Promise<string[]> {
  const { instances } = await guestbook.json(`service info guestbook/${service}`)
  return instances.map(({ hostname }) => hostname)
}

/** Prints the ports that accept a connection, among those that Meseta and the guestbook use. */
const scan = `
const ports = [80, 4222, 4322, 4323, 4324, 4325, 5000, 5050, 5051, 5432, 6379, 8000, 8080]
for (let port = 31000; port <= 32000; port++) ports.push(port)
const attempt = (host, port) => new Promise((resolve) => {
  const socket = require('net').connect({ host, port, timeout: 10000 })
  const end = (found) => { socket.destroy(); resolve(found) }
  socket.on('connect', () => end(host + ':' + port)).on('timeout', () => end([])).on('error', () => end([]))
})
Promise.all(process.argv.slice(1).flatMap((host) => ports.map((port) => attempt(host, port))))
  .then((all) => console.log(all.flat().join(' ')))`

test.after(() => hosts.close())

test('it starts, and its services find each other', slow, async () => {
  const [first, ...others] = await hosts.add(3)
  guestbook = await Guestbook.install(hosts.all)
  const [, token] = (await first.run('meseta init')).match(/(?<=^ *meseta join )\S+/gm) ?? []
  await Promise.all(others.map((host) => host.run(`meseta join ${token} ${first.address}`)))
  await first.run(`set -e
    meseta security issue proxy proxy --join | meseta join --dir /etc/meseta/proxy -
    chown -R meseta /etc/meseta/proxy
    echo MESETA_CONFIG=/etc/meseta/proxy/config.toml >/etc/default/meseta@proxy
    echo MESETA_PROXY_LISTEN=0.0.0.0:8000 >>/etc/default/meseta@proxy
    systemctl start meseta@proxy`)
  await first.allow(8000, 8080)
  await apply()
  await guestbook.atRest()
  assert.equal(await guestbook.entries(), [])
  guestbook.startLoad(4, 100)
  await guestbook.answersWith('a counted visit', ({ visits }) => visits > 0)
})

test('other machines reach only the servers, the proxy and the mirror', slow, async () => {
  const cluster = [...hosts.all]
  const [outsider] = await hosts.add(1, { empty: true, profile: 'plain' })
  const open = await outsider!.run(['/opt/node', '-e', scan, ...cluster.map(({ name }) => name)])
  assert.is(open.trim(), 'h1:4322 h1:4323 h1:4324 h1:5000 h1:8000 h1:8080')
})

test('no request fails while the web program is updated', slow, async () => {
  await guestbook.run('sed -i s/WEB_VERSION=1/WEB_VERSION=2/ .env')
  await apply()
  await guestbook.answersWith('the new program', ({ version }) => version === 2)
})

test('no request fails while the configuration of nginx changes', slow, async () => {
  await guestbook.run('sed -i s/welcome/hello/ nginx.conf')
  await apply()
  await guestbook.answersWith('the new header', ({ greeting }) => greeting === 'hello')
})

test('no request fails while a secret changes', slow, async () => {
  await guestbook.run('sed -i s/SIGNING_KEY=example/SIGNING_KEY=sesame/ .env')
  await apply()
  await guestbook.answersWith('the new key', (answer) => isSignedWith('sesame', answer))
})

test('no request fails while a host is drained', slow, async () => {
  const [database] = await hostsOf('db')
  const drained = (await hostsOf('web')).find((host) => host !== database)
  await guestbook.run(`meseta agent drain ${drained} --grace 5m --wait`)
  await guestbook.answersWith('a counted visit', ({ visits }) => visits > 0)
  for (const service of ['nginx', 'web', 'cache'])
    assert.not.ok((await hostsOf(service)).includes(drained))
})

test('no row is lost', slow, async () => {
  const sent = await guestbook.stopLoad()
  assert.equal((await guestbook.entries()).sort(), sent.sort())
  process.stdout.write(`\nAll ${sent.length} requests were answered, and each has its row.\n`)
})

test.run()
