/**
 * docs/operate/backup.md as it is printed: regular backups, and both restores. Then the cluster is
 * gone, and Meseta is taken off its agents. One cluster serves all tests.
 *
 *     h1  server, and the agent of db     h3  the agent of web
 *     h2  server                          h4  empty
 */
import { block, follow, lineFor, scheduleEvery } from '../support/backup-page.ts'
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { isClean, tracesOn, tracingService } from '../support/traces.ts'
import { until } from '../support/wait.ts'

const test = suite('backup on hosts')
const onHosts = test.skipIf(hostsProblem())
const slow = { timeoutMs: 900_000 }
const config = '/etc/meseta/config.toml'
/** The other tests share the processor, so an election must not take a slow leader for dead. */
const settings = '[master]\nlease_ms = 6000\n[scheduler]\nlease_ms = 6000\n'
const hosts = new Hosts()
let h1: Host, h2: Host, h3: Host, h4: Host
let web: string

test.after(() => hosts.close())

const soon = <T>(what: string, look: () => Promise<T>) =>
  until(look, { what, timeoutMs: 200_000, intervalMs: 1500 })
const pidOfWeb = () => h3.run('pgrep -xf "sleep 12345"')
const rowsOn = (host: Host) => host.run('cat /var/lib/meseta/agent/volumes/roles/*/*/table')
const regular = async () =>
  (await h1.run('ls /srv/shared/backups'))
    .split('\n')
    .filter((name) => /^meseta-[^.]*\.backup$/.test(name))

async function replace(host: Host): Promise<void> {
  await host.powerOn()
  await host.install()
  await host.write(config, settings)
  await host.makeCommandsPatient()
}

const isHealthy = (server: Host) =>
  soon('a healthy cluster', async () => {
    const { problems, services } = JSON.parse(await server.run('meseta status -o json'))
    assert.equal([problems, services], [[], { total: 2, incomplete: [] }])
    return true
  })

onHosts('two servers and two agents run two services', slow, async () => {
  ;[h1, h2, h3, h4] = (await hosts.add(4)) as [Host, Host, Host, Host]
  for (const host of hosts.all) await host.makeCommandsPatient()
  for (const host of hosts.all) await host.write(config, settings)
  const printed = await h1.run('meseta init')
  await h2.run(`${lineFor('server', printed)} --no-agent`)
  await h3.run(lineFor('agent', printed))
  await h1.run('meseta secret set password', 'hidden')
  await h1.write(
    '/root/work.toml',
    `${tracingService}place = { on = { host = "h3" } }
    [service.db]
    command = "[ -e data/table ] || cat /proc/sys/kernel/random/uuid >data/table; exec sleep 12346"
    cpus = 0.1
    storage = 16
    backup = "storage"
    place = { on = { host = "h1" } }
    update = { healthy_after = 0 }`,
  )
  await h1.run('meseta apply -f work.toml')
  web = await soon('the web service', pidOfWeb)
  await soon('the data', () => rowsOn(h1))
  assert.match((await h1.try('meseta backup save b')).stderr, /secret keys.*\n.*--passphrase-file/)
})

onHosts('regular backups keep the last ones, and status says when they stop', slow, async () => {
  await h1.run(block('Regular backups'))
  await h1.run('mkdir -p /srv/shared/backups && ln -s /srv/shared/backups /mnt/backups')
  await h1.run('echo mine >/mnt/backups/notes && cp /etc/meseta/passphrase /srv/shared')
  await h1.run(`cat >>${config}`, scheduleEvery('24h'))
  const first = await soon('a backup', async () => (await regular())[0])

  await h1.run(`sed -i 's/"24h"/"15s"/; s/keep = 14/keep = 1/' ${config}`)
  await soon('the first one to go', async () => !(await regular()).includes(first))

  await h1.run('rm /etc/meseta/passphrase')
  await soon('the problem', async () =>
    /newest backup of h1 is .* old: .*passphrase/.test(await h1.run('meseta status')),
  )
  assert.is((await regular()).length, 1)
  assert.is(await h1.run('cat /mnt/backups/notes'), 'mine\n')
  await h1.run(`cp /srv/shared/passphrase /etc/meseta && sed -i 's/"15s"/"24h"/' ${config}`)
  await isHealthy(h1)
})

