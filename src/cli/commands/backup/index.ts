/** `meseta backup`: one file with all that a cluster cannot learn again. */
import { resolve } from 'node:path'
import Type from 'typebox'
import { type SavedData, serviceData } from '../../../backup/data/part.ts'
import type { Backup, Part } from '../../../backup/file.ts'
import {
  formatOf,
  isData,
  openBackup,
  readPassphrase,
  restoreBackup,
  withBackup,
  withNodes,
} from '../../../backup/index.ts'
import { reportOutcome } from '../../../backup/progress.ts'
import { gapsOf, reportOf, uncoveredBy } from '../../../backup/report.ts'
import { saveBackup } from '../../../backup/save.ts'
import { dataTimeoutSetting, scheduleSection } from '../../../backup/schedule.ts'
import { lastRestore } from '../../../backup/scheduler.ts'
import { checkSection } from '../../../backup/sections.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import { namesIn } from '../../../cluster/ids.ts'
import { ignoreRefusal } from '../../../cluster/refusals.ts'
import { restoreProblems } from '../../../health/backups.ts'
import { connectionSettings, outputSettings } from '../../../settings/shared-settings.ts'
import { listServices } from '../../../submit/client.ts'
import { renderFacts, renderJson } from '../../../terminal/listing.ts'
import { timestamp } from '../../../terminal/times.ts'
import { type CliCommand, command, noun } from '../../options/command.ts'
import { outputFile } from '../../options/output-file.ts'
import { extract } from './extract.ts'
import { passphraseSetting } from './passphrase.ts'
import { restoreDataCommands } from './restore-data.ts'

const selectionSettings = {
  only: Type.String({
    description: 'only these parts, separated by commas',
    default: '',
    placeholder: 'PARTS',
  }),
  skip: Type.String({
    description: 'leave out these parts, separated by commas',
    default: '',
    placeholder: 'PARTS',
  }),
}

function selectionOf({ only, skip }: { readonly only: string; readonly skip: string }) {
  const names = (text: string) => namesIn([text.trim()]).filter((name) => name !== '')
  return { only: names(only), skip: names(skip) }
}

const save = command({
  name: 'save',
  operands: '<file>',
  summary: 'Save the registry, services, jobs, states and keys of the cluster to one file.',
  about:
    'The cluster keeps working meanwhile. Only its owner can read the file; "-" means standard output. ' +
    'A backup with the keys of the cluster needs --passphrase-file or --unencrypted. ' +
    'It has the data of services and jobs, unless their documents say backup = "none". If some of that data cannot be saved, it saves the rest and exits with 1. ' +
    'For regular backups, set dir and passphrase_file under [backup.schedule] in the settings of a server.',
  examples: [
    ['meseta backup save cluster.backup --passphrase-file passphrase', 'an encrypted backup'],
    [
      'meseta backup save last.backup --stale --unencrypted',
      'after most servers, or most replicas of a state, were lost',
    ],
  ],
  shared: connectionSettings,
  own: {
    ...passphraseSetting,
    unencrypted: Type.Boolean({
      description: 'save keys without encryption: whoever reads the file controls the cluster',
      default: false,
    }),
    stale: Type.Boolean({
      description: 'without a quorum, save what the most current replica has',
      default: false,
    }),
    ...selectionSettings,
    ...dataTimeoutSetting,
    force: Type.Boolean({
      description: 'overwrite a file that is not a backup, or that has parts that this one lacks',
      default: false,
    }),
  },
  async run({ options, operands: [file = ''], terminal }) {
    const { passphrase_file, unencrypted, stale, force } = options
    if (unencrypted && passphrase_file !== '')
      throw usage('give only one of --passphrase-file and --unencrypted')
    if (file === '-' && terminal.live) throw usage('a backup is not text: redirect it to a file')
    const contents = await reportOutcome(() =>
      saveBackup(options, terminal, {
        ...selectionOf(options),
        passphrase: passphrase_file === '' ? undefined : readPassphrase(passphrase_file),
        path: file === '-' ? file : resolve(outputFile(file)),
        unencrypted,
        stale,
        force,
        dataTimeoutMs: options.data_timeout_ms,
      }),
    )
    if (file !== '-')
      terminal.out(`saved to ${file}\n${renderFacts(contents.parts.map(factOf), terminal)}`)
    for (const line of gapsOf(contents)) terminal.note(line)
    // With --stale, the user expects that no scheduler leads.
    const failed = (contents.missing ?? []).filter(
      (each) => each.failed && !(stale && each.name === serviceData.kind),
    )
    if (failed.length > 0)
      throw new CommandError(
        'INCOMPLETE',
        `the backup lacks ${failed.map(({ name }) => name).join(', ')}`,
      )
  },
})

