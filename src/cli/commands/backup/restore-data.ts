import Type from 'typebox'
import { partName } from '../../../backup/data/part.ts'
import { restoreData } from '../../../backup/data/restore.ts'
import { markRestore, unfinishedRestore } from '../../../backup/data/unrestored.ts'
import { checkNames, isData, selector, withBackup } from '../../../backup/index.ts'
import { gapsOf } from '../../../backup/report.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import { untilStopped } from '../../../base/signals.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { namesIn } from '../../../cluster/ids.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { exactWorkload } from '../../../submit/names.ts'
import { command } from '../../options/command.ts'

import { passphraseSetting } from './passphrase.ts'

export const restoreDataCommand = command({
  name: 'restore-data',
  operands: '<file> [services...]',
  summary: 'Give services the data that they have lost, from a backup.',
  about:
    'Data is lost if its agent is marked as gone. Data that still exists stays, unless you name its service and add --force. ' +
    'A service with a state or a dump first starts empty, so keep its clients away until the command has ended. If it is interrupted, repeat it.',
  examples: [
    ['meseta backup restore-data cluster.backup --passphrase-file passphrase', 'all lost data'],
    ['meseta backup restore-data cluster.backup shop/db --force', 'take one service back'],
  ],
  shared: connectionSettings,
  own: {
    ...passphraseSetting,
    force: Type.Boolean({ description: 'replace the data of the named services', default: false }),
  },
  run({ options, operands: [file = '', ...services], terminal }) {
    const { force, passphrase_file } = options
    const only = namesIn(services).map((name) => partName(name.replace(/^data:(?!\d+$)/, '')))
    if (force && only.length === 0) throw usage('--force: name the services whose data it replaces')
    return withBackup(file, passphrase_file, async (backup, descriptor) => {
      for (const line of gapsOf(backup)) terminal.note(line)
      const all = backup.parts.filter(isData)
      checkNames(
        { only },
        all.map(({ name }) => name),
      )
      if (all.length === 0) return terminal.out('The backup has no data of services.\n')
      const parts = all.filter(({ name }) => selector({ only })(name))
      const failed = await withCluster(options, (client) =>
        untilStopped((signal) =>
          restoreData(parts, { client, terminal, options, signal, descriptor, force }),
        ),
      )
      if (failed.length === 0) return
      const next = 'Remove the cause, and repeat the command.'
      throw new CommandError('INCOMPLETE', `not restored: ${failed.join(', ')}`, next)
    })
  },
})

export const accept = command({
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
      terminal.out(`accepted the data of ${service}\n`)
    }),
})
