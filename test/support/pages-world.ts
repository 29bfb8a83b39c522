/**
 * The web pages on top of a simulated cluster with any number of agents and tasks, without a
 * broker. pages-server.ts serves one to look at.
 */

import type { GatewayContext } from '../../actors/gateway/context.ts'
import type { Handler } from '../../actors/gateway/http/middleware.ts'
import { Contents } from '../../actors/gateway/mirror/contents.ts'
import { Mirror } from '../../actors/gateway/mirror/index.ts'
import type { GatewayOptions } from '../../actors/gateway/options.ts'
import { History, webUi } from '../../actors/gateway/ui/index.ts'
import { encode } from '../../protocol/encoding/codec.ts'
import type { MasterState } from '../../protocol/operator/index.ts'
import { subjects } from '../../protocol/subjects.ts'
import type {
  AgentState,
  FrameworkState,
  Resource,
  Role,
  Task,
  TaskState,
  TaskStatus,
} from '../../protocol/v1/index.ts'
import { systemPorts } from '../../src/adapters/index.ts'
import { stream } from '../../src/adapters/memory/seeded-random.ts'
import { SchedulerCalls } from '../../src/cluster/scheduler-calls.ts'
import { nodeAnswers } from './pages-node.ts'
import { workAnswers } from './pages-work.ts'

export interface WorldOptions {
  readonly agents: number
  readonly tasks: number
  /** Prefix for every name: text that must stay text. */
  readonly name?: string
  /** Puts something in front of the pages, such as the sign-in. */
  readonly around?: (answer: Handler, context: GatewayContext) => Handler
}

const frameworkNames = ['shop', 'search', 'ingest', 'batch', 'ci', 'train', 'cache']
const taskNames = ['api', 'cart', 'pay', 'query', 'reader', 'resize', 'build', 'fit', 'memo']

const scalar = (name: string, value: number): Resource => ({
  name,
  type: 'SCALAR',
  scalar: { value },
})

