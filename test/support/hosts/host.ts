/** One test host, and what can happen to it. */
import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import type { Ended } from '../meseta.ts'
import { childrenOf } from '../process.ts'
import { until } from '../wait.ts'
import type { Profile } from './profile.ts'

const execute = promisify(execFile)
const project = resolve(import.meta.dirname, '..', '..', '..')
const subnet = '10.99.0'
const environment = [
  'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  'HOME=/root',
]

/** A line for the shell, or a program and its arguments. */
export type Command = string | readonly string[]

/** What the hosts of one network share. See `switch.sh`. */
export interface Switch {
  readonly pid: number
  readonly cgroup: string
}

/** A command that runs on a host. It ends with the host at the latest. */
export class Started {
  readonly child: ChildProcessWithoutNullStreams
  readonly ended: Promise<Ended>
  stdout = ''
  stderr = ''

  constructor(child: ChildProcessWithoutNullStreams) {
    this.child = child
    // A command need not read its input.
    child.stdin.on('error', () => {})
    for (const stream of ['stdout', 'stderr'] as const) {
      child[stream].setEncoding('utf8').on('data', (text: string) => {
        this[stream] += text
      })
    }
    this.ended = once(child, 'close').then(([code]) => ({
      code,
      stdout: this.stdout,
      stderr: this.stderr,
    }))
  }

  /** Resolves with the match once its standard output or error has one. */
  says(pattern: RegExp): Promise<RegExpExecArray> {
    const match = () => {
      const found = pattern.exec(this.stdout) ?? pattern.exec(this.stderr)
      if (found) return found
      throw new Error(`it said:\n${this.stdout}${this.stderr}`)
    }
    return until(match, { what: `the command to say ${pattern}`, timeoutMs: 120_000 })
  }

  kill(signal: NodeJS.Signals = 'SIGTERM'): void {
    // The child is nsenter, which passes no signals on.
    for (const pid of childrenOf(this.child.pid!)) process.kill(pid, signal)
  }
}

export class Host {
  /** `h1`, `h2`, ... All hosts resolve these names. */
  readonly name: string
  /** From its next boot on, if it is changed. The names of the hosts keep their first addresses. */
  address: string
  readonly #number: number
  readonly #switch: Switch
  readonly #profile: Profile
  /** Its disk image, journal and clock, as this process sees them. */
  readonly #state: string
  #boots = 0
  /** Process id of its systemd, while it is on. */
  #init: number | undefined
  /** The script that keeps its disk frozen. */
  #freezer: Started | undefined

