/** Tells the programs of its owner where a cluster of `meseta up` is, and how to log in. */
import { randomUUID } from 'node:crypto'
import { chownSync, readFileSync, renameSync, rmdirSync, rmSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import {
  hasEnded,
  type LocalClusterRecord,
  ownIdentity,
  type ProcessIdentity,
  readRecord,
  recordPathsIn,
  recordsDirectory,
  recordVariable,
  sudoRecords,
} from '../../adapters/nats/local-clusters.ts'
import { writeWhole } from '../../adapters/storage/whole-file.ts'
import { attempt } from '../../base/attempt.ts'
import type { Environment } from '../../settings/config-file.ts'
import { makeDirectories } from './work-directory.ts'

export type Access = Omit<LocalClusterRecord, keyof ProcessIdentity>

export interface RecordOptions {
  readonly workDirectory: string
  readonly env: Environment
  readonly warn: (problem: string) => void
}

/** Returns a function that removes the records. After a crash, readers see that their process has ended. */
export function publish(access: Access, { workDirectory, env, warn }: RecordOptions): () => void {
  const record: LocalClusterRecord = { ...ownIdentity(), ...access }
  const ofNodes = join(workDirectory, 'login.json')
  writeWhole(ofNodes, JSON.stringify(record), 0o600)
  process.env[recordVariable] = ofNodes
  const removals = [() => rmSync(ofNodes, { force: true })]
  const caller = process.getuid?.() === 0 ? Number(env.SUDO_UID) : 0
  const places: Place[] = [{ directory: recordsDirectory(env), mode: 0o700 }]
  if (caller > 0) places.push({ directory: sudoRecords, mode: 0o755, owner: caller })
  const directories = [dirname(recordsDirectory(env)), ...places.map(({ directory }) => directory)]
  for (const place of places) {
    try {
      // Another cluster that ends may remove the empty directory meanwhile.
      removals.push(attempt(() => add(record, place)) ?? add(record, place))
    } catch (error) {
      warn(`other commands cannot find this cluster by themselves: ${(error as Error).message}`)
    }
  }
  return () => {
    for (const remove of removals) attempt(remove)
    for (const directory of directories.toReversed()) attempt(() => rmdirSync(directory))
  }
}

interface Place {
  readonly directory: string
  readonly mode: number
  /** Default: this user. */
  readonly owner?: number
}

function add(record: LocalClusterRecord, { directory, mode, owner }: Place): () => void {
  makeDirectories(directory, mode)
  for (const path of recordPathsIn(directory)) {
    const former = attempt(() => readRecord(path, statSync(path).uid))
    if (former !== undefined && hasEnded(former)) remove(path)
  }
  const path = join(directory, `${randomUUID()}.json`)
  const write = (target: string, text: string) => {
    writeWhole(`${target}.part`, text, 0o600)
    if (owner !== undefined) chownSync(`${target}.part`, owner, -1)
    renameSync(`${target}.part`, target)
  }
  // Another owner cannot read the original.
  const original = owner === undefined ? undefined : record.nats_credentials
  if (original !== undefined) write(credentialsBeside(path), readFileSync(original, 'utf8'))
  const copy = original !== undefined && { nats_credentials: credentialsBeside(path) }
  write(path, JSON.stringify({ ...record, ...copy }))
  return () => remove(path)
}

function remove(path: string): void {
  for (const each of [path, credentialsBeside(path)]) rmSync(each, { force: true })
}

function credentialsBeside(record: string): string {
  return record.replace(/\.json$/, '.creds')
}
