/**
 * The agent's operator API on `agentCall(id)`: requests and answers in the caller's format. Nothing
 * here changes the agent's state; sessions are processes beside tasks, and copies are files beside
 * volumes.
 */

import { type Person, personOf } from '../../../protocol/access/audit.ts'
import { forPrincipalOf } from '../../../protocol/access/speaker.ts'
import { InspectImage, validateInspection } from '../../../protocol/agent/image-inspection.ts'
import {
  type VolumeCopyCall,
  validateVolumeCopyCall,
  volumeCopyCalls,
} from '../../../protocol/agent/volume-copies.ts'
import { decode, formatOf } from '../../../protocol/encoding/codec.ts'
import { errorReply, type Failure, fail } from '../../../protocol/errors.ts'
import * as operator from '../../../protocol/operator/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { directoryProof } from '../../../src/base/directory-proof.ts'
import { Slots, wholeShare } from '../../../src/base/fair.ts'
import { readUtf8OrEmpty } from '../../../src/runtime/disk-text.ts'
import type { Context, Delivery } from '../../../src/runtime/index.ts'
import {
  answerList,
  continueList,
  encodeAnswer,
  noLists,
} from '../../../src/runtime/paging/index.ts'
import { noRoom, shareOfLogin } from '../../../src/security/acl/owners.ts'
import { seal } from '../../../src/security/secrets/index.ts'
import { versionInfo } from '../../../src/version.ts'
import { auditOfAgent } from '../access/audit.ts'
import { admit, admitLogin, onlyVisible } from '../access/index.ts'
import { pruneSandboxes } from '../disk/gc.ts'
import { agentStateDocument, agentTasks, operationDocuments } from '../documents.ts'
import { type Copies, callCopy } from '../resources/copies.ts'
import { type AgentState, agentId } from '../state.ts'
import { containersOf } from './containers.ts'
import { listFiles, locateIn, readFile } from './files.ts'
import { followFile, noFollowers, wakeFollowers } from './follow.ts'
import { inspect, prune } from './images.ts'
import { type ContainerCall, callContainer } from './launched/calls.ts'
import { agentMetrics } from './metrics.ts'
import { networkMountsIn } from './network-mounts.ts'
import { sandboxesOf } from './sandboxes.ts'
import { callSession, endSessions, noSessions } from './sessions.ts'

/** Maximum number of pending calls for files; further ones are refused. */
const filesMax = 64

const listCalls = new Set<string>(
  operator.agentCalls.filter(operator.isList).map(({ name }) => name),
)

/**
 * Starts to listen once the agent is registered, or earlier for gateways, which look up the
 * containers of the executors that return after a restart.
 */
