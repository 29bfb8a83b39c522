/** Calls about the volumes of instances. */
import type { WorkHome } from '../../../../protocol/work/index.ts'
import { invalid, notFound } from '../../core/reasons.ts'
import { rolesOfName } from '../../core/roles.ts'
import { dropRetainedVolumes } from '../../data/retained.ts'
import { type DataState, storagePrefix } from '../../data/state.ts'
import { volumeId } from '../../data/volumes/bindings.ts'
import { serviceOf } from '../../services/workload.ts'
import type { Handlers } from '../handlers.ts'

export const storageCalls: Handlers<DataState, 'GET_STORAGE' | 'FORGET_STORAGE'> = {
  GET_STORAGE(state, { get_storage: { name } }, answer) {
    const homes = bindingsOf(state, name)
    if (homes === undefined) answer.refused(notFound('service', name))
    else answer.done({ get_storage: { role: rolesOfName(state.roles, name).storage, homes } })
  },

  FORGET_STORAGE(state, { forget_storage: { name, index } }, answer) {
    const known = bindingsOf(state, name)
    if (known === undefined) return answer.refused(notFound('service', name))
    const homes = known.filter((binding) => index === undefined || binding.index === index)
    const used = homes.filter((binding) => binding.used)
    if (used.length > 0) {
      const instances = used.map((binding) => binding.index).join(', ')
      const problem = `the data of ${name} is in use by its instances ${instances}: scale it down or remove it first`
      return answer.refused(invalid(problem))
    }
    const body = { forget_storage: { role: rolesOfName(state.roles, name).storage, homes } }
    const workload = serviceOf(state, name)
    const all = Object.entries(workload?.document.homes ?? state.retainedVolumes.get(name) ?? {})
    const left = Object.fromEntries(
      all.filter(([key]) => !homes.some((each) => String(each.index) === key)),
    )
    if (workload === undefined)
      return dropRetainedVolumes(state, name, left, answer.removing(storagePrefix + name, body))
    workload.document.homes = left
    answer.save(workload, () => body)
  },
}

/** Undefined if no such service has left any data. */
function bindingsOf(state: DataState, name: string): WorkHome[] | undefined {
  const service = serviceOf(state, name)?.document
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
