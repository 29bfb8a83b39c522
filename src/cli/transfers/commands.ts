/** `save`, `restore`, `move` and `adopt` of `meseta service` and `meseta storage`: data that outlives its host. */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { WorkTransfer } from '../../../protocol/work/index.ts'
import { qualifyName } from '../../../protocol/work/names.ts'
import {
  isArchiveOf,
  isProjectFileOf,
  needsCheck,
  originText,
  otherSource,
  ownerOf,
  requireReplaceable,
  requireSameVolumes,
} from '../../backup/saved-files.ts'
import * as storage from '../../backup/storage/index.ts'
import { titleOf } from '../../backup/storage/index.ts'
import { CommandError, exitCodes, usage } from '../../base/command-error.ts'
import { onStopSignals } from '../../base/signals.ts'
import { findAgent, idOf } from '../../cluster/agents.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import * as option from '../../settings/option.ts'
import { confirmed, yesSetting } from '../../settings/shared-settings.ts'
import { describeService, roleSetting } from '../../submit/client.ts'
import { findProject } from '../../submit/projects.ts'
import { listNamedStorage } from '../../submit/storage.ts'
import { bytesText } from '../../terminal/amounts.ts'
import { LiveLines } from '../../terminal/live.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import { clusterCommand } from '../options/cluster-command.ts'
import { outputFile } from '../options/output-file.ts'
import { forceSaveSetting, otherSourceSetting } from '../options/saved-files.ts'
import { partsOfProject } from './project.ts'
import { ownerWarning, restoreParts } from './restoring.ts'
import { type Found, instanceSubject, namedStorageSubject, type Subject } from './subjects.ts'

const REDRAW_MS = 200
/** Between two lines, where they cannot be redrawn. */
const LOG_MS = 10_000

interface Target extends Found {
  readonly source: storage.Source
}

function saveCommand({ operands, help, find, takesProjects }: Subject) {
  return clusterCommand({
    name: 'save',
    operands,
    ...help.save,
    shared: roleSetting,
    own: { file: option.text('the file to write', 'FILE'), ...forceSaveSetting },
    async run({ client, options, operands, terminal }) {
      const path = outputFile(pathOf(options.file))
      const saved = (what: string, bytes: number) =>
        `saved ${what} to ${options.file} (${bytesText(bytes)})`
      const project = takesProjects ? await projectIn(client, operands) : undefined
      if (project !== undefined) {
        const { role } = project
        requireReplaceable(path, options, `the project ${role}`, () => isProjectFileOf(path, role))
        const earlier = needsCheck(path, options) ? storage.readProject(path) : undefined
        for (const { name, index, source } of earlier?.parts ?? []) {
          const subject = { service: `${role}/${name}`, index }
          await requireSameVolumes(client, path, subject, storage.describeArchive(source))
        }
        const { parts, omissions } = await partsOfProject(client, project)
        if (parts.length === 0)
          throw usage(`the project ${role} has no data in storage`, omissions.join('\n'))
        return withProgress(terminal, async (progress) => {
          const lines: string[] = []
          const save = async ({ name, index, is_named }: storage.ProjectPart, file: string) => {
            const instance = { client, name: `${role}/${name}`, index, isNamed: is_named, progress }
            const { transfer } = await storage.save(instance, file)
            lines.push(...summary(`it has ${titleOf(instance)}`, transfer))
          }
          const bytes = await storage.writeProject(path, { project: role, parts }, save, progress)
          return [saved(`the project ${role}`, bytes), ...lines, ...omissions]
        })
      }
      const { instance, folders, omissions = [] } = await find(client, operands, 'save', terminal)
      const subject = { service: instance.name, index: instance.index }
      requireReplaceable(path, options, titleOf(instance), () =>
        isArchiveOf(path, subject, folders),
      )
      if (needsCheck(path, options))
        await requireSameVolumes(client, path, subject, storage.describeArchive(path))
      return withProgress(terminal, async (progress) => {
        const { transfer, bytes } = await storage.save({ ...instance, progress }, path)
        return [...summary(saved(titleOf(instance), bytes), transfer), ...omissions]
      })
    },
  })
}

