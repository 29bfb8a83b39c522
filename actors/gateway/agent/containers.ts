/**
 * Mesos' calls about containers. A session is a nested container that shares everything with its task's; it ends
 * with the connection of the client that launched it.
 */

import { containerName } from '../../../protocol/agent/container-names.ts'
import { OpenSession } from '../../../protocol/agent/sessions.ts'
import {
  type ContainerEnded,
  type ContainerLaunched,
  containerCalls,
} from '../../../protocol/operator/containers.ts'
import { FollowFile, GetAgentTasks } from '../../../protocol/operator/index.ts'
import type { Message } from '../../../protocol/schemas/message.ts'
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import type { Task } from '../../../protocol/v1/task.ts'
import { readSession, type SessionCall, writeSession } from '../../../src/cluster/session.ts'
import { type FollowCall, offsetOfLast, readParts } from '../../../src/sandbox/sandbox-file.ts'
import { containerStatusOf, sandboxPath } from '../../../src/sandbox/task.ts'
import type { GatewayContext } from '../context.ts'
import { answerOf, CallRefused, empty, ignoring, refusal, text } from '../http/responses.ts'
import { answerWire, streamWire } from '../v1/requests.ts'
import type { ContainerCall } from './container-messages.ts'
import { processOutput } from './process-output.ts'

export interface RequestContext {
  readonly request: Request
  readonly ask: SessionCall
  readonly clock: GatewayContext['cluster']['clock']
}

/** Rejects with CallRefused. */
export async function containerCall(
  call: ContainerCall,
  requestContext: RequestContext,
): Promise<Response> {
  switch (call.type) {
    case 'LAUNCH_NESTED_CONTAINER_SESSION':
      return launchSession(call.launch_nested_container_session, requestContext)
    case 'ATTACH_CONTAINER_OUTPUT':
      return attachOutput(call.attach_container_output.container_id, requestContext)
    case 'LAUNCH_CONTAINER':
    case 'LAUNCH_NESTED_CONTAINER':
      return launch(call, requestContext)
    case 'WAIT_CONTAINER':
    case 'WAIT_NESTED_CONTAINER':
      return wait(call, requestContext)
    default:
      await forwardCall(call, requestContext.ask)
      return empty(200)
  }
}

type Launch = Extract<
  ContainerCall,
  { type: 'LAUNCH_NESTED_CONTAINER_SESSION' }
>['launch_nested_container_session']

async function launchSession(
  { container_id, command, container }: Launch,
  { request, ask, clock }: RequestContext,
): Promise<Response> {
  const wire = streamWire(request.headers)
  const { tty_info, mesos, docker, volumes = [] } = container ?? {}
  if (mesos?.image !== undefined || docker !== undefined || volumes.length > 0)
    return text(501, 'A session has the files of its task: it takes no image and no volumes.')
  const variables = command.environment?.variables ?? []
  const terminal = { name: 'TERM', value: 'xterm' }
  const environment = { variables: tty_info === undefined ? variables : [terminal, ...variables] }
  await ask(OpenSession, {
    open_session: {
      container_id,
      command: { ...command, environment },
      ...(tty_info !== undefined && { tty_info }),
    },
  })
  return processOutput(wire, clock, async ({ write, left }) => {
    // Has no effect if it has already ended.
    void left.then(() => writeSession(ask, container_id, { end: true })).catch(() => undefined)
    await readSession(ask, container_id, write)
  })
}

async function attachOutput(id: ContainerId, { request, ask, clock }: RequestContext) {
  const wire = streamWire(request.headers)
  const { get_tasks } = await ask(GetAgentTasks, {})
  const task = get_tasks.launched_tasks.find((each) => runsIn(each, id))
  const sandbox = task === undefined ? `/containers/${containerName(id)}` : sandboxPath(task)
  const call: FollowCall = async (part) =>
    (await ask(FollowFile, { follow_file: { ...part, across_rotations: true } })).follow_file
  const files = (['stdout', 'stderr'] as const).map((name) => ({
    name,
    path: `${sandbox}/${name}`,
  }))
  const offsets = await Promise.all(files.map(({ path }) => offsetOfLast(call, path, 0))).catch(
    ignoring('NOT_FOUND'),
  )
  if (offsets === undefined)
    return text(
      404,
      `There is no container ${containerName(id)}. The outputs of a session go to the client that launched it.`,
    )
  return processOutput(wire, clock, async ({ write, left }) => {
    let isRead = true
    void left.then(() => {
      isRead = false
    })
    const pass = async ({ name, path }: (typeof files)[number], offset = 0) => {
      const taskId = task?.task_id.value
      const reading = { path, offset, ...(taskId && { taskId }), follows: () => isRead }
      for await (const data of readParts(call, reading)) await write(name, data)
    }
    await Promise.all(files.map((file, index) => pass(file, offsets[index])))
  })
}

function runsIn(task: Task, { value, parent }: ContainerId): boolean {
  const id = containerStatusOf(task)?.container_id
  return id?.value === value && id.parent?.value === parent?.value
}

type RetriedCall = Extract<ContainerCall, { type: (typeof containerCalls)[number]['name'] }>

/** The id as the client sent it. */
function forwardCall({ type, ...fields }: RetriedCall, ask: SessionCall): Promise<object> {
  const message = containerCalls.find(({ name }) => name === type)
  return ask(message as Message, fields as never) as Promise<unknown> as Promise<object>
}

/** Answers once the container runs, which may take long if its image has to be downloaded. */
async function launch(call: RetriedCall, { request, ask }: RequestContext): Promise<Response> {
  try {
    const first: ContainerLaunched = await forwardCall(call, ask)
    for (let last = first; last.starting && !request.signal.aborted;)
      last = await forwardCall(call, ask)
    return empty(first.already_launched ? 202 : 200)
  } catch (error) {
    if (error instanceof CallRefused && error.code === 'LAUNCH_FAILED') return refusal(error, 400)
    throw error
  }
}

async function wait(call: RetriedCall, { request, ask }: RequestContext): Promise<Response> {
  const wire = answerWire(request.headers)
  const field = call.type.toLowerCase()
  const fields = (call as unknown as Record<string, object>)[field]
  const waiting = { ...call, [field]: { ...fields, wait_ms: waitMs } }
  for (;;) {
    const answer = (await forwardCall(waiting, ask)) as Record<string, ContainerEnded>
    const { running, ...ended } = answer[field] ?? {}
    if (!running || request.signal.aborted)
      return answerOf('agent.Response', { type: call.type, [field]: ended }, wire)
  }
}

/** The answer must arrive before its request times out. */
const waitMs = 2000
