/**
 * Each kind of problem is caused on a real cluster, and goes away when the operator follows its
 * advice. The cluster grows and shrinks from stage to stage. Its first server has a directory of its own.
 */
import { nodeProblemCodes } from '../../protocol/work/problems.ts'
import { type Code, type Problem, severities } from '../../src/health/index.ts'
import { Advised, commandIn, patiently } from '../support/advised.ts'
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('advice')
const hosts = new Hosts()
let h1: Host, h2: Host, h3: Host, h4: Host
let operator: Advised
let token: string

interface Row {
  /** Absent if the stages before have caused it. */
  readonly cause?: () => unknown
  /** Its cause and its next step. */
  readonly says: RegExp
  /** Absent if the advice of another row makes it go. */
  readonly follow?: (problem: Problem) => unknown
}

/** Problems that last at the same time, which saves waiting. No other one may be shown. */
interface Stage {
  readonly name: string
  readonly rows: Readonly<Partial<Record<Code, Row>>>
  /** Problems that its causes may bring along. They must go too. */
  readonly besides?: readonly Code[]
  /** Default: `status`. */
  readonly shownBy?: () => Promise<readonly Problem[]>
}

const asAdmin = 'export MESETA_CONFIG=/srv/meseta/config.toml;'
const onH1 = (line: string) => h1.run(`${asAdmin} ${line}`)
const tokenOf = async (name: string) =>
  (await onH1(`meseta security token ${name} --operator --dir /srv/meseta`)).trim()
const masterFiles = '/run/disk/files/var/lib/meseta/server/master'

/** Signals the node of a test host whose name begins like this. */
const signal = (host: Host, name: string, node: string) =>
  host.run(`kill -${name} $(pgrep -f '[-]-name=${node}')`)

const join = async (host: Host, problem: Problem, options = '') =>
  host.run(`${(await h1.run(commandIn(problem, 'join-token'))).trim()} ${options}`)

const filterInput = (host: Host, policy: string, ...rules: string[]) =>
  host.run(
    'nft -f -',
    `table inet f {\n chain input {\n type filter hook input priority 0; policy ${policy}\n${rules.join('\n')}\n}\n}\n`,
  )

async function openFirewall(host: Host, problem: Problem): Promise<void> {
  const { stdout } = await host.try(commandIn(problem, 'doctor'))
  const [, opens] = /the firewall .* blocks .*\n(.*)/.exec(stdout) ?? []
  assert.ok(opens, stdout)
  await host.run(opens)
}

const bridged = `[service.bridged]
command = "exec sleep 3600"
net = "bridge"
update = { healthy_after = "1s" }
`
const site = `[service.web]
command = "exec busybox httpd -f -p $PORT"
ports = { http = { service = 8080 } }
route = "shop.example"
storage = { data = "10MB" }
update = { healthy_after = "1s" }
`

const startState = (name: string, options = '') =>
  h1
    .start(`${asAdmin} exec meseta start --name=${name} state --work-dir /srv/${name} ${options}`)
    .says(/is up/)