export function listen(state: AgentState, cx: Context): void {
  const lists = noLists()
  const followers = noFollowers()
  const sessions = noSessions(({ framework, info }) =>
    wakeFollowers(followers, framework.id, info.executor_id.value),
  )
  state.reviewSessions = (revoked, cx) =>
    endSessions(sessions, cx, (principal, container_id) => {
      const call = {
        type: 'READ_SESSION',
        read_session: { container_id, stdout: 0, stderr: 0 },
      } as const
      return principal === revoked || admit(state, call, principal, cx) !== undefined
    })
  const copies: Copies = new Map()
  const audit = auditOfAgent(state, cx)
  const files = new Slots(filesMax)
  const inspections = new Slots(filesMax)
  const subject = subjects(cx.cluster).agentCall(agentId(state))
  const isEarly = state.phase === 'RECOVERING'
  cx.subscribe(subject, (delivery) => {
    const { reply } = delivery
    if (reply === undefined) return
    const format = formatOf(delivery.data)
    const respond = (outcome: Result<object, Failure>) => {
      const body = outcome.ok ? outcome.value : errorReply(outcome.error)
      cx.publish(reply, encodeAnswer(body, format, cx))
    }
    const parsed = parse(delivery)
    if (!parsed.ok) return respond(parsed)
    const { call, person } = parsed.value
    const caller = person.by
    if (isEarly && call.type !== 'GET_CONTAINERS')
      return respond(fail('NO_RESPONDERS', { subject }))
    if (isCopyCall(call)) {
      if (caller === undefined) return callCopy(state, copies, call, cx, respond)
      return respond(fail('DENIED', { principal: caller, action: 'copy volumes' }))
    }
    if (call.type === 'INSPECT_IMAGE') {
      if (caller !== undefined)
        return respond(fail('DENIED', { principal: caller, action: 'inspect images' }))
      const free = inspections.take(wholeShare)
      if (free === undefined) return respond(ok({ problem: 'its agent is busy with other images' }))
      return cx.job(
        () => inspect(state, call, cx.ports).finally(free),
        (outcome) => respond(outcome.ok ? outcome : ok({ problem: outcome.error.message })),
      )
    }
    const unknown = admitLogin(state, caller, delivery.callerTags, cx)
    if (unknown === undefined && 'page_token' in call)
      return respond(continueList(lists, call, format, cx))
    const refusal = unknown ?? admit(state, call, caller, cx)
    audit(call, person, refusal)
    if (refusal !== undefined) return respond(err(refusal))
    const share = shareOfLogin(state.access.acls, caller)
    const tell = (whole: object) => {
      const document = onlyVisible(state, caller, whole)
      if (listCalls.has(call.type)) answerList(lists, call, document, format, cx, respond, share)
      else respond(ok(document))
    }
    if (
      call.type === 'OPEN_SESSION' ||
      call.type === 'READ_SESSION' ||
      call.type === 'WRITE_SESSION'
    )
      return callSession(state, sessions, call, caller, cx, respond)
    if (isContainerCall(call)) return callContainer(state, sessions, call, cx, respond)
    if (call.type === 'FOLLOW_FILE')
      return followFile(state, followers, call.follow_file, share, format, cx, (outcome) => {
        if (outcome.ok) cx.publish(reply, outcome.value)
        else respond(outcome)
      })
    const document = answer(state, call)
    if (document !== undefined) return tell(document)
    const free = files.take(share)
    if (free === undefined) return respond(err(noRoom(filesMax, share)))
    cx.job(
      () => answerFromDisk(state, call, cx),
      (outcome) => {
        free()
        if (!outcome.ok) return respond(fail('INTERNAL', { reason: outcome.error.message }))
        const { value } = outcome
        if (!value.ok) respond(value)
        else if (call.type === 'PRUNE_IMAGES' && call.ended_sandboxes)
          pruneSandboxes(state, cx, (bytes) => tell({ ...value.value, freed_sandbox_bytes: bytes }))
        else tell(value.value)
      },
    )
  })
}

const containerCalls = new Set<string>(operator.containerCalls.map(({ name }) => name))

function isContainerCall(call: operator.AgentCall): call is ContainerCall {
  return containerCalls.has(call.type)
}

function isCopyCall(call: unknown): call is VolumeCopyCall {
  return volumeCopyCalls.some(({ name }) => name === (call as { type?: unknown } | null)?.type)
}

type Inspection = Payload<typeof InspectImage> & { readonly type: 'INSPECT_IMAGE' }

interface Parsed {
  readonly call: operator.AgentCall | VolumeCopyCall | Inspection
  /** The caller, or the client that a node calls for. */
  readonly person: Person
}

function parse({ data, caller }: Delivery): Result<Parsed, Failure> {
  const decoded = decode(data)
  if (!decoded.ok) return fail('INVALID_MESSAGE', { problem: decoded.error })
  const { value } = decoded.value
  const isInspection = (value as { type?: unknown } | null)?.type === InspectImage.name
  const validateOther = isInspection ? validateInspection : operator.validateAgentCall
  const call = isCopyCall(value) ? validateVolumeCopyCall(value) : validateOther(value)
  const person = personOf(caller ?? forPrincipalOf(value), value)
  return call.ok ? ok({ call: seal(call.value), person }) : call
}

