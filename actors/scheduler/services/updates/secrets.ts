/**
 * Brings a new value to the services that use it. Each begins a rolling update to a version with the
 * same document. Its present instances hold the former value: if one is launched again beside
 * canaries, or after the update has failed, it gets the value that worked.
 */
import { shortName } from '../../../../protocol/work/names.ts'
import type { Encrypted } from '../../../../src/security/secrets/index.ts'
import type { StoredRecord } from '../../core/store.ts'
import {
  type FormerValue,
  type Holder,
  type StoredSecret,
  secretPrefix,
} from '../../secrets/store.ts'
import { activeVersions, versionUses } from '../../secrets/uses.ts'
import { type SchedulerState, saveWorkload, scheduleEvaluation, whenSaved } from '../../state.ts'
import { type Service, versionOf } from '../service.ts'
import { reassignRoutes } from '../traffic/routing.ts'
import { ServiceWorkload, servicePrefix } from '../workload.ts'
import { restart } from './updates.ts'
import { amendVersion, generationOf } from './versions.ts'

/** Call this when the services are loaded. */
export function loadSecrets(state: SchedulerState, loaded: readonly StoredRecord[]): void {
  for (const { name: record, document } of loaded) {
    if (!record.startsWith(secretPrefix)) continue
    const name = record.slice(secretPrefix.length)
    const secret = document as StoredSecret
    state.secrets.stored.set(name, secret)
    state.secrets.keys.start()
    if (secret.is_new) beginUpdates(state, name, secret.author)
  }
}

/** Tasks and routes may have waited for them. */
export function onKeysAdded(state: SchedulerState): void {
  scheduleEvaluation(state)
  reassignRoutes(state)
}

function holderOf(service: Service, version: number): Holder {
  const { name, created_ms } = service
  return { service: name, created_ms, generation: generationOf(service, version) }
}

/** The former value that a version holds; undefined if it gets the current one. */
export function formerValueOf(
  secret: StoredSecret | undefined,
  service: Service,
  version: number,
): FormerValue | undefined {
  const holder = holderOf(service, version)
  return secret?.former.find(({ holders }) => holders.some((each) => isSame(each, holder)))
}

function isSame(a: Holder, b: Holder): boolean {
  return a.service === b.service && a.created_ms === b.created_ms && a.generation === b.generation
}

function serviceWorkloads({ workloads }: SchedulerState): ServiceWorkload[] {
  return [...workloads.values()].filter((each) => each instanceof ServiceWorkload)
}

/** The former values of a secret that is about to get a new one. */
export function formerValuesAfterChange(state: SchedulerState, name: string): FormerValue[] {
  const secret = state.secrets.stored.get(name)
  const holders = serviceWorkloads(state).flatMap(({ document: service }) =>
    activeVersions(service)
      .filter((each) => versionUses(service, each, name) && !formerValueOf(secret, service, each))
      .map((each) => holderOf(service, each)),
  )
  const present: { value?: Encrypted } = secret === undefined ? {} : { value: secret.value }
  return [...(secret?.former ?? []), ...(holders.length > 0 ? [{ ...present, holders }] : [])]
}

/** The services whose wanted version uses the secret, but not its value. */
export function outdatedServices(
  state: SchedulerState,
  name: string,
  isNewValue = false,
): ServiceWorkload[] {
  const secret = state.secrets.stored.get(name)
  return serviceWorkloads(state).filter(
    ({ document: service }) =>
      versionUses(service, service.target, name) &&
      (isNewValue || formerValueOf(secret, service, service.target) !== undefined),
  )
}

/** Call this when the value is written. `then` gets the names of the services, once they are too. */
export function beginUpdates(
  state: SchedulerState,
  name: string,
  author: string | undefined,
  then: (services: string[]) => void = () => {},
): void {
  const secret = state.secrets.stored.get(name)
  const outdated = outdatedServices(state, name)
  for (const workload of outdated) {
    const service = workload.document
    // Unlike a restart, this must not bring another image with the same name.
    const fresh = versionOf(service)?.fresh === true
    restart(service, state.cx.now(), author)
    amendVersion(service, service.target, { fresh, secret: shortName(name) })
    saveWorkload(state, workload)
  }
  whenSaved(state, outdated, () => {
    const done = () => then(outdated.map(({ document }) => document.name).sort())
    if (!secret?.is_new || state.secrets.stored.get(name) !== secret) return done()
    secret.is_new = false
    state.records.put(secretPrefix + name, secret, done)
  })
}

/** Forgets the values that no instance holds any more. A return to such a version gets the current one. */
export function releaseFormerValues(state: SchedulerState): void {
  const isActive = (holder: Holder) => {
    const service = state.workloads.get(servicePrefix + holder.service)?.document as
      | Service
      | undefined
    return (
      service && activeVersions(service).some((each) => isSame(holder, holderOf(service, each)))
    )
  }
  for (const [name, secret] of state.secrets.stored) {
    if (secret.former.every(({ holders }) => holders.every(isActive))) continue
    secret.former = secret.former
      .map((each) => ({ ...each, holders: each.holders.filter(isActive) }))
      .filter(({ holders }) => holders.length > 0)
    state.records.put(secretPrefix + name, secret)
  }
}
