import { usage } from '../../base/command-error.ts'
import { withCluster } from '../../cluster/connection.ts'
import * as option from '../../settings/option.ts'
import { connectionSettings, yesSetting } from '../../settings/shared-settings.ts'
import { roleSetting } from '../../submit/client.ts'
import { contentsOf } from '../../submit/compose/survey.ts'
import { openFiles, workIn } from '../../submit/reading.ts'
import { dataOf, removalOfDocuments, remove } from '../../submit/removing.ts'
import { removalOfProject } from '../../workloads/import/compose/application/removal.ts'
import type { Project } from '../../workloads/import/compose/index.ts'
import { command } from '../options/command.ts'
import {
  fileSetting,
  filesOf,
  orphanSetting,
  otherFolderSetting,
  projectIn,
  projectSettings,
} from '../options/files.ts'

export const removeCommand = command({
  name: 'remove',
  operands: '[files...]',
  summary: 'Remove the services and jobs of files, but keep their data.',
  about:
    'Waits until the instances have ended. Of a Compose file, it removes the services of all profiles, and the secrets of the file that they use.',
  examples: [
    ['meseta remove -f compose.yaml', 'the next "apply" finds the data again'],
    ['meseta remove -f shop.toml --volumes --yes', 'also deletes the data'],
  ],
  shared: { ...connectionSettings, ...roleSetting },
  own: {
    ...fileSetting,
    ...projectSettings,
    ...orphanSetting,
    ...otherFolderSetting,
    volumes: option.flag('also delete their storage, unless it is external or others mount it', {
      short: 'v',
    }),
    ...yesSetting,
  },
  run: ({ options, operands, terminal }) => {
    const files = openFiles(filesOf(options.file, operands))
    const given = projectIn(files, options, terminal) ?? workIn(files)
    return withCluster(options, async (client) => {
      const ofProject = async (project: Project) => {
        const contents = await contentsOf(client, project)
        const { remove_orphans: removesOrphans, overwrite } = options
        return removalOfProject(project, contents, { removesOrphans, overwrite }, terminal)
      }
      const removal = 'job' in given ? removalOfDocuments(given) : await ofProject(given)
      const data = await dataOf(client, removal, terminal)
      const named = data.names.join(', ')
      const losesData = options.volumes && named !== ''
      if (losesData && !options.yes)
        throw usage(`this deletes the data of ${named}`, 'Add --yes to confirm.')
      const removed = await remove(client, removal, terminal)
      if (options.volumes) await data.delete()
      else if (named !== '')
        terminal.note(`The data of ${named} is kept. To delete it, add --volumes.`)
      const all = [...new Set([...removal.services, ...removal.jobs])]
      if (removed === 0 && !losesData)
        terminal.note(`Nothing to remove: the cluster has none of ${all.join(', ')}.`)
    })
  },
})
