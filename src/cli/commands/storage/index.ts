import { CreateStorage, type WorkStorage } from '../../../../protocol/work/index.ts'
import { shortName } from '../../../../protocol/work/names.ts'
import { storageSubject } from '../../../backup/data/part.ts'
import { usage } from '../../../base/command-error.ts'
import { replacedNotices } from '../../../health/replaced-data.ts'
import { parseAmount } from '../../../resources/index.ts'
import * as option from '../../../settings/option.ts'
import { confirmed, yesSetting } from '../../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../../submit/client.ts'
import {
  deleteNamedStorage,
  findNamedStorage,
  listNamedStorage,
  locationOf,
  lostStorageWarnings,
  pathsOf,
} from '../../../submit/storage.ts'
import { sizeText } from '../../../terminal/amounts.ts'
import { type Listing, renderListing } from '../../../terminal/listing.ts'
import { clusterCommand, viewCommand } from '../../options/cluster-command.ts'
import { noun } from '../../options/command.ts'
import { storageChown } from '../../transfers/chown.ts'
import { transferCommandsFor } from '../../transfers/commands.ts'
import { namedStorageSubject } from '../../transfers/subjects.ts'
import { packCommand } from './pack.ts'

const ls = viewCommand({
  name: 'ls',
  summary: 'List the named storage, with its host and what mounts it.',
  examples: [
    ['meseta storage ls', 'all that you may see'],
    ['meseta storage ls --role shop -o wide', 'of one role, with the directories on the hosts'],
  ],
  own: roleSetting,
  async render({ client, options, terminal }) {
    const all = await listNamedStorage(client)
    for (const warning of await lostStorageWarnings(client, all)) terminal.note(warning)
    for (const each of all)
      for (const { cause, next } of replacedNotices({ ...each, name: storageSubject(each.name) }))
        terminal.note(`${cause}. ${next}`)
    const placed = all.flatMap((each) => {
      const location = locationOf(each)
      return location === undefined ? [] : { ...location, role: each.role }
    })
    const paths = await pathsOf(client, ['wide', 'json'].includes(options.output) ? placed : [])
    const rows = all.map((each) => ({ ...each, path: paths.get(each.location?.volume ?? '') }))
    return renderListing(listing, rows, options.output, terminal)
  },
})

const create = clusterCommand({
  name: 'create',
  operands: '<name>',
  summary: 'Create named storage that documents mount without a size.',
  about:
    'It gets its host when a task first mounts it. "meseta remove --volumes" and "meseta service wipe" leave it alone.',
  examples: [['meseta storage create shop/media --size 50GB', 'for the services of the role shop']],
  shared: roleSetting,
  own: {
    size: option.text('as in 512MB or 50GB', 'SIZE', { default: '1GB' }),
  },
  async run({ client, options, operands: [name = ''], terminal }) {
    const size = parseAmount('disk', options.size)
    if (!size.ok || size.value < 1)
      throw usage(`--size: '${options.size}' must be a size of at least 1MB, as in 50GB`)
    const create_storage = { name, size: size.value }
    const { storage } = (await callScheduler(client, CreateStorage, { create_storage }))
      .create_storage
    terminal.out(`created the storage ${storage.name} (${sizeText(storage.size)})\n`)
  },
})

function deleting(name: 'rm' | 'wipe', summary: string, about: string) {
  return clusterCommand({
    name,
    summary,
    about,
    operands: '<name>',
    examples: [[`meseta storage ${name} shop/media --yes`, 'in the role shop']],
    shared: { ...roleSetting, ...yesSetting },
    async run({ client, options, operands: [given = ''], terminal }) {
      const { name: full, location } = await findNamedStorage(client, given)
      if (location !== undefined)
        confirmed(options, `this deletes the data of the storage ${full} on ${location.hostname}`)
      await deleteNamedStorage(client, given, terminal, name === 'wipe')
    },
  })
}

export const storageCommand = noun('storage', 'Manage the storage that services and jobs share.', [
  ls,
  create,
  deleting('rm', 'Delete named storage and its data.', 'No service or job may mount it.'),
  deleting(
    'wipe',
    'Delete the data of named storage, which then starts empty.',
    'Documents may mount it, but their tasks must have ended. If its host is lost, they start on another one.',
  ),
  ...transferCommandsFor(namedStorageSubject),
  storageChown,
  packCommand,
])

const listing: Listing<WorkStorage & { readonly path: string | undefined }> = {
  empty: 'There is no named storage. To create some: meseta storage create NAME --size 1GB',
  name: ({ name }) => name,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'SIZE', value: ({ size }) => sizeText(size), right: true },
    { title: 'HOST', value: ({ location }) => location?.hostname ?? '' },
    { title: 'USED', value: ({ used }) => (used ? 'yes' : 'no') },
    {
      title: 'MOUNTED BY',
      value: ({ services, jobs }) => [...services, ...jobs].map(shortName).join(', '),
    },
    { title: 'PATH', value: ({ path }) => path ?? '', wide: true },
  ],
}