function restoreCommand({ operands, help, find, takesProjects }: Subject) {
  return clusterCommand({
    name: 'restore',
    operands,
    ...help.restore,
    shared: { ...roleSetting, ...yesSetting },
    own: {
      file: option.text('a file of "meseta service save" or "meseta storage save"', 'FILE'),
      to: option.text(
        'the host that gets the data (default: the present one, if it has room)',
        'HOST',
      ),
      ...otherSourceSetting,
    },
    async run({ client, options, operands, terminal }) {
      const path = pathOf(options.file)
      const stat = statSync(path, { throwIfNoEntry: false })
      if (stat === undefined) throw new CommandError('NOT_FOUND', `there is no file ${path}`)
      if (!stat.isFile()) throw usage(`--file: ${path} is not a regular file`)
      const project = takesProjects ? await projectIn(client, operands) : undefined
      const parts = storage.readProject(path)?.parts
      if (project !== undefined && parts === undefined)
        throw usage(
          `${options.file} is not the file of a whole project`,
          'Name the service that gets its data.',
        )
      if (project === undefined && parts !== undefined)
        throw usage(
          `${options.file} is the file of a whole project`,
          'Apply the project, and name it in "meseta service restore", as in shop/. For a single part, unpack the file with tar.',
        )
      const targets: Target[] = []
      if (project === undefined)
        targets.push({ ...(await find(client, operands, 'restore', terminal)), source: path })
      for (const { name, index, is_named, source } of parts ?? []) {
        const full = `${project?.role}/${name}`
        // A prefix must not stand for a service that the project lacks.
        if (!is_named && !project?.services.includes(full))
          throw new CommandError(
            'NOT_FOUND',
            `the file has data of ${full}, which does not exist`,
            'Apply the whole project first. Nothing has changed.',
          )
        const subject = is_named ? namedStorageSubject : instanceSubject
        const found = await subject.find(client, [full, String(index)], 'restore', terminal)
        targets.push({ ...found, source })
      }
      if (!options.other_source) for (const each of targets) requireOwnSource(options.file, each)
      const agent = await agentIdFor(client, options.to)
      const reachable = new Set<string>()
      for (const { instance, locations, sharers } of targets) {
        const also = sharers.length > 0 ? `, also for ${sharers.join(', ')}` : ''
        const what = project ? `the project ${project.role}` : titleOf(instance)
        for (const { agent_id, hostname } of locations) {
          if (!(await findAgent(client, agent_id).catch(() => undefined))) continue
          confirmed(
            options,
            `this replaces the data of ${what} on ${hostname}${project ? '' : also}`,
          )
          reachable.add(agent_id)
        }
      }
      return withProgress(terminal, async (progress) => {
        // Nothing changes unless every part is whole, and has a place.
        const steps = []
        for (const { instance, folders, source, locations, sharers } of targets) {
          const description = await storage.checkArchive(source, progress)
          const { volumes, user } = description
          const saved = volumes.map(({ folder }) => folder)
          const matched = matchVolumes(saved, folders)
          const whose = instance.isNamed ? 'storage' : 'service'
          const notes = saved
            .filter((folder) => !matched.has(folder))
            .map((folder) => `the ${whose} has no volume ${folder}, so that one was left out`)
          const owners = new Set(
            Array.from(matched.keys(), (folder) => ownerOf(description, folder)),
          )
          notes.unshift(`the data was ${originText([...owners].join(' and '), description.saved)}`)
          for (const name of instance.isNamed ? sharers : [instance.name]) {
            // A job may mount it too, or a service that the login cannot see.
            const found = await describeService(client, name).catch(() => undefined)
            const warning = found && ownerWarning(name, found.document as ServiceDocument, user)
            if (warning) notes.push(warning)
          }
          steps.push({
            instance: { ...instance, to: agent, progress },
            source,
            matched,
            notes,
            present: locations.filter(({ agent_id }) => reachable.has(agent_id)),
            bytes: volumes.reduce((sum, { bytes }) => sum + bytes, 0),
          })
        }
        const lines = await restoreParts(steps, async ({ instance, source, matched, notes }) => {
          const transfer = await storage.restore(instance, source, matched)
          return [...summary(`restored ${titleOf(instance)} on ${transfer.to}`, transfer), ...notes]
        })
        return project ? [`restored the project ${project.role}`, ...lines] : lines
      })
    },
  })
}

/** A packed directory belongs to no service, so it fits any. */
function requireOwnSource(file: string, { instance, folders, source }: Target): void {
  const description = storage.describeArchive(source)
  if (description.service === '') return
  const saved = description.volumes.map(({ folder }) => folder)
  for (const [from, to] of matchVolumes(saved, folders)) {
    const owner = ownerOf(description, from)
    const target = ownerOf({ service: instance.name, index: instance.index }, to)
    if (owner !== target) throw otherSource(file, originText(owner, description.saved), target)
  }
}

/** Undefined if the operands name an instance. */
function projectIn(client: ClusterClient, [name = '', index]: ReadonlyArray<string | undefined>) {
  return index === undefined ? findProject(client, name) : undefined
}

function moveCommand({ operands, help, find }: Subject) {
  return clusterCommand({
    name: 'move',
    operands,
    ...help.move,
    shared: { ...roleSetting, ...yesSetting },
    own: {
      to: option.text('the host that gets the data (default: the scheduler chooses)', 'HOST'),
    },
    async run({ client, options, operands, terminal }) {
      const { instance, sharers } = await find(client, operands, 'move', terminal)
      for (const name of await withReplacedData(instance, sharers))
        confirmed(
          options,
          `this deletes the data that a restore of ${name} has replaced, so "meseta backup undo" cannot bring it back`,
        )
      const agent = await agentIdFor(client, options.to)
      return withProgress(terminal, async (progress) => {
        const transfer = await storage.move({ ...instance, to: agent, progress })
        const title = titleOf(instance)
        if (transfer.to === undefined) return [`${title} is already on ${transfer.from}`]
        return summary(`moved ${title} from ${transfer.from} to ${transfer.to}`, transfer)
      })
    },
  })
}

