/** Single attempts at what users depend on. Each rejects with the cause, and none takes longer than `attemptMs`. */
import { spawn } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { connect, isIPv4, type Socket } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import packets, { type Packet } from 'dns-packet'
import { namesZone } from '../../../protocol/network/domains.ts'
import { canListenOn } from '../../adapters/system/own-addresses.ts'
import { afterInput } from '../../adapters/system/timers.ts'
import { defaultPorts } from '../../resources/defaults.ts'
import { portRanges } from '../../resources/index.ts'

const attemptMs = 5000

async function inTime(work: Promise<unknown>, late: string, ms = attemptMs): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  const expired = new Promise((_, reject) => {
    timer = afterInput(ms, () => reject(new Error(`${late} within ${ms / 1000} s`)))
  })
  await Promise.race([work, expired]).finally(() => clearTimeout(timer))
}

/** By directory. A disk that hangs gets no second one. */
const writes = new Map<string, Promise<void>>()

export function writeToDisk(directory: string): Promise<void> {
  const write =
    writes.get(directory) ?? writeApart(directory).finally(() => writes.delete(directory))
  writes.set(directory, write)
  return inTime(write, 'a write does not end')
}

/** In a process of its own, because one that waits for a disk cannot even exit. */
async function writeApart(directory: string): Promise<void> {
  const file = join(directory, '.disk-check')
  // The directory may belong to another user, who must not choose the file.
  const flags = ['bs=512', 'count=1', 'conv=notrunc,fsync', 'oflag=nofollow', 'status=none']
  const child = spawn(
    'sh',
    ['-c', 'umask 077; exec dd "$@"', 'sh', 'if=/dev/zero', `of=${file}`, ...flags],
    {
      env: { LC_ALL: 'C', PATH: '/usr/bin:/bin' },
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  )
  child.unref()
  ;(child.stderr as Socket).unref()
  child.on('error', () => {})
  const complaint = await text(child.stderr)
  // A dd that is missing, or lacks these flags, says nothing about the disk.
  if (complaint.includes('.disk-check')) throw new Error(complaint.trim().split(': ').at(-1))
}

/** Asks as a task does, so the query also passes the resolver's rules in the kernel. */
export function askResolver(address: string): Promise<void> {
  const resolver = new Resolver({ timeout: attemptMs / 2, tries: 2 })
  resolver.setServers([address])
  const asked = resolver.resolveSoa(namesZone).catch(({ code }) => {
    throw new Error(`the resolver at ${address} does not answer (${code})`)
  })
  return inTime(asked, `the resolver at ${address} does not answer`).finally(() =>
    resolver.cancel(),
  )
}

/** The exit code of timeout(1). */
const timedOut = 124

/**
 * Whether a script gets no answer in the network of a container. Any other failure says nothing about
 * that network: the container may have ended, or this user is not root.
 */
async function isSilent(namespace: string, ms: number, script: string, input?: Buffer) {
  const command = ['timeout', String(ms / 1000), 'bash', '-c', script]
  const child = spawn('nsenter', [`--net=${namespace}`, ...command], {
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  child.stdin.on('error', () => {}).end(input)
  const [code] = await once(child, 'exit').catch(() => [])
  return code === timedOut
}

/** Asks from the network of a container, so the query also passes the bridge and the host's firewall. */
export async function askResolverFrom(namespace: string, address: string): Promise<void> {
  if (!isIPv4(address)) return
  // The shell reads one character, so the id must be printable.
  const query: Packet = { type: 'query', id: 0x4141, questions: [{ type: 'SOA', name: namesZone }] }
  const script = `exec 3<>/dev/udp/${address}/53 && cat >&3 && read -r -n 1 <&3 || exit ${timedOut}`
  if (await isSilent(namespace, attemptMs - 1000, script, packets.encode(query)))
    throw new Error(`the containers behind the bridge get no answer from ${address}`)
}

/** Fails only if this host gets an answer from the other, and a container does not. */
export async function knockFrom(namespace: string, address: string): Promise<void> {
  const isReachable = () =>
    knock(address, sparePort, 1000).then(
      () => true,
      () => false,
    )
  if (!isIPv4(address) || !(await isReachable())) return
  const script = `exec 3<>/dev/tcp/${address}/${sparePort}`
  if ((await isSilent(namespace, attemptMs - 2000, script)) && (await isReachable()))
    throw new Error(`they cannot connect to ${address}, although their host can`)
}

export async function requireBridge(gateway: string): Promise<void> {
  if (!(await canListenOn(gateway))) throw new Error(`their bridge at ${gateway} is gone`)
}

export async function requireForwarding(): Promise<void> {
  const forwarding = await readFile('/proc/sys/net/ipv4/ip_forward', 'utf8')
  if (forwarding.trim() === '0') throw new Error('net.ipv4.ip_forward is off')
}

/** The proxy itself refuses a line that is not HTTP, so no instance sees it, and none starts on demand. */
export function askProxy(host: string, port: number): Promise<void> {
  const socket = connect(port, host)
  socket.write('HEALTH\r\n\r\n')
  const hangsUp = once(socket, 'end').then(() => Promise.reject(new Error('it hangs up')))
  const answered = Promise.race([once(socket, 'data'), hangsUp])
  return inTime(answered, 'no answer').finally(() => socket.destroy())
}

/** Agents give out their last port last. */
const sparePort = portRanges([defaultPorts])[0]!.end

/**
 * A refusal proves as much as a connection. So it knocks at a spare port first, and disturbs the
 * instance only if a firewall hides that one.
 */
export function reachInstance(address: string, port: number, isHttp: boolean): Promise<void> {
  // A web server does not mind a connection without a request, unlike some databases.
  if (isHttp) return knock(address, port, attemptMs)
  return knock(address, sparePort, 2000).catch(() => knock(address, port, attemptMs - 2000))
}

export function knock(address: string, port: number, ms: number): Promise<void> {
  const socket = connect(port, address)
  const answered = once(socket, 'connect').catch(({ code }) => {
    if (code !== 'ECONNREFUSED') throw new Error(`the connection fails (${code})`)
  })
  return inTime(answered, 'nothing answers', ms).finally(() => socket.destroy())
}
