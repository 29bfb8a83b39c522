import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type Hardware, isSameMachine, readHardware } from '../../src/host/machine/hardware.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('hardware')

interface Card {
  readonly address: string
  /** Absent for a virtual one. */
  readonly bus?: 'pci0' | 'usb1'
  readonly files?: Readonly<Record<string, string>>
}

interface Description {
  readonly uuid?: string
  readonly cards?: Readonly<Record<string, Card>>
  readonly files?: Readonly<Record<string, string>>
  readonly isDocker?: boolean
}

/** What a new boot of such a machine finds. */
function boot({ uuid, cards = {}, files = {}, isDocker }: Description): Hardware {
  const root = temporaryDirectory('machine')
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), `${text}\n`)
  }
  write('proc/sys/kernel/random/boot_id', root)
  write('etc/machine-id', 'the same on all')
  // A link leads to another mount, as a bind mount does.
  if (isDocker) symlinkSync('/proc/sys/kernel/hostname', join(root, 'etc/hostname'))
  else write('etc/hostname', 'the-same-on-all')
  if (uuid !== undefined) write('sys/class/dmi/id/product_uuid', uuid)
  for (const [path, text] of Object.entries(files)) write(path, text)
  for (const [name, { address, bus, files }] of Object.entries(cards)) {
    const all = { address, addr_assign_type: bus ? '0' : '3', ...files }
    for (const [file, text] of Object.entries(all)) write(`sys/class/net/${name}/${file}`, text)
    if (bus === undefined) continue
    write(`sys/devices/${bus}/${name}/uevent`, '')
    symlinkSync(join(root, 'sys/devices', bus, name), join(root, 'sys/class/net', name, 'device'))
  }
  return readHardware(root)
}

const virtual = (number: number, files = {}): Card => ({
  address: `52:54:00:00:00:0${number}`,
  files,
})
const card = (number: number, files = {}): Card => ({ ...virtual(number, files), bus: 'pci0' })
const random = { addr_assign_type: '1' }
const wifi = { 'phy80211/name': 'phy0' }
const bonded = (number: number) =>
  card(9, { addr_assign_type: '3', 'bonding_slave/perm_hwaddr': virtual(number).address })
const one = '00112233-4455-6677-8899-aabbccddeeff'
const two = '12345678-1234-5678-9abc-123456789abc'
const placeholder = '03000200-0400-0500-0006-000700080009'
const wsl = { 'proc/sys/kernel/osrelease': '5.15.0-microsoft-standard-WSL2' }
const serial = (text: string) => ({ 'sys/firmware/devicetree/base/serial-number': `${text}\0` })
const usb: Card = { ...card(7), bus: 'usb1' }

const copies: Record<string, readonly [Description, Description]> = {
  'a cloned VM': [
    { uuid: one, cards: { eth0: card(1) } },
    { uuid: two, cards: { eth0: card(2) } },
  ],
  'a cloned VM, to a user who cannot read its UUID': [
    { uuid: one, cards: { eth0: card(1) } },
    { cards: { eth0: card(2) } },
  ],
  'a cloned VM with a container in it': [
    { uuid: one, cards: { eth0: virtual(1) }, isDocker: true },
    { uuid: two, cards: { eth0: virtual(1) }, isDocker: true },
  ],
  'a cloned system container on the same machine': [
    { uuid: one, cards: { eth0: virtual(1), br0: virtual(5) } },
    { uuid: one, cards: { eth0: virtual(2), br0: virtual(5) } },
  ],
  'a board with the same placeholder and management controller': [
    { uuid: placeholder, cards: { eth0: card(1), usb0: usb } },
    { uuid: placeholder, cards: { eth0: card(2), usb0: usb } },
  ],
  'a machine whose bond has the same address': [
    { cards: { eth0: bonded(1) } },
    { cards: { eth0: bonded(2) } },
  ],
  'a board with another serial number': [{ files: serial('10a') }, { files: serial('10b') }],
}

const reboots: Record<string, readonly [Description, Description]> = {
  'an added card': [{ cards: { eth0: card(1) } }, { cards: { eth0: card(2), eth1: card(1) } }],
  'one of two cards replaced': [
    { cards: { eth0: card(1), eth1: card(2) } },
    { cards: { eth0: card(3), eth1: card(2) } },
  ],
  'the only card replaced': [
    { uuid: one, cards: { eth0: card(1) } },
    { uuid: one, cards: { eth0: card(2) } },
  ],
  'a hypervisor that changes the UUID': [
    { uuid: one, cards: { eth0: card(1) } },
    { uuid: two, cards: { eth0: card(1) } },
  ],
  'a kernel that prints the UUID in another way': [
    { uuid: one },
    { uuid: '33221100-5544-7766-8899-AABBCCDDEEFF' },
  ],
  'a user who cannot read the UUID': [
    { uuid: one, cards: { eth0: card(1) } },
    { cards: { eth0: card(1) } },
  ],
  'random addresses': [
    { cards: { wlan0: card(1, wifi), eth0: card(2, random) } },
    { cards: { wlan0: card(3, wifi), eth0: card(4, random) } },
  ],
  'other bridges and veths': [
    { cards: { eth0: virtual(1, random), br0: virtual(2), veth1: virtual(3) } },
    { cards: { eth0: virtual(4, random), br0: virtual(5), veth2: virtual(6) } },
  ],
  'a new container on the same volume': [
    { cards: { eth0: virtual(1) }, isDocker: true },
    { cards: { eth0: virtual(2) }, isDocker: true },
  ],
  'a new start of WSL': [
    { cards: { eth0: card(1) }, files: wsl },
    { cards: { eth0: card(2) }, files: wsl },
  ],
}

for (const [name, [before, after]] of Object.entries(copies))
  test(`another machine: ${name}`, () => assert.not(isSameMachine(boot(before), boot(after))))

for (const [name, [before, after]] of Object.entries(reboots))
  test(`the same machine: ${name}`, () => assert.ok(isSameMachine(boot(before), boot(after))))

test('within one boot, a machine stays the same whatever changes', () => {
  const before = boot({ cards: { eth0: virtual(1) } })
  assert.ok(isSameMachine(before, { ...boot({ cards: { eth0: virtual(2) } }), boot: before.boot }))
})

test.run()