  constructor(number: number, network: Switch, profile: Profile, twoCards = false) {
    this.name = `h${number}`
    this.address = `${subnet}.${number}`
    this.#number = number
    this.#switch = network
    this.#profile = profile
    this.#state = `/proc/${network.pid}/root/run/${this.name}`
    mkdirSync(this.#state)
    writeFileSync(join(this.#state, 'clock'), new BigInt64Array(1))
    if (twoCards) writeFileSync(join(this.#state, 'two-cards'), '')
  }

  get isOn(): boolean {
    return this.#init !== undefined
  }

  /** Starts a command as root in `/root`, with its input open. */
  start(command: Command): Started {
    const words = typeof command === 'string' ? ['bash', '-c', command] : command
    return this.#spawn(join(this.#cgroup, 'commands'), [
      ...['nsenter', '--target', String(this.#pid), '--all'],
      ...['setpriv', '--bounding-set', '-sys_time,-sys_module'],
      ...['env', '-i', '-C', '/root', ...environment, `LANG=${this.#profile.locale}`, ...words],
    ])
  }

  /** Runs a command to its end, whatever its exit code. */
  try(command: Command, input: string | Uint8Array = ''): Promise<Ended> {
    const started = this.start(command)
    started.child.stdin.end(input)
    return started.ended
  }

  /** Runs a command and resolves with its output. Rejects if it fails. */
  async run(command: Command, input?: string | Uint8Array): Promise<string> {
    const { code, stdout, stderr } = await this.try(command, input)
    if (code === 0) return stdout
    const line = typeof command === 'string' ? command : command.join(' ')
    throw new Error(`${this.name}: "${line}" ended with ${code}:\n${stdout}${stderr}`)
  }

  /** Writes a file and its directories, durably. */
  async write(path: string, content: string | Uint8Array, mode = 0o644): Promise<void> {
    const script = 'install -D -m "$1" /dev/null "$0" && cat >"$0" && sync -f "$0"'
    await this.run(['sh', '-c', script, path, mode.toString(8)], content)
  }

  /** Copies a file or directory of this machine into a directory of the host, durably. */
  async copy(path: string, directory: string): Promise<void> {
    const pack = ['c', '-C', dirname(path), basename(path)]
    const { stdout } = await execute('tar', pack, { encoding: 'buffer', maxBuffer: 2 ** 30 })
    await this.run(
      ['sh', '-c', 'mkdir -p "$0" && tar x -C "$0" && sync -f "$0"', directory],
      stdout,
    )
  }

  /** The journal of all its boots, also while it is off. Takes options of `journalctl`. */
  async journal(...options: string[]): Promise<string> {
    const read = ['journalctl', '--directory', `/run/${this.name}/journal`, '--merge', ...options]
    const enter = ['--target', String(this.#switch.pid), '--mount']
    return (await execute('nsenter', [...enter, ...read], { maxBuffer: 2 ** 30 })).stdout
  }

  /** Loses all packets from and to the host. Neither side is told. */
  cut(): Promise<void> {
    return this.#link('set', this.name, 'nomaster')
  }

  heal(): Promise<void> {
    return this.#link('set', this.name, 'master', 'switch')
  }

  /** Loses only the packets between this host and those. Resolves with a function that heals the cut. */
  async cutFrom(others: readonly Host[]): Promise<() => Promise<unknown>> {
    const addresses = `{ ${others.map(({ address }) => address).join(', ')} }`
    // The way out stays open, because a packet that is dropped there fails its sender's call.
    const drop = (sources: string) => `nft -f - <<END
      table inet cut {
        chain in {
          type filter hook input priority -10
          ip saddr ${sources} drop
        }
      }\nEND`
    await Promise.all([
      this.run(drop(addresses)),
      ...others.map((other) => other.run(drop(this.address))),
    ])
    return () => Promise.all([this, ...others].map((host) => host.run('nft delete table inet cut')))
  }

  /** Replaces its address while it runs, as a new DHCP lease does. Neither side of a connection is told. */
  async changeAddress(address: string): Promise<void> {
    await this.run(`set -e
      ip address delete ${this.address}/24 dev eth0
      ip address add ${address}/24 dev eth0
      ip route show default | grep -q . || ip route add default via ${subnet}.254`)
    this.address = address
  }

  /** Stops all its processes. Its kernel goes on, so its connections stay open and its clocks run. */
  async freeze(): Promise<void> {
    writeFileSync(join(this.#cgroup, 'cgroup.freeze'), '1')
    const events = () => readFileSync(join(this.#cgroup, 'cgroup.events'), 'utf8')
    await until(() => events().includes('frozen 1'), { what: `${this.name} to freeze` })
  }

  thaw(): void {
    writeFileSync(join(this.#cgroup, 'cgroup.freeze'), '0')
  }

  /** Sets its wall clock this far from the true time, also for later boots. See `clock.c`. */
  setClock(offsetSeconds: number): void {
    // In place, because programs have mapped the file.
    const offset = BigInt64Array.of(BigInt(offsetSeconds))
    writeFileSync(join(this.#state, 'clock'), offset, { flag: 'r+' })
  }

  /** Boots with a new boot id and uptime. Resolves when systemd listens; its units start meanwhile. */
  async powerOn(): Promise<void> {
    if (this.isOn) return
    this.#boots++
    writeFileSync(join(this.#state, 'address'), this.address)
    const back = String(-Math.floor(Number(process.hrtime.bigint()) / 1e9))
    const boot = this.#spawn(this.#cgroup, [
      ...['nsenter', '--target', String(this.#switch.pid), '--mount'],
      ...['unshare', '--net', '--mount', '--uts', '--ipc', '--cgroup', '--pid', '--fork'],
      ...['--time', '--monotonic', back, '--boottime', back],
      ...['sh', join(import.meta.dirname, 'boot.sh'), String(this.#number), subnet],
      ...[String(this.#switch.pid), project, process.execPath],
      ...(this.#profile.workstation ?? []),
    ])
    let init: number | undefined
    const hasFailed = () => boot.child.exitCode !== null
    const listens = () => {
      // Asked each time, because the first child may be the `mkdir` that precedes the boot.
      init = childrenOf(boot.child.pid!)[0]
      return existsSync(`/proc/${init}/root/run/systemd/journal/stdout`)
    }
    await until(() => hasFailed() || listens(), { what: `${this.name} to boot`, intervalMs: 50 })
    if (hasFailed()) throw new Error(`${this.name} did not boot: ${(await boot.ended).stderr}`)
    this.#init = init
    if (this.#profile.workstation) await this.run('systemctl start ufw docker systemd-resolved')
  }

  /** Opens TCP ports, if it has a firewall. */
  async allow(...ports: number[]): Promise<void> {
    if (this.#profile.workstation) await this.run(`ufw allow ${ports}/tcp && sync -f /`)
  }

  /** Pulls the plug: no peer is told, and writes that were not synced are lost. */
  async powerOff(): Promise<void> {
    if (!this.isOn) return
    await this.#link('delete', this.name)
    await this.thawDisk()
    // Makes the file system drop what it has not written yet.
    await this.#withDisk((disk) => execute('xfs_io', ['-x', '-c', 'shutdown', disk]))
    this.#init = undefined
    writeFileSync(join(this.#cgroup, 'cgroup.kill'), '1')
    // Until then, the next boot would get the same, stopped file system.
    const isFree = async () => (await this.#loopDevice()) === ''
    await until(isFree, { what: `${this.name} to release its disk`, intervalMs: 50 })
  }

  /** Stops its units in order and syncs the disk, as `poweroff` does. */
  async shutDown(): Promise<void> {
    await this.run('systemctl stop "meseta*" && sync -f /')
    await this.powerOff()
  }

  /** A power loss, and the boot after it. */
  async reboot(): Promise<void> {
    await this.powerOff()
    await this.powerOn()
  }

  /** A power loss that destroys the disk. The next boot finds an empty host of the same name. */
  async wipe(): Promise<void> {
    await this.powerOff()
    rmSync(join(this.#state, 'image'))
  }

  /** Gives it a copy of the whole disk of a host that is off, as when a virtual machine is cloned. */
  async copyDiskOf(original: Host): Promise<void> {
    if (original.isOn) throw new Error(`${original.name} is on`)
    await this.powerOff()
    const images = [original, this].map((host) => join(host.#state, 'image'))
    await execute('cp', ['--sparse=always', ...images])
  }

  /** Leaves no block of its disk free, not even for root. Resolves with what frees it again. */
  async fillDisk(): Promise<() => Promise<unknown>> {
    // Reserved blocks cost no memory, unlike written ones.
    await this.run(`mkdir /filler; n=0
      for size in 256M 16M 1M 64K 4K; do while fallocate -l $size /filler/$((n++)); do :; done; done`)
    return () => this.run('rm -r /filler && sync -f /')
  }

  /** Makes all writes to its disk hang. Commands that only read still work. */
  async freezeDisk(): Promise<void> {
    const script = join(import.meta.dirname, 'freeze-disk.sh')
    await this.#withDisk((disk) => {
      this.#freezer ??= new Started(spawn('sh', [script, disk], { detached: true }))
      return this.#freezer.says(/^frozen/)
    })
  }

  async thawDisk(): Promise<void> {
    this.#freezer?.child.stdin.end()
    await this.#freezer?.ended
    this.#freezer = undefined
  }

  /** Makes all writes to its disk fail until the next boot, as Linux does after an error of the disk. */
  async makeDiskReadOnly(): Promise<void> {
    await this.#withDisk(() =>
      this.run('sync -f / && mount -o remount,errors=remount-ro,abort /run/disk'),
    )
  }

  /** Installs this build with its units, like the Debian package but without copying it. */
  async install(): Promise<void> {
    await this.run(`set -e
      files=/opt/meseta/src/packages/files
      printf '#!/bin/sh\\nexec /opt/node /opt/meseta/dist/src/cli/main.js "$@"\\n' >/usr/bin/meseta
      chmod 755 /usr/bin/meseta
      cp $files/*.service /lib/systemd/system
      install -D -m 644 $files/config.toml /etc/meseta/config.toml
      systemd-sysusers $files/meseta.sysusers
      sync -f /`)
  }

  /** Lets its commands wait long for each answer, because other tests share the processors. */
  async makeCommandsPatient(): Promise<void> {
    await this.run(
      "sed -i --follow-symlinks '1a export MESETA_REQUEST_TIMEOUT_MS=60000' /usr/bin/meseta",
    )
  }

  get #pid(): number {
    if (this.#init === undefined) throw new Error(`${this.name} is off`)
    return this.#init
  }

  get #cgroup(): string {
    return join(this.#switch.cgroup, `${this.name}-${this.#boots}`)
  }

  /** Starts a process in a cgroup, through which the host or the switch can kill it. */
  #spawn(cgroup: string, words: readonly string[]): Started {
    const script = 'mkdir -p "$0" && echo $$ >"$0/cgroup.procs" && exec "$@"'
    return new Started(spawn('sh', ['-c', script, cgroup, ...words], { detached: true }))
  }

  async #link(...args: string[]): Promise<void> {
    await execute('nsenter', ['--target', String(this.#switch.pid), '--net', 'ip', 'link', ...args])
  }

  /** The device that holds its disk image; empty if none does. */
  async #loopDevice(): Promise<string> {
    const list = ['--noheadings', '--output', 'NAME', '--associated', join(this.#state, 'image')]
    return (await execute('losetup', list)).stdout.trim()
  }

  /** @param use gets a path of its disk's file system */
  async #withDisk(use: (path: string) => Promise<unknown>): Promise<void> {
    const disk = openSync(`/proc/${this.#pid}/root/run/disk`, 'r')
    try {
      // This must never hit a file system of the machine.
      const device = await this.#loopDevice()
      if (fstatSync(disk).dev !== statSync(device).rdev) throw new Error(`not on ${device}`)
      await use(`/proc/${process.pid}/fd/${disk}`)
    } finally {
      closeSync(disk)
    }
  }
}