onHosts('we lost most servers', slow, async () => {
  const db = await h1.run('pgrep -xf "sleep 12346"')
  const before = await regular()
  await h2.wipe()
  await soon('the advice', async () =>
    /no quorum.*init --from-backup/s.test(
      (await h1.try('meseta status --request-timeout-ms 10000')).stderr,
    ),
  )
  const unasked = `--from-backup /mnt/backups/${before[0]} --passphrase-file /etc/meseta/passphrase`
  assert.match((await h1.try(`meseta init ${unasked}`)).stderr, /--yes.*replaces the data of h1/)

  await replace(h2)
  await follow(block('We lost most servers'), {
    'the server that is left': [h1],
    'each new server': [h2],
  })
  await isHealthy(h1)
  assert.equal([await pidOfWeb(), await h1.run('pgrep -xf "sleep 12346"')], [web, db])
  await soon('a backup beside the old one', async () => (await regular()).length === 2)
})

onHosts('we lost everything', slow, async () => {
  const rows = await rowsOn(h1)
  const newest = (await regular()).at(-1)
  await Promise.all([h1.wipe(), h2.wipe()])
  await Promise.all([h1, h2].map(replace))
  await h4.run(`cd /srv/shared && cp passphrase ~ && cp backups/${newest} ~/cluster.backup`)
  await follow(block('We lost everything').replace('host1 host2', 'h1 h2'), {
    'the first server': [h4],
    'each new server': [h2],
    'each agent': [h1, h3],
  })
  await isHealthy(h4)
  assert.is(await rowsOn(h1), rows)
  assert.is(await h4.run('meseta service logs web'), 'serving\n')
  assert.is(await pidOfWeb(), web)
})

onHosts('a teardown keeps the data, and the host can return', slow, async () => {
  const rows = await rowsOn(h1)
  assert.match((await h1.try('meseta host teardown')).stderr, /--yes: is required/)
  await h1.run('meseta host teardown --yes')
  await isClean(h1)
  await h1.run('systemctl enable --now meseta')
  await soon('the database', () => h1.run('pgrep -xf "sleep 12346"'))
  assert.is(await rowsOn(h1), rows)
})

onHosts('without a cluster, a teardown removes all but what others have made', slow, async () => {
  await Promise.all([h2.powerOff(), h4.powerOff()])
  const traces = await tracesOn(h3)
  for (const kind of [
    'meseta0',
    'CNI-HOSTPORT',
    'meseta-secrets',
    'names/main',
    'table ip meseta_',
  ])
    assert.match(traces, kind)
  await h3.run(`iptables -A FORWARD -s 192.0.2.1 -j DROP && ip link add br9 type bridge
    systemctl stop meseta && pkill -STOP -f '[n]ames/main'`)
  await h3.run('meseta host teardown --yes')
  await isClean(h3)
  await h3.run('iptables -C FORWARD -s 192.0.2.1 -j DROP && ip link show br9')
})

onHosts(
  'a host in another directory leaves what the agents of its machine share',
  slow,
  async () => {
    await h3.run(`set -e
    ip link add meseta0 type bridge && mkdir /run/meseta-secrets /srv/guest
    cp /var/lib/meseta/host.json /srv/guest
    meseta host leave --local --yes --dir /srv/guest
    ip link show meseta0 && test -d /run/meseta-secrets`)
    // The folder is not a mount, as when /run hides one.
    assert.is(await h3.run('meseta host teardown --yes 2>&1 | grep warning; true'), '')
    await isClean(h3)
    await h3.run('test ! -e /run/meseta-secrets')
  },
)

onHosts('--delete-data names the volumes, and deletes nothing through a mount', slow, async () => {
  await h1.run(`mkdir /srv/own && echo mine >/srv/own/file && cd /var/lib/meseta/agent/volumes/roles/*/*
    mkdir inside && mount --bind /srv/own inside`)
  assert.match((await h1.try('meseta host teardown --delete-data')).stderr, /volumes:\n.*db-0/)
  assert.is((await h1.try('meseta host teardown --delete-data --yes --dir /srv')).code, 3)
  const teardown = 'meseta host teardown --delete-data --yes'
  await h1.run('mkdir /var/lib/meseta/backups && touch /var/lib/meseta/backups/old')
  assert.match(await h1.run(teardown), /db-0.*\nThese stay:\n {2}\/var\/lib\/meseta\/backups\n$/)
  await isClean(h1)
  assert.is(
    await h1.run('find /var/lib/meseta /srv/own -type f'),
    '/var/lib/meseta/backups/old\n/srv/own/file\n',
  )
  await h1.run(`${teardown} && rm -r /var/lib/meseta && ${teardown}`)
})

test.run()
