/** Masters, agents and frameworks of release 0.1.0 and of this one in one cluster, replaced one by one under running tasks. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { GetTasks } from '../../protocol/operator/index.ts'
import type { Offer } from '../../protocol/v1/index.ts'
import type * as framework from '../../src/framework/index.ts'
import * as present from '../../src/framework/index.ts'
import { processesIn } from '../../src/host/up/leftovers.ts'
import { clusterFor, mesetaCommand } from '../support/cluster.ts'
import { type Release, release } from '../support/released.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('mixed versions')
const former: Release = await release('0.1.0')
const cluster = clusterFor(test, {
  masters: 3,
  agents: 2,
  program: former.command,
  masterFlags: { 'lease-ms': 6000 },
  agentFlags: { 'kill-tasks-on-stop': false },
})

/** A framework that runs commands, and knows how each of its tasks is. */
class Shop {
  /** By task id, which is a command's name and the number of the attempt: `step-1.1`. */
  readonly #states = new Map<string, string | undefined>()
  readonly #waiting: { name: string; attempt: number; command: string }[] = []
  readonly #commands = new Map<string, string>()
  #connected: framework.Connected | undefined

  async open({ connectScheduler }: typeof framework): Promise<void> {
    const info = { name: 'shop', user: 'root', failover_timeout: 3600, checkpoint: true }
    this.#connected = await connectScheduler({
      servers: cluster().servers,
      framework: { ...info, id: { value: 'shop' } },
      callbacks: {
        offers: (offers, driver) => {
          for (const offer of offers) this.#answer(offer, driver)
        },
        update: ({ task_id, state }) => this.#hear(task_id.value, state),
      },
    })
  }

  #answer(offer: Offer, driver: framework.Driver): void {
    const next = this.#waiting.shift()
    if (next === undefined) {
      driver.decline([offer], { refuse_seconds: 0.5 })
      return
    }
    const amount = (name: string, value: number) =>
      ({ name, type: 'SCALAR', scalar: { value } }) as const
    const id = `${next.name}.${next.attempt}`
    driver.launch(
      [offer],
      [
        {
          name: next.name,
          task_id: { value: id },
          agent_id: offer.agent_id,
          resources: [amount('cpus', 0.1), amount('mem', 32)],
          command: { value: next.command },
        },
      ],
    )
  }

  #hear(id: string, state: string | undefined): void {
    this.#states.set(id, state)
    // The agent was not there any more: try another offer.
    if (state !== 'TASK_LOST' && state !== 'TASK_DROPPED') return
    const [name = '', attempt] = id.split('.')
    const command = this.#commands.get(name) ?? ''
    this.#waiting.push({ name, attempt: Number(attempt) + 1, command })
  }

  /** Runs a command; resolves when its task has that state. */
  async run(name: string, command: string, state: string): Promise<void> {
    this.#commands.set(name, command)
    this.#waiting.push({ name, attempt: 1, command })
    const reached = () =>
      [...this.#states].some(([id, known]) => id.startsWith(`${name}.`) && known === state)
    await until(reached, { what: `task ${name} to be ${state}` })
  }

  /** Names of the commands whose tasks run. */
  get running(): string[] {
    const running = [...this.#states].filter(([, state]) => state === 'TASK_RUNNING')
    return running.map(([id]) => id.replace(/\..*/, '')).sort()
  }

  /** Leaves, and its tasks run on. */
  async close(): Promise<void> {
    await this.#connected?.close()
  }

  async teardown(): Promise<void> {
    this.#connected?.driver.teardown()
    await this.#connected?.ended
    // The SDK of 0.1.0 keeps its connection.
    await this.#connected?.close()
  }
}

const shop = new Shop()
const lasting = ['kept-1', 'kept-2', 'kept-3']
let steps = 0

/** All of the cluster works: the lasting tasks run, and a new one comes to its end. */
async function works(): Promise<void> {
  await cluster().agentsActive(2)
  await shop.run(`step-${++steps}`, 'exit 0', 'TASK_FINISHED')
  const { get_tasks } = await cluster().client.master(GetTasks)
  const running = get_tasks.tasks.filter(({ state }) => state === 'TASK_RUNNING')
  assert.equal(running.map(({ name }) => name).sort(), lasting)
  assert.equal(shop.running, lasting)
}

/** What the command of 0.1.0 prints. */
async function formerly(...args: string[]): Promise<string> {
  const env = { ...process.env, MESETA_NATS_URL: cluster().natsUrl }
  const { stdout } = await promisify(execFile)(process.execPath, [...former.command, ...args], {
    env,
  })
  return stdout
}

async function replaceAll(names: readonly string[], program: readonly string[]): Promise<void> {
  for (const name of names) {
    await cluster().replace(name, program)
    await cluster().replicasVoting()
    await works()
  }
}

const slow = { timeoutMs: 240_000 }

test('a cluster of 0.1.0 is upgraded to this release, masters first', slow, async () => {
  await shop.open(former.framework)
  for (const id of lasting) await shop.run(id, 'sleep 1000', 'TASK_RUNNING')
  await replaceAll(cluster().masters, mesetaCommand())
  await replaceAll(['agent-1', 'agent-2'], mesetaCommand())
})

test('programs of 0.1.0 read the times that this release writes', slow, async () => {
  await formerly('maintenance', 'schedule', 'agent-1', 'agent-2', '--in', '2h', '--for', '1h')
  assert.match(await formerly('maintenance', 'status'), /agent-1 .*draining/)
  assert.match(await formerly('agent', 'ls'), /agent-1 .*active/)
  assert.match(await formerly('framework', 'ls'), /shop/)
  // Offers say when the maintenance begins.
  await works()
  await formerly('maintenance', 'cancel', 'agent-1', 'agent-2')
})

test(
  'a framework of 0.1.0 and its successor take over the same tasks from each other',
  slow,
  async () => {
    await shop.close()
    await shop.open(present)
    await works()
    await shop.close()
    await shop.open(former.framework)
    await works()
  },
)

test('the cluster is downgraded to 0.1.0, agents first', slow, async () => {
  await replaceAll(['agent-2', 'agent-1'], former.command)
  await replaceAll(cluster().masters, former.command)
  await shop.teardown()
  await until(
    async () =>
      (await cluster().client.master(GetTasks)).get_tasks.tasks.every(
        ({ state }) => state !== 'TASK_RUNNING',
      ),
    { what: 'all tasks to end' },
  )
  // Agents of 0.1.0 tell the end of a task before its last process is gone.
  await until(() => processesIn(cluster().directory).length === 0, {
    what: 'their processes to end',
  })
})

test.run()
