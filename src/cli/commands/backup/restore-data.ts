/** `meseta backup restore-data`, and the commands that settle what it leaves. */
import Type from 'typebox'
import { DiscardReplacedData, type ReplacedData } from '../../../../protocol/work/index.ts'
import { systemClock } from '../../../adapters/system/system-clock.ts'
import { restoreAs } from '../../../backup/data/copy-service.ts'
import { frameworkIdsOf, isOfOtherCluster } from '../../../backup/data/origin.ts'
import {
  type SavedData,
  storageOfSubject,
  storageSubject,
  subjectFields,
} from '../../../backup/data/part.ts'
import { restoreParts } from '../../../backup/data/restore/from-file.ts'
import { undoRestore } from '../../../backup/data/restore/index.ts'
import { Unchosen } from '../../../backup/data/restore/unchosen.ts'
import { partsNamed } from '../../../backup/data/selection.ts'
import { markRestore, unfinishedRestore } from '../../../backup/data/unrestored.ts'
import type { Contents, Part } from '../../../backup/file.ts'
import { isData, withBackup } from '../../../backup/index.ts'
import { gapsOf } from '../../../backup/report.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import { untilStopped } from '../../../base/signals.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import { namesIn } from '../../../cluster/ids.ts'
import * as option from '../../../settings/option.ts'
import { confirmed, connectionSettings, yesSetting } from '../../../settings/shared-settings.ts'
import { callScheduler, describeService } from '../../../submit/client.ts'
import { exactWorkload } from '../../../submit/names.ts'
import { findNamedStorage } from '../../../submit/storage.ts'
import { command } from '../../options/command.ts'

import { passphraseSetting } from './passphrase.ts'

const restoreDataCommand = command({
  name: 'restore-data',
  operands: '<file> [services...]',
  summary: 'Give services the data that they have lost, or take them back to a backup.',
  about:
    'Data is lost if its agent is marked as gone. A copy of live files is restored only if you name its service, its job or its named storage. Data that still exists stays, unless you name its service and add --force. ' +
    'Its instances then stop briefly, and their data is set aside. If the restore fails or is interrupted, the service gets that data back. After a success, "backup undo" does that, for up to three restores. ' +
    'A service that has lost its state or its database loads it on provisional volumes, so keep its clients away until the command has ended. If that fails, or the lost host returns, the service goes back to its former volumes.',
  examples: [
    ['meseta backup restore-data cluster.backup --passphrase-file passphrase', 'all lost data'],
    ['meseta backup restore-data cluster.backup shop/db --force', 'take one service back'],
    ['meseta backup restore-data cluster.backup shop/db --as db-copy', 'beside the live one'],
  ],
  shared: { ...connectionSettings, ...yesSetting },
  own: {
    ...passphraseSetting,
    force: Type.Boolean({ description: 'replace the data of the named services', default: false }),
    as: option.text('restore one service under this name, and leave the live one alone', 'NAME'),
    load_after_ms: option.integer(
      'how long a server that fails its health check runs before it gets a dump; 0: as long as its check allows',
      0,
      { flag: 'load-after' },
    ),
  },
  run({ options, operands: [file = '', ...services], terminal }) {
    const { force, passphrase_file, as } = options
    const only = namesIn(services)
    if (force && only.length === 0) throw usage('--force: name the services whose data it replaces')
    if (as !== '' && only.length !== 1) throw usage('--as: name one service of the backup')
    return withBackup(file, passphrase_file, async (backup, descriptor) => {
      for (const line of gapsOf(backup)) terminal.note(line)
      const all = backup.parts.filter(isData)
      const unknown = only.find((each) => partsNamed(all, each).length === 0)
      if (unknown !== undefined)
        throw new CommandError(
          'NOT_FOUND',
          `the backup has no data of ${unknown}`,
          `"meseta backup show ${file}" lists its parts. Give a service's name with its role.`,
        )
      if (all.length === 0) return terminal.out('The backup has no data of services.\n')
      const named = only.flatMap((each) => partsNamed(all, each))
      const parts = only.length === 0 ? all : all.filter((part) => named.includes(part))
      const unchosen = new Unchosen(terminal.out)
      const returned = new Set<string>()
      const onReturned = (part: string) => void returned.add(part)
      const failed = await withCluster(options, (client) =>
        untilStopped(async (signal) => {
          const risks = await risksOf(client, backup, parts, options)
          if (risks.length > 0) confirmed(options, risks.join(', and '))
          const savedMs = Date.parse(backup.saved)
          const areNamed = only.length > 0
          const flags = { force, areNamed, loadAfterMs: options.load_after_ms || undefined }
          const restore = { client, terminal, options, signal, descriptor, savedMs, ...flags }
          if (as === '') return restoreParts(parts, { ...restore, onReturned, unchosen })
          const { service, failed } = await restoreAs(as, backup, parts, restore)
          terminal.note(
            `When you no longer need ${service}: meseta service rm ${service} && meseta service wipe ${service} --yes`,
          )
          return failed
        }),
      )
      if (unchosen.names.size > 0)
        terminal.note(
          `warning: some lost data is not restored yet. Its files were copied while they were in use, so check a database afterwards. To restore it, repeat the command with: ${[...unchosen.names].join(' ')}`,
        )
      if (failed.length === 0) return
      const toRepeat = failed.filter(({ name }) => !returned.has(name))
      const names = new Set(toRepeat.map(({ content }) => (content as SavedData).service))
      const which = toRepeat.length < parts.length ? ` for ${[...names].join(' ')}` : ''
      const problem = `not restored: ${failed.map(({ name }) => name).join(', ')}`
      throw new CommandError(
        'INCOMPLETE',
        problem,
        toRepeat.length > 0
          ? `Remove the cause, and repeat the command${which}.`
          : 'The lost data is back, so there is nothing to repeat.',
      )
    })
  },
})

