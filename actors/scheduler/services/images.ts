/** Learns the digests of images from agents: those that instances have, and the newest ones of their names. */

import { INSPECTION_MS, InspectImage } from '../../../protocol/agent/image-inspection.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import type { TaskStatus } from '../../../protocol/v1/index.ts'
import type { NewestImage } from '../../../protocol/work/index.ts'
import { roleOfName, splitTaskId } from '../../../protocol/work/names.ts'
import { defined } from '../../../src/base/defined.ts'
import { imageSource, isContentDigest } from '../../../src/containers/images/index.ts'
import { missingFeature } from '../../../src/workloads/fit/features.ts'
import { isInSandbox } from '../../../src/workloads/images.ts'
import { ask } from '../core/requests.ts'
import { afterEach, saveWorkload } from '../core/state.ts'
import { idOf, type SurveyedAgent } from '../core/survey.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { withRegistryLogin } from '../secrets/launching.ts'
import { type Service, type Version, versionOf } from './service.ts'
import type { ServicesState } from './state.ts'
import { digestIn, hasAllDigests, setDigest } from './updates/digests.ts'
import { ServiceWorkload } from './workload.ts'

/** For each team, because each lookup is a process on an agent. */
const LOOKUPS_MAX = 16

type Inspected = Reply<typeof InspectImage>

/** Call this for each status, also of an init task or a sidecar. */
export function followImages(state: ServicesState, status: TaskStatus): void {
  const { task_id, part } = splitTaskId(status.task_id.value)
  const { workload, task } = state.tasks.get(task_id) ?? {}
  if (!(workload instanceof ServiceWorkload) || task === undefined) return
  const { document: service } = workload
  const { images = [] } = status.container_status ?? {}
  if (images.length === 0 || (task.has_digests && !task.lacks_digest)) return
  for (const { name, digest } of images) {
    const known = learn(state, service, task, name, digest)
    // The tag has moved between the starts of two instances.
    if (task.lacks_digest && known !== digest && ![known, digest].some(isContentDigest))
      service.ending = [...new Set(service.ending).add(task_id)]
  }
  const version = versionOf(service, task.version) as Version
  if (part === undefined && hasAllDigests(version)) task.has_digests = true
  saveWorkload(state, workload)
}

/** Returns the digest that the task's version has afterwards. */
function learn(
  { restoredMs = 0 }: ServicesState,
  service: Service,
  task: TaskRecord,
  name: string,
  digest: string,
): string {
  const known = digestIn(versionOf(service, task.version), name)
  // A backup may be older than the image that has written the data.
  const isAdopted = task.launched_ms < restoredMs && !task.has_digests && !isContentDigest(digest)
  if (known !== undefined && !isAdopted) return known
  setDigest(service, task.version, name, digest)
  return digest
}

/** What these names of the wanted version stand for now. An agent that the service has used goes first. */
export function findNewest(
  state: ServicesState,
  workload: ServiceWorkload,
  names: readonly string[],
  agents: readonly SurveyedAgent[],
  then: (images: NewestImage[]) => void,
): void {
  const { members, homes = {}, completed = [], target } = workload.document
  const used = [...members, ...Object.values(homes), ...completed].map(({ agent_id }) => agent_id)
  const found = new Map<string, NewestImage>()
  const find = (name: string, done: () => void) => {
    const digest = () => digestIn(versionOf(workload.document, target), name)
    const tell = (fields: Pick<NewestImage, 'newest' | 'problem'>) => {
      found.set(name, defined({ name, digest: digest(), ...fields }))
      done()
    }
    const source = imageSource(name)
    const isRemote = source.ok && source.value.isRemote
    // Only an instance shows that its user may read a file. One that it downloads is in no other place.
    if (!isRemote && (digest() === undefined || isInSandbox(name))) return tell({})
    const candidates = ableAgents(agents, isRemote)
    const agent = candidates.find((id) => used.includes(id)) ?? candidates[0]
    lookUp(state, workload.document.name, agent, name, ({ digest: newest, content, problem }) => {
      if (newest === undefined) return tell(defined({ problem }))
      if (content === digest()) {
        setDigest(workload.document, target, name, newest)
        saveWorkload(state, workload)
      }
      tell({ newest })
    })
  }
  afterEach(names, find, () => then(names.flatMap((name) => found.get(name) ?? [])))
}

/**
 * For a command that lacks the logins or the files of the cluster. The service need not exist.
 * @param mayReadFiles an agent reads a file with its own rights
 */
export function readImage(
  state: ServicesState,
  service: string,
  name: string,
  agents: readonly SurveyedAgent[],
  then: (found: Pick<Inspected, 'config' | 'problem'>) => void,
  mayReadFiles = false,
): void {
  const source = imageSource(name)
  const isRemote = source.ok && source.value.isRemote
  const isFile = source.ok && !isRemote && !isInSandbox(name)
  if (!isRemote && !(isFile && mayReadFiles)) then({ problem: 'it is not in a registry' })
  else
    lookUp(state, service, ableAgents(agents, isRemote)[0], name, ({ config, problem }) =>
      then(defined({ config, problem })),
    )
}

function ableAgents(agents: readonly SurveyedAgent[], isRemote: boolean): string[] {
  const features = [isRemote ? 'registry' : 'images'] as const
  return agents.filter(({ agent_info }) => !missingFeature(agent_info, features)).map(idOf)
}

function lookUp(
  state: ServicesState,
  service: string,
  agent: string | undefined,
  name: string,
  then: (found: Inspected) => void,
): void {
  const [team = ''] = roleOfName(service)?.split('/') ?? []
  const count = () => state.lookups.get(team) ?? 0
  if (agent === undefined)
    then({
      problem: 'no agent can look for it: they lack images',
    })
  else if (count() >= LOOKUPS_MAX)
    then({ problem: 'too many images are being looked up: try again' })
  else {
    state.lookups.set(team, count() + 1)
    const image = withRegistryLogin(state.secrets, service, { type: 'DOCKER', docker: { name } })
    ask(state.cx, { agent, timeoutMs: INSPECTION_MS + 5000 }, InspectImage, { image }, (answer) => {
      if (count() === 1) state.lookups.delete(team)
      else state.lookups.set(team, count() - 1)
      then(answer?.ok ? answer.value : { problem: 'its agent does not answer' })
    })
  }
}
