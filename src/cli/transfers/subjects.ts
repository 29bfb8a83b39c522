/** What the commands of commands.ts work on: an instance of a service, or named storage. */

import { GetStorage } from '../../../protocol/work/index.ts'
import { qualifyName, shortName } from '../../../protocol/work/names.ts'
import type { Instance } from '../../backup/storage/index.ts'
import { type CommandError, usage } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { callScheduler, describeService } from '../../submit/client.ts'
import { exactWorkload, resolveWorkload } from '../../submit/names.ts'
import {
  findNamedStorage,
  type Location,
  locationOf,
  readNamedStorage,
} from '../../submit/storage.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { tasksOf } from '../../workloads/parts.ts'
import type { Place, ServiceDocument } from '../../workloads/spec.ts'
import { namedStorage, ownStorage } from '../../workloads/storage.ts'
import { writtenPaths } from '../../workloads/written-paths.ts'
import type { Described } from '../options/command.ts'

export type Verb = 'save' | 'restore' | 'move' | 'adopt'

export interface Found {
  readonly instance: Pick<Instance, 'client' | 'name' | 'index' | 'isNamed'>
  /** Where its data is now. */
  readonly locations: readonly Location[]
  /** The names of its volumes in a saved file. */
  readonly folders: readonly string[]
  /** Others that mount some of it. */
  readonly sharers: readonly string[]
  /** Warnings about the data that a save lacks. */
  readonly omissions?: readonly string[]
}

export interface Subject {
  readonly operands: string
  /** Whether `save` and `restore` also take the name of a project. */
  readonly takesProjects?: boolean
  readonly help: Readonly<Record<Verb, Described>>
  find(
    client: ClusterClient,
    operands: ReadonlyArray<string | undefined>,
    verb: Verb,
    terminal: Terminal,
  ): Promise<Found>
}

const ARCHIVE =
  'The file is a tar archive. Without --force, it replaces only an earlier save of the same data, and only when it is complete.'
const MOVING =
  'It takes along all that must be on the same host. The former volumes are deleted when the new ones are verified. Ctrl-C cancels the move. If the command ends in another way, the move goes on.'

export const instanceSubject: Subject = {
  operands: '<name> [index]',
  takesProjects: true,
  help: {
    save: {
      summary: "Save the storage of a service's instance, or of a whole project, to a file.",
      about: `It copies the data while the instance runs, and stops the instance only to copy the last changes. That includes its named storage, and all that mounts it. It also saves the data that a removed service has left. ${ARCHIVE}`,
      examples: [
        ['meseta service save db --file db.tar', 'all volumes of its only instance'],
        ['meseta service save shop/ --file shop.tar', 'all storage of the project shop'],
        ['meseta service save kafka 2 --file kafka-2.tar', 'the data of instance 2'],
      ],
    },
    restore: {
      summary:
        "Replace the storage of a service's instance, or of a whole project, with a saved one.",
      about:
        'The file may come from another cluster. A file of another service, instance or project needs --other-source. The instance keeps running until the new data is complete and verified. The former data is set aside for "meseta backup undo". If its host is lost, it gets new volumes on another one.',
      examples: [
        [
          'meseta service restore db --file db.tar --yes',
          'on its host, or another if that is lost',
        ],
        ['meseta service restore db --file db.tar --to host4 --yes', 'on this host'],
        ['meseta service restore copy --file db.tar --other-source --yes', 'into another service'],
        ['meseta service restore shop/ --file shop.tar --yes', 'a project that you have applied'],
      ],
    },
    move: {
      summary: "Move a service's instance and its storage to another host.",
      about: `It copies the data while the instance runs, and stops the instance only to copy the last changes. ${MOVING}`,
      examples: [
        ['meseta service move db', 'to a host that has room'],
        ['meseta service move kafka 2 --to host4', 'instance 2, to this host'],
      ],
    },
    adopt: {
      summary: "Give a service's instance back the volumes that it has left on a host.",
      about:
        '"meseta status" names such volumes, as when a lost host has returned, or the cluster was restored from a backup. This command copies and deletes nothing. An instance that runs is restarted, and its unfinished restore ends.',
      examples: [
        [
          'meseta service adopt db --volume db-0-15e0d473-data',
          'with all volumes that belong to this one',
        ],
      ],
    },
  },
  async find(client, [given = '', text], verb, terminal) {
    if (text !== undefined && !/^\d{1,4}$/.test(text))
      throw usage(`the index must be a number, not ${text}`)
    const removed = verb === 'save' ? await findRemoved(client, given, text) : undefined
    if (removed !== undefined) return removed
    // Except for a save, --yes confirms the change of the data, and must not confirm a prefix too.
    const name = await (verb === 'save'
      ? resolveWorkload(client, 'service', given, { yes: false, terminal, strict: true })
      : exactWorkload(client, 'service', given))
    const { service, document } = await describeService(client, name)
    const own = Object.keys(ownStorage(document) ?? {})
    const named = [...namedStorage(document).keys()]
    const movesGroup =
      verb === 'move' && named.length + Number(!!(document.place as Place).same_host) > 0
    const omissions = omissionsOf(name, document)
    if (own.length + named.length === 0 && !movesGroup)
      throw usage(`${name} has no storage`, verb === 'save' ? omissions.join('\n') : '')
    const { homes } = (await callScheduler(client, GetStorage, { get_storage: { name } }))
      .get_storage
    const isAmbiguous = service.count > 1 || (service.count === 0 && homes.length > 1)
    if (text === undefined && isAmbiguous && own.length > 0 && !movesGroup) throw indexNeeded(name)
    const index = Number(text ?? (service.count === 0 ? homes[0]?.index : 0) ?? 0)
    const all = named.length > 0 ? (await readNamedStorage(client)).all : []
    const mounted = all.filter(
      (each) => each.services.includes(service.name) && named.includes(shortName(each.name)),
    )
    const users = mounted.flatMap(({ services, jobs }) => [...services, ...jobs])
    return {
      instance: { client, name, index },
      locations: [
        ...homes.filter((each) => each.index === index),
        ...mounted.flatMap((each) => locationOf(each) ?? []),
      ],
      folders: [...own, ...named.map((each) => `@${each}`)],
      sharers: [...new Set(users)].filter((each) => each !== service.name),
      omissions,
    }
  },
}