/** The answer to a call; undefined for those that need the disk. */
function answer(
  state: AgentState,
  call: Exclude<operator.AgentCall, ContainerCall>,
): object | undefined {
  const { type } = call
  const { drain } = state
  switch (type) {
    case 'GET_HEALTH':
      return { type, get_health: { healthy: true } }
    case 'GET_VERSION':
      return { type, get_version: { version_info: versionInfo } }
    case 'GET_FLAGS': {
      const flags = Object.entries(state.options).map(([name, value]) => ({
        name,
        value: String(value),
      }))
      return { type, get_flags: { flags } }
    }
    case 'GET_STATE':
      return { type, get_state: agentStateDocument(state) }
    case 'GET_AGENT':
      if (call.with_network_mounts) return undefined
      return {
        type,
        get_agent: {
          agent_info: state.info,
          ...(drain !== undefined && {
            drain_config: drain.config,
            estimated_drain_start_time: { nanoseconds: Math.round(drain.startMs) * 1e6 },
          }),
        },
      }
    case 'GET_TASKS':
      return { type, get_tasks: agentTasks(state) }
    case 'GET_EXECUTORS':
      return { type, get_executors: agentStateDocument(state).get_executors }
    case 'GET_FRAMEWORKS':
      return { type, get_frameworks: agentStateDocument(state).get_frameworks }
    case 'GET_OPERATIONS':
      return { type, get_operations: { operations: operationDocuments(state) } }
    case 'GET_METRICS':
    case 'GET_CONTAINERS':
    case 'LIST_FILES':
    case 'READ_FILE':
    case 'FOLLOW_FILE':
    case 'OPEN_SESSION':
    case 'READ_SESSION':
    case 'WRITE_SESSION':
    case 'PRUNE_IMAGES':
    case 'COMPARE_DIRECTORY':
    case 'GET_SANDBOXES':
      return undefined
  }
}

async function answerFromDisk(
  state: AgentState,
  call: Exclude<operator.AgentCall, ContainerCall>,
  cx: Context,
): Promise<Result<object, Failure>> {
  const { type } = call
  const locate = locateIn(state)
  const { disk } = cx.ports
  if (type === 'GET_METRICS')
    return ok({ type, get_metrics: { metrics: await agentMetrics(state, cx) } })
  if (type === 'PRUNE_IMAGES') return prune(state, call, disk)
  if (type === 'GET_AGENT') {
    const network_mounts = networkMountsIn(await readUtf8OrEmpty('/proc/self/mountinfo', disk))
    return ok({ type, get_agent: { agent_info: state.info, network_mounts } })
  }
  if (type === 'COMPARE_DIRECTORY') {
    const { directory, proof } = call.compare_directory
    // Every other outcome has one answer, so that a caller learns nothing about the host's files.
    const found = await disk.stat(directory).catch(() => undefined)
    const bootId = await cx.ports.host.bootId()
    const same = found?.kind === 'directory' && directoryProof(bootId, found.mtimeMs) === proof
    return ok({ same, ...(same && { work_dir: state.options.work_dir }) })
  }
  if (type === 'GET_CONTAINERS') {
    const containers = await containersOf(state, call.get_containers ?? {}, cx)
    return ok({ type, get_containers: { containers } })
  }
  if (type === 'GET_SANDBOXES')
    return ok({ type, get_sandboxes: await sandboxesOf(state, call.get_sandboxes, disk) })
  if (type === 'LIST_FILES') {
    const listed = await listFiles(cx.ports, locate, call.list_files.path)
    return listed.ok ? ok({ type, list_files: { file_infos: listed.value } }) : listed
  }
  if (type !== 'READ_FILE') throw new Error(`${type} needs no disk`)
  const part = await readFile(disk, locate, call.read_file)
  if (!part.ok) return part
  const { size, data } = part.value
  return ok({ type, read_file: { size, data } })
}
