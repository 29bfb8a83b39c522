/** The packages for hosts without Node, unpacked and run. */

import { execFile } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { followActorsTutorial, makeTutorialCluster } from '../support/actors-tutorial.ts'
import { benchAcrossHosts } from '../support/bench-across-hosts.ts'
import { runFrameworkAsService } from '../support/framework-service.ts'
import { Hosts, hostsProblem } from '../support/hosts/index.ts'
import { removeAndPurge } from '../support/purge.ts'
import { restoreAsMember } from '../support/state-service.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('packages')
const run = promisify(execFile)
const build = resolve(import.meta.dirname, '..', '..', 'src', 'packages', 'build.mjs')
const directory = temporaryDirectory('packages')
const slow = { timeoutMs: 400_000 }
const slowest = { timeoutMs: 900_000 }
/** Of a host without Node. */
const env = { PATH: '/usr/sbin:/sbin:/bin', HOME: directory }

function file(ending: string): string {
  const name = readdirSync(directory).find((each) => each.endsWith(ending))
  assert.ok(name, `a file *${ending}`)
  return join(directory, name)
}

test('the archive runs a cluster from any folder', slow, async () => {
  // Without these, it spends most of its time on compression.
  const fast = { GZIP: '-1', DPKG_DEB_COMPRESSOR_LEVEL: '1' }
  await run(process.execPath, [build, directory], { env: { ...process.env, ...fast } })
  const place = join(directory, 'unpacked')
  mkdirSync(place)
  await run('tar', ['xzf', file('.tar.gz'), '-C', place, '--strip-components=1'])
  const { stdout } = await run(join(place, 'bin', 'meseta'), ['up', '--demo', '--once'], { env })
  assert.match(stdout, /12 of 12 tasks finished/)
})

test(
  'the Debian package holds the command, and units that let tasks outlive the agent',
  slow,
  async () => {
    const place = join(directory, 'installed')
    await run('dpkg-deb', ['-x', file('.deb'), place])
    const { stdout } = await run(join(place, 'usr', 'bin', 'meseta'), ['version'], { env })
    assert.match(stdout, /^meseta \d/)
    const unit = readFileSync(join(place, 'lib/systemd/system/meseta-agent.service'), 'utf8')
    assert.match(unit, /^KillMode=process$/m)
  },
)

const onHosts = test.skipIf(hostsProblem())

onHosts(
  'the Debian package and one command make a cluster, and a purge ends it',
  slowest,
  async () => {
    const hosts = new Hosts()
    try {
      const host = (await hosts.add(1, { empty: true }))[0]!
      await host.copy(file('.deb'), '/root')
      await host.run('dpkg -i /root/meseta_*.deb && sync -f /')
      await host.run('meseta init')
      assert.match(await host.run('meseta run -- hostname'), /^h1$/m)

      // The only server leads again after a loss of power, with all its logs.
      const patiently = { timeoutMs: 120_000, intervalMs: 1000 }
      const services = () => host.run('meseta service ls && echo')
      await until(services, { what: 'the scheduler', ...patiently })
      await host.run('MESETA_REQUEST_TIMEOUT_MS=60000 meseta service run --count 0 kept true')
      const exported = await host.run(`module() { echo loaded; }; export -f module
      export MESETA_REQUEST_TIMEOUT_MS=60000
      meseta job run --inherit-env fit module && meseta job export fit`)
      assert.match(exported, 'BASH_FUNC_module')
      await host.reboot()
      assert.match(await until(services, { what: 'the scheduler', ...patiently }), /kept/)
      await until(() => host.run('meseta join-token create agent'), {
        what: 'the authority',
        ...patiently,
      })

      // The sandbox of the other units allows what their options ask for.
      const login = await host.run('meseta security issue node web --join')
      await host.run('meseta join - --dir /srv/web', login)
      await host.run(`chown -R meseta /srv/web
      printf '%s\\n' MESETA_CONFIG=/srv/web/config.toml MESETA_GATEWAY_LISTEN=0.0.0.0:80 MESETA_GATEWAY_OPEN=true \\
        MESETA_STATE_WORK_DIR=/srv/web/state >/etc/default/meseta@gateway
      systemctl start meseta@gateway`)
      await host.run(
        'curl --fail --retry 30 --retry-all-errors --retry-delay 1 http://10.99.0.1/state',
      )
      await host.run(`systemctl stop meseta@gateway; cp /etc/default/meseta@gateway /etc/default/meseta@state
      systemctl start meseta@state && test -d /srv/web/state`)

      await removeAndPurge(host)
    } finally {
      await hosts.close()
    }
  },
)

/** A busy machine must not cause elections. */
const patientNodes = `[master]
lease_ms = 30000
allocation_interval_ms = 100
[scheduler]
lease_ms = 30000
[agent]
resources = "cpus:2;mem:2048"
`
let three: Hosts | undefined
test.after(() => three?.close())

onHosts(
  'three hosts with only the Debian package make the cluster of the manual',
  slow,
  async () => {
    three = new Hosts()
    for (const host of await three.add(3, { empty: true })) {
      await host.copy(file('.deb'), '/root')
      await host.run('dpkg -i /root/meseta_*.deb')
      await host.makeCommandsPatient()
      await host.write('/etc/meseta/config.toml', patientNodes)
    }
    await makeTutorialCluster(three.all)
  },
)

onHosts('the tutorial for actors works there', slowest, () => followActorsTutorial(three.all))

onHosts("a team's member restores its state into a service with a singleton", slowest, () =>
  restoreAsMember(three.all),
)

onHosts('a framework in Python runs there as a service, with its own login', slowest, () =>
  runFrameworkAsService(three.all),
)

onHosts('the benchmark of offers runs across them', slowest, () => benchAcrossHosts(three.all))

test.run()
