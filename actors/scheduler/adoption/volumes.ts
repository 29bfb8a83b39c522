/**
 * Keeps tasks from starting on stale or empty volumes. An instance, or named storage, may have got
 * other volumes after the backup, and a volume does not tell its age. So a volume that this scheduler
 * cannot account for is a rival of the recorded one, and nothing starts until an operator chooses.
 */

import type { Reason } from '../../../protocol/work/index.ts'
import type { PendingTask, VolumeBinding } from '../core/groups.ts'
import { maybe } from '../core/reasons.ts'
import type { SurveyedAgent } from '../core/survey.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Plan, Workload } from '../core/workload.ts'
import type { RestoreClaim } from '../data/admit.ts'
import { doubtAbout } from '../data/explain.ts'
import { bindingOf, tasksOfHolders } from '../data/holders.ts'
import { holdersOfTask } from '../data/mounts.ts'
import type { DataState, Doubts } from '../data/state.ts'
import { type Data, type Holder, titleOf } from '../data/subjects.ts'
import { volumesOn } from '../data/volumes/on-agents.ts'
import { unrecordedOf } from '../data/volumes/unrecorded.ts'
import type { RunningTask, Survey } from './survey.ts'
import { doubtText, type VolumeDoubt } from './volume-doubts.ts'

const RECORD = 'restored-volumes'

interface VolumesRecord {
  /** A later backup has this record too, and its restore begins anew. */
  readonly restored_ms: number
  /** Ids of the bindings that were used, chosen or given up since the restore. */
  readonly settled: readonly string[]
  /** Ids of the agents that the masters have awaited ever since. */
  readonly absent: readonly string[]
}

interface Surveys {
  /** Whether the scheduler has yet to learn what the agents have. */
  isAwaited(): boolean
  request(): void
  /** An adopted task that has this named storage, although its service's document does not. */
  undeclaredWriter(storage: string): RunningTask | undefined
}

export class RestoredVolumes implements Doubts {
  readonly #state: DataState
  readonly #restoredMs: number
  readonly #surveys: Surveys
  readonly #settled: Set<string>
  /** Undefined until the first survey after the restore. */
  #absent: readonly string[] | undefined
  #hosts: Survey['awaited'] = new Map()
  /** Only those with volumes. */
  #agents: readonly SurveyedAgent[] = []
  /** By title of a holder: when it first wanted to start (monotonic). */
  readonly #wantedMs = new Map<string, number>()
  #askedMs = Number.NEGATIVE_INFINITY
  /** By record, and by name of a group. */
  readonly #reasons = new Map<string, ReadonlyMap<string, Reason>>()

  constructor(state: DataState, restoredMs: number, surveys: Surveys) {
    const stored = state.records.get(RECORD) as VolumesRecord | undefined
    const record = stored?.restored_ms === restoredMs ? stored : undefined
    this.#state = state
    this.#restoredMs = restoredMs
    this.#surveys = surveys
    this.#settled = new Set(record?.settled)
    this.#absent = record?.absent
  }

