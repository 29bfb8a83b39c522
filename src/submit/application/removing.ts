/** Removes services, jobs and secrets, and waits until the instances have ended. */
import { setTimeout as pause } from 'node:timers/promises'
import { GetTasks } from '../../../protocol/operator/index.ts'
import { GetService, RemoveJob, RemoveService } from '../../../protocol/work/index.ts'
import { codeOf } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { dependencyName } from '../../workloads/lifecycle.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import { callScheduler } from '../client.ts'
import { removeSecret } from '../secrets.ts'
import { instancesOf, unlessMissing } from './survey.ts'

/** The cluster need not have them. */
export interface Names {
  readonly services: readonly string[]
  readonly jobs: readonly string[]
  readonly secrets: readonly string[]
}

/** Resolves with the number of things that were there. */
export async function remove(
  client: ClusterClient,
  names: Names,
  terminal: Terminal,
): Promise<number> {
  let count = 0
  const attempt = async (what: string, call: Promise<unknown>) => {
    if (!(await unlessMissing(call.then(() => true)))) return
    terminal.out(`${what} is removed\n`)
    count++
  }
  for (const name of names.jobs)
    await attempt(`job ${name}`, callScheduler(client, RemoveJob, { remove_job: { name } }))
  let left = await presentServices(client, names.services)
  while (left.length > 0) {
    // A program should end before its database does.
    const unused = left.filter(
      ({ fullName }) => !left.some(({ after }) => after.includes(fullName)),
    )
    const next = unused.length > 0 ? unused : left
    const tasks = await Promise.all(next.map(({ name }) => tasksOf(client, name)))
    for (const { name, fullName } of next)
      await attempt(
        `service ${fullName}`,
        callScheduler(client, RemoveService, { remove_service: { name } }),
      )
    await awaitEnd(client, tasks.flat(), Math.max(...next.map(({ grace }) => grace)), terminal)
    left = left.filter((each) => !next.includes(each))
  }
  for (const name of names.secrets) {
    await attempt(`secret ${name}`, removeSecret(client, name)).catch((error) => {
      if (codeOf(error) !== 'CONFLICT') throw error
      terminal.note(`warning: ${error.message}`)
    })
  }
  return count
}

async function presentServices(client: ClusterClient, names: readonly string[]) {
  const answers = await Promise.all(
    names.map((name) =>
      unlessMissing(callScheduler(client, GetService, { get_service: { name } })),
    ),
  )
  return answers.flatMap((answer, index) => {
    if (answer === undefined) return []
    const { service, document } = answer.get_service
    const { after, kill_grace: grace = 0 } = document as unknown as ServiceDocument
    return [
      { name: names[index]!, fullName: service.name, after: after.map(dependencyName), grace },
    ]
  })
}

async function tasksOf(client: ClusterClient, name: string): Promise<string[]> {
  return (await instancesOf(client, name)).map(({ task_id }) => task_id)
}

const LOOK_MS = 300
/** In seconds, beyond the time that tasks have after their signal. Their host may be down. */
const PATIENCE = 60

async function awaitEnd(
  client: ClusterClient,
  ids: readonly string[],
  grace: number,
  terminal: Terminal,
) {
  const endMs = performance.now() + (grace + PATIENCE) * 1000
  for (; ids.length > 0; await pause(LOOK_MS)) {
    const { tasks } = (await client.master(GetTasks)).get_tasks
    const running = tasks.map(({ task_id }) => task_id.value).filter((id) => ids.includes(id))
    if (running.length === 0) return
    if (performance.now() > endMs)
      return terminal.note(`warning: still running: ${running.join(', ')}`)
  }
}
