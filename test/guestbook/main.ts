/**
 * `npm run guestbook`: examples/guestbook from its Compose file, under load, on three test hosts with
 * logins. All have an agent; the first also has the servers, the proxy and the clients.
 */
import { Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { Guestbook, isSignedWith } from './application.ts'
import { canBuildGuestbook } from './images.ts'

const problem = hostsProblem() ?? (canBuildGuestbook ? undefined : 'run: node src/setup.mjs --all')
if (problem !== undefined) {
  process.stderr.write(`${problem}\n`)
  process.exit(2)
}

const test = suite('the guestbook on three hosts')
const slow = { timeoutMs: 600_000 }
const hosts = new Hosts()
let guestbook: Guestbook

const apply = () => guestbook.run('meseta apply -f compose.yaml')

async function hostsOf(service: string): Promise<string[]> {
  const { instances } = await guestbook.json(`service info guestbook/${service}`)
  return instances.map(({ hostname }) => hostname)
}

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
    systemctl start meseta@proxy`)
  await apply()
  await guestbook.atRest()
  assert.equal(await guestbook.entries(), [])
  guestbook.startLoad(4, 100)
  await guestbook.answersWith('a counted visit', ({ visits }) => visits > 0)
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
