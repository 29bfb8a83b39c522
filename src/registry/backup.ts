/**
 * The registry of a cluster as a JSON file, which people can read, compare and keep with their
 * configuration.
 */
import Type, { type Static } from 'typebox'
import { CatchUp, Positions } from '../../protocol/log/index.ts'
import { Registry } from '../../protocol/master/registrar.ts'
import { err, ok, type Result } from '../../protocol/result.ts'
import { checker } from '../../protocol/schemas/message.ts'
import { parseJsonText } from '../base/input/json-text.ts'
import type { Ask } from '../framework/asking.ts'
import { readRange } from '../framework/log-reading.ts'
import { pid } from '../runtime/index.ts'
import { type Contents, emptyContents, toRegistry } from './index.ts'
import { type Problems, readEntry, refuseProblems } from './records.ts'
import { savedUsage } from './usage.ts'

/** Incremented when the previous release would misread the file. */
const format = 'meseta registry 2'
const formats = ['meseta registry 1', format] as const

export const RegistryBackup = Type.Object({
  format: Type.Enum(formats),
  cluster: Type.String(),
  /** ISO 8601, from the clock of the machine that saved the file. */
  saved: Type.String(),
  /** Last log position that the file includes; -1 for an empty log. */
  position: Type.Integer({ minimum: -1 }),
  registry: Registry,
})
export type RegistryBackup = Static<typeof RegistryBackup>

const check = checker('backup', RegistryBackup)

export interface Source {
  readonly cluster: string
  /** Node of the replica to read. */
  readonly node: string
  /**
   * Reads the contents of this replica only. For clusters that lost a majority, where nothing can
   * confirm that they are complete.
   */
  readonly alone: boolean
  readonly withUsage?: boolean
}

/** A quorum may take a while to answer. */
const completeMs = 60_000
/** The log may be truncated while it is read. */
const attemptsMax = 5

/** Reads the registry from the masters' log, as of one position. */
export async function readRegistry(
  ask: Ask,
  { cluster, node, alone, withUsage }: Source,
  now: Date,
): Promise<RegistryBackup> {
  const replica = pid('log', node)
  for (let attempt = 1; ; attempt++) {
    try {
      if (!alone) await ask(replica, CatchUp, {}, completeMs)
      const { begin, learned: position } = await ask(replica, Positions, {})
      const contents = emptyContents()
      const problems: Problems = new Map()
      for await (const part of readRange(ask, replica, { from: begin, to: position }, completeMs)) {
        for (const { data, position: at } of part) {
          const records = readEntry(contents, data, problems)
          if (!records.ok) throw new Error(`entry ${at} of the registry ${records.error}`)
        }
      }
      refuseProblems(problems)
      const backup = backupOf(contents, { cluster, position, nowMs: now.getTime() })
      if (withUsage && contents.usageDays.size > 0) backup.registry.usage = savedUsage(contents)
      return backup
    } catch (error) {
      const { code } = error as { code?: string }
      if (code !== 'LOG_POSITION' || attempt === attemptsMax) throw error
    }
  }
}

export function backupOf(
  contents: Contents,
  { cluster, position, nowMs }: { cluster: string; position: number; nowMs: number },
): RegistryBackup {
  // A log in which no master has ever led has no registry.
  const registry = { ...toRegistry(contents), epoch: Math.max(1, contents.epoch) }
  const saved = new Date(nowMs).toISOString()
  return { format, cluster, saved, position, registry }
}

export function backupText(backup: RegistryBackup): string {
  return `${JSON.stringify(backup, undefined, 2)}\n`
}

/** Parses such a file. The error is a sentence. */
export function parseBackup(text: string): Result<RegistryBackup> {
  let value: unknown
  try {
    value = parseJsonText(text)
  } catch (error) {
    return err(`not a complete JSON document: ${(error as Error).message}`)
  }
  const found = (value as { format?: unknown } | null)?.format
  if (!formats.some((each) => each === found))
    return err(`the field "format" must be "${formats.join('" or "')}"`)
  const problem = check(value)
  return problem === undefined ? ok(value as RegistryBackup) : err(problem)
}
