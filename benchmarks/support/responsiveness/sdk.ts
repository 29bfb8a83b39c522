/** The rows for the SDKs. Only JavaScript's has calls for operators, entities and states. */
import { spawn } from 'node:child_process'
import { resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { entitiesOf } from '../../../actors/entities/index.ts'
import { environmentFor, usageOf } from '../../../src/bench/processes.ts'
import { connectActors, connectOperator, connectState } from '../../../src/framework/index.ts'
import { installedFile } from '../../../src/installed.ts'
import { pythonCommand } from '../../../test/support/python.ts'
import { Order } from '../entity-orders.ts'
import { type FilledCluster, reaching } from './cluster.ts'
import { type Row, type Sequence, timeLimits } from './row.ts'

const masterReads = [
  'GET_HEALTH',
  'GET_METRICS',
  'GET_STATE',
  'GET_AGENTS',
  'GET_FRAMEWORKS',
  'GET_EXECUTORS',
  'GET_TASKS',
  'GET_OPERATIONS',
  'GET_OFFERS',
  'GET_ROLES',
  'GET_QUOTA',
  'GET_MAINTENANCE_STATUS',
] as const

/** Both frameworks take these steps, one for each line that they read. "All" is the size. */
const steps: readonly (readonly [string, Row['kind']])[] = [
  ['subscribe', 'change'],
  ['launch one task', 'change'],
  ['kill one task', 'change'],
  ['launch all tasks', 'bulk'],
  ['reconcile all tasks', 'bulk'],
  ['kill all tasks', 'bulk'],
  ['tear down', 'change'],
]

export async function clientRows(
  { bench }: FilledCluster,
  closing: AsyncDisposableStack,
): Promise<Sequence[]> {
  const options = { ...reaching(bench), timeoutMs: timeLimits.read }
  const close = (client: { close(): Promise<void> }) => client.close()
  const operator = closing.adopt(await connectOperator(options), close)
  const state = closing.adopt(await connectState({ ...options, nodes: ['state'] }), close)
  const orders = entitiesOf(closing.adopt(await connectActors(reaching(bench)), close), Order)
  const row = (name: string, kind: Row['kind'], run: Row['run']): Sequence => [
    { name: `JavaScript ${name}`, kind, run },
  ]
  const store = async () =>
    state.store('key-1', Uint8Array.of(2), (await state.fetch('key-1')).version)
  return [
    ...masterReads.map((type) => row(`operator ${type}`, 'read', () => operator.master({ type }))),
    row('state names', 'read', () => state.names()),
    row('state fetch and store', 'change', store),
    row('entity send', 'change', () => orders.get('o-1').send({ type: 'NOTE', text: 'hi' })),
    row('entity list', 'read', () => orders.list({ state: 'unpaid' })),
    row('entity counts', 'read', () => orders.counts()),
  ]
}

export function frameworkRows(cluster: FilledCluster, closing: AsyncDisposableStack): Sequence[] {
  const program = installedFile('benchmarks/support/responsiveness/framework-main')
  // That file is in `build/`.
  const root = resolve(program, '../../../../..')
  const python = [
    ...pythonCommand(`${root}/src/python`),
    `${root}/benchmarks/support/responsiveness/framework.py`,
  ]
  return Object.entries({ JavaScript: [process.execPath, program], Python: python }).map(
    ([language, command]) => {
      let framework: Framework | undefined
      const prepare = async () => {
        framework ??= await startFramework(command, cluster, closing)
      }
      return steps.map(([name, kind]) => ({
        name: `${language} framework: ${name}`,
        kind,
        prepare,
        run: () => framework!.step(),
        clientCpuMs: () => usageOf(framework!.pid).cpuMs,
      }))
    },
  )
}

interface Framework {
  readonly pid: number
  step(): Promise<void>
}

/** It prints a line when it is ready and after each step, and ends with its input. */
async function startFramework(
  [program, ...args]: readonly string[],
  { bench, size }: FilledCluster,
  closing: AsyncDisposableStack,
): Promise<Framework> {
  const env = { ...environmentFor(bench.url), MESETA_CLUSTER: bench.cluster }
  const child = closing.use(
    spawn(program!, [...args, String(size)], { env, stdio: ['pipe', 'pipe', 'inherit'] }),
  )
  child.stdin.on('error', () => {})
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const untilLine = async () => {
    if ((await lines.next()).done) throw new Error('the framework has ended')
  }
  await untilLine()
  return {
    pid: child.pid!,
    step() {
      child.stdin.write('\n')
      return untilLine()
    },
  }
}
