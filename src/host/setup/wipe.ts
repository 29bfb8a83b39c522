/**
 * Removes from a machine what a host has run and stored there. Its daemon must have stopped.
 * src/packages/files/postrm names the same files, for a purge of the package.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { systemPorts } from '../../adapters/index.ts'
import { mountPoints, removeTreeSync } from '../../adapters/storage/remove-tree.ts'
import { rewrite, syncToDisk } from '../../adapters/storage/whole-file.ts'
import { CommandError } from '../../base/command-error.ts'
import { importFile } from '../../bundled.ts'
import { transportOf } from '../../cluster/connection.ts'
import { installedFile } from '../../installed.ts'
import type { Ports } from '../../runtime/ports.ts'
import type { Host } from '../files/host.ts'
import { agentDirectory } from '../files/identity.ts'
import { readRecord, recordName } from '../machine/record.ts'

/** What an agent keeps in its work directory. One that the settings name may hold other things too. */
const ofAgent =
  `meta slaves volumes containers images fetch firewall gpus names bin .disk-check ${recordName}`.split(
    ' ',
  )
/** Not `backups`, nor the directories of nodes that were started by hand. */
const ofHost =
  /^(?:(?:removed-|retired-)?server(?:-.+)?|servers\.json|agent\.(?:creds|servers\.json)|proxy|release|draft-.+|daemon\..+)$/
/** The settings that the host has written, before the first section. */
const linesOfCluster = /(?<!^\s*\[[\s\S]*)^(?:cluster|nats[-_](?:credentials|url))\s*=.*\n?/gm

/** The directories of the persistent volumes in the agent's work directory. */
export function volumesOf(host: Host): string[] {
  const roles = join(agentDirectory(host), 'volumes', 'roles')
  return pathsIn(roles).flatMap(pathsIn)
}

/** Kills the tasks, and releases their mounts, addresses and rules. Resolves with the id of their agent. */
export async function endTasks(host: Host): Promise<string | undefined> {
  const directory = agentDirectory(host)
  if (!existsSync(join(directory, 'meta'))) return undefined
  // The bundle of the command has no agent, which needs ports from its own instance of the library.
  const [adapters, agent] = (await Promise.all(
    ['src/runtime/library', 'actors/agent/index'].map((each) => importFile(installedFile(each))),
  )) as [
    { readonly systemPorts: typeof systemPorts },
    { endAll(workDir: string, ports: Ports, boot?: string): Promise<string | undefined> },
  ]
  const transport = transportOf({ nats_url: 'nats://unused', nats_credentials: '' })
  const ports = adapters.systemPorts({ transport, log: { level: 'warn' } })
  // The ports do not keep Node running while they wait for a helper, such as a plugin of a network.
  const alive = setInterval(() => {}, 60_000)
  try {
    return await agent.endAll(directory, ports, readRecord(directory)?.boot)
  } finally {
    clearInterval(alive)
    ports.processes.close()
  }
}

/** Call this after a teardown. @throws CommandError CONFLICT if something cannot be unmounted */
export function wipe(host: Host): void {
  const agent = agentDirectory(host)
  for (const path of pathsOfAgent(host).filter((each) => existsSync(each))) {
    unmount(join(realpathSync(agent), basename(path)), true)
    removeTreeSync(path)
  }
  if (!existsSync(host.directory)) return
  for (const name of readdirSync(host.directory).filter((each) => ofHost.test(each))) {
    if (existsSync(host.path(name))) unmount(realpathSync(host.path(name)), false)
    remove(host.path(name))
  }
  if (existsSync(host.config))
    rewrite(host.config, readFileSync(host.config, 'utf8').replace(linesOfCluster, ''))
  // Last, so that an interrupted command can be repeated, and a copy stays one until then.
  for (const name of ['host.json', recordName]) rmSync(host.path(name), { force: true })
  syncToDisk(host.directory)
}

/** What a wipe has spared in the host's directory, such as backups and nodes that were started by hand. */
export function leftovers(host: Host): string[] {
  const isEmpty = (path: string) =>
    statSync(path, { throwIfNoEntry: false })?.isDirectory() && pathsIn(path).length === 0
  return pathsIn(host.directory).filter((path) => path !== host.takenName && !isEmpty(path))
}

function pathsOfAgent(host: Host): string[] {
  const directory = agentDirectory(host)
  if (directory === host.path('agent')) return pathsIn(directory)
  // The settings may name a directory in which no agent has ever run.
  const isUsed = ['meta', recordName].some((name) => existsSync(join(directory, name)))
  return isUsed ? ofAgent.map((name) => join(directory, name)) : []
}

/** A mount may show a directory of the machine, which the deletion must not reach. */
export function unmount(directory: string, itselfToo: boolean): void {
  const isMeant = (point: string) =>
    point.startsWith(`${directory}/`) || (itselfToo && point === directory)
  const below = () => mountPoints().filter(isMeant)
  for (const point of below().reverse()) spawnSync('umount', ['--lazy', point])
  const [left] = below()
  if (left !== undefined)
    throw new CommandError(
      'CONFLICT',
      `cannot unmount ${left}`,
      'Unmount it, and repeat the command.',
    )
}

/** A disk that the operator has mounted for this very directory is emptied, and stays. */
function remove(path: string): void {
  const all =
    existsSync(path) && mountPoints().includes(realpathSync(path)) ? pathsIn(path) : [path]
  for (const each of all) removeTreeSync(each)
}

function pathsIn(directory: string): string[] {
  return existsSync(directory) ? readdirSync(directory).map((name) => join(directory, name)) : []
}
