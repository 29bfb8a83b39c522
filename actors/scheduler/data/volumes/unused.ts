/**
 * The volumes that agents have for a service, but that it does not use: a lost host has brought them
 * back, or the service has adopted others. Only what operators are shown depends on this.
 */

import { StatVolumes } from '../../../../protocol/agent/volume-copies.ts'
import type { Resource } from '../../../../protocol/v1/index.ts'
import type { UnusedVolume } from '../../../../protocol/work/index.ts'
import { defined } from '../../../../src/base/defined.ts'
import { usesStorage } from '../../../../src/workloads/storage.ts'
import { storageOf } from '../../../../src/workloads/uses.ts'
import { ask } from '../../core/requests.ts'
import { afterEach, saveWorkload } from '../../core/state.ts'
import type { SurveyedAgent } from '../../core/survey.ts'
import { servicePrefix, type Workload } from '../../core/workload.ts'
import { usersOf } from '../holders.ts'
import type { DataState } from '../state.ts'
import { bindingPrefixOf, type Data, type Holder, holderOfVolume, nameOf } from '../subjects.ts'
import { volumeIds } from './on-agents.ts'
import { otherBindingsOf } from './unrecorded.ts'

const FRESH_MS = 2000
/** Listing the agents of a large cluster takes the master a while. */
const FRESH_MS_PER_AGENT = 5
/** Answers must also come while no master leads. */
const WAIT_MS = 500
const LISTED_MAX = 100

/** An agent with only the volumes of one holder. */
interface Sighting {
  readonly holder: Holder
  readonly agent: SurveyedAgent
}

export class UnusedVolumes {
  readonly #state: DataState
  readonly #readers: Array<() => void> = []
  /** By the record of a service, or the name of a storage. */
  #sightings = new Map<string, Sighting[]>()
  /** By id of a binding: when it was last changed, once its agent was asked (monotonic). */
  readonly #changedMs = new Map<string, number | undefined>()
  #askedMs = Number.NEGATIVE_INFINITY

  constructor(state: DataState) {
    this.#state = state
  }

  whenFresh(services: readonly Workload[], then: () => void): void {
    const { cx, surveyor } = this.#state
    const concerned = services.filter((each) => usesStorage(each.templateToLaunch()))
    // A volume that was just deleted must not be named.
    const leastMs = concerned.some((each) => this.#dataOf(each).length > 0) ? 0 : FRESH_MS
    const freshMs = Math.max(leastMs, (surveyor.last?.registered.length ?? 0) * FRESH_MS_PER_AGENT)
    const isFresh = cx.monotonic() - this.#askedMs < freshMs && this.#readers.length === 0
    if (concerned.length === 0 || isFresh) return void then()
    if (this.#readers.push(then) > 1) return
    this.#askedMs = cx.monotonic()
    const end = () => {
      for (const reader of this.#readers.splice(0)) reader()
    }
    cx.after('unused volumes', WAIT_MS, end)
    surveyor.read({ notBeforeMs: this.#askedMs }, (survey) => {
      if (!survey.ok) return end()
      const sightings = survey.value.registered.flatMap(sightingsOn)
      this.#sightings = Map.groupBy(sightings, ({ holder }) => keyOf(holder))
      this.#askAges(end)
    })
  }

  describe(service: Workload): UnusedVolume[] {
    const { cx } = this.#state
    const ageOf = (nowMs: number, ms: number | undefined) =>
      ms === undefined ? undefined : Math.max(0, Math.round(nowMs - ms))
    const { backup_ms, left_homes = [] } = service.document
    // The data of a holder that has adopted a volume does not come from that backup.
    const hasAdopted = (holder: Holder) =>
      left_homes.some((id) => id.slice(0, id.lastIndexOf('-') + 1) === bindingPrefixOf(holder))
    return this.#dataOf(service).map(({ holder, binding }) =>
      defined({
        volume: Object.values(volumeIds(binding))[0] as string,
        hostname: binding.host,
        ...('index' in holder ? { index: holder.index } : { storage: holder.storage }),
        age_ms: ageOf(cx.monotonic(), this.#changedMs.get(binding.id)),
        backup_age_ms: hasAdopted(holder) ? undefined : ageOf(cx.now(), backup_ms),
        superseded: left_homes.includes(binding.id) || undefined,
      }),
    )
  }

  #dataOf(service: Workload): Data[] {
    const named = storageOf(service.document.name, service.templateToLaunch())
    const keys = [service.record, ...named.map(([name]) => name)]
    return this.#unusedAmong(keys.flatMap((key) => this.#sightings.get(key) ?? [])).slice(
      0,
      LISTED_MAX,
    )
  }

  #unusedAmong(sightings: readonly Sighting[]): Data[] {
    return sightings
      .flatMap(({ holder, agent }) =>
        otherBindingsOf(this.#state, holder, [agent]).map((binding) => ({ holder, binding })),
      )
      .filter(({ binding }) => Object.keys(binding.volumes).length > 0)
  }

  /** Nothing changes an unused volume, so its agent is asked only once. */
  #askAges(then: () => void): void {
    const { cx } = this.#state
    const unused = this.#unusedAmong([...this.#sightings.values()].flat())
    const ids = new Set(unused.map(({ binding }) => binding.id))
    const known = this.#changedMs
    for (const id of known.keys()) if (!ids.has(id)) known.delete(id)
    const stat = ({ binding }: Data, done: () => void) => {
      known.set(binding.id, undefined)
      ask(
        cx,
        { agent: binding.agent_id },
        StatVolumes,
        { volumes: volumeIds(binding) },
        (answer) => {
          if (answer === undefined) known.delete(binding.id)
          else if (answer.ok && answer.value.age_ms !== undefined)
            known.set(binding.id, cx.monotonic() - answer.value.age_ms)
          done()
        },
      )
    }
    afterEach(
      unused.filter(({ binding }) => !known.has(binding.id)),
      stat,
      then,
    )
  }
}

/** Call this when a holder adopts other volumes. Advice must not lead back to these as to newer data. */
export function noteLeft(state: DataState, { holder, binding }: Data): void {
  for (const user of usersOf(state, [holder]).filter(({ isLasting }) => isLasting)) {
    const { left_homes = [] } = user.document
    user.document.left_homes = [...left_homes, binding.id].slice(-LISTED_MAX)
    saveWorkload(state, user)
  }
}

function keyOf(holder: Holder): string {
  return ('service' in holder ? servicePrefix : '') + nameOf(holder)
}

function sightingsOn(agent: SurveyedAgent): Sighting[] {
  const volumes = (agent.total_resources ?? []).filter(({ disk }) => disk?.persistence)
  const holderOf = ({ disk }: Resource) => holderOfVolume(disk?.persistence?.id ?? '')
  const byHolder = Map.groupBy(volumes, (volume) => JSON.stringify(holderOf(volume)))
  return [...byHolder.values()].flatMap((total_resources) => {
    const holder = holderOf(total_resources[0] as Resource)
    return holder === undefined ? [] : { holder, agent: { ...agent, total_resources } }
  })
}