  take({ agents, awaited, askedMs }: Survey, isFirst: boolean): void {
    this.#hosts = awaited
    this.#agents = agents.filter(({ total_resources }) =>
      total_resources?.some(({ disk }) => disk?.persistence),
    )
    this.#askedMs = askedMs
    const before = this.#absent
    this.#absent = isFirst ? [...awaited.keys()] : (before ?? []).filter((id) => awaited.has(id))
    if (this.#absent.length !== before?.length) this.#save()
    if (before !== undefined || isFirst) return
    // The restore was stored without this record, and its services must go on as they are.
    for (const storage of this.#state.namedStorage.keys()) this.choose({ storage })
    for (const { document } of this.#state.workloads.values()) {
      const { name: service, homes = {} } = document
      for (const index of Object.keys(homes)) this.choose({ service, index: Number(index) })
    }
  }

  /** Call this for a task that has run since the restore. */
  noteUse(workload: Workload, task: TaskRecord): void {
    const holders = holdersOfTask(workload.document.name, workload.templateOf(task), task.index)
    this.settle(holders.map((holder) => bindingOf(this.#state, holder)))
  }

  /** Whether the volumes of a newer task may take the place of the recorded ones. */
  mayReplace({ holder, binding }: Data): boolean {
    const own = bindingOf(this.#state, holder)
    if (this.#isSettled(own) || this.#isSettled(binding)) return false
    const tasks = tasksOfHolders(this.#state, [holder])
    return tasks.every(({ launched_ms }) => launched_ms < this.#restoredMs)
  }

  settle(bindings: ReadonlyArray<VolumeBinding | undefined>): void {
    const { size } = this.#settled
    for (const binding of bindings) if (binding !== undefined) this.#settled.add(binding.id)
    if (this.#settled.size > size) this.#save()
  }

  hasSettled(volume: string): boolean {
    return [...this.#settled].some((id) => volume.startsWith(`${id}-`))
  }

  choose(holder: Holder, then?: () => void): void {
    this.settle([bindingOf(this.#state, holder), ...this.#rivalsOf(holder)])
    if (then !== undefined) this.#state.records.whenWritten(RECORD, then)
  }

  /** Notes for the operator what is in doubt, and asks for the surveys that its pending tasks need. */
  review(workload: Workload, { groups }: Plan): void {
    const reasons = new Map<string, Reason>()
    const note = (name: string, doubt: Reason | undefined) => {
      if (doubt !== undefined && !reasons.has(name)) reasons.set(name, doubt)
    }
    const noteData = (name: string, holder: Holder, doubt: VolumeDoubt | undefined) =>
      note(name, maybe('DATA_IN_DOUBT', doubt && doubtText(holder, doubt)))
    const ofDocument = maybe('AWAITS_DOCUMENT', doubtAbout(workload))
    for (const name of [workload.record, ...groups.map(({ name }) => name)]) note(name, ofDocument)
    for (const { name, template, pending, members } of ofDocument === undefined ? groups : []) {
      const holdersOf = ({ version, index }: PendingTask) =>
        holdersOfTask(workload.document.name, template(version), index)
      for (const holder of pending.flatMap(holdersOf)) {
        noteData(name, holder, this.#doubtOf(holder))
        if (!this.#awaitsSurvey(holder)) continue
        this.#wantedMs.getOrInsert(titleOf(holder), this.#state.cx.monotonic())
        this.#surveys.request()
      }
      for (const holder of workload.isLasting ? members.flatMap(holdersOf) : [])
        noteData(name, holder, this.#rivalDoubt(holder))
    }
    if (reasons.size > 0) this.#reasons.set(workload.record, reasons)
    else this.#reasons.delete(workload.record)
  }

  claimsOn(holder: Holder): RestoreClaim[] {
    if (this.#surveys.isAwaited()) return [{ by: 'survey', isOfAll: true }]
    const doubt = this.#doubtOf(holder)
    if (doubt !== undefined) return [{ by: 'doubt', text: doubtText(holder, doubt) }]
    return this.#awaitsSurvey(holder) ? [{ by: 'survey', isOfAll: false }] : []
  }

  explain(group: string): Reason | undefined {
    return this.#current().find(([name]) => name === group)?.[1]
  }

  doubts(): string[] {
    return [...new Set(this.#current().map(([, { message }]) => message))]
  }

  #current(): Array<readonly [group: string, reason: Reason]> {
    const { workloads } = this.#state
    return [...this.#reasons].flatMap(([record, all]) => (workloads.has(record) ? [...all] : []))
  }

  #isSettled(binding: VolumeBinding | undefined): boolean {
    return binding !== undefined && this.#settled.has(binding.id)
  }

  #rivalsOf(holder: Holder): VolumeBinding[] {
    return unrecordedOf(this.#state, holder, this.#agents).filter(
      (each) => !this.#isSettled(each) && Object.keys(each.volumes).length > 0,
    )
  }

  /** An agent without tasks may have returned unnoticed, even while the last survey was under way. */
  #awaitsSurvey(holder: Holder): boolean {
    const wantedMs = this.#wantedMs.get(titleOf(holder)) ?? Number.POSITIVE_INFINITY
    return !this.#isSettled(bindingOf(this.#state, holder)) && wantedMs >= this.#askedMs
  }

  #doubtOf(holder: Holder): VolumeDoubt | undefined {
    return this.#rivalDoubt(holder) ?? this.#absenceDoubt(holder) ?? this.#writerDoubt(holder)
  }

  #rivalDoubt(holder: Holder): VolumeDoubt | undefined {
    const rivals = this.#rivalsOf(holder)
    if (rivals.length === 0) return undefined
    return { kind: 'rival', rivals, recorded: this.#presentBindingOf(holder) }
  }

  #absenceDoubt(holder: Holder): VolumeDoubt | undefined {
    const [agentId, ...others] = this.#absent ?? []
    if (agentId === undefined || this.#isSettled(bindingOf(this.#state, holder))) return undefined
    const host = this.#hosts.get(agentId)
    const recorded = this.#presentBindingOf(holder)
    return { kind: 'absent', agentId, host, others: others.length, recorded }
  }

  #writerDoubt(holder: Holder): VolumeDoubt | undefined {
    const writer = 'storage' in holder ? this.#surveys.undeclaredWriter(holder.storage) : undefined
    return writer && { kind: 'writer', writer }
  }

  /** The binding in the holder's record, or undefined if no agent has those volumes. */
  #presentBindingOf(holder: Holder): VolumeBinding | undefined {
    const own = bindingOf(this.#state, holder)
    return own && this.#agents.some((agent) => volumesOn(agent, own).size > 0) ? own : undefined
  }

  #save(): void {
    // Without a survey, the record would claim that no agent is absent.
    if (this.#absent === undefined) return
    const record: VolumesRecord = {
      restored_ms: this.#restoredMs,
      settled: [...this.#settled],
      absent: this.#absent,
    }
    this.#state.records.put(RECORD, record)
  }
}
