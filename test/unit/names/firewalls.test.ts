import { iptablesChanges, openNftables } from '../../../actors/containers/firewall/openings.ts'
import { refusesByDefault } from '../../../src/firewall/ruleset.ts'
import { blockedBy, entriesIn } from '../../../src/host/firewall/rules.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the firewalls of a host')
const ports = { protocol: 'tcp', first: 31_000, last: 32_000 } as const

/** What is left to do in each firewall. */
const advice = (iptables: string, nftables = '', device = 'eth0') =>
  entriesIn(iptables, nftables)
    .filter(({ chain }) => chain.hook === 'input')
    .flatMap((entry) => blockedBy(entry, [ports], { device, peers: ['10.0.0.2'] }))
    .map(({ command }) => command)
    .join()

const chain = (name: string, ...rules: string[]) =>
  `\tchain ${name} {\n${rules.map((rule) => `\t\t${rule}\n`).join('')}\t}\n`
const hooked = (hook: string, policy = 'accept') =>
  `type filter hook ${hook} priority filter; policy ${policy};`
const table = (name: string, ...chains: string[]) => `table ${name} {\n${chains.join('\n')}}\n`

const others = [
  chain('log_drop', 'limit rate 5/minute log prefix "accept? "', 'counter packets 1 bytes 2 drop'),
  chain('cluster', 'tcp dport 31000-32000 accept'),
  '\tset some {\n\t\ttype inet_service\n\t\telements = { 22, 80,\n\t\t\t     31000-31999 }\n\t}\n',
]
const input = (...rules: string[]) =>
  table('inet t', chain('i', hooked('input'), ...rules), ...others)
const insertion = (range: string) => `nft insert rule inet t i tcp dport ${range} accept`

test('ufw admits ports by their numbers, or all of them from a network', () => {
  const ufw = (rule: string) =>
    advice(`:INPUT DROP [0:0]
-A INPUT -j ufw-before-input
-A ufw-before-input -i lo -j ACCEPT
-A ufw-before-input -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A ufw-before-input -m conntrack --ctstate INVALID -j DROP
-A ufw-before-input -j ufw-not-local
-A ufw-before-input -j ufw-user-input
-A ufw-not-local -m addrtype --dst-type LOCAL -j RETURN
-A ufw-not-local -j DROP
-A ufw-track-output -p tcp -j ACCEPT
-A ufw-user-limit-accept -j ACCEPT
-A ufw-user-input ${rule} -j ACCEPT`)
  assert.is(ufw('-p udp -m multiport --dports 31000:32000'), 'ufw allow 31000:32000/tcp')
  assert.is(ufw('-p tcp -m multiport --dports 22,31000:31500,31501:32000'), '')
  assert.is(ufw('-s 10.0.0.0/24'), '')
  assert.is(
    ufw('-p tcp -m tcp --dport 31500 -j DROP\n-A ufw-user-input -s 10.0.0.0/24'),
    'ufw delete allow 31500/tcp && ufw prepend allow 31500/tcp && ufw allow 31500/tcp',
  )
  assert.is(advice(':INPUT ACCEPT [0:0]\n:FORWARD DROP [0:0]'), '')
})

test('the command for nftables names the chain that drops', () => {
  const nftables = (rule: string) =>
    advice('', table('inet mine', chain('in', hooked('input', 'drop'), 'iif "lo" accept', rule)))
  assert.match(
    nftables('tcp dport { 22, 80 } accept'),
    'nft insert rule inet mine in tcp dport 31000-32000',
  )
  assert.is(nftables('tcp dport 30000-40000 accept'), '')
  assert.is(nftables('ip saddr 10.0.0.0/24 accept'), '')
})

const closingRules = [
  'drop',
  'counter packets 7 bytes 420 drop',
  'log prefix "in: " level info flags all counter packets 0 bytes 0 drop comment "the rest"',
  'reject with icmpx admin-prohibited',
  'ct state new drop',
  'jump log_drop',
  'goto log_drop',
]

