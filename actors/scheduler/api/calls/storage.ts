/** Calls about the volumes of instances, and about named storage. */
import type { WorkCall, WorkHome, WorkStorage } from '../../../../protocol/work/index.ts'
import { roleOfName, shortName } from '../../../../protocol/work/names.ts'
import { defined } from '../../../../src/base/defined.ts'
import { entries } from '../../../../src/runtime/paging/index.ts'
import { LABEL, LABEL_TAKES } from '../../../../src/workloads/storage.ts'
import { ROLE, ROLE_TAKES } from '../../../../src/workloads/task-spec.ts'
import { conflict, invalid, notFound } from '../../core/reasons.ts'
import { rolesOfName } from '../../core/roles.ts'
import { scheduleEvaluation } from '../../core/state.ts'
import type { Workload } from '../../core/workload.ts'
import { bindingOf } from '../../data/holders.ts'
import { type NamedStorage, namedPrefix, usersOfStorage } from '../../data/mounts.ts'
import { removeNamed, saveNamed } from '../../data/named.ts'
import { restoreNameOf } from '../../data/restore.ts'
import { lostDataOf, replacedOf } from '../../data/restores.ts'
import { dropRetainedVolumes, leftBehind, retainedData } from '../../data/retained.ts'
import { type DataState, storagePrefix } from '../../data/state.ts'
import type { Holder } from '../../data/subjects.ts'
import { transfersWith } from '../../data/transfer.ts'
import { endMarks, endMarksOn } from '../../data/unrestored.ts'
import { volumeId } from '../../data/volumes/bindings.ts'
import { NAMED_FOLDER } from '../../data/volumes/named.ts'
import { serviceOf } from '../../services/workload.ts'
import { deleteProvisional, endProvisional } from '../../transfers/provisional.ts'
import { maySee, mayUse } from '../access.ts'
import type { Handlers } from '../handlers.ts'
import { recordAnswer } from '../idempotency.ts'

type Types = Extract<WorkCall['type'], `${string}_STORAGE`>

export const storageCalls: Handlers<DataState, Types> = {
  GET_STORAGE(state, { get_storage: { name } }, answer) {
    const homes = bindingsOf(state, name)
    if (homes === undefined) answer.refused(notFound('service', name))
    else answer.done({ get_storage: { role: rolesOfName(state.roles, name).storage, homes } })
  },

  FORGET_STORAGE(state, { forget_storage: { name, index, end_restore } }, answer) {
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
    const holders = homes.map((home) => ({ service: name, index: home.index }))
    if (workload === undefined) {
      deleteProvisional(state, holders)
      endProvisional(state, holders, () => {})
      return dropRetainedVolumes(state, name, left, answer.removing(storagePrefix + name, body))
    }
    workload.document.homes = left
    if (end_restore) endMarks(state, workload, index === undefined ? undefined : [index])
    endProvisional(state, holders, () => answer.save(workload, () => body))
  },

  GET_NAMED_STORAGE(state, _call, answer, caller) {
    const users = usersOfStorage(state, 'all')
    const isSeen = (user: Workload) => maySee(caller, user)
    const all = [...state.namedStorage.values()]
      .filter(({ name }) => mayUse(caller, name) && (users.get(name) ?? []).every(isSeen))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
    const left = retainedData(state).filter(({ service }) => {
      const workload = serviceOf(state, service)
      return mayUse(caller, service) && (workload === undefined || isSeen(workload))
    })
    const retained = left.length > 0 && { retained: entries(left, (each) => each) }
    answer.listed({ get_named_storage: { storage: entries(all, describer(state)), ...retained } })
  },

  CREATE_STORAGE(state, { create_storage: { name, size }, request_id: id }, answer, caller) {
    if (!LABEL.test(shortName(name))) return answer.refused(invalid(`storage needs ${LABEL_TAKES}`))
    if (!ROLE.test(roleOfName(name) ?? '*'))
      return answer.refused(invalid(`its role must be ${ROLE_TAKES}`))
    if (state.namedStorage.has(name))
      return answer.refused(conflict(`the storage ${name} exists already`))
    const nowMs = state.cx.now()
    const owner = caller?.principal
    const storage: NamedStorage = defined({ name, size, created_ms: nowMs, external: true, owner })
    const body = { create_storage: { storage: describer(state)(storage) } }
    if (id !== undefined)
      recordAnswer(storage, { id, at_ms: nowMs, answer: { type: 'CREATE_STORAGE', ...body } })
    saveNamed(state, storage, () => answer.done(body))
    scheduleEvaluation(state)
  },

  FORGET_NAMED_STORAGE(state, { forget_named_storage, request_id: id }, answer) {
    const { name, keep, end_restore } = forget_named_storage
    const storage = state.namedStorage.get(name)
    if (storage === undefined) return answer.refused(notFound('storage', name))
    const users = usersOfStorage(state, keep ? 'running' : 'all').get(name) ?? []
    const names = users.map(({ record }) => record.replace('/', ' ')).join(', ')
    const advice = keep
      ? 'stop them first. If their host is lost, run "meseta agent gone"'
      : 'remove them first, or take it out of their documents'
    const isCopied = transfersWith(state.transfers, [{ storage: name }]).some(
      ({ record }) => record.phase !== 'ended',
    )
    if (users.length > 0 || isCopied) {
      const problem = isCopied
        ? `the storage ${name} is being copied`
        : `the storage ${name} is in use by ${names}: ${advice}`
      return answer.refused(conflict(problem))
    }
    const body = { forget_named_storage: { storage: describer(state)(storage) } }
    if (body.forget_named_storage.storage.location?.id !== storage.binding?.id)
      deleteProvisional(state, [{ storage: name }])
    endProvisional(state, [{ storage: name }], () => {})
    if (end_restore) endMarksOn(state, { storage: name })
    if (keep) {
      delete storage.binding
      const whole = { type: 'FORGET_NAMED_STORAGE', ...body }
      if (id !== undefined) recordAnswer(storage, { id, at_ms: state.cx.now(), answer: whole })
      saveNamed(state, storage, () => answer.done(body))
      scheduleEvaluation(state)
      return
    }
    removeNamed(state, name, answer.removing(namedPrefix + name, body))
  },
}