/** What the user must confirm. A new copy of a service replaces nothing. */
async function risksOf(
  client: ClusterClient,
  backup: Contents,
  parts: readonly Part[],
  {
    cluster,
    force,
    as,
  }: { readonly cluster: string; readonly force: boolean; readonly as: string },
): Promise<string[]> {
  if (as !== '' && !force) return []
  const risks: string[] = []
  if (isOfOtherCluster(backup, cluster, await frameworkIdsOf(client))) {
    const name = backup.cluster === cluster ? 'with the same name' : `called ${backup.cluster}`
    risks.push(`the backup is of another cluster ${name}, and its data would become this one's`)
  }
  const storage = parts.flatMap(
    ({ content }) => storageOfSubject((content as SavedData).service) ?? [],
  )
  if (force && as === '' && storage.length > 0)
    risks.push(`this replaces the data of the storage ${storage.join(', ')} for all that mount it`)
  return risks
}

const undo = command({
  name: 'undo',
  operands: '<service> [number]',
  summary: 'Bring back the data that a restore has replaced.',
  about:
    'It undoes "backup restore-data", "service restore" and "storage restore". Write named storage as @NAME. The tasks stop briefly. Their present data is kept in turn, so a second undo brings that back. "meseta status" and "meseta storage ls" list the numbers; the default is the last.',
  examples: [
    ['meseta backup undo shop/db', 'after a restore from the wrong backup'],
    ['meseta backup undo @shop/media', 'after a restore of named storage'],
  ],
  shared: connectionSettings,
  own: { force: option.flag('also if only some instances still have their replaced data') },
  run: ({ options, operands: [given = '', text], terminal }) =>
    withCluster(options, async (client) => {
      const number = numberIn(text)
      const { subject: service, replaced } = await findReplaced(client, given)
      if (!replaced.some((each) => each.number === (number.number ?? each.number)))
        throw new CommandError(
          'NOT_FOUND',
          `${service} has no replaced data ${text ?? ''}`.trim(),
          replaced.length > 0 ? `It has ${replaced.map((each) => each.number).join(', ')}.` : '',
        )
      await untilStopped((signal) => {
        const restorer = { client, clock: systemClock, service, signal, note: terminal.note }
        return undoRestore(restorer, { partial: options.force, ...number })
      })
      terminal.out(`${service} has its replaced data again\n`)
      terminal.note(
        `The data that it had until now is kept. A second undo brings it back, and "meseta backup discard ${service}" deletes it.`,
      )
    }),
})