/** The data that a removed service has left. Undefined if no such service has this very name. */
async function findRemoved(
  client: ClusterClient,
  given: string,
  indexText: string | undefined,
): Promise<Found | undefined> {
  const { retained, fullName } = await readNamedStorage(client)
  const all = retained.filter(({ service, removed }) => removed && service === fullName(given))
  if (indexText === undefined && all.length > 1) throw indexNeeded(given)
  const found = all.find(({ index }) => index === Number(indexText ?? index))
  if (found === undefined) return undefined
  // Without a role, the name would get the login's role.
  const name = found.service === given ? given : qualifyName(found.service, '*')
  const instance = { client, name, index: found.index }
  return { instance, locations: [], folders: Object.keys(found.volumes), sharers: [] }
}

function indexNeeded(name: string): CommandError {
  return usage(
    `${name} has several instances, so give the index of one`,
    `"meseta service storage ${name}" lists them.`,
  )
}

/** Only storage can be saved. The tasks of a document may also write to paths of their host. */
export function omissionsOf(name: string, document: object): string[] {
  return tasksOf(document as ServiceDocument)
    .flatMap(writtenPaths)
    .map(
      ({ path, target }) =>
        `warning: the data of ${name} at ${target} is not saved, because it is ${path} of its host: copy that yourself`,
    )
}

const LAST_CHANGES =
  'It copies the data while tasks use it, and stops them only to copy the last changes.'

export const namedStorageSubject: Subject = {
  operands: '<name>',
  help: {
    save: {
      summary: 'Save named storage to a file.',
      about: `${LAST_CHANGES} ${ARCHIVE}`,
      examples: [['meseta storage save shop/media --file media.tar', 'only this storage']],
    },
    restore: {
      summary: 'Replace the data of named storage with saved data.',
      about:
        'A file of other storage needs --other-source. The tasks keep running until the new data is complete and verified. The former data is set aside for "meseta backup undo @NAME". If its host is lost, it gets a new volume on another one.',
      examples: [
        [
          'meseta storage restore shop/media --file media.tar --yes',
          'on its host, or another if that is lost',
        ],
      ],
    },
    move: {
      summary: 'Move named storage and all that mounts it to another host.',
      about: `${LAST_CHANGES} ${MOVING}`,
      examples: [['meseta storage move shop/media --to host4', 'to this host']],
    },
    adopt: {
      summary: 'Give named storage back a volume that it has left on a host.',
      about:
        '"meseta status" names such a volume, as when a lost host has returned, or the cluster was restored from a backup. This command copies and deletes nothing. Its tasks are restarted.',
      examples: [
        [
          'meseta storage adopt media --volume media.named-0-15e0d473-data',
          'in place of its present one',
        ],
      ],
    },
  },
  async find(client, [given = '']) {
    const storage = await findNamedStorage(client, given)
    return {
      // Without a role, the name would get the login's role.
      instance: { client, name: qualifyName(storage.name, '*'), index: 0, isNamed: true },
      locations: [locationOf(storage) ?? []].flat(),
      folders: [`@${shortName(storage.name)}`],
      sharers: [...storage.services, ...storage.jobs],
    }
  },
}
