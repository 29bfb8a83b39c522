/** Opens a backup, and restores the cluster's own parts. Guide: docs/operate/backup.md. */

import { readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import type { RestoreRecord } from '../../protocol/work/backups.ts'
import { nodeNameOf } from '../../protocol/work/names.ts'
import { CommandError, codeOf, usage } from '../base/command-error.ts'
import { decodeText } from '../base/input/file-text.ts'
import { poll, realTime } from '../base/time.ts'
import { type ConnectionOptions, withCluster } from '../cluster/connection.ts'
import { notFound } from '../cluster/ids.ts'
import { asNode, nodesOf } from '../cluster/nodes.ts'
import { withArchive } from './archive.ts'
import { serviceData, standsFor } from './data/part.ts'
import { type Backup, type Contents, decodeBackup, type Part } from './file.ts'
import type { Cluster, PartFormat, PartKind, Step } from './parts.ts'
import { registry } from './registry.ts'
import { reportOf } from './report.ts'
import { lastRestore, scheduler } from './scheduler.ts'
import { secretKeys } from './secret-keys.ts'
import { authority, type SavedState, states, variablesOf } from './states.ts'

export type { Backup }

/**
 * In the order of saving. The registry comes last, so that it has every agent that another part
 * names. It is restored first, so that the agents return while the rest is written. The keys follow
 * the scheduler's records for the same reasons.
 */
export const kinds = [authority, states, scheduler, secretKeys, registry] as readonly PartKind[]

/** How long new servers may take to elect their leaders. */
const startMs = 60_000
/** Longer than the scheduler waits for agents. */
const adoptionMs = 150_000
const lookMs = 500

/** Names of parts. */
export interface Selection {
  readonly only?: readonly string[]
  readonly skip?: readonly string[]
}

export interface RestoreChoices extends Selection {
  readonly force?: boolean
  /** Leaves out the states that do not run yet, instead of refusing. */
  readonly skipAbsent?: boolean
}

export function kindOf({ kind }: Part): PartKind | undefined {
  return kinds.find((each) => each.kind === kind)
}

export function formatOf(part: Part): PartFormat | undefined {
  return isData(part) ? serviceData : kindOf(part)
}

export function isData({ kind }: Part): boolean {
  return kind === serviceData.kind
}

/** Reads only the index of the file. @throws CommandError USAGE that says what is wrong with it */
export function openBackup(file: string, passphraseFile: string): Promise<Backup> {
  return withBackup(file, passphraseFile, async (backup) => backup)
}

/** @param use gets a descriptor for reading the data of services */
export async function withBackup<T>(
  path: string,
  passphraseFile: string,
  use: (backup: Backup, descriptor: number) => Promise<T>,
): Promise<T> {
  const passphrase = passphraseFile === '' ? undefined : readPassphrase(passphraseFile)
  try {
    return await withArchive(path, ({ index, file }) =>
      use(decodeIndex(path, index, passphrase), file?.fd ?? -1),
    )
  } catch (error) {
    const { syscall, message } = error as NodeJS.ErrnoException
    throw syscall === undefined ? error : usage(`could not read the file: ${message}`, '')
  }
}

function decodeIndex(file: string, bytes: Buffer, passphrase: string | undefined): Backup {
  const decoded = decodeBackup(bytes, passphrase)
  if (!decoded.ok) {
    const isRegistry = bytes.subarray(0, 100).includes('"meseta registry ')
    const next = isRegistry ? 'It holds only a registry: use "meseta registry".' : ''
    throw usage(`${file}: ${decoded.error}`, next)
  }
  for (const part of decoded.value.parts) {
    const problem = formatOf(part)?.check(part.content)
    if (problem !== undefined)
      throw usage(`${file}: its part ${part.name} is invalid: ${problem}`, '')
  }
  return decoded.value
}

/** The text of the file without blanks around it. @throws CommandError USAGE */
export function readPassphrase(file: string): string {
  const text = decodeText(readInput(file))
  const next = `To make one: openssl rand -base64 24 >${file}`
  if (!text.ok) throw usage(`${file}: ${text.error}`, next)
  if (text.value.trim() === '') throw usage(`${file}: the passphrase is empty`, next)
  return text.value.trim()
}

function readInput(file: string): Buffer {
  try {
    return readFileSync(file === '-' ? 0 : file)
  } catch (error) {
    throw usage(`could not read the file: ${(error as Error).message}`, '')
  }
}

/** The variables of the authority's state, for the first of the new servers. */
export function authorityIn({ parts }: Backup): Map<string, Uint8Array> | undefined {
  const part = parts.find(({ kind }) => kind === authority.kind)
  return part && variablesOf(part.content as SavedState)
}

/** Connects as a node, because only nodes can reach logs and states. */
export function withNodes<T>(
  options: ConnectionOptions,
  terminal: Cluster['terminal'],
  use: (cluster: Omit<Cluster, 'nodes'>) => Promise<T>,
): Promise<T> {
  return withCluster(options, (client) => asNode(options, (ask) => use({ client, ask, terminal })))
}

/** A node that is overlooked would be missing from the backup, so this waits longer than listings do. */
export async function discover(access: Omit<Cluster, 'nodes'>): Promise<Cluster> {
  return { ...access, nodes: await nodesOf(access.client, { thorough: true }) }
}

export function selector({ only = [], skip = [] }: Selection): (name: string) => boolean {
  const has = (list: readonly string[], name: string) => list.some((each) => standsFor(each, name))
  return (name) => (only.length === 0 || has(only, name)) && !has(skip, name)
}

/** @throws CommandError NOT_FOUND for a name that is not one of the parts */
export function checkNames({ only = [], skip = [] }: Selection, names: readonly string[]): void {
  const unknown = [...only, ...skip].find((each) => !names.some((name) => standsFor(each, name)))
  const known = names.map((id) => ({ id }))
  if (unknown !== undefined) throw notFound('part', unknown, known)
}

/**
 * Restores all parts but the authority and the data of services, and waits until the scheduler has adopted
 * the running tasks.
 * Nothing changes unless the cluster can take every part.
 * @throws CommandError
 */
export async function restoreBackup(
  options: ConnectionOptions,
  backup: Backup,
  terminal: Cluster['terminal'],
  choices: RestoreChoices = {},
): Promise<void> {
  const parts = partsToRestore(options, backup, choices)
  await withNodes(options, terminal, async (access) => {
    const steps = await prepareAll(access, backup, parts, choices)
    for (const step of steps.values()) await step?.begin?.().catch(failUnfinished)
    for (const [part, step] of steps) {
      await step?.write().catch(failUnfinished)
      const what = `${part.name}: ${kindOf(part)?.describe(part.content)}`
      terminal.out(`${step === undefined ? 'already restored' : 'restored'} ${what}\n`)
    }
    if (!parts.some(({ kind }) => kind === scheduler.kind)) return
    terminal.note(
      'waiting about a minute for the agents to return with their tasks; others can come later',
    )
    terminal.out(reportOf(await adoption(access)))
    if (backup.parts.some(isData))
      terminal.note(
        'Once the agents have joined, restore the data that services have lost: meseta backup restore-data FILE',
      )
  })
}

function failUnfinished(error: Error): never {
  if (codeOf(error) !== 'TIMEOUT') throw error
  const next = 'The restore is unfinished, and the scheduler may wait for it. Repeat this command.'
  throw new CommandError('TIMEOUT', error.message, next, { cause: error })
}

function partsToRestore({ cluster }: ConnectionOptions, backup: Backup, choices: RestoreChoices) {
  const names = backup.parts.map(({ name }) => name)
  checkNames(choices, names)
  if (backup.cluster !== cluster && !choices.force) {
    throw usage(
      `the backup is of the cluster ${backup.cluster}, and this one is called ${cluster}`,
      `Its agents look for ${backup.cluster}. Use that name, or restore a copy with --force.`,
    )
  }
  const isSelected = selector(choices)
  const parts = backup.parts.filter(
    (part) => isSelected(part.name) && part.kind !== authority.kind && !isData(part),
  )
  if (choices.only?.some((name) => standsFor(serviceData.kind, name)))
    throw usage('this command restores no data of services', 'Use "meseta backup restore-data".')
  if (choices.only?.includes('authority'))
    throw usage('a running cluster cannot take other keys', 'Use "meseta init --from-backup".')
  for (const { name } of parts.filter((part) => kindOf(part) === undefined))
    throw usage(`the part ${name} needs a later release of Meseta`, `Or add --skip ${name}.`)
  return parts.toReversed()
}

/** Waits for servers that are still starting. */
async function prepareAll(
  access: Omit<Cluster, 'nodes'>,
  backup: Backup,
  parts: readonly Part[],
  choices: RestoreChoices,
): Promise<Map<Part, Step | undefined>> {
  const { force = false, skipAbsent } = choices
  const untilMs = performance.now() + startMs
  for (let hasWaited = false; ; hasWaited = true) {
    const cluster = await discover(access)
    const steps = new Map<Part, Step | undefined>()
    try {
      for (const part of parts) {
        try {
          steps.set(part, await kindOf(part)?.prepare(cluster, part, { backup, force }))
        } catch (error) {
          const warning = omissionOf(part, codeOf(error), backup, choices)
          if (warning === undefined) throw error
          access.terminal.note(`warning: ${warning}`)
        }
      }
      return steps
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
      const mayPass = ['NO_LEADER', 'NO_QUORUM', ...(skipAbsent ? ['NOT_FOUND'] : [])]
      const { code, message, advice } = error
      if (!mayPass.includes(code) || performance.now() >= untilMs)
        throw new CommandError(code, message, `${advice} Nothing was changed.`.trim())
      if (!hasWaited) access.terminal.note(`waiting: ${message}`)
    }
    await pause(lookMs)
  }
}

/** Why a part that has failed with this code is left out; undefined if the restore must fail. */
function omissionOf(part: Part, code: string, backup: Backup, choices: RestoreChoices) {
  if (part.kind !== states.kind) return undefined
  const again = `meseta backup restore FILE --only ${part.name}`
  const service = choices.only?.includes(part.name) ? undefined : serviceOf(part, backup)
  if (service !== undefined && ['NOT_FOUND', 'NO_QUORUM', 'CONFLICT'].includes(code))
    return `${part.name} is left out, because the service ${service} keeps it in its storage. If that is lost, wait until the service runs, then run: ${again} --force`
  if (!choices.skipAbsent || code !== 'NOT_FOUND') return undefined
  return `${part.name} is not running; start it, then run: ${again}`
}

/** The service whose instances held a state. It cannot start before the scheduler is restored. */
export function serviceOf(
  { content }: Part,
  { parts }: Pick<Contents, 'parts'>,
): string | undefined {
  const [node = ''] = (content as SavedState).nodes
  return parts
    .filter(({ kind }) => kind === scheduler.kind)
    .flatMap((part) => (part.content as SavedState).variables)
    .flatMap(({ name }) => /^service\/(.+)/.exec(name)?.[1] ?? [])
    .find((service) => node.replace(/-\d+$/, '-') === `${nodeNameOf(service)}-`)
}

async function adoption(access: Omit<Cluster, 'nodes'>): Promise<RestoreRecord> {
  const adopted = await poll(realTime, { everyMs: lookMs, forMs: adoptionMs }, async () => {
    const record = await lastRestore(access).catch((error) => {
      if (!(error instanceof CommandError)) throw error
    })
    return record?.phase === 'done' && record
  })
  if (adopted) return adopted
  throw new CommandError(
    'TIMEOUT',
    'the backup is restored, but the scheduler has not adopted the running tasks yet',
    'It needs a leading master, and goes on by itself. To see the result: meseta backup status',
  )
}
