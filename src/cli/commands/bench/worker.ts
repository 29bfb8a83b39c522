/** One task of a benchmark on a cluster. The first runs the broker, and the last leads all others. */

import { isIP } from 'node:net'
import { exitCodes, usage } from '../../../base/command-error.ts'
import { realTime, retry } from '../../../base/time.ts'
import { connectBare, type NatsConnection } from '../../../bench/bare-nats.ts'
import { BenchError } from '../../../bench/failure.ts'
import { type BenchHost, localHost, remoteHost, serveHost } from '../../../bench/hosts.ts'
import { type Plan, type RunEvent, runPlan } from '../../../bench/plan.ts'
import { Processes } from '../../../bench/processes.ts'
import { requireToken, runOn, type Testbed } from '../../../bench/testbed.ts'
import { freePort } from '../../../host/up/occupied.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { version } from '../../../version.ts'
import type { Invocation, Outcome } from '../../options/command.ts'
import { untilInterrupted } from './interruption.ts'
import { type Orders, ordersVariable, tasksOfParts, tokenVariable } from './orders.ts'
import { throttle } from './progress.ts'

/** How long the other tasks may take to start. */
const joinMs = 90_000
const retryMs = 200

export async function worker({ terminal }: Invocation<object>): Outcome {
  const {
    [ordersVariable]: text,
    [tokenVariable]: token,
    MESETA_INDEX,
    MESETA_HOSTS,
    MESETA_MASTER,
  } = terminal.env
  if (!text || !token || !MESETA_HOSTS || !MESETA_MASTER)
    throw usage('this command runs only as a task', 'Type: meseta bench offers --on-cluster')
  const { plan, addresses, version: wanted }: Orders = JSON.parse(text)
  const index = Number(MESETA_INDEX)
  const names = MESETA_HOSTS.split(',')
  const address = addresses[names[0]!] ?? names[0]!
  const port = Number(MESETA_MASTER.split(':').at(-1))
  const url = `nats://${token}@${isIP(address) === 6 ? `[${address}]` : address}:${port}`
  const isComplete = await untilInterrupted(terminal, async (signal) => {
    if (wanted !== version) throw new BenchError(`this agent has Meseta ${version}, not ${wanted}`)
    // In the sandbox, which the agent removes even if all processes are killed at once.
    const processes = new Processes(process.cwd())
    try {
      const listen = { host: interfaceFor(address), port, config: requireToken(token) }
      const broker = index === 0 ? await processes.broker(listen) : undefined
      const nats = await join(url, signal)
      const here = localHost(processes, { url, broker })
      const others = names.slice(0, -1).map((name, at) => remoteHost(nats, at, name))
      const all: BenchHost[] = [...others, here]
      const tasks = tasksOfParts(names.length)
      const hosts = {
        broker: all[0]!,
        master: all[tasks.master]!,
        agents: all[tasks.agents]!,
        here,
      }
      await runOn({ url, nats, hosts }, processes, { signal }, async (testbed) => {
        if (index !== tasks.here) return serveHost(nats, index, here)
        for (const [at, other] of others.entries())
          await reach(`the task on ${names[at]}`, signal, other.usage)
        await lead(testbed, plan, terminal)
        // The broker's task is the last to go, and may take its answer with it.
        for (const other of others.toReversed()) await other.end().catch(() => {})
      })
    } finally {
      await processes.close()
    }
  })
  return isComplete ? exitCodes.ok : exitCodes.interrupted
}

/** Others may reach a host at an address that none of its interfaces has. */
function interfaceFor(address: string): string {
  if (address.startsWith('127.')) return address
  if (address === '::1') return '[::1]'
  return isIP(address) === 6 ? '[::]' : '0.0.0.0'
}

function join(url: string, signal: AbortSignal): Promise<NatsConnection> {
  return reach(`the benchmark's broker at ${new URL(url).host}`, signal, () => connectBare(url))
}

function reach<T>(what: string, signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  const schedule = { everyMs: retryMs, forMs: joinMs, signal, mayPass: () => true }
  return retry(realTime, schedule, attempt).catch((error: Error) => {
    signal.throwIfAborted()
    throw new BenchError(`could not reach ${what}: ${error.message}`)
  })
}

function lead(testbed: Testbed, plan: Plan, terminal: Terminal): Promise<void> {
  const isDue = throttle(500)
  const report = (event: RunEvent) => {
    if (!('step' in event) || isDue(event.step)) terminal.out(`${JSON.stringify(event)}\n`)
  }
  return runPlan(testbed, plan, () => freePort(0), report)
}
