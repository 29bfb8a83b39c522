/** `meseta remove`: the opposite of `apply`. */
import Type from 'typebox'
import type { WorkHome } from '../../../protocol/work/index.ts'
import { qualifyName, roleOfName, shortName } from '../../../protocol/work/names.ts'
import { usage } from '../../base/command-error.ts'
import { type ClusterClient, withCluster } from '../../cluster/connection.ts'
import { connectionSettings, yesSetting } from '../../settings/shared-settings.ts'
import { projectRole } from '../../submit/application/application.ts'
import { orphansOf } from '../../submit/application/orphans.ts'
import {
  orphanSetting,
  projectIn,
  projectSettings,
  withUsageErrors,
} from '../../submit/application/project.ts'
import { type Names, remove } from '../../submit/application/removing.ts'
import {
  homesOf,
  isVolumeAt,
  namedStorageIn,
  storedDocuments,
  unlessMissing,
} from '../../submit/application/survey.ts'
import { advisedName, roleSetting } from '../../submit/client.ts'
import { exactName } from '../../submit/planning.ts'
import { openFiles, workIn } from '../../submit/reading.ts'
import { deleteData, deleteNamedStorage, readNamedStorage } from '../../submit/storage.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import {
  deletablePaths,
  leftStorage,
  namesIn,
  type Project,
} from '../../workloads/import/compose/index.ts'
import type { WorkloadDocuments } from '../../workloads/spec.ts'
import { namedStorage } from '../../workloads/storage.ts'
import { command } from '../options/command.ts'
import { fileSetting, filesOf } from '../options/files.ts'

export const removeCommand = command({
  name: 'remove',
  operands: '[files...]',
  summary: 'Remove the services and jobs of files, but keep their data.',
  about:
    'Waits until the instances have ended. Of a Compose file, it removes the services of all profiles, and the secrets that "apply" has set.',
  examples: [
    ['meseta remove -f compose.yaml', 'the next "apply" finds the data again'],
    ['meseta remove -f shop.toml --volumes --yes', 'also deletes the data'],
  ],
  shared: { ...connectionSettings, ...roleSetting },
  own: {
    ...fileSetting,
    ...projectSettings,
    ...orphanSetting,
    volumes: Type.Boolean({
      description: 'also delete their storage, unless it is external or others mount it',
      default: false,
      short: 'v',
    }),
    ...yesSetting,
  },
  run: ({ options, operands, terminal }) => {
    const files = openFiles(filesOf(options.file, operands))
    const given = projectIn(files, options, terminal) ?? workIn(files)
    if ('job' in given && options.remove_orphans)
      throw usage('--remove-orphans is for Compose files')
    return withCluster(options, async (client) => {
      const names =
        'job' in given
          ? namesOfDocuments(given)
          : await namesOfProject(client, given, options.remove_orphans, terminal)
      const withData = await servicesToWipe(client, names, terminal)
      const named = await ownStorageOf(client, names, terminal)
      const data = [
        ...withData,
        ...named.flatMap(({ name, location }) => (location ? `storage ${name}` : [])),
      ].join(', ')
      if (options.volumes && data !== '' && !options.yes)
        throw usage(`this deletes the data of ${data}`, 'Add --yes to confirm.')
      const removed = await remove(client, names, terminal)
      if (options.volumes) {
        for (const name of withData) await deleteData(client, { name }, terminal)
        // Storage that no task has mounted has gone with its services.
        for (const { name } of named)
          await unlessMissing(deleteNamedStorage(client, exactName(client, name), terminal))
      } else if (data !== '')
        terminal.note(`The data of ${data} is kept. To delete it, add --volumes.`)
      const all = [...new Set([...names.services, ...names.jobs])]
      if (removed === 0 && !(options.volumes && data !== ''))
        terminal.note(`Nothing to remove: the cluster has none of ${all.join(', ')}.`)
    })
  },
})

