/**
 * Maintenance of machines. Operators plan, start and stop it; nothing happens automatically.
 * Machines are identified by their host names, because agents reach the master through the broker
 * and the master does not see their addresses.
 */
import { fail } from '../../../protocol/errors.ts'
import type { RegistryOperation } from '../../../protocol/master/registrar.ts'
import { ok } from '../../../protocol/result.ts'
import {
  type ClusterStatus,
  type MachineId,
  type MachineInfo,
  type MaintenanceSchedule,
  type MaintenanceWindow,
  machineKey,
} from '../../../protocol/v1/index.ts'
import { type Decision, decide } from '../../../src/registry/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { leaveIfDown } from '../agents/registration.ts'
import { followSchedule } from '../books/agents.ts'
import { store } from '../books/registry.ts'
import type { Agent, MasterState } from '../books/state.ts'
import { type Answer, invalid } from './answer.ts'

/** GET_MAINTENANCE_SCHEDULE: groups machines by window, including those that are down. */
export function scheduleDocument({ registry }: MasterState): MaintenanceSchedule {
  const windows = new Map<string, MaintenanceWindow>()
  for (const { id, unavailability } of registry.machines.values()) {
    if (unavailability === undefined) continue
    const key = JSON.stringify([unavailability.start, unavailability.duration])
    const window = windows.get(key)
    if (window === undefined) windows.set(key, { machine_ids: [id], unavailability })
    else window.machine_ids.push(id)
  }
  return { windows: [...windows.values()] }
}

/** GET_MAINTENANCE_STATUS. */
export function statusDocument(state: MasterState): ClusterStatus {
  const inMode = (mode: MachineInfo['mode']) =>
    [...state.registry.machines.values()].filter((each) => each.mode === mode).map(({ id }) => id)
  return {
    draining_machines: inMode('DRAINING').map((id) => {
      const statuses = agentsOn(state, [id]).flatMap((each) => [...each.inverseAnswers.values()])
      return { id, statuses }
    }),
    down_machines: inMode('DOWN'),
  }
}

/** UPDATE_MAINTENANCE_SCHEDULE: replaces the schedule. Machines that are down must be in it. */
export function updateSchedule(
  state: MasterState,
  { windows = [] }: MaintenanceSchedule,
  answer: Answer,
  cx: Context,
): undefined {
  const fieldPath = 'update_maintenance_schedule.schedule.windows'
  const problem = scheduleProblem(windows)
  if (problem !== undefined) return answer(invalid(`${fieldPath}${problem}`))
  const machines = windows.flatMap(({ machine_ids, unavailability }) =>
    machine_ids.map((id) => ({ id, unavailability })),
  )
  change(state, { type: 'UPDATE_SCHEDULE', machines }, fieldPath, answer, cx, () =>
    followSchedule(state, cx),
  )
}

/**
 * Writes an operation on machines. It may conflict with another one that was written just before.
 */
function change(
  state: MasterState,
  operation: RegistryOperation,
  fieldPath: string,
  answer: Answer,
  cx: Context,
  then: () => void,
): undefined {
  const refusal = (decision: Decision | undefined, code: 'INVALID_MESSAGE' | 'CONFLICT') =>
    decision?.outcome === 'refused'
      ? fail(code, { problem: `${fieldPath}: ${decision.because}` })
      : undefined
  const refused = refusal(decide(state.registry, operation), 'INVALID_MESSAGE')
  if (refused !== undefined) return answer(refused)
  store(state, [operation], cx, ([decision]) => {
    const crossed = refusal(decision, 'CONFLICT')
    if (crossed !== undefined) return answer(crossed)
    then()
    answer(ok({}))
  })
}

/**
 * START_MAINTENANCE: shuts down the agents on these machines, and removes them with their tasks.
 */
export function startMaintenance(
  state: MasterState,
  machines: MachineId[],
  answer: Answer,
  cx: Context,
): undefined {
  const fieldPath = 'start_maintenance.machines'
  if (machines.length === 0) return answer(invalid(`${fieldPath}: must contain a machine`))
  change(state, { type: 'START_MAINTENANCE', machines }, fieldPath, answer, cx, () => {
    for (const agent of agentsOn(state, machines)) leaveIfDown(state, agent, cx)
    cx.log('info', 'maintenance started', { machines: machines.map(machineKey) })
  })
}

/** STOP_MAINTENANCE: lets the agents on these machines register again. */
export function stopMaintenance(
  state: MasterState,
  machines: MachineId[],
  answer: Answer,
  cx: Context,
): undefined {
  const fieldPath = 'stop_maintenance.machines'
  if (machines.length === 0) return answer(invalid(`${fieldPath}: must contain a machine`))
  change(state, { type: 'STOP_MAINTENANCE', machines }, fieldPath, answer, cx, () =>
    cx.log('info', 'maintenance ended', { machines: machines.map(machineKey) }),
  )
}

function agentsOn({ agents }: MasterState, machines: readonly MachineId[]): Agent[] {
  const keys = new Set(machines.map(machineKey))
  return [...agents.values()].filter(({ info }) => keys.has(machineKey(info)))
}

/** Why a schedule is invalid in itself; begins with the place. */
function scheduleProblem(windows: readonly MaintenanceWindow[]): string | undefined {
  const seen = new Set<string>()
  for (const [at, { machine_ids, unavailability }] of windows.entries()) {
    const fieldPath = `[${at}]`
    if (machine_ids.length === 0) return `${fieldPath}.machine_ids: must contain a machine`
    if ((unavailability.duration?.nanoseconds ?? 0) < 0) {
      return `${fieldPath}.unavailability.duration: must not be negative`
    }
    for (const [index, id] of machine_ids.entries()) {
      const key = machineKey(id)
      if (key === '') {
        return `${fieldPath}.machine_ids[${index}].hostname: is missing; agents are identified by it`
      }
      if (seen.has(key)) return `${fieldPath}.machine_ids[${index}]: duplicate machine ${key}`
      seen.add(key)
    }
  }
  return undefined
}
