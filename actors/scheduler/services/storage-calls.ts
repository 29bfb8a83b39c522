/** Keeps the data of removed services, for a new service with the same name. */
import { failure } from '../../../protocol/errors.ts'
import type { WorkHome } from '../../../protocol/work.ts'
import type { Handlers } from '../api/calls.ts'
import type { Desk } from '../state.ts'
import { type Home, volumeId } from './storage.ts'
import { ServiceWork, servicePrefix } from './workload.ts'

/** Records of services that no longer exist. */
export const storagePrefix = 'storage/'

/** Call this before a service is removed. */
export function keepHomes(desk: Desk, { document }: ServiceWork, then: () => void): void {
  const { name, homes = {} } = document
  if (Object.keys(homes).length === 0) then()
  else {
    desk.kept.set(name, homes)
    desk.records.put(storagePrefix + name, { homes }, then)
  }
}

/** Gives a new service the data of the last one with its name. */
export function returnHomes(desk: Desk, { document }: ServiceWork): void {
  const homes = desk.kept.get(document.name)
  if (homes !== undefined) document.homes = { ...homes, ...document.homes }
}

/** Call this when the new service is written. */
export function homesReturned(desk: Desk, name: string): void {
  if (desk.kept.delete(name)) desk.records.remove(storagePrefix + name)
}

export const storageCalls: Handlers<'GET_STORAGE' | 'FORGET_STORAGE'> = {
  GET_STORAGE(desk, { get_storage: { name } }, answer) {
    const homes = homesOf(desk, name)
    if (homes === undefined) answer.refused(failure('NOT_FOUND', { kind: 'service', id: name }))
    else answer.done({ get_storage: { role: desk.roles.storage, homes } })
  },

  FORGET_STORAGE(desk, { forget_storage: { name, index } }, answer) {
    const known = homesOf(desk, name)
    if (known === undefined) {
      answer.refused(failure('NOT_FOUND', { kind: 'service', id: name }))
      return
    }
    const homes = known.filter((home) => index === undefined || home.index === index)
    const used = homes.filter((home) => home.used)
    if (used.length > 0) {
      const instances = used.map((home) => home.index).join(', ')
      const problem = `the data of ${name} is in use by its instances ${instances}: scale it down or remove it first`
      answer.refused(failure('INVALID_MESSAGE', { problem }))
      return
    }
    const body = { forget_storage: { role: desk.roles.storage, homes } }
    const isKept = ([each]: readonly [string, Home]) =>
      !homes.some((home) => String(home.index) === each)
    const work = desk.work.get(servicePrefix + name)
    if (work instanceof ServiceWork) {
      work.document.homes = Object.fromEntries(
        Object.entries(work.document.homes ?? {}).filter(isKept),
      )
      answer.changed(work, () => body)
      return
    }
    const record = storagePrefix + name
    const { noted, done } = answer.removing(record, body)
    const left = Object.fromEntries(Object.entries(desk.kept.get(name) ?? {}).filter(isKept))
    if (Object.keys(left).length > 0) desk.kept.set(name, left)
    else desk.kept.delete(name)
    noted(() => {
      const homes = desk.kept.get(name)
      if (homes === undefined) desk.records.remove(record, done)
      else desk.records.put(record, { homes }, done)
    })
  },
}

/** Undefined if no such service has left any data. */
function homesOf(desk: Desk, name: string): WorkHome[] | undefined {
  const work = desk.work.get(servicePrefix + name)
  const service = work instanceof ServiceWork ? work.document : undefined
  const homes = service === undefined ? desk.kept.get(name) : (service.homes ?? {})
  if (homes === undefined) return undefined
  return Object.entries(homes).map(([index, home]) => ({
    id: home.id,
    index: Number(index),
    agent_id: home.agent_id,
    hostname: home.host,
    volumes: Object.fromEntries(
      Object.entries(home.volumes).map(([folder, megabytes]) => [
        volumeId(home, folder),
        megabytes,
      ]),
    ),
    used: service?.members.some((member) => String(member.index) === index) ?? false,
  }))
}