const discard = command({
  name: 'discard',
  operands: '<service> [number]',
  summary: 'Delete the data that restores have replaced.',
  about:
    'Without a number, it deletes all of it. The present data stays. Write named storage as @NAME.',
  examples: [['meseta backup discard shop/db', 'when the restored data has proved right']],
  shared: connectionSettings,
  run: ({ options, operands: [given = '', text], terminal }) =>
    withCluster(options, async (client) => {
      const number = numberIn(text)
      const { subject: name, replaced } = await findReplaced(client, given)
      // COMPAT(0.9.0): its schedulers would take named storage for the service of that name.
      if (storageOfSubject(name) !== undefined && replaced.length === 0)
        return terminal.out(`${name} has no replaced data\n`)
      const call = { discard_replaced_data: { ...subjectFields(name), ...number } }
      const { discarded } = (await callScheduler(client, DiscardReplacedData, call))
        .discard_replaced_data
      if (discarded.length === 0 && text !== undefined)
        throw new CommandError(
          'NOT_FOUND',
          `${name} has no replaced data ${text}`,
          '"meseta status" and "meseta storage ls" list all.',
        )
      if (discarded.length === 0) terminal.out(`${name} has no replaced data\n`)
      for (const { number, hosts } of discarded)
        terminal.out(`deleting the replaced data ${number} of ${name} on ${hosts.join(', ')}\n`)
    }),
})

/** @param given a service, or `@NAME` for named storage */
async function findReplaced(
  client: ClusterClient,
  given: string,
): Promise<{ readonly subject: string; readonly replaced: readonly ReplacedData[] }> {
  const storage = storageOfSubject(given)
  if (storage !== undefined) {
    const { name, replaced = [] } = await findNamedStorage(client, storage)
    return { subject: storageSubject(name), replaced }
  }
  const subject = await exactWorkload(client, 'service', given)
  const { replaced = [] } = (await describeService(client, subject)).service
  return { subject, replaced }
}

function numberIn(text: string | undefined): { readonly number?: number } {
  if (text === undefined) return {}
  if (!/^\d{1,9}$/.test(text))
    throw usage(`${text} is not the number of replaced data`, '"meseta status" lists them.')
  return { number: Number(text) }
}

const accept = command({
  name: 'accept',
  operands: '<service>',
  summary: 'Keep the data of a service as it is, although its restore has not finished.',
  about:
    'Backups then save that data again, and in time displace the older copies. Use it if you have repaired the data in another way.',
  examples: [['meseta backup accept shop/db', 'after you have loaded a dump by hand']],
  shared: connectionSettings,
  run: ({ options, operands: [given = ''], terminal }) =>
    withCluster(options, async (client) => {
      const service = await exactWorkload(client, 'service', given)
      const data = { client, service, index: undefined }
      if ((await unfinishedRestore(data)) === undefined)
        return terminal.out(`${service} has no unfinished restore\n`)
      await markRestore(data, 'done')
      const { reasons = [] } = (await describeService(client, service)).service
      const absent = reasons.find(({ code }) => code === 'DATA_LOST' || code === 'DATA_UNREACHABLE')
      terminal.out(`accepted the data of ${service}\n`)
      if (absent) terminal.note(`warning: ${service} still lacks its data: ${absent.message}`)
    }),
})

export const restoreDataCommands = [restoreDataCommand, undo, discard, accept] as const
