/** Keeps the data of removed services, for a new service with the same name. */
import { volumeLabelPrefix, type WorkHome } from '../../../../protocol/work/index.ts'
import { invalid, notFound } from '../../core/reasons.ts'
import { rolesOfName } from '../../core/roles.ts'
import { type VolumeBinding, volumeId } from '../../data/volumes/bindings.ts'
import { ServiceWorkload, servicePrefix } from '../../services/workload.ts'
import type { SchedulerState } from '../../state.ts'
import type { Handlers } from '../handlers.ts'

/** Records of services that no longer exist. */
export const storagePrefix = 'storage/'

/** Call this before a service is removed. */
export function retainVolumes(
  state: SchedulerState,
  { document }: ServiceWorkload,
  then: () => void,
): void {
  const { name, homes: bindings = {} } = document
  const { same_host } = document.document.place
  const names = Object.entries(document.document.labels ?? {}).filter(([key]) =>
    key.startsWith(volumeLabelPrefix),
  )
  const labels = names.length > 0 && { labels: Object.fromEntries(names) }
  if (Object.keys(bindings).length === 0) then()
  else {
    const homes = Object.fromEntries(
      Object.entries(bindings).map(([index, { same_host: _, ...binding }]) => [
        index,
        { ...binding, ...labels, ...(same_host !== undefined && { same_host }) },
      ]),
    )
    state.retainedVolumes.set(name, homes)
    state.records.put(storagePrefix + name, { homes }, then)
  }
}

/** Gives a new service the data of the last one with its name. */
export function adoptRetainedVolumes(state: SchedulerState, { document }: ServiceWorkload): void {
  const homes = state.retainedVolumes.get(document.name)
  if (homes !== undefined) document.homes = { ...homes, ...document.homes }
}

/** Call this when the new service is written. */
export function forgetRetainedVolumes(state: SchedulerState, name: string): void {
  if (state.retainedVolumes.delete(name)) state.records.remove(storagePrefix + name)
}

export const storageCalls: Handlers<'GET_STORAGE' | 'FORGET_STORAGE'> = {
  GET_STORAGE(state, { get_storage: { name } }, answer) {
    const homes = bindingsOf(state, name)
    if (homes === undefined) answer.refused(notFound('service', name))
    else answer.done({ get_storage: { role: rolesOfName(state.roles, name).storage, homes } })
  },

  FORGET_STORAGE(state, { forget_storage: { name, index } }, answer) {
    const known = bindingsOf(state, name)
    if (known === undefined) {
      answer.refused(notFound('service', name))
      return
    }
    const homes = known.filter((binding) => index === undefined || binding.index === index)
    const used = homes.filter((binding) => binding.used)
    if (used.length > 0) {
      const instances = used.map((binding) => binding.index).join(', ')
      const problem = `the data of ${name} is in use by its instances ${instances}: scale it down or remove it first`
      answer.refused(invalid(problem))
      return
    }
    const body = { forget_storage: { role: rolesOfName(state.roles, name).storage, homes } }
    const isKept = ([each]: readonly [string, VolumeBinding]) =>
      !homes.some((binding) => String(binding.index) === each)
    const workload = state.workloads.get(servicePrefix + name)
    if (workload instanceof ServiceWorkload) {
      workload.document.homes = Object.fromEntries(
        Object.entries(workload.document.homes ?? {}).filter(isKept),
      )
      answer.save(workload, () => body)
      return
    }
    const record = storagePrefix + name
    const { whenRecorded, done } = answer.removing(record, body)
    const left = Object.fromEntries(
      Object.entries(state.retainedVolumes.get(name) ?? {}).filter(isKept),
    )
    if (Object.keys(left).length > 0) state.retainedVolumes.set(name, left)
    else state.retainedVolumes.delete(name)
    whenRecorded(() => {
      const homes = state.retainedVolumes.get(name)
      if (homes === undefined) state.records.remove(record, done)
      else state.records.put(record, { homes }, done)
    })
  },
}

/** Undefined if no such service has left any data. */
function bindingsOf(state: SchedulerState, name: string): WorkHome[] | undefined {
  const workload = state.workloads.get(servicePrefix + name)
  const service = workload instanceof ServiceWorkload ? workload.document : undefined
  const homes = service === undefined ? state.retainedVolumes.get(name) : (service.homes ?? {})
  if (homes === undefined) return undefined
  return Object.entries(homes).map(([index, binding]) => ({
    id: binding.id,
    index: Number(index),
    agent_id: binding.agent_id,
    hostname: binding.host,
    volumes: Object.fromEntries(
      Object.entries(binding.volumes).map(([folder, megabytes]) => [
        volumeId(binding, folder),
        megabytes,
      ]),
    ),
    ...(service === undefined && binding.labels && { labels: binding.labels }),
    used: service?.members.some((task) => String(task.index) === index) ?? false,
  }))
}
