/** Keeps a node from starting on a copy of another machine's work directory or login. */
import { hostname } from 'node:os'
import { CommandError } from '../../base/command-error.ts'
import { shellWord } from '../../base/input/shell.ts'
import type { NodeModule } from '../../runtime/index.ts'
import { directoryKeys } from '../../settings/path-settings.ts'
import { isCopy, readRecord, refreshRecord } from '../machine/record.ts'
import { builtInModules } from './modules.ts'

/**
 * Binds the node's directories to this machine. Only `meseta join` binds a login, because a file
 * that is issued in one place is meant to be copied to another.
 * @param credentials the file of its login; empty if it has none
 * @throws CommandError NEEDS_OPERATOR if any of them belongs to another machine
 */
export function refuseCopies(
  module: NodeModule,
  options: Readonly<Record<string, unknown>>,
  credentials: string,
): void {
  // The directory of a custom module is its own.
  const keys = builtInModules.some((name) => name === module.name) ? directoryKeys : []
  const directories = keys.flatMap((key) => String(options[key] ?? '') || [])
  // The daemon checks the whole host, and can read more than its nodes. A copy of `up` is a cluster of its own.
  const hasParent = process.send !== undefined
  const bound = (hasParent ? [] : [...directories, credentials]).flatMap((path) => {
    const record = path === '' ? undefined : readRecord(path)
    return record === undefined ? [] : { path, record }
  })
  const copies = bound.filter(({ record }) => isCopy(record))
  if (copies[0] === undefined) {
    for (const path of new Set([...directories, ...bound.map(({ path }) => path)]))
      refreshRecord(path)
    return
  }
  const paths = copies.map(({ path }) => path)
  const needs = [
    ...(directories.length > 0 ? ['an empty work directory'] : []),
    ...(credentials === '' ? [] : ['a login from "meseta security issue ROLE NAME --join"']),
  ]
  throw new CommandError(
    'NEEDS_OPERATOR',
    `${paths[0]} is a copy from another machine (${copies[0].record.hostnames[0]}), so this ${module.name} does not start`,
    `To add a new ${module.name}, give it a name of its own and ${needs.join(' and ')}.\n` +
      `  If the original is off for good, and this machine replaces it: meseta host adopt --yes ${paths.map(shellWord).join(' ')}`,
  )
}

/** The options of an agent with the names that its machine has had, which tell the master that it is not a copy. */
export function withFormerHostnames<Options extends Readonly<Record<string, unknown>>>(
  module: NodeModule,
  options: Options,
): Options {
  if (module.name !== 'agent' || options.former_hostnames !== undefined) return options
  const { hostnames = [] } = readRecord(String(options.work_dir)) ?? {}
  return { ...options, former_hostnames: hostnames.filter((name) => name !== hostname()) }
}
