/** `meseta backup extract`: the data or the document of one service, without a cluster. */

import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { withArchive } from '../../../backup/archive.ts'
import type { SavedData } from '../../../backup/data/part.ts'
import { partsNamed } from '../../../backup/data/selection.ts'
import { documentIn, sentFilesIn, servicesIn } from '../../../backup/documents.ts'
import {
  extractToFile,
  extractToStream,
  findData,
  isEarlierExtract,
  unknownService,
  writeFile,
} from '../../../backup/extract.ts'
import { type Backup, isBackup } from '../../../backup/file.ts'
import { isData, withBackup } from '../../../backup/index.ts'
import { requireReplaceable } from '../../../backup/saved-files.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import { untilStopped } from '../../../base/signals.ts'
import * as option from '../../../settings/option.ts'
import { attachmentsText } from '../../../submit/attached-files.ts'
import { type Document, renderDocuments } from '../../../submit/exporting.ts'
import { bytesText } from '../../../terminal/amounts.ts'
import { command } from '../../options/command.ts'
import { ignoredWarning } from '../../options/ignored-flags.ts'
import { outputFile } from '../../options/output-file.ts'
import { fileError } from '../../transfers/commands.ts'
import { passphraseSetting } from './passphrase.ts'

const forms: Readonly<Record<SavedData['source'], string>> = {
  dump: 'the dump',
  storage: 'a tar archive with the storage',
  state: 'the state',
}

export const extract = command({
  name: 'extract',
  operands: '<backup> <service> [index]',
  summary: "Write a service's dump, files, state or document out of a backup, without a cluster.",
  about:
    'A dump comes out as its command has printed it. Storage becomes a tar archive, which "meseta service restore" also reads, and a state becomes a file for "meseta store restore". ' +
    'The output is not encrypted. Give the whole name of the service, and an index if several instances have data.',
  examples: [
    ['meseta backup extract cluster.backup shop/db --file db.sql', 'its dump'],
    ['meseta backup extract cluster.backup shop/uploads | tar -x', 'its files, into volumes/'],
    ['meseta backup extract cluster.backup shop/db --document', 'as a file for "apply"'],
  ],
  own: {
    ...passphraseSetting,
    file: option.text('the file to write; "-" is standard output', 'FILE', {
      default: '-',
    }),
    force: option.flag('overwrite a file that is not an earlier save of the same storage or state'),
    document: option.flag(
      'write the document of the service, with its module and files, instead of its data',
    ),
  },
  async run({ options, operands: [source = '', given = '', indexText], terminal }) {
    const { service, index } = subjectOf(given, indexText)
    if (options.document && index !== undefined)
      terminal.note(ignoredWarning(['the index'], 'with --document'))
    const path = options.file === '-' ? undefined : await targetOf(options.file)
    await withBackup(source, options.passphrase_file, async (backup, descriptor) => {
      const write = (what: string, work: (signal: AbortSignal) => Promise<void>) =>
        untilStopped(work).then(
          () => {
            if (path === undefined) return
            const size = bytesText(statSync(path).size)
            terminal.out(`wrote ${what} of ${service} to ${options.file} (${size})\n`)
          },
          (error) => Promise.reject(fileError(error)),
        )
      if (options.document) {
        const text = documentText(backup, service)
        if (path === undefined) return terminal.out(text)
        refuseOverwriting(path, options)
        return write('the document', (signal) => writeFile(path, [Buffer.from(text)], signal))
      }
      const data = findData(backup, service, index)
      if (path === undefined && terminal.live)
        throw usage('standard output is a terminal', 'Redirect it, or add --file FILE.')
      return write(forms[data.source], async (signal) => {
        const extraction = { data, saved: backup.saved, descriptor, signal }
        if (path !== undefined) {
          if (data.source === 'dump') refuseOverwriting(path, options)
          else requireReplaceable(path, options, service, () => isEarlierExtract(path, extraction))
          return extractToFile(extraction, path)
        }
        await pipeline(extractToStream(extraction), process.stdout, { end: false, signal }).catch(
          (error) => Promise.reject(signal.aborted ? signal.reason : error),
        )
      })
    })
  },
})

/** It also takes the name of a part, as `backup show` prints it. */
function subjectOf(given: string, indexText: string | undefined) {
  const [, service = given, ofPart] = /^data:(.+?)(?::(\d+))?$/.exec(given) ?? []
  const text = indexText ?? ofPart
  if (text !== undefined && !/^\d+$/.test(text))
    throw usage(`the index must be a number, not ${text}`, 'To write to a file, add --file FILE.')
  return { service, index: text === undefined ? undefined : Number(text) }
}

async function targetOf(file: string): Promise<string> {
  const path = resolve(outputFile(file))
  const isTaken = existsSync(path) && (await withArchive(path, ({ index }) => isBackup(index)))
  if (!isTaken) return path
  throw new CommandError('CONFLICT', `${file} is a backup`, 'Give --file the name of a new file.')
}

/** Nothing tells an earlier dump or document from a file that the user has written. */
function refuseOverwriting(path: string, { force }: { readonly force: boolean }): void {
  if (force || !statSync(path, { throwIfNoEntry: false })?.size) return
  const next = 'Choose another file, or overwrite it with --force.'
  throw new CommandError('CONFLICT', `${path} exists`, next)
}

function documentText(backup: Backup, service: string): string {
  const document = documentIn(backup, service)
  const parts = partsNamed(backup.parts.filter(isData), service)
  if (document === undefined && parts.some(({ content }) => (content as SavedData).removed))
    throw new CommandError(
      'NOT_FOUND',
      `${service} was removed before the backup, which has only its files`,
      'Try an older backup.',
    )
  if (document === undefined) throw unknownService(service, servicesIn(backup))
  const documents = new Map([[service, document as unknown as Document]])
  const files = sentFilesIn(backup, service, document)
  return renderDocuments('service', documents, 'table') + attachmentsText(files)
}