/** The state of a master; equal for equal options. */
function worldState({ agents, tasks, name = '' }: WorldOptions, nowMs: number): MasterState {
  const random = stream(`pages ${agents} ${tasks}`)
  const nanoseconds = (agoMs: number) => ({ nanoseconds: (nowMs - agoMs) * 1e6 })
  const used = Array.from({ length: agents }, () => ({ cpus: 0, mem: 0 }))
  const ofFrameworks = frameworkNames.map(() => ({ cpus: 0, mem: 0 }))
  const taskList = Array.from({ length: agents === 0 ? 0 : tasks }, (_, index): Task => {
    const agent = random.int(agents)
    const framework = Math.floor(random.next() ** 2 * frameworkNames.length)
    const chance = random.next()
    const state: TaskState =
      chance < 0.8
        ? 'TASK_RUNNING'
        : chance < 0.95
          ? 'TASK_FINISHED'
          : chance < 0.97
            ? 'TASK_FAILED'
            : chance < 0.98
              ? 'TASK_STAGING'
              : 'TASK_KILLED'
    const begunMs = nowMs - random.int(7_200_000) - 60_000
    const task_id = { value: `${name}${taskNames[index % taskNames.length]}-${index}` }
    const status = (at: number, each: TaskState, more: Partial<TaskStatus> = {}): TaskStatus => ({
      task_id,
      state: each,
      timestamp: at / 1000,
      source: 'SOURCE_EXECUTOR',
      ...more,
    })
    const statuses = [
      status(begunMs, 'TASK_STAGING', { source: 'SOURCE_MASTER', message: 'Accepted' }),
    ]
    if (state !== 'TASK_STAGING') {
      statuses.push(status(begunMs + 340, 'TASK_STARTING', { source: 'SOURCE_AGENT' }))
      const container_status = { container_id: { value: `c-${index}` } }
      statuses.push(status(begunMs + 480, 'TASK_RUNNING', { container_status }))
    }
    if (state !== 'TASK_STAGING' && state !== 'TASK_RUNNING') {
      const exit = { labels: [{ key: 'exit_status', value: state === 'TASK_FAILED' ? '3' : '0' }] }
      const message = state === 'TASK_FAILED' ? 'Command exited with status 3' : ''
      statuses.push(status(begunMs + random.int(60_000) + 900, state, { labels: exit, message }))
    }
    const cpus = [0.5, 1, 2, 4][random.int(4)] ?? 1
    const mem = [256, 1024, 2048][random.int(3)] ?? 256
    if (state === 'TASK_RUNNING') {
      for (const sum of [used[agent]!, ofFrameworks[framework]!]) {
        sum.cpus += cpus
        sum.mem += mem
      }
    }
    return {
      name: task_id.value,
      task_id,
      framework_id: { value: `f-${framework}` },
      agent_id: { value: `a-${agent}` },
      state,
      resources: [scalar('cpus', cpus), scalar('mem', mem)],
      statuses,
    }
  })
  const over = new Set<TaskState>(['TASK_FINISHED', 'TASK_FAILED', 'TASK_KILLED'])
  const agentList = used.map((sum, index): AgentState => {
    const rack = `${'abcd'[Math.floor((4 * index) / agents)]}${1 + (index % 5)}`
    const size = Math.max(4, 2 ** Math.ceil(Math.log2(sum.cpus * 1.2 + 1)))
    const total = [scalar('cpus', size), scalar('mem', size * 4096), scalar('disk', 960_000)]
    return {
      agent_info: {
        id: { value: `a-${index}` },
        hostname: `${name}${rack}-${index}`,
        port: 5051,
        attributes: [{ name: 'rack', type: 'TEXT', text: { value: rack } }],
      },
      active: index % 101 !== 7,
      version: '0.2.0',
      registered_time: nanoseconds(3_600_000 + index * 1000),
      total_resources: total,
      allocated_resources: [scalar('cpus', sum.cpus), scalar('mem', sum.mem)],
      offered_resources: index % 9 === 0 ? [scalar('cpus', 1), scalar('mem', 1024)] : [],
      ...(index % 101 === 7 && { deactivated: true }),
    }
  })
  const taken = agentList.slice(0, 3).map(({ agent_info }, index) => ({
    agent_id: agent_info.id!,
    hostname: agent_info.hostname,
    role: 'eng/web',
    resources: [scalar('cpus', 4), scalar('mem', 8192)],
    time: nanoseconds((3 - index) * 20_000),
    ...(index > 0 && { by: { framework_id: { value: 'f-0' }, name: name + frameworkNames[0] } }),
  }))
  const frameworks = frameworkNames.map(
    (each, index): FrameworkState => ({
      framework_info: {
        id: { value: `f-${index}` },
        name: `${name}${each}`,
        user: 'root',
        roles: [index % 2 === 0 ? 'eng' : 'eng/web'],
        failover_timeout: 15,
      },
      active: index !== 6,
      connected: true,
      recovered: false,
      registered_time: nanoseconds(7_200_000),
      allocated_resources: [
        scalar('cpus', ofFrameworks[index]!.cpus),
        scalar('mem', ofFrameworks[index]!.mem),
      ],
      offered_resources: [],
      ...(index === 1 && { lending: { offers_lent: 12, offers_taken: 40, taken } }),
      ...(index === 1 && { dropped_calls: { count: 3, latest: [droppedCall(nanoseconds(5000))] } }),
    }),
  )
  return {
    get_agents: { agents: agentList, recovered_agents: [] },
    get_executors: { executors: [] },
    get_frameworks: { frameworks: agents === 0 ? [] : frameworks, completed_frameworks: [] },
    get_tasks: {
      tasks: taskList.filter(({ state }) => !over.has(state)),
      completed_tasks: taskList.filter(({ state }) => over.has(state)),
      unreachable_tasks: [],
    },
  }
}

export interface PagesWorld {
  readonly port: number
  readonly mirror: Mirror
  readonly history: History
  /** Calls from the pages to the cluster. */
  readonly calls: Array<Record<string, unknown>>
  /** Appended to the output of every task from now on. */
  print(text: string): void
  close(): Promise<void>
}

