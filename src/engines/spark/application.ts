/** Runs one SparkContext as a framework, and tells the user what stands in its way. */

import { setTimeout as pause } from 'node:timers/promises'
import { frameworkVariables } from '../../../protocol/access/task-logins.ts'
import { ReadFile } from '../../../protocol/operator/index.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import { systemClock, systemPorts } from '../../adapters/index.ts'
import { pinoLog } from '../../adapters/system/pino-log.ts'
import { CommandError } from '../../base/command-error.ts'
import { agentsOf } from '../../cluster/agents.ts'
import { type ClusterClient, transportOf } from '../../cluster/connection.ts'
import { CallError, connectScheduler } from '../../framework/index.ts'
import { sandboxPath } from '../../sandbox/task.ts'
import { containerOf, describeTask } from '../../submit/tasks/container.ts'
import { frameworkError, frameworkOf } from '../../submit/tasks/framework.ts'
import { type Explanation, explainWaiting } from '../../submit/tasks/waiting.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { featuresNeeded } from '../../workloads/fit/features.ts'
import { PARENT_TASK_LABEL } from '../../workloads/headroom.ts'
import { urisOfInputs, volumesOfInputs } from '../../workloads/inputs.ts'
import { inputsOf } from './archives.ts'
import type { Channel } from './channel.ts'
import type { DriverArchives } from './driver-archives.ts'
import { Executors } from './executors.ts'
import type { Installation } from './installation.ts'
import { placementOf, type SparkOptions } from './options.ts'

export interface Submission {
  readonly client: ClusterClient
  readonly options: SparkOptions
  readonly terminal: Terminal
  readonly spark: Installation
  /** Those at the time of the submission. */
  readonly agents: readonly AgentState[]
  readonly archives: DriverArchives
}

/** How long executors have to end by themselves, before the teardown kills them. */
const STOP_WAIT_MS = 5000
/** How long the list of agents is good for finding the hosts with data. */
const AGENTS_AGE_MS = 60_000

/**
 * Resolves when the context has stopped and the framework is gone.
 * @throws CommandError if the application cannot go on
 */
