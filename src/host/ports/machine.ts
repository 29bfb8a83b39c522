/** The port to the machine that a host runs on: its identity, addresses, users and local sockets. */
import { spawnSync } from 'node:child_process'
import { lookup } from 'node:dns/promises'
import { rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import type { FileOwner } from '../../adapters/storage/sync-files.ts'
import {
  canListenOn,
  detectAddress,
  hasAddress,
  lastingAddresses,
  lastingInPlaceOf,
} from '../../adapters/system/own-addresses.ts'
import { type TcpConnection, tcpConnections } from '../../adapters/system/tcp-connections.ts'
import type { MachineIdentity } from '../machine/record.ts'
import { systemRecordPorts } from '../machine/record.ts'
import { makeWritable } from '../node/host.ts'
import { endOrphans } from '../processes/adoption.ts'
import { portTaken } from '../up/occupied.ts'

export interface Machine extends MachineIdentity {
  /** The addresses that last, without loopback. */
  addresses(): string[]
  hasAddress(address: string): boolean
  /** Replaces a temporary IPv6 address with one that lasts. */
  lastingInPlaceOf(address: string): string
  /** The address that other hosts most likely reach, if one stands out. */
  detectAddress(): string | undefined
  /** Whether it can listen on an address or name; undefined if the name does not resolve. */
  holds(address: string): Promise<boolean | undefined>
  /** Undefined unless this process is root and the user exists. */
  serviceUser(name: string): FileOwner | undefined
  isInstalled(program: string): boolean
  /** A sentence about the holder of a port; undefined if it is free. */
  portTaken(port: number): Promise<string | undefined>
  /** Creates a directory. @throws if this user cannot write there */
  makeWritable(directory: string): void
  /** Sends a word to a Unix socket. Resolves with its JSON, or with undefined if none comes. */
  askSocket(path: string, word: string, timeoutMs: number): Promise<unknown>
  /** Ends the processes that listen in a directory, and removes it. */
  endOrphans(directory: string, stopMs: number): Promise<void>
  /** Absent in a simulation, which has no packets. */
  readonly tcp?: {
    /** The established connections that have one of these ports at either end. */
    connections(ports: readonly number[]): Promise<TcpConnection[]>
    /** Empty if the name does not resolve. */
    resolve(address: string): Promise<string[]>
  }
}

export const systemMachine: Machine = {
  ...systemRecordPorts.machine,
  addresses: () => lastingAddresses().map(({ address }) => address),
  hasAddress,
  lastingInPlaceOf,
  detectAddress,
  async holds(address) {
    const found = await resolve(address)
    if (found.length === 0) return undefined
    return (await Promise.all(found.map((each) => canListenOn(each)))).includes(true)
  },
  serviceUser(name) {
    if (process.getuid?.() !== 0) return undefined
    const { status, stdout } = spawnSync('getent', ['passwd', name], { encoding: 'utf8' })
    if (status !== 0) return undefined
    const [, , uid, gid] = stdout.split(':')
    return { uid: Number(uid), gid: Number(gid) }
  },
  isInstalled: (program) => spawnSync(program, ['--help']).error === undefined,
  portTaken,
  makeWritable,
  askSocket(path, word, timeoutMs) {
    const socket = connect(path)
    socket.setTimeout(timeoutMs, () => socket.destroy())
    socket.write(word)
    return text(socket)
      .then(JSON.parse)
      .catch(() => undefined)
  },
  async endOrphans(directory, stopMs) {
    await endOrphans(directory, stopMs)
    // A directory that stays does no harm.
    await rm(directory, { recursive: true }).catch(() => {})
  },
  tcp: { connections: tcpConnections, resolve },
}

async function resolve(address: string): Promise<string[]> {
  const found = await lookup(address, { all: true }).catch(() => [])
  return found.map((each) => each.address)
}