/** Serves the pages of a simulated cluster on loopback. */
export async function servePages(options: WorldOptions, port = 0): Promise<PagesWorld> {
  const ports = systemPorts({
    transport: { connect: () => Promise.reject(new Error('there is no broker here')) },
    log: { level: 'error' },
  })
  const nowMs = Date.now()
  const state = worldState(options, nowMs)
  const mirror = new Mirror()
  const contents = new Contents()
  contents.add(state, new Contents())
  mirror.show(contents, true)
  const history = historyOf(state, options.name ?? '', nowMs)
  const calls: PagesWorld['calls'] = []
  let output = Buffer.from(
    Array.from({ length: 2000 }, (_, line) => `${line} GET /cart 200 ${line % 47} ms\n`).join(''),
  )
  const answers: Record<string, (call: Record<string, never>) => object> = {
    ...workAnswers(options.name ?? '', nowMs),
    GET_MASTER: () => ({
      get_master: {
        master_info: { id: 'master-1', ip: 0, port: 0, hostname: 'master-1' },
        elected_time: nowMs / 1000 - 90_000,
        masters: ['master-1', 'master-2', 'master-3'],
      },
    }),
    GET_CONTAINERS: () => ({ get_containers: { containers: [] } }),
    GET_VERSION: () => ({ get_version: { version_info: { version: '0.2.0' } } }),
    GET_HEALTH_REPORTS: () => ({ get_health_reports: { reports: [node.report] } }),
    GET_AGENT_HEALTH: () => {
      const { agents } = state.get_agents
      const away = agents.slice(0, 1).map(({ agent_info: { id, hostname } }) => ({
        id: id?.value,
        hostname,
        state: 'disconnected',
      }))
      const active = agents.length - away.length
      return { get_agent_health: { active, leading_ms: 90_000_000, agents: away } }
    },
    GET_OFFERS: () => ({
      get_offers: {
        offers: state.get_agents.agents.slice(0, 1).map(({ agent_info: { id, hostname } }) => ({
          id: { value: 'o-1' },
          framework_id: { value: 'f-1' },
          agent_id: id,
          hostname,
          allocation_info: { role: 'eng' },
          resources: [scalar('cpus', 1)],
        })),
      },
    }),
    GET_ROLES: () => ({
      get_roles: {
        roles: ['eng', 'eng/web', 'ml'].map((role, index) => ({
          name: `${options.name ?? ''}${role}`,
          weight: 1 + index,
          frameworks: [{ value: 'f-1' }],
          allocated: { cpus: { value: 40 - 10 * index }, mem: { value: 90_000 } },
          offered: { cpus: { value: 2 } },
          ...(index !== 1 && {
            quota: {
              role,
              guarantees: { cpus: { value: 20 } },
              limits: { cpus: { value: 80 }, mem: { value: 200_000 } },
            },
          }),
        })),
      },
    }),
    GET_MAINTENANCE_SCHEDULE: () => {
      const start = { nanoseconds: (nowMs + 3_600_000) * 1e6 }
      const window = {
        machine_ids: state.get_agents.agents
          .slice(0, 3)
          .map(({ agent_info: { hostname } }) => ({ hostname })),
        unavailability: { start, duration: { nanoseconds: 3_600_000 * 1e6 } },
      }
      const windows = options.agents === 0 ? [] : [window]
      return { get_maintenance_schedule: { schedule: { windows } } }
    },
    GET_MAINTENANCE_STATUS: () => ({ get_maintenance_status: { status: {} } }),
    EXPLAIN_OFFERS: () => ({
      explain_offers: {
        explanations: state.get_agents.agents.map(({ agent_info: { id, hostname } }, index) => ({
          agent_id: id,
          hostname,
          role: 'eng',
          ...(index % 5 === 0
            ? {
                reason: 'REFUSED',
                message: 'it has declined cpus:1',
                until: { nanoseconds: (nowMs + 60_000) * 1e6 },
              }
            : {
                reason: 'BELOW_MINIMUM',
                message: 'free are cpus:1; mem:512, and it accepts mem:8192 or more',
              }),
        })),
      },
    }),
    READ_FILE: ({ read_file }) => {
      const { offset, length } = read_file as unknown as { offset: number; length: number }
      return { read_file: { size: output.length, data: output.subarray(offset, offset + length) } }
    },
    LIST_FILES: ({ list_files }) => ({
      list_files: {
        file_infos: ['stdout', 'stderr', 'data'].map((name) => ({
          path: `${(list_files as unknown as { path: string }).path}/${name}`,
          size: output.length,
          mode: name === 'data' ? 0o040755 : 0o100644,
          uid: 'root',
          mtime: { nanoseconds: nowMs * 1e6 },
        })),
      },
    }),
  }
  const node = nodeAnswers(options.name ?? '', nowMs)
  const call = async (subject: string, document: object) => {
    if (subject in node.calls) return node.calls[subject]
    const sent = document as Record<string, never> & { type: string }
    calls.push(sent)
    return { type: sent.type, ...answers[sent.type]?.(sent) }
  }
  const context = {
    options: { body_bytes_max: 65_536 } as GatewayOptions,
    subjects: subjects('prod'),
    mirror,
    cluster: {
      call,
      clock: ports.clock,
      run: node.run,
      scheduler: new SchedulerCalls(ports.clock, ports.random, 0),
    },
    reads: { read: ({ name }: { name: string }) => call('', { type: name }), outdated() {} },
    leader: () => ({
      pid: 'master@master-1',
      epoch: 1,
      master_info: { id: 'master-1', ip: 0, port: 0 },
    }),
    address: () => ({ hostname: 'localhost', ip: '127.0.0.1', port }),
    fault: (error: unknown) => process.stderr.write(`${String((error as Error).stack)}\n`),
  } as unknown as GatewayContext
  const pages = webUi(context, history, ports)
  const answer: Handler = async (request) => {
    if (new URL(request.url).pathname !== '/api/v1') return pages(request)
    calls.push((await request.json()) as Record<string, unknown>)
    return new Response(null, { headers: { 'content-length': '0' } })
  }
  const listener = await ports.http.listen(
    { host: '127.0.0.1', port },
    { headerBytesMax: 65_536, connectionsMax: 100 },
    options.around?.(answer, context) ?? answer,
  )
  return {
    port: listener.port,
    mirror,
    history,
    calls,
    print(text) {
      output = Buffer.concat([output, Buffer.from(text)])
    },
    async close() {
      await listener.close(0)
      ports.processes.close()
    },
  }
}