interface Removal extends Names {
  /** The named storage that the files create, and so may delete. */
  readonly storage: readonly string[]
  /** Whether the files may delete the data that an instance has for itself. By default, they may. */
  readonly mayWipe?: (service: string, home: WorkHome) => boolean
}

function namesOfDocuments({ service, job }: WorkloadDocuments): Removal {
  const storage = [...Object.entries(service), ...Object.entries(job)].flatMap(([user, document]) =>
    [...namedStorage(document)].flatMap(([name, size]) =>
      size === undefined ? [] : qualifyName(name, roleOfName(user)),
    ),
  )
  return { services: Object.keys(service), jobs: Object.keys(job), secrets: [], storage }
}

export async function namesOfProject(
  client: ClusterClient,
  project: Project,
  removes: boolean,
  terminal: Terminal,
): Promise<Removal> {
  const role = await projectRole(client, project)
  const { work, secrets, hasStorage, mountsStorage } = withUsageErrors(() => namesIn(project))
  const [service, job, { own: storage }] = await Promise.all([
    storedDocuments(client, 'service', role),
    storedDocuments(client, 'job', role),
    namedStorageIn(client, role),
  ])
  const isWanted = (_: string, name: string) => work.includes(name)
  const orphans = orphansOf(project, role, { service, job }, { isWanted, removes }, terminal)
  const full = (name: string) => qualifyName(name, role)
  const ofKind = (wanted: string) => [
    ...work.map(full),
    ...orphans.flatMap(({ kind, name }) => (kind === wanted ? name : [])),
  ]
  const removed = [...ofKind('service'), ...ofKind('job')]
  const named = storage.map(({ name }) => shortName(name))
  const left = leftStorage(project, named, { service, job })
  for (const { name, external, services, jobs } of storage) {
    const isUsed = [...services, ...jobs].some((user) => !removed.includes(user))
    const hasLeft = left.includes(shortName(name)) || !mountsStorage(shortName(name))
    if (!external && !isUsed && hasLeft)
      terminal.note(
        `The storage ${name} is not in the file, and stays. To delete it: meseta storage rm ${name}`,
      )
  }
  return {
    services: ofKind('service'),
    jobs: ofKind('job'),
    secrets: secrets.map(full),
    storage: named.filter((name) => hasStorage(name) && !left.includes(name)).map(full),
    mayWipe(fullName, { labels, volumes }) {
      const name = shortName(fullName)
      const stored = service.get(name) ?? { labels }
      const paths = deletablePaths(project, name, stored, { mayDelete: hasStorage, named })
      return Object.keys(volumes).every((id) => paths.some((path) => isVolumeAt(id, path)))
    },
  }
}

/** The volumes of an instance can only be deleted together, so one that must stay keeps them all. */
export async function servicesToWipe(
  client: ClusterClient,
  { services, mayWipe = () => true }: Removal,
  terminal: Terminal,
) {
  const homes = await Promise.all(services.map((name) => homesOf(client, name)))
  return services.filter((name, index) => {
    const own = homes[index]!
    if (own.every((home) => mayWipe(name, home))) return own.length > 0
    terminal.note(
      `The data of ${name} stays, because it has a volume that is external or not in the file. To delete it: meseta service wipe ${advisedName(client, name)}`,
    )
    return false
  })
}

/** The named storage that is not external, and that nothing else mounts. */
async function ownStorageOf(client: ClusterClient, names: Removal, terminal: Terminal) {
  if (names.storage.length === 0) return []
  const { all, fullName } = await readNamedStorage(client)
  const [services, jobs] = [names.services.map(fullName), names.jobs.map(fullName)]
  const created = names.storage.map(fullName)
  return all.filter((storage) => {
    if (storage.external || !created.includes(storage.name)) return false
    const others = [
      ...storage.services.filter((name) => !services.includes(name)),
      ...storage.jobs.filter((name) => !jobs.includes(name)),
    ]
    if (others.length > 0)
      terminal.note(`The storage ${storage.name} stays, because of ${others.join(', ')}.`)
    return others.length === 0
  })
}