const stages: readonly Stage[] = [
  {
    name: 'a new cluster whose server gets another address',
    rows: {
      'address-lost': {
        cause: () =>
          h1.run(`ip address flush dev eth0 && ip address add 10.99.0.101/24 dev eth0
            ip route add default via 10.99.0.254`),
        says: /h1 no longer has the address 10\.99\.0\.1 /,
        follow: (problem) => h1.run(commandIn(problem, 'init --address')),
      },
      'no-agents': { says: /no active agent.*join-token/, follow: (problem) => join(h4, problem) },
    },
  },
  {
    name: 'an agent hangs while its task is preempted',
    besides: ['no-agents', 'agent-disconnected', 'agent-unreachable'],
    rows: {
      'preemption-overdue': {
        async cause() {
          const [{ total }] = JSON.parse(await onH1('meseta status -o json')).resources
          const stubborn = `'trap "echo stopping" TERM; echo begun; while :; do sleep 1; done'`
          const printed = (word: string) =>
            h4.run(`until grep -rqs --include=stdout ^${word} /var/lib/meseta; do sleep 0.2; done`)
          await onH1(`meseta service run --cpus ${total} --kill-grace 1h lab/all ${stubborn}`)
          await printed('begun')
          await onH1('meseta quota set prod --guarantee cpus:1 --force')
          await Promise.all([
            onH1('meseta service run --cpus 1 prod/api -- sleep 600'),
            printed('stopping').then(() => signal(h4, 'STOP', 'agent')),
          ])
        },
        says: /on h4 is preempted for the role prod/,
        async follow(problem) {
          await onH1(commandIn(problem, 'task kill'))
          for (const name of ['lab/all', 'prod/api']) await onH1(`meseta service rm ${name} --yes`)
          await signal(h4, 'CONT', 'agent')
          await onH1('meseta quota rm prod')
        },
      },
    },
  },
  {
    name: 'the only scheduler hangs',
    rows: {
      'scheduler-silent': {
        cause: () => signal(h1, 'STOP', 'scheduler'),
        says: /^the scheduler does not answer (?!.*(backup|log replace)).*If it hangs/,
        async follow(problem) {
          await h1.run(commandIn(problem, 'daemon.log'))
          const daemon = await h1.run('cat /srv/meseta/daemon.pid')
          await h1.run(commandIn(problem, 'kill'))
          await h1.run(`tail -f /dev/null --pid ${daemon}`)
          h1.start(commandIn(problem, 'meseta daemon'))
        },
      },
    },
  },
  {
    name: 'a site has no proxy, and the disk of an agent hangs',
    besides: ['no-agents', 'agent-disconnected'],
    rows: {
      'disk-failed': {
        async cause() {
          await h1.write('/root/site.toml', site)
          await onH1('meseta apply -f site.toml')
          // Neither the service nor the resolver can start on a frozen disk.
          await onH1('meseta run -- sh -c "until curl -s web:8080; do sleep 1; done"')
          await h4.freezeDisk()
        },
        says: /h4 cannot write to its disk: a write does not end.*agent writable on h4/,
        async follow() {
          assert.match((await h4.try('meseta doctor')).stdout, /^bad +h4 cannot write to its disk/m)
          await h4.thawDisk()
        },
      },
      'no-proxy': {
        says: /no proxy serves the routes of web/,
        follow: (problem) => h1.run(commandIn(problem, 'init --proxy')),
      },
    },
  },
  {
    name: 'a proxy and a resolver hang, and a firewall hides an instance',
    rows: {
      'proxy-silent': {
        cause: () => signal(h1, 'STOP', 'proxy'),
        says: /the proxy on h1 does not serve 0\.0\.0\.0:80: no answer/,
        follow: () => signal(h1, 'CONT', 'proxy'),
      },
      'names-failed': {
        cause: () => h4.run("kill -STOP $(pgrep -f '[n]ames/main')"),
        says: /names of services do not resolve on h4: the resolver .* does not answer/,
        follow: () => h4.run("kill -CONT $(pgrep -f '[n]ames/main')"),
      },
      'address-unreachable': {
        cause: () => filterInput(h4, 'drop', 'iifname lo accept', 'ct state established accept'),
        says: /h1 cannot reach web on h4 at 10\.99\.0\.4/,
        follow: (problem) => openFirewall(h4, problem),
      },
    },
  },
  {
    name: 'a host stops forwarding',
    rows: {
      'bridge-failed': {
        async cause() {
          await h1.write('/root/bridged.toml', bridged)
          await onH1('meseta apply -f bridged.toml')
          await until(() => h4.run('ls /var/lib/meseta/agent/names/residents/*.json'), patiently)
          await h4.run('sysctl -w net.ipv4.ip_forward=0')
        },
        says: /containers on h4 are cut off: net\.ipv4\.ip_forward is off/,
        async follow(problem) {
          await h4.run(commandIn(problem, 'sysctl'))
          const findings = async () => (await h4.try('meseta doctor')).stdout
          assert.match(await findings(), /^ok +the names of services resolve/m)
          await h4.run('iptables -I INPUT -i meseta0 -p udp -j DROP')
          assert.match(await findings(), /containers behind the bridge get no answer/)
          await h4.run('iptables -D INPUT -i meseta0 -p udp -j DROP')
          await onH1('meseta service rm bridged --yes')
        },
      },
    },
  },
  {
    name: 'the port of a route is taken, and the host of some data is drained',
    besides: ['no-agents'],
    rows: {
      'route-down': {
        async cause() {
          await h1.run('systemd-run --unit other busybox httpd -f -p 2525')
          await h1.write('/root/site.toml', site.replace('"shop.example"', '{ listen = 2525 }'))
          await onH1('meseta apply -f site.toml')
        },
        says: /web has a route that is down: it gets no traffic at port 2525 of h1/,
        follow: () => h1.run('systemctl stop other'),
      },
      'service-down': {
        cause: () => onH1('meseta agent drain h4'),
        says: /web is down: the host with its data is down, gone or out of service \(h4\)/,
        async follow(problem) {
          const next = await onH1(commandIn(problem, 'service info'))
          await onH1(/meseta agent activate \w+/.exec(next)?.[0] ?? 'false')
          await onH1('meseta service rm web --yes')
        },
      },
    },
  },
  {
    name: 'one server',
    rows: {
      'backup-overdue': {
        cause: () =>
          h1.run(
            'cat >>/srv/meseta/config.toml',
            '\n[backup.schedule]\ndir = "/srv/b"\nunencrypted = true\n',
          ),
        says: /h1 finds no regular backup: .*no such file.*\/srv\/b on h1 is mounted/,
        follow: () => h1.run('mkdir /srv/b'),
      },
      'single-master': {
        says: /only one master.*join-token/,
        async follow(problem) {
          await h1.write('/root/PASSPHRASE-FILE', 'follow the advice', 0o600)
          await onH1(`${commandIn(problem, 'backup save')} && rm FILE`)
          await join(h2, problem)
        },
      },
    },
  },
  {
    name: 'two servers',
    rows: {
      'even-masters': {
        says: /2 masters.*join-token/,
        follow: (problem) => join(h3, problem, '--no-agent'),
      },
    },
  },
  {
    name: 'disks, a clock and a firewall',
    rows: {
      'disk-nearly-full': {
        cause: () => h3.run('fallocate -l $(($(df --output=avail / | tail -1) - 200000))K /big'),
        says: /disk of h3 is nearly full.*Free space on h3/,
        follow: () => h3.run('rm /big'),
      },
      'disk-full': {
        cause: () => h2.fillDisk(),
        says: /disk of h2 is full.*Free space on h2/,
        follow: () => h2.run('rm -r /filler'),
      },
      'agent-disk-full': {
        cause: () => h4.fillDisk(),
        says: /agent h4 has a full disk.*Free space on h4/,
        async follow(problem) {
          await onH1(commandIn(problem, 'agent prune'))
          await h4.run('rm -r /filler && sync -f /')
        },
      },
      'clock-skew': {
        cause: () => h2.setClock(3600),
        says: /clock of h2 is .* ahead/,
        // What a time server would do. Test hosts have none.
        follow: () => h2.setClock(0),
      },
      'port-blocked': {
        cause: () =>
          filterInput(
            h3,
            'drop',
            'iifname lo accept',
            'ct state established accept',
            'tcp dport 4323-4324 accept',
          ),
        says: /h1 and h2 cannot connect to h3 .* on port 4322/,
        follow: (problem) => openFirewall(h3, problem),
      },
    },
  },
  // Before the state's nodes exist: they choose any broker, and would miss each other too.
  {
    name: 'lost packets and lost data',
    // If h2 or h3 leads, it does not hear an agent that uses the broker of the other.
    besides: ['agent-disconnected', 'agent-unreachable'],
    rows: {
      'no-route': {
        // Connections open, but carry nothing.
        cause: () =>
          filterInput(
            h2,
            'accept',
            ...['sport', 'dport'].map(
              (end) => `ip saddr ${h3.address} tcp ${end} 4324 tcp flags psh drop`,
            ),
          ),
        says: /h2 and h3 do not hear each other.* 4324/,
        follow: () => h2.run('nft flush ruleset'),
      },
      'replica-not-voting': {
        // A master stays with its broker. A scheduler would move to that of h1, and catch up within seconds.
        async cause() {
          await signal(h3, 'STOP', 'master')
          await h3.run('rm -r /var/lib/meseta/server/master/*')
          await signal(h3, 'KILL', 'master')
        },
        says: /h3 does not vote for the registry.*catches up by itself/,
        follow: (problem) => onH1(commandIn(problem, 'node log')),
      },
    },
  },
  {
    name: 'an agent loses power',
    rows: {
      'agent-disconnected': {
        cause: () => h4.powerOff(),
        says: /agent h4 does not answer Start the host/,
        follow: () => h4.powerOn(),
      },
    },
  },
  {
    name: 'nodes that cannot work, a drained agent and a lone replica',
    rows: {
      'disk-failed': {
        async cause() {
          await h3.run(`chattr -R +i ${masterFiles}`)
          await onH1('meseta team add shop')
        },
        says: /h3 cannot write to its disk.*Make \/var\/lib\/meseta\/server\/master\S* writable on h3/,
        follow: () => h3.run(`chattr -R -i ${masterFiles}`),
      },
      'agent-deactivated': {
        cause: () => onH1('meseta agent drain h2'),
        says: /agent h2 is out of service/,
        follow: (problem) => onH1(commandIn(problem, 'agent activate')),
      },
      'node-silent': {
        cause: () => signal(h3, 'STOP', 'authority'),
        says: /the authority \S+ does not answer On h3/,
        async follow(problem) {
          await h3.run(commandIn(problem, 'journalctl'))
          await h3.run(commandIn(problem, 'restart'))
        },
      },
      'few-replicas': {
        cause: () => startState('k1'),
        says: /more failures than the state/,
        async follow(problem) {
          for (const name of ['k2', 'k3']) {
            await startState(name, '--join')
            await onH1(commandIn(problem, 'log add').replace('NODE', name))
          }
        },
      },
    },
  },
  {
    name: 'a server, an agent and a node are lost for good',
    rows: {
      'server-down': {
        cause: () => h3.wipe(),
        says: /server h3 does not answer.*lost for good/,
        async follow(problem) {
          await memberIsTold()
          await h1.run(commandIn(problem, 'server rm'))
        },
      },
      'agent-unreachable': {
        cause: () => h4.wipe(),
        says: /agent h4 is unreachable/,
        follow: (problem) => onH1(commandIn(problem, 'agent gone')),
      },
      'node-silent': {
        cause: () => signal(h1, 'KILL', 'k3'),
        says: /the state k3 does not answer.*lost for good/,
        async follow(problem) {
          await startState('k4', '--join')
          await onH1(commandIn(problem, 'log replace').replace('NEW', 'k4'))
        },
      },
    },
  },
  {
    name: 'one of two servers is lost for good',
    async shownBy() {
      const [alerts, found] = await Promise.all([operator.overview(token), operator.doctor()])
      const ofLeader = alerts.filter(({ text }) => text === 'no master leads')
      const code = 'no-leader'
      return [
        ...ofLeader.map(({ text, next }) => ({ code, cause: text, next }) as Problem),
        ...found,
      ]
    },
    rows: {
      'server-down': { cause: () => h2.wipe(), says: /server h2 does not answer(?!.*server rm)/ },
      // The web UI knows no more than this, so it sends the operator to the command that does.
      'no-leader': { says: /no master leads.*"meseta doctor"/ },
      'no-quorum': {
        says: /no quorum for .*lost for good/,
        async follow(problem) {
          // It waits for answers that cannot come.
          await h1.run(`${commandIn(problem, 'backup save')} --request-timeout-ms 15000`)
          await h1.run(commandIn(problem, 'from-backup'))
          operator = new Advised(h1, `${asAdmin} exec meseta`)
        },
      },
    },
  },
]