async function checkData(backup: Backup, descriptor: number): Promise<Backup> {
  for (const { name, content } of backup.parts.filter(isData))
    await checkSection(descriptor, (content as SavedData).section).catch(({ message }: Error) => {
      throw usage(`${name}: ${message}`, '')
    })
  return backup
}

function factOf(part: Part): readonly [name: string, contents: string] {
  return [part.name, formatOf(part)?.describe(part.content) ?? 'needs a later release']
}

const show = command({
  name: 'show',
  operands: '<file>',
  summary: 'Check a backup, list its parts, and name the services whose data it lacks.',
  examples: [
    ['meseta backup show cluster.backup --passphrase-file passphrase', 'a line for each part'],
  ],
  shared: outputSettings,
  own: passphraseSetting,
  async run({ options, operands: [file = ''], terminal }) {
    const backup = await withBackup(file, options.passphrase_file, checkData)
    const { cluster, saved, isEncrypted, parts, missing } = backup
    const facts = parts.map(factOf)
    if (options.output === 'name') return terminal.out(facts.map(([name]) => `${name}\n`).join(''))
    if (options.output === 'json') {
      const listed = facts.map(([name, contents]) => ({ name, contents }))
      return terminal.out(
        renderJson({
          cluster,
          saved,
          encrypted: isEncrypted,
          parts: listed,
          missing,
          ...uncoveredBy(backup),
        }),
      )
    }
    const about = [
      ['cluster', cluster],
      ['saved', timestamp(Date.parse(saved))],
      ['encrypted', isEncrypted ? 'yes' : 'no'],
    ] as const
    terminal.out(renderFacts([...about, ...facts], terminal))
    for (const line of gapsOf(backup)) terminal.note(line)
  },
})

const restore = command({
  name: 'restore',
  operands: '<file>',
  summary: 'Restore a backup into new servers, which adopt the running tasks and the volumes.',
  about:
    'The command checks the whole file and the cluster before it changes anything. If it is interrupted, repeat it. ' +
    'To keep the keys and logins of the old cluster, use "meseta init --from-backup" instead.',
  examples: [
    ['meseta backup restore cluster.backup --passphrase-file passphrase', 'into empty servers'],
    ['meseta backup restore cluster.backup --only state:state', "only a framework's state"],
  ],
  shared: connectionSettings,
  own: {
    ...passphraseSetting,
    ...selectionSettings,
    force: Type.Boolean({
      description: 'replace the services, jobs, variables and settings that the cluster has',
      default: false,
    }),
  },
  async run({ options, operands: [file = ''], terminal }) {
    const backup = await openBackup(file, options.passphrase_file)
    await restoreBackup(options, backup, terminal, {
      ...selectionOf(options),
      force: options.force,
    })
  },
})

const status = command({
  name: 'status',
  summary: 'Show the last restore, and the running tasks that its backup does not describe.',
  examples: [['meseta backup status', 'what began after the backup']],
  shared: { ...connectionSettings, ...outputSettings },
  async run({ options, terminal }) {
    const [record, services] = await withNodes(options, terminal, (access) =>
      Promise.all([lastRestore(access), listServices(access.client).catch(ignoreRefusal)]),
    )
    for (const { cause, next } of services?.flatMap(restoreProblems) ?? [])
      terminal.note(`warning: ${cause}. ${next}`)
    if (options.output === 'json') return terminal.out(renderJson(record ?? {}))
    if (options.output === 'name')
      return terminal.out((record?.newer ?? []).map(({ task_id }) => `${task_id}\n`).join(''))
    if (record === undefined) return terminal.out('Services and jobs have never been restored.\n')
    const { saved_ms, restored_ms } = record
    const when = `restored on ${timestamp(restored_ms)} from the backup of ${timestamp(saved_ms)}`
    terminal.out(`${when}\n${reportOf(record)}`)
  },
})

const verbs = noun('backup', 'Back up and restore the whole cluster.', [
  save,
  show,
  extract,
  restore,
  ...restoreDataCommands,
  status,
])

/** The daemon reads the schedule, which has no flags. */
export const backupCommand: CliCommand = {
  ...verbs,
  sections: [...verbs.sections, scheduleSection],
}
