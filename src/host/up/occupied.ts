/** Finds out whether the work directory or the port of `meseta up` is in use, and by whom. */
import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { CommandError } from '../../base/command-error.ts'
import type { UpFile } from './up-file.ts'

/**
 * Two clusters would consider each other's stores damaged or locked. Nodes outlast a killed `up` for a moment.
 * @throws CommandError CONFLICT
 */
export function refuseOccupied(directory: string): void {
  if (liveFile(directory) !== undefined) throw occupied(directory)
}

export function occupied(directory: string): CommandError {
  const pid = liveFile(directory)?.pid
  return new CommandError(
    'CONFLICT',
    `the work directory ${directory} is in use by another "meseta up"${pid ? ` (process ${pid})` : ''}`,
    'Stop that one first. For a cluster beside it, add --temporary, or give another --cluster or --work-dir.',
  )
}

function liveFile(directory: string): UpFile | undefined {
  const file = readUpFile(directory)
  return Object.values(file?.pids ?? {}).some((pid) => worksFor(pid, directory)) ? file : undefined
}

/** Browsers block these ports, which belong to SIP. */
const refusedByBrowsers = new Set([5060, 5061])
const portsTried = 10

/** A free loopback port for web pages: the first from `wanted` on, or any. 0: any. */
export async function freePort(wanted: number): Promise<number> {
  for (let port = wanted; port < wanted + portsTried && wanted > 0 && port <= 65_535; port++) {
    if (!refusedByBrowsers.has(port) && (await isFree(port))) return port
  }
  return reservePort()
}

/**
 * Another process listens on the port some seconds later. So this leaves a connection in TIME_WAIT
 * there: for a minute, Linux then gives the port only to a listener that names it.
 */
async function reservePort(): Promise<number> {
  await using server = createServer((socket) => socket.end()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(connect(port, '127.0.0.1').resume(), 'close')
  return port
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}

/** A sentence that names the listener on a port of this machine; undefined if the port is free. */
export async function portTaken(port: number): Promise<string | undefined> {
  if (await isFree(port)) return undefined
  const holder = listenerOn(port)
  return `port ${port} is in use${holder === undefined ? '' : ` by ${holder}`}`
}

function readUpFile(directory: string): UpFile | undefined {
  try {
    return JSON.parse(readFileSync(join(directory, 'up.json'), 'utf8')) as UpFile
  } catch {
    return undefined
  }
}

/** Whether the process is a node of that directory. Its id may have been reused since. */
function worksFor(pid: number, directory: string): boolean {
  try {
    process.kill(pid, 0)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false
  }
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(join(directory, '/'))
  } catch {
    // This cannot be checked without /proc, but ids are seldom reused so soon.
    return process.platform !== 'linux'
  }
}

/** `nats-server (process 12)`. Linux only, and only if the caller may inspect that process. */
function listenerOn(port: number): string | undefined {
  const listening = /^ *\d+: [\dA-F]+:([\dA-F]{4}) [\dA-F:]+ 0A (?:\S+ +){5}(\d+)/gm
  try {
    const tables = ['tcp', 'tcp6'].map((name) => readFileSync(`/proc/net/${name}`, 'utf8')).join('')
    const sockets = new Set(
      [...tables.matchAll(listening)]
        .filter(([, hex = '']) => Number.parseInt(hex, 16) === port)
        .map(([, , inode]) => `socket:[${inode}]`),
    )
    const pid = readdirSync('/proc').find((name) => /^\d+$/.test(name) && hasFile(name, sockets))
    if (pid === undefined) return undefined
    return `${readFileSync(`/proc/${pid}/comm`, 'utf8').trim()} (process ${pid})`
  } catch {
    return undefined
  }
}

function hasFile(pid: string, targets: ReadonlySet<string>): boolean {
  try {
    return readdirSync(`/proc/${pid}/fd`).some((fd) =>
      targets.has(readlinkSync(`/proc/${pid}/fd/${fd}`)),
    )
  } catch {
    // It has ended, or belongs to another user.
    return false
  }
}