export async function runApplication(submission: Submission, channel: Channel): Promise<void> {
  const { client, options, terminal, spark, archives } = submission
  const { name, webUrl, roleSetting, executor: settings } = channel.start
  const wanted = placementOf(options, { ...settings, cpus: settings.cores })
  const inputs = inputsOf(archives.provided)
  const own = containerOf(wanted, describeTask(wanted), { volumes: volumesOfInputs(inputs) })
  const uris = [...(own.uris ?? []), ...urisOfInputs(inputs)]
  const parts = { ...own, ...(uris.length > 0 && { uris }) }
  const parent = terminal.env.MESOS_TASK_ID
  const placement = { ...wanted, features: featuresNeeded([parts]) }
  const note = (line: string) => terminal.note(`meseta: ${line}`)
  if (roleSetting !== null && !options.role)
    note(`warning: ${roleSetting} has no effect, so the role is *. Choose another with --role.`)
  let fail: (error: unknown) => void = () => {}
  const failed = new Promise<never>((_, reject) => {
    fail = reject
  })
  let lastUnsatisfiable = ''
  const connected = await connectScheduler({
    ports: systemPorts({ transport: transportOf(options), log: pinoLog({ level: 'fatal' }) }),
    cluster: options.cluster,
    framework: {
      ...frameworkOf(placement, name),
      name: `spark ${name}`,
      failover_timeout: options.failover_timeout_ms / 1000,
      ...(webUrl !== null && { webui_url: webUrl }),
      ...(parent && { labels: { labels: [{ key: PARENT_TASK_LABEL, value: parent }] } }),
    },
    suppressedRoles: [placement.role],
    deferred: true,
    callbacks: {
      subscribed: () => executors.subscribed(),
      offers: (offers) => executors.offers(offers),
      update: (status) => executors.update(status),
      inverseOffers: (offers) => executors.inverseOffers(offers),
      unsatisfiable(all) {
        const reason = all.find(({ need }) => need.on?.host === undefined)?.reason
        if (reason === undefined || reason === lastUnsatisfiable) return
        lastUnsatisfiable = reason
        note(
          `waiting for an agent that suits an executor: ${reason}\n  An executor needs --executor-cores, and --executor-memory plus ${settings.mem - settings.heap} MB.`,
        )
      },
    },
  })
  const { driver: master, frameworkId } = connected
  master.useRawStatuses()

  let addresses = addressesOf(submission.agents)
  let listedMs = performance.now()
  let explanation: Explanation | undefined
  let onEmpty = () => {}
  const executors: Executors = new Executors(master, {
    template: { spark, settings, archives: archives.provided, ...parts },
    attributes: options.attribute,
    localityWaitMs: options.locality_wait_ms,
    clock: systemClock,
    addresses: () => addresses,
    send: channel.send,
    note,
    async startFailed(hostname, status, isHopeless) {
      // Java reports on standard output that it cannot start.
      const read = (file: string) => endOf(file, client, frameworkId, status)
      // The login of a task does not reach agents.
      const output = terminal.env[frameworkVariables.id]
        ? [`See: meseta task logs ${status.task_id.value} --stderr`]
        : (await Promise.all(['stderr', 'stdout'].map(read))).flat()
      const what = [`${hostname}: ${status.message ?? status.state}`, ...output].join('\n    ')
      if (!isHopeless) return note(`an executor did not start on ${what}`)
      if (status.reason?.endsWith('_UNAUTHORIZED')) return fail(new CommandError('DENIED', what))
      const advice =
        status.reason === 'REASON_CONTAINER_LAUNCH_FAILED'
          ? 'Each agent must have the user of the executors, and reach their archives. Choose a user of the agents with --user.'
          : `Each agent needs Java and the same release of Spark, and must reach the driver at ${settings.driverUrl.split('@')[1]}. See docs/run/spark.md.`
      fail(
        new CommandError('START_FAILED', `executors do not start; the last one on ${what}`, advice),
      )
    },
    changed() {
      if (executors.size === 0) onEmpty()
      if (executors.isWaiting === (explanation !== undefined)) return
      explanation?.stop()
      explanation = executors.isWaiting
        ? explainWaiting(client, placement, { ...terminal, note }, () => lastUnsatisfiable === '')
        : undefined
      lastUnsatisfiable = ''
    },
  })

  const serve = async () => {
    for await (const message of channel.messages) {
      const hasData = message.type === 'want' && Object.keys(message.localTasks).length > 0
      if (hasData && performance.now() - listedMs > AGENTS_AGE_MS) {
        listedMs = performance.now()
        addresses = await agentsOf(client).then(addressesOf, () => addresses)
      }
      executors.fromDriver(message)
    }
    const isEmpty = new Promise<void>((resolve) => {
      onEmpty = resolve
    })
    executors.fromDriver({ type: 'stop' })
    await Promise.race([isEmpty, pause(STOP_WAIT_MS)])
  }
  const removed = connected.ended.then(() => failed)
  try {
    master.subscribe()
    channel.send({ type: 'started', frameworkId, addresses, archives: archives.folders })
    note(`${name} is the framework ${frameworkId}${webUrl === null ? '' : `; see ${webUrl}`}`)
    await Promise.race([serve(), failed, removed])
  } catch (error) {
    if (error instanceof CallError) throw frameworkError(error, 'application')
    throw error
  } finally {
    executors.close()
    explanation?.stop()
    // A turn later, because the last acknowledgement must be sent before the framework ends.
    await new Promise((resolve) => setImmediate(resolve))
    master.teardown()
    await connected.close()
  }
}

function addressesOf(agents: readonly AgentState[]): Record<string, string> {
  return Object.fromEntries(
    agents.map(({ agent_info: { hostname, ip } }) => [hostname, ip ?? hostname]),
  )
}

/** The last lines of a task's output, without the frames of Java's stack traces. */
async function endOf(
  file: string,
  client: ClusterClient,
  frameworkId: string,
  { task_id, agent_id }: TaskStatus,
): Promise<string[]> {
  const path = `${sandboxPath({ framework_id: { value: frameworkId }, task_id })}/${file}`
  const read = async (offset: number, length: number) =>
    (await client.agent(agent_id?.value ?? '', ReadFile, { read_file: { path, offset, length } }))
      .read_file
  try {
    const length = 32 * 1024
    const { size } = await read(0, 0)
    const { data } = await read(Math.max(0, Number(size) - length), length)
    const lines = Buffer.from(data).toString().split('\n')
    return lines.filter((line) => !/^\s*(at |\.\.\. \d+ more|$)/.test(line)).slice(-4)
  } catch {
    // It may have had no sandbox.
    return []
  }
}
