/**
 * Addresses of actors. A pid is a string, which makes it a cheap map key and easy to send:
 *
 * counter@host-1                 the current actor with that id on that node
 * counter@host-1~k3v9x0qa.17     exactly that actor: incarnation of its node, then its serial
 *
 * A message to an exact pid never reaches a successor with the same id.
 */
declare const pidBrand: unique symbol
export type Pid = string & { readonly [pidBrand]: true }

export interface ParsedPid {
  readonly id: string
  readonly node: string
  /** Empty for a pid without a serial: any actor with that id. */
  readonly incarnation: string
  /** Numbers the actors of one incarnation from 1; 0 for a pid without an exact actor. */
  readonly serial: number
}

const TOKEN = /^[A-Za-z0-9_:,()+=-]{1,400}$/
/** Cache of parsed addresses, cleared when full. Used for every message. */
const cache = new Map<string, ParsedPid>()
const CACHED_MAX = 65_536
/** Addresses of actors that have ended, oldest first. */
const ended: Pid[] = []
const ENDED_MAX = 1024

/** Whether a text can be an actor id or node name: one subject token without `@` and `~`. */
export function isToken(text: string): boolean {
  return TOKEN.test(text)
}

export function describeInvalidId(id: string): string {
  return `'${id}' is not a valid actor id: use letters, digits and _-:,()+=`
}

/** The address of the actor that currently has `id` on `node`. */
export function pid(id: string, node: string): Pid {
  return `${id}@${node}` as Pid
}

export function exactPid(id: string, node: string, incarnation: string, serial: number): Pid {
  return `${id}@${node}~${incarnation}.${serial}` as Pid
}

/** The same actor's address without its incarnation: survives a restart. */
export function nameOf(address: Pid): Pid {
  const tilde = address.indexOf('~')
  return (tilde < 0 ? address : address.slice(0, tilde)) as Pid
}

/** @throws Error with the text if it is not a pid */
export function parsePid(address: string): ParsedPid {
  const known = cache.get(address)
  if (known !== undefined) return known
  const parsed = tryParsePid(address)
  if (parsed === undefined) {
    throw new Error(`'${address}' is not a pid: expected id@node or id@node~incarnation.serial`)
  }
  if (cache.size >= CACHED_MAX) cache.clear()
  cache.set(address, parsed)
  return parsed
}

export function isPid(value: unknown): value is Pid {
  return typeof value === 'string' && (cache.has(value) || tryParsePid(value) !== undefined)
}

function tryParsePid(address: string): ParsedPid | undefined {
  const at = address.indexOf('@')
  if (at < 1) return undefined
  const id = address.slice(0, at)
  const tilde = address.indexOf('~', at)
  const node = address.slice(at + 1, tilde < 0 ? undefined : tilde)
  if (!isToken(id) || !isToken(node)) return undefined
  if (tilde < 0) return { id, node, incarnation: '', serial: 0 }
  const dot = address.indexOf('.', tilde)
  const serial = Number(address.slice(dot + 1))
  if (dot < tilde + 2 || !Number.isSafeInteger(serial) || serial < 1) return undefined
  return { id, node, incarnation: address.slice(tilde + 1, dot), serial }
}

/** Drops an ended actor from the cache. Not at once, because the notices of its end would add it again. */
export function releasePid(address: Pid): void {
  if (ended.push(address) < ENDED_MAX) return
  for (const each of ended.splice(0, ENDED_MAX / 2)) cache.delete(each)
}

/** Clears the cache of addresses, for processes that run one simulated cluster after another. */
export function forgetPids(): void {
  cache.clear()
  ended.length = 0
}