/** She learns that a server is down, but not which, and gets no advice that she may not follow. */
async function memberIsTold(): Promise<void> {
  const [login] = /meseta1\.\S+/.exec(await onH1('meseta team member add shop ann')) ?? []
  await h1.run('meseta join - --dir /root/ann', login)
  const hers = await tokenOf('ann')
  const shows = (what: string, read: () => Promise<string>) =>
    until(async () => /a server does not answer.*Tell an operator/s.test(await read()), {
      what,
      ...patiently,
    })
  await shows('her overview', async () => JSON.stringify(await operator.overview(hers)))
  await shows('her status', async () => {
    const status = await h1.run('meseta status --config ann/config.toml')
    assert.not.match(status, /server h3|server rm/)
    return status
  })
}

test('each kind of problem has a row, unless the nodes of a service report it', () => {
  const codes = [...stages.flatMap(({ rows }) => Object.keys(rows)), ...nodeProblemCodes]
  // backup-data-long.test.ts follows the advice for these.
  codes.push('data-unrestored', 'data-replaced')
  // lost-data-long.test.ts follows the advice for these.
  codes.push('volume-unused', 'no-backups')
  // late-agents-long.test.ts follows the advice for this one.
  codes.push('document-outdated')
  // network-policy-long.test.ts follows the advice for this one.
  codes.push('network-policy-failed')
  // state-advice-long.test.ts follows the advice for this one.
  codes.push('quorum-on-one-host')
  assert.equal([...new Set(codes)].sort(), Object.keys(severities).sort())
})

