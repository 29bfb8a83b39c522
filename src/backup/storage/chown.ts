/** Hands storage to another user: its files, and the documents that ran as the former one. */
import { ApplyWork, type RefusalDetails } from '../../../protocol/work/index.ts'
import { qualifyName } from '../../../protocol/work/names.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import { mapValues } from '../../base/map-values.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { callScheduler, describeJob, describeService, inAllRoles } from '../../submit/client.ts'
import { listNamedStorage } from '../../submit/storage.ts'
import { tasksOf } from '../../workloads/parts.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import { namedMounts, usesStorage } from '../../workloads/storage.ts'
import { storageOf } from '../../workloads/uses.ts'
import { type Instance, whileChowned } from './index.ts'

type Kind = 'service' | 'job'
type Document = Pick<ServiceDocument, 'user' | 'image_user' | 'storage' | 'init' | 'sidecar'>

export interface Handover {
  readonly user: string
  readonly storage: Set<string>
  /** The documents with their new user, by full name. */
  readonly work: Record<Kind, Record<string, Document>>
  /** The users who go on writing there. They keep their files. An empty name is the default user. */
  readonly others: Set<string>
}

/** Takes along all that shares named storage with the service and has its user, or those would fail. */
export async function handoverOfService(
  client: ClusterClient,
  given: string,
  user: string,
): Promise<Handover> {
  const { service, document } = await describeService(client, given)
  const first = document as Document
  if (!usesStorage(first)) throw usage(`${service.name} has no storage`, '')
  if (first.image_user)
    throw usage(`${service.name} runs as the user of its image`, 'Give its document a user first.')
  const handover = newHandover(user)
  const handed = <T extends Pick<Document, 'user' | 'image_user'>>(task: T): T =>
    task.user === first.user && !task.image_user ? { ...task, user } : task
  const add = (kind: Kind, name: string, old: Document): void => {
    if ((old as ServiceDocument).update?.canary > 0)
      throw usage(
        `${name} has canaries, so instances would keep the former user`,
        'Apply it without update.canary first.',
      )
    const changed = {
      ...handed(old),
      ...(old.init && { init: mapValues(old.init, handed) }),
      ...(old.sidecar && { sidecar: mapValues(old.sidecar, handed) }),
    }
    handover.work[kind][name] = changed
    for (const [storage] of storageOf(name, old)) handover.storage.add(storage)
    for (const task of tasksOf(changed)) handover.others.add(task.user ?? '')
  }
  add('service', service.name, first)
  // The loop also visits the storage that it adds.
  for (const storage of handover.storage) {
    for (const { kind, name, document } of await sharersOf(client, storage)) {
      if (handed(document) !== document) add(kind, name, document)
      else for (const each of writersIn(document)) handover.others.add(each)
    }
  }
  return handover
}

/** Changes no document. @throws CommandError CONFLICT if a service would lose its files */
export async function handoverOfStorage(
  client: ClusterClient,
  storage: string,
  user: string,
): Promise<Handover> {
  for (const { kind, name, document } of await sharersOf(client, storage)) {
    const isOther = (each: string) => each !== user && each !== 'root'
    if (kind === 'service' && writersIn(document).some(isOther))
      throw new CommandError(
        'CONFLICT',
        `the service ${name} writes to ${storage} as another user`,
        `To hand over both: meseta service chown ${name} ${user}`,
      )
  }
  return { ...newHandover(user), storage: new Set([storage]) }
}

/** The documents change while the tasks are stopped, so that none starts on files of another user. */
export async function handOver(subject: Instance, handover: Handover): Promise<void> {
  const { user, storage, work, others } = handover
  const apply = async (plan: boolean): Promise<void> => {
    if (Object.keys(work.service).length === 0) return
    await callScheduler(inAllRoles(subject.client), ApplyWork, { apply_work: { work, plan } })
  }
  await apply(true).catch((error: CommandError) => {
    // That refusal asks for this very command.
    const { refusals } = (error.details ?? {}) as RefusalDetails
    if (!refusals?.every(({ code }) => code === 'STORAGE_KEPT')) throw error
  })
  const services = Object.keys(work.service)
  const chown = { user, services, storage: [...storage], others: [...others] }
  await whileChowned(subject, chown, () => apply(false))
}

function newHandover(user: string): Handover {
  return { user, storage: new Set(), work: { service: {}, job: {} }, others: new Set() }
}

function writersIn(document: Document): string[] {
  return tasksOf(document)
    .filter((task) => namedMounts(task).some(([, mount]) => !mount.read_only))
    .map(({ user = '' }) => user)
}

async function sharersOf(
  client: ClusterClient,
  storage: string,
): Promise<Array<{ readonly kind: Kind; readonly name: string; readonly document: Document }>> {
  const all = await listNamedStorage(inAllRoles(client))
  const { services = [], jobs = [] } = all.find(({ name }) => name === storage) ?? {}
  const read = async (kind: Kind, name: string) => {
    const describe = kind === 'service' ? describeService : describeJob
    const { document } = await describe(client, qualifyName(name, '*'))
    return { kind, name, document: document as Document }
  }
  return Promise.all([
    ...services.map((name) => read('service', name)),
    ...jobs.map((name) => read('job', name)),
  ])
}