/** `ml` takes what the others leave, and `eng` ends with 40 % of the CPUs. */
function rolesAt(sample: number, prefix: string): Role[] {
  const web = 10 + 5 * (Math.floor(sample / 50) % 3)
  const eng = sample < 500 ? web + 5 : 40
  const small = Array.from({ length: 9 }, (_, index) => [`team-${index}`, 2, 10] as const)
  const ml = sample % 200 < 130 ? 82 - eng : 10
  return [
    ['eng', eng, 500] as const,
    ['eng/web', web, 100] as const,
    ['ml', ml, 200] as const,
    ...small,
  ].map(([name, cpus, mem]) => ({
    name: `${prefix}${name}`,
    weight: 1,
    allocated: { cpus: { value: cpus }, mem: { value: mem } },
  }))
}

/** An hour of samples, and the latest changes of tasks as events. */
function historyOf(state: MasterState, prefix: string, nowMs: number): History {
  const history = new History()
  const random = stream('history')
  let made = 0
  let updates = 0
  let finished = 0
  for (let index = 0; index < 720; index++) {
    made += 600 + random.int(500)
    updates += 200 + random.int(300)
    finished += random.int(20)
    const values = new Map([
      ['master/offers_made', made],
      ['master/valid_status_updates', updates],
      ['master/tasks_finished', finished],
      ['master/tasks_failed', Math.floor(index / 300)],
      ['master/tasks_running', state.get_tasks.tasks.length + random.int(9)],
      ['allocator/mesos/allocation_run_ms', 4 + random.int(5)],
    ])
    const at = nowMs - (720 - index) * 5000
    history.sample(values, at)
    // No master led for five minutes.
    if (index >= 300 && index < 360) continue
    history.shares.sample(rolesAt(index, prefix), { cpus: 100, mem: 1000 }, at)
  }
  const tasks = [
    ...state.get_tasks.tasks.slice(0, 20),
    ...state.get_tasks.completed_tasks.slice(0, 20),
  ]
  for (const { framework_id, state: now, statuses = [], agent_id } of tasks) {
    const status = { ...statuses.at(-1)!, agent_id }
    const event = { type: 'TASK_UPDATED', task_updated: { framework_id, status, state: now } }
    history.hear(encode({ ...event, timestamp: nowMs / 1000 }), 'task', nowMs)
  }
  return history
}

function droppedCall(time: { nanoseconds: number }) {
  const message = 'acknowledge.<b>uuid</b>: must be bytes, but is a list of 16 items'
  const fault = { call: 'ACKNOWLEDGE', partial: false, code: 'INVALID_MESSAGE', message }
  return { ...fault, count: 3, time }
}