const onHosts = test.skipIf(hostsProblem())
const slow = { timeoutMs: 900_000 }
/** `until` counts a second at most for each status, which takes five. It must give up first, since it says why. */
const someStatuses = { ...patiently, timeoutMs: 80_000 }
let isBroken = true

test.after(() => hosts.close())

onHosts('a cluster starts in a directory of its own', slow, async () => {
  ;[h1, h2, h3, h4] = (await hosts.add(4)) as [Host, Host, Host, Host]
  for (const host of hosts.all) {
    await host.makeCommandsPatient()
    // Otherwise the daemon would replace a stopped process before the operator does.
    await host.run(
      "sed -i --follow-symlinks '1a export MESETA_DAEMON_HANG_TIMEOUT_MS=0' /usr/bin/meseta",
    )
  }
  await h1.run(`meseta init --no-agent --dir /srv/meseta --preemption guarantees \
    --preemption-grace-ms 0 --preemption-kill-grace-ms 10000`)
  operator = new Advised(h1, `${asAdmin} exec meseta`)
  token = await tokenOf('olga')
  isBroken = false
})

for (const { name, rows, besides = [], shownBy = () => operator.status() } of stages) {
  onHosts(`the advice works: ${name}`, slow, async () => {
    assert.not(isBroken, 'an earlier stage has failed')
    isBroken = true
    const isShown = async () => {
      const shown = (await shownBy()).filter(
        ({ code }) => code in rows || (severities[code] !== 'notice' && !besides.includes(code)),
      )
      const text = JSON.stringify(shown)
      assert.equal(shown.map(({ code }) => code).sort(), Object.keys(rows).sort(), text)
      for (const { code, cause, next } of shown)
        assert.match(`${cause} ${next}`, rows[code]!.says, text)
      return shown
    }
    const isGone = async () => {
      const left = (await operator.status()).filter(
        ({ code }) => code in rows || besides.includes(code),
      )
      assert.equal(left, [], JSON.stringify(left))
      return true
    }
    for (const { cause } of Object.values(rows)) await cause?.()
    const shown = await until(isShown, { what: 'exactly these problems', ...someStatuses })
    for (const [code, { follow }] of Object.entries(rows))
      await follow?.(shown.find((each) => each.code === code)!)
    await until(isGone, { what: 'them to go', ...someStatuses })
    isBroken = false
  })
}

test.run()
