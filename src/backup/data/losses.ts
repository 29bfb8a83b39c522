/** Finds out which volumes of a service are lost, and lets the service start without them. */
import { ForgetNamedStorage, ForgetStorage } from '../../../protocol/work/index.ts'
import { CommandError } from '../../base/command-error.ts'
import { agentsOf } from '../../cluster/agents.ts'
import { volumesOf } from '../../cluster/reserved.ts'
import { readAgents } from '../../health/facts.ts'
import { callScheduler, describeService } from '../../submit/client.ts'
import { homesOf, type Location, listNamedStorage, locationOf } from '../../submit/storage.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import { usesStorage } from '../../workloads/storage.ts'
import { namedStorageOf } from './coverage.ts'
import type { Subject } from './part.ts'

interface Place extends Location {
  /** Makes the scheduler create empty volumes elsewhere. It refuses while a task may use these. */
  forget(): Promise<unknown>
}

export interface Survey {
  readonly hasStorage: boolean
  readonly lost: readonly Place[]
  readonly present: readonly Place[]
}

/** @throws CommandError CONFLICT if an agent with some of the data may still return */
export async function survey({ client, service, index }: Subject): Promise<Survey> {
  const document = (await describeService(client, service)).document as ServiceDocument
  const places: Place[] = []
  for (const home of await homesOf(client, service)) {
    const forget_storage = { name: service, index: home.index }
    const forget = () => callScheduler(client, ForgetStorage, { forget_storage })
    if (home.index === (index ?? home.index)) places.push({ ...home, forget })
  }
  const mounted = namedStorageOf(service, document)
  for (const storage of mounted.length > 0 ? await listNamedStorage(client) : []) {
    const location = locationOf(storage)
    const forget_named_storage = { name: storage.name, keep: true }
    const forget = () => callScheduler(client, ForgetNamedStorage, { forget_named_storage })
    if (location && mounted.includes(storage.name)) places.push({ ...location, forget })
  }
  for (const { id, state } of (await readAgents(client.master)).agents) {
    const host = places.find(({ agent_id }) => agent_id === id)?.hostname
    if (host === undefined || state === 'active' || state === 'deactivated') continue
    throw new CommandError(
      'CONFLICT',
      `its data is on ${host}, which is ${state} and may return`,
      `If that host is lost: meseta host lost ${host} --yes. In a cluster that was started by hand: meseta agent gone ${id} --yes`,
    )
  }
  const existing = new Set(volumesOf(await agentsOf(client)).map(({ id }) => id))
  const exists = ({ volumes }: Place) => Object.keys(volumes).some((id) => existing.has(id))
  return {
    hasStorage: usesStorage(document),
    lost: places.filter((each) => !exists(each)),
    present: places.filter(exists),
  }
}
