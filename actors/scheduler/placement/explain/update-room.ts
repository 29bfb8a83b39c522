/**
 * Warns that an update has no room. If it must keep all old instances, it would not begin. If it may
 * stop one first, the service would run short until other tasks end.
 *
 * Example: an instance with storage has 2 cpus, and its host has 1 more free. The new version needs
 * 4. The old instance must stop first, and then its successor still lacks 1 cpu.
 */
import type { Reason } from '../../../../protocol/work/index.ts'
import { minimumAvailable } from '../../../../src/workloads/budget.ts'
import { addAmounts, toAmounts } from '../../../../src/workloads/fit/amounts.ts'
import { placesOf } from '../../../../src/workloads/fit/attributes.ts'
import { countedAttributes, SpreadCounts } from '../../../../src/workloads/fit/constraints.ts'
import { shortageOf } from '../../../../src/workloads/fit/obstacles.ts'
import { leftOf, quotaUseOf } from '../../../../src/workloads/fit/quota.ts'
import {
  awaitsRoomText,
  noRoomBesideText,
  outageText,
} from '../../../../src/workloads/fit/update-texts.ts'
import type { ServiceDocument } from '../../../../src/workloads/spec.ts'
import { ownStorage, usesStorage } from '../../../../src/workloads/storage.ts'
import { because } from '../../core/reasons.ts'
import { roleOfTask, rolesOfName, topRoleOf } from '../../core/roles.ts'
import { OUTDATED_MS } from '../../core/survey.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import type { Workload } from '../../core/workload.ts'
import { capacityOf, consumedBy } from '../queue/capacity.ts'
import type { PlacementState } from '../state.ts'
import { type Question, type Trials, trialsOf } from './trial.ts'

interface Update {
  readonly workload: Workload
  readonly document: ServiceDocument
  readonly running: readonly TaskRecord[]
  readonly count: number
  /** About one new instance. */
  readonly question: Question
}

/** About replacing the instances of a service with those of this document. */
export function updateWarning(
  state: PlacementState,
  workload: Workload,
  document: ServiceDocument,
): Reason | undefined {
  const trials = state.surveyor.isFresh(OUTDATED_MS) ? trialsOf(state) : undefined
  const running = [...workload.members()].filter(({ ending }) => ending !== true)
  const { count = workload.wanted()[0].count, place, update: budget } = document
  if (trials === undefined || running.length === 0 || count === 0) return undefined
  const { name } = workload.document
  const question = {
    name,
    place,
    template: document,
    count: 1,
    isSpare: document.class === 'spare',
  }
  const update = { workload, document, running, count, question }
  const mayEndFirst = running.length > minimumAvailable(budget, count) && budget.canary === 0
  const endsFirst = mayEndFirst || ownStorage(document) !== undefined
  if (trials.metric('idle', question) === undefined)
    return (endsFirst ? awaitsRoom : noRoomBeside)(state, trials, update)
  // Another warning says that it fits nowhere.
  return endsFirst ? because('UPDATE_AWAITS_ROOM', outageText(name)) : undefined
}

function noRoomBeside(state: PlacementState, trials: Trials, update: Update): Reason | undefined {
  const { workload, document, running, count, question } = update
  if (document.mode === 'global' || !running.some((task) => workload.isReady?.(task)))
    return undefined
  const isCounted = Object.keys(document.place.max_per).length > 0
  const own = isCounted ? { counts: countsOf(trials, update) } : undefined
  const metric = trials.metric('free', { ...question, own })
  const role = topRoleOf(rolesOfName(state.roles, question.name).main)
  const consumed = consumedBy(capacityOf(trials.survey), state.books, role)
  const left = leftOf(trials.survey.limits.get(role) ?? {}, consumed)
  const quota = shortageOf(quotaUseOf(document, 1), left)
  if (metric === undefined && quota === undefined) return undefined
  return because('NO_ROOM_BESIDE', noRoomBesideText(document, count, { metric, quota, role }))
}

/** The new rules may count other attributes than the instances have recorded. */
function countsOf(trials: Trials, { document, running }: Update): SpreadCounts {
  const names = countedAttributes(document.place)
  const infos = running.flatMap(({ agent_id }) => trials.agent(agent_id)?.agent_info ?? [])
  return new SpreadCounts(infos.map((info) => ({ places: placesOf(names, info) })))
}

/** Describes the first instance whose successor would have to wait. */
function awaitsRoom(state: PlacementState, trials: Trials, update: Update): Reason | undefined {
  const { workload, document, running, question } = update
  const isTied =
    usesStorage(document) || document.place.same_host !== undefined || document.mode === 'global'
  if (!isTied && trials.metric('free', question) === undefined) return undefined
  const role = roleOfTask(state.roles, question.name, document)
  for (const task of running) {
    const agent = trials.agent(task.agent_id)
    // A borrowed task runs on revocable resources, which their owner may reclaim at any time.
    if (agent === undefined || task.borrowed) continue
    const former = workload.templateOf(task)
    // The successor can count on the old instance's room only if that room is reserved with
    // storage, or if no work waits that could take it. A waiting instance of this service counts
    // too.
    const isSafe = ownStorage(former) !== undefined || state.waits.size === 0
    const free = addAmounts(trials.room('free', role, agent).amounts(), isSafe ? former : {})
    const shortage = shortageOf(toAmounts(document), free)
    if (shortage === undefined) continue
    const message = awaitsRoomText({ ...task, shortage, isSafe }, state.master.isPreempting)
    return because('UPDATE_AWAITS_ROOM', message, { host: task.host })
  }
  return undefined
}
