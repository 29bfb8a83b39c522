/** Saves a backup to a file: first the cluster's own parts, then the data of services. */
import { existsSync } from 'node:fs'
import { CommandError, usage } from '../base/command-error.ts'
import { untilStopped } from '../base/signals.ts'
import type { ConnectionOptions } from '../cluster/connection.ts'
import { listServices } from '../submit/client.ts'
import { version } from '../version.ts'
import { Draft, isOwnDiskFull, withArchive } from './archive.ts'
import { readDocuments, uncoveredIn } from './data/coverage.ts'
import { serviceData, standsFor } from './data/part.ts'
import { type DataOptions, saveData, unusedVolumesOf } from './data/save.ts'
import {
  type Contents,
  decodeHeader,
  encodeBackup,
  isBackup,
  type MissingPart,
  type Part,
} from './file.ts'
import {
  checkNames,
  discover,
  kindOf,
  kinds,
  type Selection,
  selector,
  withNodes,
} from './index.ts'
import type { Cluster } from './parts.ts'
import { scheduler } from './scheduler.ts'
import { whileKeysStay } from './secret-keys.ts'
import { type SavedState, stateReplicas } from './states.ts'

export interface SaveChoices extends Selection {
  /** Absolute, or `-` for standard output. */
  readonly path: string
  readonly passphrase: string | undefined
  readonly unencrypted: boolean
  readonly stale: boolean
  readonly force: boolean
  readonly dataTimeoutMs: number
}

export async function saveBackup(
  options: ConnectionOptions,
  terminal: Cluster['terminal'],
  choices: SaveChoices,
): Promise<Contents> {
  const draft = new Draft(choices.path)
  try {
    const contents = await withNodes(options, terminal, async (access) =>
      collect(options, await discover(access), draft, choices),
    )
    const index = encodeBackup(contents, choices.passphrase)
    if (choices.path === '-' && !draft.hasData) terminal.out(index)
    else await replaceFile(draft, index, contents, choices)
    return contents
  } finally {
    draft.discard()
  }
}

async function collect(
  options: ConnectionOptions,
  cluster: Cluster,
  draft: Draft,
  choices: SaveChoices,
): Promise<Contents> {
  const { client, terminal } = cluster
  const { only = [], skip = [], stale, dataTimeoutMs: timeoutMs } = choices
  const saved = new Date().toISOString()
  const found: string[] = []
  const isSelected = selector(choices)
  const wants = (name: string) => found.push(name) > 0 && isSelected(name)
  const parts: Part[] = []
  await whileKeysStay(cluster, async () => {
    for (const kind of kinds) parts.push(...(await kind.save(cluster, { ...choices, wants })))
  })
  requireProtection(parts, choices)
  await warnOfPlainLogs(cluster)
  const settings = { options, client, draft, timeoutMs, stale, wants, note: terminal.note }
  const missing = found.includes(scheduler.kind) ? await addData(parts, settings) : []
  checkNames({ only }, found)
  // Not an error, because its nodes may be down.
  for (const name of skip.filter((each) => !found.some((part) => standsFor(each, part))))
    terminal.note(`warning: --skip: the cluster has no part ${name}`)
  return { cluster: options.cluster, saved, release: version, parts, missing }
}

/** Adds the parts with data, and notes in the scheduler's part whose data is not covered. */
async function addData(
  parts: Part[],
  settings: Omit<DataOptions, 'signal'>,
): Promise<MissingPart[]> {
  const { client } = settings
  try {
    const services = await listServices(client)
    const documents = await readDocuments(client, services)
    for (const { content } of parts.filter(({ kind }) => kind === scheduler.kind))
      Object.assign(content as SavedState, { uncovered: uncoveredIn(documents) })
    const data = await untilStopped((signal) => saveData(documents, { ...settings, signal }))
    parts.push(...data.parts)
    // A backup that skips all data needs no warning about some of it.
    const unused = data.parts.length > 0 ? services.flatMap(unusedVolumesOf) : []
    return [...data.missing, ...unused]
  } catch (error) {
    if (!(error instanceof CommandError) || error.code === 'INTERRUPTED') throw error
    // The other parts need no leading scheduler, and are all the more valuable without one.
    const reason = `the scheduler could not list the services: ${error.message}`
    return [{ name: serviceData.kind, reason, failed: true }]
  }
}

function requireProtection(parts: readonly Part[], { passphrase, unencrypted }: SaveChoices): void {
  const secret = parts.find((part) => kindOf(part)?.isSecret)
  if (secret === undefined || passphrase !== undefined || unencrypted) return
  throw usage(
    `the backup has secret keys in its part ${secret.name}`,
    'Encrypt it with --passphrase-file FILE, or add --unencrypted if you protect it yourself.',
  )
}

async function replaceFile(
  draft: Draft,
  index: Buffer,
  contents: Contents,
  { path, force }: SaveChoices,
): Promise<void> {
  // With --force, the former file need not be readable, unless it may have data that this one lacks.
  const mustCompare = !force || contents.missing?.some(({ failed }) => failed)
  try {
    if (mustCompare && path !== '-' && existsSync(path))
      await withArchive(path, (former) => refuseLoss(path, former.index, contents, force))
    await draft.finish(index)
  } catch (error) {
    if (error instanceof CommandError) throw error
    const problem = `could not write the file: ${(error as Error).message}`
    const details = { disk_full: isOwnDiskFull(error) }
    throw new CommandError('USAGE', problem, '', { details })
  }
}

/** A store whose nodes are all down cannot be found. Its last copy must not be lost because of that. */
function refuseLoss(path: string, former: Buffer, contents: Contents, force: boolean): void {
  const { cluster, parts, missing = [] } = contents
  const refuseUnlessForced = (loss: string): void => {
    const next = 'Choose another file, or overwrite it with --force.'
    if (!force) throw new CommandError('CONFLICT', `${path} ${loss}`, next)
  }
  if (former.length > 0 && !isBackup(former)) refuseUnlessForced('exists, and is not a backup')
  const header = decodeHeader(former)
  if (!header.ok) return
  if (header.value.cluster !== cluster)
    refuseUnlessForced(`is a backup of the cluster ${header.value.cluster}`)
  const lost = header.value.parts.filter((name) => !parts.some((part) => part.name === name))
  // Scripts pass --force every night, and a failed dump must not replace their good one.
  for (const { name, reason, failed } of missing) {
    if (!failed || !lost.some((each) => standsFor(name, each))) continue
    const problem = `${path} stays, because ${name} could not be saved again: ${reason}`
    throw new CommandError('CONFLICT', problem, 'To save the rest, choose another file.')
  }
  if (lost.length > 0) refuseUnlessForced(`has parts that this backup lacks: ${lost.join(', ')}`)
}

/** Their readers rely on positions, which a new log would not have. */
async function warnOfPlainLogs(cluster: Cluster): Promise<void> {
  const ofStates = [...(await stateReplicas(cluster)).values()].flat()
  const plain = new Set<string>()
  for (const { node, actors } of cluster.nodes) {
    const isMaster = actors.some(({ label }) => label === 'registrar')
    for (const { id } of actors.filter(({ label }) => label === 'log replica')) {
      const isOwn = id === 'scheduler-election' || (isMaster && id === 'log')
      if (!isOwn && !ofStates.some((each) => each.node === node && each.log === id)) plain.add(id)
    }
  }
  for (const id of plain)
    cluster.terminal.note(`warning: the log ${id} is not in the backup, because it is not a state`)
}
