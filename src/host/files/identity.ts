/**
 * Whether this machine is the host that its disk describes. A copy finds out from its hardware. The
 * machine that a host has left still matches its record, so it finds out from the servers.
 */
import { isAbsolute, join } from 'node:path'
import type { ServerList } from '../../../protocol/hosts/servers.ts'
import { CommandError } from '../../base/command-error.ts'
import { namesFiles } from '../../names/directory.ts'
import type { Address } from '../../security/servers/server.ts'
import { placesOf } from '../../security/servers/server.ts'
import { isCopy, refreshRecord } from '../machine/record.ts'
import { repairFiles, requireWhole } from './damage.ts'
import { dirFlag, type Host } from './host.ts'
import { configured } from './programs.ts'
import { listOf } from './requests.ts'
import { retirementOf, unerasedOf } from './retirement.ts'

export type Standing = 'host' | 'copy' | 'former'

/** A host without a record comes from an earlier release, and has to be trusted. */
export function standingOf(host: Host): Standing {
  const record = host.file && host.record
  if (record === undefined) return 'host'
  if (isCopy(record, host.ports)) return 'copy'
  return record.stage === 'left' ? 'former' : 'host'
}

/** @throws CommandError NEEDS_OPERATOR on a copy, and on the machine that a host has left */
export function requireOriginal(host: Host): void {
  const standing = standingOf(host)
  if (standing === 'host') return
  const { name, cluster } = host.file!
  const dir = dirFlag(host)
  throw new CommandError(
    'NEEDS_OPERATOR',
    standing === 'copy'
      ? `this machine has a copy of the disk of ${name}, a host of the cluster ${cluster}, and must not act as that host`
      : `the host ${name} has moved to another machine, so this one must not act as that host`,
    `To join as a new host, run "meseta host leave --yes${dir}", which changes nothing in the cluster, and then the line from "meseta join-token create"${dir && ` with${dir}`}.\n` +
      (standing === 'copy'
        ? `  If this machine replaces ${name}, and the other one is off for good: meseta host adopt --yes${dir}`
        : '  The data on this disk is out of date. To move the host back, copy the disk of its present machine.'),
  )
}

/**
 * The first step of a daemon.
 * @throws CommandError NEEDS_OPERATOR if the host has nothing to run or lacks a file, or this machine is a copy
 */
export function claimHost(host: Host): void {
  repairFiles(host)
  // A server is of use without its agent.
  if (host.server === undefined || !host.hasKeys) requireWhole(host)
  // A removed server gets further if it still has keys to delete.
  if (host.login === undefined && unerasedOf(host).length === 0) requireWork(host)
  // The former machine of a host gets further, because it may still have tasks to end.
  if (standingOf(host) === 'copy') requireOriginal(host)
  refreshRecord(host.directory, host.ports)
}

/** @throws CommandError NEEDS_OPERATOR */
export function requireWork(host: Host): void {
  if (retirementOf(host) !== undefined || host.login !== undefined) return
  throw new CommandError(
    'NEEDS_OPERATOR',
    `this host is neither a server nor an agent of a cluster, according to ${host.directory}`,
    'Set it up with "meseta init" or "meseta join".',
  )
}

/** The work directory of the host's agent. */
export function agentDirectory(host: Host): string {
  const given = configured(host, 'agent', 'work_dir')
  return typeof given === 'string' && isAbsolute(given) ? given : host.path('agent')
}

/** The files of the host's resolver. */
export function resolverFiles(host: Host): ReturnType<typeof namesFiles> {
  const given = configured(host, 'agent', 'names_dir')
  return namesFiles(String(given || join(agentDirectory(host), 'names')))
}

/** Where to ask for moves. The new machine of a server may have its address, and be the only server. */
export function witnessesOf({ servers, server }: Host): Address[] {
  return placesOf([...servers, ...(server ? [server] : [])])
}

/** Asks all servers. Resolves with the first list, or with undefined if none answers. */
export async function askForMoves(host: Host): Promise<ServerList | undefined> {
  const ca = host.file?.certificate ?? ''
  const ask = async (server: Address) => (await listOf(host, server, { ca })) ?? Promise.reject()
  const list = await Promise.any(witnessesOf(host).map(ask)).catch(() => undefined)
  if (list !== undefined && hasLeft(host, list)) recordLeaving(host)
  return list
}

export function recordLeaving(host: Host): void {
  host.bindToMachine({ stage: 'left' })
}

/** Whether the host has left this machine. */
export function hasLeft(host: Host, list: ServerList): boolean {
  const record = host.record
  const moves = list.moves?.[host.login?.name ?? ''] ?? 0
  return record?.stage !== 'arriving' && moves > (record?.moves ?? 0)
}
