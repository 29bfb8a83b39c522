/**
 * Brings a new value to the services that use it. Each begins a rolling update to a version with the
 * same document. Its present instances hold the former value: if one is launched again beside
 * canaries, or after the update has failed, it gets the value that worked.
 */
import { isDeepStrictEqual } from 'node:util'
import { shortName } from '../../../../protocol/work/names.ts'
import type { Encrypted } from '../../../../src/security/secrets/index.ts'
import { secretOf, secretsIn } from '../../../../src/workloads/uses.ts'
import { saveWorkload, whenSaved } from '../../core/state.ts'
import {
  type FormerValue,
  formerValueFor,
  type SecretHolder,
  type StoredSecret,
  saveSecret,
} from '../../secrets/store.ts'
import { activeVersions, type Service, versionOf } from '../service.ts'
import type { ServicesState } from '../state.ts'
import { type ServiceWorkload, serviceOf, serviceWorkloads } from '../workload.ts'
import { restart } from './updates.ts'
import { amendVersion, generationOf } from './versions.ts'

function versionUses(service: Service, version: number, secret: string): boolean {
  const template = versionOf(service, version)?.template
  return (
    template !== undefined &&
    secretsIn(template).some((each) => secretOf(service.name, each) === secret)
  )
}

/** The former value that a version holds; undefined if it gets the current one. */
export function formerValueOf(
  secret: StoredSecret | undefined,
  service: Service,
  version: number,
): FormerValue | undefined {
  return formerValueFor(secret, holderOf(service, version))
}

function holderOf(service: Service, version: number): SecretHolder {
  const { name, created_ms } = service
  return { service: name, created_ms, generation: generationOf(service, version) }
}

/** The former values of a secret that is about to get a new one. */
export function formerValuesAfterChange(state: ServicesState, name: string): FormerValue[] {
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
  state: ServicesState,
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
  state: ServicesState,
  name: string,
  author: string | undefined,
  then: (services: string[]) => void = () => {},
): void {
  const secret = state.secrets.stored.get(name)
  const outdated = outdatedServices(state, name)
  for (const workload of outdated) {
    const service = workload.document
    // Unlike a restart, this must not bring another image with the same name.
    restart(service, state.cx.now(), author, {})
    amendVersion(service, service.target, { secret: shortName(name) })
    saveWorkload(state, workload)
  }
  whenSaved(state, outdated, () => {
    const done = () => then(outdated.map(({ document }) => document.name).sort())
    if (!secret?.is_new || state.secrets.stored.get(name) !== secret) return done()
    secret.is_new = false
    saveSecret(state.secrets, name, secret, done)
  })
}

/** Forgets the values that no instance holds any more. A return to such a version gets the current one. */
export function releaseFormerValues(state: ServicesState): void {
  const isActive = (holder: SecretHolder) => {
    const service = serviceOf(state, holder.service)?.document
    const isHolder = (version: number) =>
      service && isDeepStrictEqual(holder, holderOf(service, version))
    return service && activeVersions(service).some(isHolder)
  }
  for (const [name, secret] of state.secrets.stored) {
    if (secret.former.every(({ holders }) => holders.every(isActive))) continue
    secret.former = secret.former
      .map((each) => ({ ...each, holders: each.holders.filter(isActive) }))
      .filter(({ holders }) => holders.length > 0)
    saveSecret(state.secrets, name, secret)
  }
}
