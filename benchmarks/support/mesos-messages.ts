/** Messages between a master of Apache Mesos and its agents, with the field numbers of `messages.proto` and `mesos.proto`. */
import { randomBytes } from 'node:crypto'
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { toProtobuf } from '../../actors/gateway/v1/protobuf/index.ts'

/** Its ids stay encoded, because an agent only sends them back. */
export interface Task {
  readonly key: string
  readonly frameworkId: Uint8Array
  readonly taskId: Uint8Array
  readonly agentId: Uint8Array
}

const scalar = (name: string, value: number) => ({ name, type: 'SCALAR', scalar: { value } })
/** Those of Meseta's simulated agents. */
const resources = [
  ...[scalar('cpus', 24), scalar('mem', 4096), scalar('disk', 4096)],
  { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 31_000, end: 32_000 }] } },
]
/** MULTI_ROLE, HIERARCHICAL_ROLE and RESERVATION_REFINEMENT. */
const capabilities = [1, 2, 3]
const states = { TASK_RUNNING: 1, TASK_FINISHED: 2 }
const sourceExecutor = 2

/** RegisterSlaveMessage: 1 slave, 2 version, 4 agent_capabilities. */
export function registration(hostname: string, port: number): Uint8Array {
  const writer = new BinaryWriter()
  const info = toProtobuf('AgentInfo', { hostname, port, resources })
  writer.tag(1, WireType.LengthDelimited).bytes(info)
  writer.tag(2, WireType.LengthDelimited).string('1.11.0')
  for (const type of capabilities)
    writer.tag(4, WireType.LengthDelimited).fork().tag(1, WireType.Varint).int32(type).join()
  return writer.finish()
}

/** RunTaskMessage: 2 framework (3 id), 4 task (2 task_id, 3 slave_id). */
export function launchedTask(message: Uint8Array): Task {
  const task = field(message, 4)
  return taskOf(field(field(message, 2), 3), field(task, 2), field(task, 3))
}

/** StatusUpdateAcknowledgementMessage: 1 slave_id, 2 framework_id, 3 task_id. */
export function acknowledgedTask(message: Uint8Array): Task {
  return taskOf(field(message, 2), field(message, 3), field(message, 1))
}

/** StatusUpdateMessage: 1 update, 2 pid. */
export function statusUpdate(task: Task, state: keyof typeof states, pid: string): Uint8Array {
  const uuid = randomBytes(16)
  // Mesos refuses a UUID of an unknown version.
  uuid[6] = 0x40 | (uuid[6]! & 0x0f)
  const seconds = Date.now() / 1000
  const writer = new BinaryWriter()
  // StatusUpdate: 1 framework_id, 3 slave_id, 4 status, 5 timestamp, 6 uuid.
  writer.tag(1, WireType.LengthDelimited).fork()
  writer.tag(1, WireType.LengthDelimited).bytes(task.frameworkId)
  writer.tag(3, WireType.LengthDelimited).bytes(task.agentId)
  // TaskStatus: 1 task_id, 2 state, 5 slave_id, 6 timestamp, 9 source, 11 uuid.
  writer.tag(4, WireType.LengthDelimited).fork()
  writer.tag(1, WireType.LengthDelimited).bytes(task.taskId)
  writer.tag(2, WireType.Varint).int32(states[state])
  writer.tag(5, WireType.LengthDelimited).bytes(task.agentId)
  writer.tag(6, WireType.Bit64).double(seconds)
  writer.tag(9, WireType.Varint).int32(sourceExecutor)
  writer.tag(11, WireType.LengthDelimited).bytes(uuid).join()
  writer.tag(5, WireType.Bit64).double(seconds)
  writer.tag(6, WireType.LengthDelimited).bytes(uuid).join()
  return writer.tag(2, WireType.LengthDelimited).string(pid).finish()
}

function taskOf(frameworkId: Uint8Array, taskId: Uint8Array, agentId: Uint8Array): Task {
  const key = Buffer.concat([frameworkId, taskId]).toString('latin1')
  return { key, frameworkId, taskId, agentId }
}

/** The bytes of a required field that is a message. */
function field(message: Uint8Array, number: number): Uint8Array {
  for (const reader = new BinaryReader(message); reader.pos < reader.len;) {
    const [found, type] = reader.tag()
    if (found === number) return reader.bytes()
    reader.skip(type)
  }
  throw new Error(`a message from Mesos lacks field ${number}`)
}