/** The services and the named storage that move with the instance, and keep replaced data. */
async function withReplacedData(
  { client, name, isNamed }: Found['instance'],
  sharers: readonly string[],
): Promise<string[]> {
  const names = new Set([...(isNamed ? [] : [name]), ...sharers])
  const services = []
  for (const each of names) {
    const found = await describeService(client, each).catch(() => undefined)
    if (found !== undefined) services.push(found.service)
  }
  const users = new Set([...names, ...services.map((each) => each.name)])
  const named = (await listNamedStorage(client)).filter(
    (each) =>
      (isNamed && qualifyName(each.name, '*') === name) ||
      [...each.services, ...each.jobs].some((user) => users.has(user)),
  )
  return [...services, ...named].flatMap((each) => (each.replaced ? each.name : []))
}

function adoptCommand({ operands, help, find }: Subject) {
  return clusterCommand({
    name: 'adopt',
    operands,
    ...help.adopt,
    shared: roleSetting,
    own: {
      volume: option.text('an id from "meseta volume ls"', 'ID'),
    },
    async run({ client, options: { volume }, operands, terminal }) {
      if (volume === '') throw usage('--volume: is required')
      const { instance } = await find(client, operands, 'adopt', terminal)
      return withProgress(terminal, async (progress) => {
        const { notes } = await storage.adopt({ ...instance, progress }, volume)
        return [`${titleOf(instance)} has adopted ${volume}`, ...notes]
      })
    },
  })
}

export function transferCommandsFor(subject: Subject) {
  return [saveCommand, restoreCommand, moveCommand, adoptCommand].map((make) => make(subject))
}

export const transferCommands = transferCommandsFor(instanceSubject)

export function pathOf(given: string): string {
  if (given === '') throw usage('--file: is required')
  if (given === '-') throw usage('--file: must be a file, because it is read back to be verified')
  return resolve(given)
}

async function agentIdFor(client: ClusterClient, given: string): Promise<string | undefined> {
  return given === '' ? undefined : idOf(await findAgent(client, given))
}

/** By name, or the only one to the only one. */
function matchVolumes(saved: readonly string[], own: readonly string[]): Map<string, string> {
  if (saved.length === 1 && own.length === 1) return new Map([[saved[0]!, own[0]!]])
  const missing = own.filter((folder) => !saved.includes(folder))
  if (missing.length === 0) return new Map(own.map((folder) => [folder, folder]))
  throw new CommandError(
    'CONFLICT',
    `the file has no data for the volume ${missing.join(', ')}, only for ${saved.join(', ')}`,
    'Give the service the same "storage" as the one that was saved. With "meseta storage pack", name all volumes: VOLUME=DIRECTORY.',
  )
}

function summary(done: string, { stopped_seconds: seconds, notes }: WorkTransfer): string[] {
  return [
    seconds === undefined ? done : `${done}; it was held for ${seconds.toFixed(1)} s`,
    ...notes,
  ]
}

/** @param work resolves with a line for standard output, and notes */
export async function withProgress(
  terminal: Terminal,
  work: (progress: storage.Progress) => Promise<readonly string[]>,
): Promise<number | undefined> {
  const lines = terminal.live ? new LiveLines(terminal) : undefined
  const interruption = new Error('interrupted')
  let isInterrupted = false
  const stopListening = onStopSignals(() => {
    if (isInterrupted) process.exit(exitCodes.interrupted)
    isInterrupted = true
  })
  let last = { doing: '', turnMs: 0, shownMs: 0 }
  const progress: storage.Progress = async (doing, bytes, total) => {
    const nowMs = performance.now()
    if (isInterrupted) throw interruption
    if (doing === last.doing && nowMs - last.turnMs < REDRAW_MS) return
    const hasAmount = total > 0 && ['copying', 'writing', 'checking'].includes(doing)
    const isDue =
      lines !== undefined || doing !== last.doing || (hasAmount && nowMs - last.shownMs > LOG_MS)
    last = { doing, turnMs: nowMs, shownMs: isDue ? nowMs : last.shownMs }
    const line = hasAmount
      ? `${doing}: ${bytesText(Math.min(bytes, total))} of ${bytesText(total)}`
      : doing
    if (lines !== undefined) lines.draw([line])
    else if (isDue) terminal.note(line)
    // Signals arrive only between turns.
    await nextTurn()
  }
  try {
    const [done, ...notes] = await work(progress).finally(() => lines?.clear())
    terminal.out(`${done}\n`)
    for (const note of notes) terminal.note(note)
    return undefined
  } catch (error) {
    if (error !== interruption) throw fileError(error)
    terminal.note('cancelled; nothing has changed')
    return exitCodes.interrupted
  } finally {
    stopListening()
  }
}

export function fileError(error: unknown): unknown {
  const { code, syscall, message } = error as NodeJS.ErrnoException
  if (syscall === undefined) return error
  return code === 'ENOSPC' || code === 'EDQUOT'
    ? new CommandError(
        'NO_SPACE',
        'the disk of the file is full',
        'Free some space, or choose another --file.',
      )
    : usage(message, '')
}