test('doctor and the agent take the same rules for the end of a chain', () => {
  for (const end of closingRules) {
    const [{ chain: read, table: whole }] = entriesIn('', input('tcp dport 22 accept', end))
    assert.ok(refusesByDefault(read, whole), end)
    assert.match(advice('', input('tcp dport 22 accept', end)), insertion('31000-32000'))
    assert.is(advice('', input('jump cluster', end)), '')
    assert.match(advice('', input(end, 'jump cluster')), insertion('31000-32000'))
  }
  for (const end of ['DROP', 'REJECT --reject-with icmp-host-prohibited', 'LOGDROP']) {
    const saved = `:INPUT ACCEPT [0:0]
-A INPUT -m comment --comment "the rest -j ACCEPT" -j ${end}
-A INPUT -p tcp -m tcp --dport 31000:32000 -j ACCEPT
-A LOGDROP -j LOG --log-prefix "left: "
-A LOGDROP -j DROP`
    const [{ chain: read, table: whole }] = entriesIn(saved, '')
    assert.ok(refusesByDefault(read, whole), end)
    assert.is(advice(saved), 'iptables -I INPUT -p tcp --dport 31000:32000 -j ACCEPT')
  }
})

test("a rule that refuses the cluster's device or protocol blocks all ports", () => {
  const blocking = [
    'iifname "eth0" drop',
    'iif != "lo" drop',
    'meta l4proto tcp reject with tcp reset',
    'iifname vmap { "lo" : accept, "eth0" : jump log_drop }',
    'ct state vmap { established : accept, new : drop }',
  ]
  for (const rule of blocking) assert.match(advice('', input(rule)), insertion('31000-32000'))
  const harmless = [
    'iifname "eth1" drop',
    'ct state invalid drop',
    'ip saddr != 10.0.0.0/24 drop',
    'ip saddr @banned drop',
    'limit rate over 10/second drop',
    'tcp dport 31500 limit rate over 10/second drop',
  ]
  for (const rule of harmless) assert.is(advice('', input(rule)), '', rule)
  assert.match(advice('', input('tcp dport @some accept', 'drop')), insertion('32000'))
  assert.match(advice('', input('iifname "eth1" accept', 'drop')), insertion('31000-32000'))
})

test('a chain INPUT belongs to nftables if iptables cannot read it', () => {
  const filter = table('ip filter', chain('INPUT', hooked('input', 'drop')))
  const unread = "# Table `filter' is incompatible, use 'nft' tool.\n"
  assert.match(advice(unread, filter), /^nft insert rule ip filter INPUT/)
  assert.match(advice(':INPUT DROP [0:0]', filter), /^iptables [^,]*$/)
})

test("only the zones of the host's device and of other hosts count in firewalld", () => {
  const firewalld = (device: string, ...more: string[]) => {
    const zones = [
      ...['ip saddr 10.87.0.15 goto filter_IN_trusted', ...more],
      ...['iifname "meseta0" goto filter_IN_trusted', 'iifname "wg*" goto filter_IN_internal'],
      ...['iifname "eth1" goto filter_IN_dmz', 'goto filter_IN_public'],
    ]
    const zone = (name: string) =>
      chain(
        `filter_IN_${name}`,
        `jump filter_IN_${name}_allow`,
        'meta l4proto { icmp, ipv6-icmp } accept',
        'reject with icmpx admin-prohibited',
      )
    const chains = [
      chain('filter_INPUT', hooked('input'), 'ct status dnat accept', 'jump filter_INPUT_ZONES'),
      chain('filter_INPUT_POLICIES_pre', 'jump filter_IN_policy_allow-host-ipv6'),
      chain('filter_INPUT_ZONES', ...zones),
      ...['public', 'internal', 'dmz'].map(zone),
      chain('filter_IN_trusted', 'accept'),
      chain('filter_IN_public_allow', 'tcp dport 22 accept'),
      chain('filter_IN_internal_allow', 'tcp dport 31000-32000 ct state { new, untracked } accept'),
    ]
    return advice('', table('inet firewalld', ...chains), device)
  }
  assert.is(
    firewalld('eth0'),
    'firewall-cmd --permanent --zone=public --add-port=31000-32000/tcp && firewall-cmd --reload',
  )
  assert.match(firewalld('eth1'), '--zone=dmz')
  assert.is(firewalld('wg0'), '')
  assert.is(firewalld('eth0', 'ip saddr 10.0.0.0/24 goto filter_IN_trusted'), '')
  assert.is(firewalld('eth0', 'ip saddr 10.0.0.0/24 goto filter_IN_internal'), '')
})