/** Undefined if no such service has left any data. */
function bindingsOf(state: DataState, name: string): WorkHome[] | undefined {
  const service = serviceOf(state, name)?.document
  const homes = service === undefined ? state.retainedVolumes.get(name) : (service.homes ?? {})
  const lost = (state.restores.get(name)?.record.lost ?? []).flatMap(({ holder, binding }) =>
    'index' in holder ? [[holder.index, binding] as const] : [],
  )
  if (homes === undefined && lost.length === 0) return undefined
  // Provisional volumes count only while a service can load data into them.
  const all = service
    ? { ...Object.fromEntries(lost), ...homes }
    : { ...homes, ...Object.fromEntries(lost) }
  return Object.entries(all).map(([index, binding]) => ({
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
    ...defined({ created_ms: binding.created_ms }),
    ...(service === undefined && binding.labels && { labels: binding.labels }),
    ...(service === undefined &&
      obsoleteOf(state, { service: name, index: Number(index) }, binding.id)),
    used: service?.members.some((task) => String(task.index) === index) ?? false,
  }))
}

/** The provisional volumes of an instance, until they are deleted. Commands must not offer them as newer data. */
function obsoleteOf(state: DataState, holder: Holder, keptId: string) {
  const targets = transfersWith(state.transfers, [holder]).flatMap(({ record }) =>
    record.isDone || record.source ? [] : (record.target ?? []),
  )
  const obsolete = [...targets, bindingOf(state, holder) ?? []]
    .flat()
    .flatMap(({ id }) => (id === keptId ? [] : id))
  return obsolete.length > 0 && { obsolete: [...new Set(obsolete)] }
}

function describer(state: DataState): (storage: NamedStorage) => WorkStorage {
  const all = usersOfStorage(state, 'all')
  const running = usersOfStorage(state, 'running')
  return ({ name, size, external, binding: own, services: former = [], ...rest }) => {
    const lost = lostDataOf(state, { storage: name })?.binding
    const binding = all.get(name)?.length ? (own ?? lost) : (lost ?? own)
    const namesOf = (isLasting: boolean) =>
      (all.get(name) ?? [])
        .flatMap((user) => (user.isLasting === isLasting ? user.document.name : []))
        .sort()
    const services = namesOf(true)
    const location = binding && {
      id: binding.id,
      volume: volumeId(binding, NAMED_FOLDER),
      agent_id: binding.agent_id,
      hostname: binding.host,
      ...defined({ created_ms: binding.created_ms }),
    }
    return {
      name,
      role: rolesOfName(state.roles, name).storage,
      size: binding?.volumes[NAMED_FOLDER] ?? size,
      ...(external && { external }),
      ...(location && { location }),
      services,
      jobs: namesOf(false),
      former_services: former.filter((each) => !services.includes(each)),
      used: running.has(name),
      ...leftBehind(rest),
      ...replacedOf(state, restoreNameOf({ name, named_storage: true })),
    }
  }
}
