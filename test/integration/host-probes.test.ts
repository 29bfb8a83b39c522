/** What a host tries of the things that users depend on. advice-long.test.ts breaks each on real hosts. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { lastingFailures } from '../../actors/daemon/host/checks.ts'
import { HostChecks } from '../../src/host/checks/checks.ts'
import { askResolverFrom, knockFrom } from '../../src/host/checks/probes.ts'
import { Host } from '../../src/host/files/host.ts'
import { rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('probes of a host')
const asRoot = test.skipIf(rootProblem())

test('the checks of a host find a proxy that hangs up', async () => {
  const host = new Host(temporaryDirectory('host'), {})
  const proxy = createServer((client) => client.resume().end(answer)).listen(0, '127.0.0.1')
  let answer = 'HTTP/1.1 400 Bad Request\r\n\r\n'
  await once(proxy, 'listening')
  const { port } = proxy.address() as AddressInfo
  mkdirSync(host.path('agent'))
  host.saveFile({ name: 'h', cluster: 'c', certificate: '', agent: true, proxy: true })
  writeFileSync(host.config, `[proxy]\nlisten = "0.0.0.0:${port}"\n`)
  const tried = async () =>
    (await new HostChecks(host).run()).map(({ check, error }) => [check, error])
  try {
    assert.equal(await tried(), [
      ['disk', undefined],
      ['proxy', undefined],
    ])
    answer = ''
    assert.equal(await tried(), [
      ['disk', undefined],
      ['proxy', 'it hangs up'],
    ])
  } finally {
    proxy.close()
  }
})

asRoot(
  'a container whose packets are lost is cut off, and one that is refused is not',
  async () => {
    const script = 'ip link set lo up && echo && exec cat'
    const holder = spawn('unshare', ['--net', 'sh', '-c', script])
    const namespace = `/proc/${holder.pid}/ns/net`
    const outcomeOf = (probe: Promise<void>) =>
      probe.then(
        () => 'passes',
        ({ message }) => message,
      )
    try {
      await once(holder.stdout, 'data')
      assert.is(await outcomeOf(knockFrom(namespace, '127.0.0.1')), 'passes')
      const chain = 'add table t; add chain t c { type filter hook input priority 0; policy drop; }'
      execFileSync('nsenter', [`--net=${namespace}`, 'nft', chain])
      const probes = [knockFrom, askResolverFrom].map((probe) => probe(namespace, '127.0.0.1'))
      const [connection, query] = await Promise.all(probes.map(outcomeOf))
      assert.match(connection, 'cannot connect to 127.0.0.1, although their host can')
      assert.match(query, 'get no answer from 127.0.0.1')
      assert.is(await outcomeOf(askResolverFrom('/proc/0/ns/net', '127.0.0.1')), 'passes')
    } finally {
      holder.kill()
    }
  },
)

test('a check is reported after three failures in a row, and no longer once it passes', () => {
  const lasting = lastingFailures()
  const round = (error?: string) =>
    lasting([{ check: 'disk', target: '/d', ...(error && { error }) }])
  const errors = ['slow', 'slow', undefined, 'slow', 'slow', 'slow', 'slow', undefined]
  assert.equal(
    errors.map((each) => round(each).length),
    [0, 0, 0, 0, 0, 1, 1, 0],
  )
})

test.run()