test('a rule that drops a port counts, unless an earlier one admits it or it is about others', () => {
  const blocking = (iptables: string, ...rules: string[]) => advice(iptables, input(...rules))
  const drop = 'tcp dport 31500 drop'
  for (const rule of [drop, `iif "eth0" ${drop}`, `ip saddr { 10.0.0.1, 10.0.0.2 } ${drop}`])
    assert.match(blocking('', rule), insertion('31500'))
  for (const rule of [`iif "eth1" ${drop}`, `ip saddr 10.9.9.9 ${drop}`, 'udp dport 31500 drop'])
    assert.is(blocking('', rule), '')
  assert.is(blocking('', 'tcp dport 31000-32000 accept', drop), '')
  assert.is(blocking('', 'tcp dport 22 reject'), '')

  const denied = '-p tcp -m tcp --dport 31500 -j DROP'
  assert.is(blocking(`-A INPUT ${denied}`), 'iptables -I INPUT -p tcp --dport 31500 -j ACCEPT')
  assert.is(
    blocking(`-A INPUT -p tcp -m tcp --dport 31000:32000 -j ACCEPT\n-A INPUT ${denied}`),
    '',
  )
})

const openings = {
  owner: 'meseta_a',
  bridges: [{ device: 'b', masqueraded: [] }],
  range: undefined,
}

test("an agent's rules for forwarding move behind those that were loaded later", () => {
  const changes = (...rules: string[]) =>
    iptablesChanges(openings, false, `*filter\n${rules.join('\n')}\nCOMMIT\n`)
      .split('\n')
      .filter((line) => line.includes('FORWARD'))
  const own = changes()
  const ufw = '-A FORWARD -j ufw-before-forward'
  const end = '-A FORWARD -j ufw-after-logging-forward'
  const ofOtherAgent = '-A FORWARD -m comment --comment meseta_b_1 -i b -j ACCEPT'
  assert.equal(changes(ufw, ...own, ofOtherAgent, end), [])
  const moved = [
    ...own.map((rule) => rule.replace('-A', '-D')),
    ...own.map((rule) => rule.replace('-A FORWARD', '-I FORWARD 2')),
  ]
  assert.equal(changes(...own, ufw, end), moved)
  assert.equal(changes(ufw, end, ...own), moved)
  const reset = '-A FORWARD -p tcp -j REJECT --reject-with tcp-reset'
  assert.equal(changes(ufw, reset, ...own, '-A FORWARD -j REJECT'), moved)
  assert.equal(changes(ufw, reset, ...own), [])
})

test('so do those in nftables, but not behind a rule that drops the rest', async () => {
  const listed = { family: 'inet', table: 't', name: 'f', hook: 'forward', policy: 'drop' }
  const changes = async (...rules: string[]) => {
    let input = ''
    await openNftables(openings, [listed], new Set(), async (_words, given) => {
      input = given ?? ''
      const numbered = rules.map((rule, index) => `${rule} # handle ${index + 1}`)
      return table('inet t', chain('f', hooked('forward', listed.policy), ...numbered), ...others)
    })
    return input.split('\n').slice(0, -1)
  }
  const own = (await changes()).map((line) => line.replace('add rule inet t f ', ''))
  const deny = 'ip saddr 10.0.0.9 drop'
  const end = 'log prefix "left: " drop'
  assert.equal(await changes(deny, ...own, end), [])
  assert.equal(await changes(...own, deny, end), [
    ...own.map((rule) => `insert rule inet t f position 5 ${rule}`),
    ...[1, 2, 3].map((handle) => `delete rule inet t f handle ${handle}`),
  ])

  listed.policy = 'accept'
  assert.equal(await changes(deny), [])
  const closing = ['meta l4proto tcp reject with tcp reset', 'reject']
  assert.equal(
    await changes(deny, ...closing),
    own.map((rule) => `insert rule inet t f position 2 ${rule}`),
  )
  assert.equal(await changes(deny, ...own, ...closing), [])
  for (const last of closingRules) assert.is((await changes(deny, last)).length, own.length, last)
})

test.run()
