/** The test hosts themselves: other tests prove nothing unless these faults are real. */
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('test hosts')
const onHosts = test.skipIf(hostsProblem())
const hosts = new Hosts()
let one: Host
let two: Host

test.after(() => hosts.close())

onHosts('each host has its own name, disk and processes', async () => {
  ;[one, two] = (await hosts.add(2, { empty: true })) as [Host, Host]
  await one.run('echo mine >/tmp/file && systemd-run sleep 12345')
  assert.is(await one.run('hostname; cat /tmp/file'), 'h1\nmine\n')
  assert.is(await two.run('hostname; ls /tmp'), 'h2\n')
  await until(() => one.run('pgrep -x sleep'), { what: 'the process to start' })
  assert.is((await two.try('pgrep -x sleep')).code, 1)
})

onHosts('a cut loses packets without closing connections', async () => {
  const echo = `require('net').createServer((peer) => peer.pipe(peer)).listen(7, () => console.log('up'))`
  await two.start(['/opt/node', '-e', echo]).says(/up/)
  const client = one.start('exec 3<>/dev/tcp/h2/7; cat <&3 & cat >&3')
  client.child.stdin.write('before\n')
  await client.says(/before/)
  await two.cut()
  client.child.stdin.write('during\n')
  await until(async () => /retrans:/.test(await one.run('ss -ti')), { what: 'a lost packet' })
  assert.not.match(client.stdout, 'during')
  await two.heal()
  await client.says(/during/)
})

onHosts('a step moves the wall clock of running programs on one host only', async () => {
  const print = 'console.log(Date.now(), performance.now())'
  const clock = one.start(['/opt/node', '-e', `process.stdin.on('data', () => ${print}); ${print}`])
  await clock.says(/\n/)
  const year = 365 * 86_400
  one.setClock(-year)
  clock.child.stdin.write('\n')
  const [, ...times] = await clock.says(/(.+) (.+)\n(.+) (.+)\n/)
  const [wall, monotonic, wallAfter, monotonicAfter] = times.map(Number)
  assert.is(Math.round((wall! - wallAfter!) / 1000 / year), 1)
  assert.ok(monotonicAfter! > monotonic!)
  assert.is(Math.round(Math.abs(Number(await two.run('date +%s')) - Date.now() / 1000) / year), 0)
  one.setClock(0)
})

onHosts('a power loss keeps only what was synced, and the boot starts enabled units', async () => {
  const unit = '[Service]\nExecStart=echo booted\n[Install]\nWantedBy=multi-user.target\n'
  await one.write('/etc/systemd/system/greet.service', unit)
  const bootId = 'cat /proc/sys/kernel/random/boot_id'
  const before = await one.run(bootId)
  await one.run('systemctl enable greet && echo kept >synced && sync -f . && echo lost >unsynced')
  await one.reboot()
  assert.is((await one.try('cat synced unsynced')).stdout, 'kept\n')
  assert.is.not(await one.run(bootId), before)
  await until(async () => /booted/.test(await one.journal()), {
    what: 'the unit to start',
    intervalMs: 100,
  })
})

onHosts('writes to a frozen disk hang until it thaws, and commands still run', async () => {
  await one.freezeDisk()
  const write = one.start('echo $$; echo late >file')
  const [pid] = await write.says(/\d+/)
  const waits = async () => (await one.run(`ps -o state= ${pid}`)) === 'D\n'
  await until(waits, { what: 'the write to hang' })
  await two.run('touch file')
  await one.thawDisk()
  await write.ended
  assert.is(await one.run('cat file'), 'late\n')
})

onHosts('a read-only disk refuses writes until the next boot', async () => {
  await one.makeDiskReadOnly()
  assert.match((await one.try('cat file; touch other 2>&1')).stdout, /^late\n.*Read-only/)
  await one.reboot()
  await one.run('touch other')
})

onHosts('a host reaches the others through its second card, also with a new address', async () => {
  const [three] = (await hosts.add(1, { empty: true, twoCards: true })) as [Host]
  const first = `Object.values(os.networkInterfaces()).flat().find((each) => !each.internal).address`
  assert.is(await three.run(['/opt/node', '-p', first]), '10.0.2.15\n')
  await three.changeAddress('10.99.0.33')
  assert.match(await three.run('exec 3<>/dev/tcp/h2/7; ss -tn'), '10.99.0.33:')
})

onHosts('a wiped host boots empty', async () => {
  await one.wipe()
  await one.powerOn()
  assert.is(await one.run('hostname; ls'), 'h1\n')
})

test.run()
