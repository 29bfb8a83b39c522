/** `meseta storage pack` */
import { existsSync, realpathSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isArchiveOf, requireReplaceable } from '../../../backup/saved-files.ts'
import { pack } from '../../../backup/storage/index.ts'
import { usage } from '../../../base/command-error.ts'
import * as option from '../../../settings/option.ts'
import { bytesText } from '../../../terminal/amounts.ts'
import { command } from '../../options/command.ts'
import { outputFile } from '../../options/output-file.ts'
import { forceSaveSetting } from '../../options/saved-files.ts'
import { pathOf, withProgress } from '../../transfers/commands.ts'

export const packCommand = command({
  name: 'pack',
  operands: '<directory...>',
  summary: 'Save directories of this host to a file that "restore" accepts.',
  about:
    'It needs no cluster. Stop the programs that write there first. For a service with several volumes, write ' +
    'VOLUME=DIRECTORY, where VOLUME is a key of its "storage", or @NAME for named storage.',
  examples: [
    ['meseta storage pack /srv/old/rows --file db.tar', 'for any single volume'],
    ['meseta storage pack data=/srv/a @media=/srv/b --file web.tar', 'for two volumes'],
  ],
  own: { file: option.text('the file to write', 'FILE'), ...forceSaveSetting },
  run({ options, operands, terminal }) {
    const path = outputFile(pathOf(options.file))
    const directories = Object.fromEntries(operands.map(volumeOf))
    if (Object.keys(directories).length < operands.length)
      throw usage('each directory needs a volume of its own: write VOLUME=DIRECTORY')
    const place = join(realpathSync(dirname(path)), '/')
    const around = Object.values(directories).find((each) => place.startsWith(join(each, '/')))
    if (around !== undefined) throw usage(`--file: must be outside ${around}`)
    const isPacked = () => isArchiveOf(path, { service: '', index: 0 }, Object.keys(directories))
    requireReplaceable(path, options, 'a directory', isPacked)
    return withProgress(terminal, async (progress) => [
      `saved to ${options.file} (${bytesText(await pack(directories, path, progress))})`,
    ])
  },
})

function volumeOf(operand: string): [volume: string, directory: string] {
  const named = existsSync(operand) ? null : /^([^=]+)=(.+)$/.exec(operand)
  const [, volume = 'data', directory = operand] = named ?? []
  if (!existsSync(directory) || !statSync(directory).isDirectory())
    throw usage(`${directory} is not a directory that you can read`)
  return [volume, realpathSync(directory)]
}
