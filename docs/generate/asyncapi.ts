/**
 * Generates the AsyncAPI 3 document from the declarations: all messages that frameworks, executors,
 * operators and observers can send and receive. `docs/generate/index.ts` writes it to a file.
 */

import { readFileSync } from 'node:fs'
import type { TSchema } from 'typebox'
import { parse } from 'yaml'
import { isAudited } from '../../protocol/access/audit.ts'
import { GetTaskLogins } from '../../protocol/access/task-logins.ts'
import { executorCalls, executorEvents } from '../../protocol/agent/executor.ts'
import { ErrorReply } from '../../protocol/errors.ts'
import { clusterEvents } from '../../protocol/master/events.ts'
import { Leader } from '../../protocol/master/leader.ts'
import { GetNames, NamesChanged, ReportRefusals } from '../../protocol/network/names.ts'
import { workEvents } from '../../protocol/network/routes.ts'
import { agentCalls, masterCalls } from '../../protocol/operator/index.ts'
import {
  allSchedulerEvents,
  OffersEvent,
  RescindEvent,
  schedulerCalls,
} from '../../protocol/scheduler/index.ts'
import type { Message } from '../../protocol/schemas/message.ts'
import { defaultCluster, type ExecutorAddress, subjects } from '../../protocol/subjects.ts'
import * as documents from '../../protocol/v1/index.ts'
import { GetCertificate } from '../../protocol/work/certificates.ts'
import { GetSentFile } from '../../protocol/work/files.ts'
import { GetRoutes, workCalls } from '../../protocol/work/index.ts'
import { scalingEvents } from '../../protocol/work/scaling.ts'

/** Version of the messages, not of the program. Within 1.x fields are only added. */
const protocolVersion = '1.0.0'

type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json }
type JsonObject = Record<string, Json>

/** One subject (or family of subjects) and its messages, from the cluster's point of view. */
interface Channel {
  readonly name: string
  readonly address: string
  readonly description: string
  readonly action: 'receive' | 'send'
  readonly messages: readonly Message[]
  /** Fields that the transport adds to the declared ones of a call, and of each answer. */
  readonly callFields?: (type: string) => JsonObject
  readonly replyFields?: JsonObject
}

function auditFields(type: string): JsonObject {
  const description = 'Who makes the call, for the audit log of a cluster without logins.'
  return isAudited(type) ? { unix_user: { type: 'string', description } } : {}
}

const schedulerFields: JsonObject = {
  repeatable: {
    type: 'boolean',
    description: 'A change with a request_id may be sent again, and takes effect once.',
  },
  default_role: { type: 'string', description: 'In lists, the role whose names have no prefix.' },
  login_role: {
    type: 'string',
    description:
      'In lists for the login of a team, the role in which it uses names without a prefix.',
  },
}

/**
 * A text that `token` does not change. It is replaced by `{name}`, AsyncAPI's form of a parameter.
 */
const hole = (name: string) => `__${name}__`
const holePattern = /__([a-z_]+?)__/g

function channels(): Channel[] {
  const of = subjects(hole('cluster'))
  const framework = hole('framework_id')
  const executor: ExecutorAddress = {
    agent: hole('agent_id'),
    framework,
    executor: hole('executor_id'),
    container: hole('container_id'),
  }
  return [
    {
      name: 'frameworkCall',
      address: of.frameworkCall(framework),
      description:
        'Calls of a framework to the leading master; framework_id is "new" until it has one.',
      action: 'receive',
      messages: schedulerCalls,
    },
    {
      name: 'frameworkEvent',
      address: of.frameworkEvent(framework),
      description:
        'Events for a framework. The framework is connected while it subscribes to this subject.',
      action: 'send',
      messages: allSchedulerEvents,
    },
    {
      name: 'offerEvent',
      address: of.offers(framework),
      description: "A framework's offers, published to operators while WATCH_OFFERS lasts.",
      action: 'send',
      messages: [OffersEvent, RescindEvent],
    },
    {
      name: 'executorCall',
      address: of.executorCall(executor),
      description: 'Calls of an executor to its agent.',
      action: 'receive',
      messages: executorCalls,
    },
    {
      name: 'executorEvent',
      address: of.executorEvent(executor),
      description:
        'Events for an executor. The executor is connected while it subscribes to this subject.',
      action: 'send',
      messages: executorEvents,
    },
    {
      name: 'masterCall',
      address: of.masterCall,
      description: 'Calls of operators to the leading master.',
      action: 'receive',
      messages: masterCalls,
      callFields: auditFields,
    },
    {
      name: 'agentCall',
      address: of.agentCall(hole('agent_id')),
      description: 'Calls of operators to an agent.',
      action: 'receive',
      messages: agentCalls,
      callFields: auditFields,
    },
    {
      name: 'workCall',
      address: of.workCall,
      description: 'Calls of operators to the scheduler of services and jobs.',
      action: 'receive',
      messages: workCalls,
      callFields: auditFields,
      replyFields: schedulerFields,
    },
    {
      name: 'workEvent',
      address: of.workEvent,
      description: 'Changes of the routes to services, for proxies, and scaling by demand.',
      action: 'send',
      messages: [...workEvents, ...scalingEvents],
    },
    {
      name: 'workRoutes',
      address: of.workRoutes,
      description: 'Requests of proxies for the routes to services, and for their certificates.',
      action: 'receive',
      messages: [GetRoutes, GetCertificate],
      replyFields: schedulerFields,
    },
    {
      name: 'workLogins',
      address: of.workLogins,
      description: 'Requests of servers for the logins of tasks.',
      action: 'receive',
      messages: [GetTaskLogins],
    },
    {
      name: 'workFile',
      address: of.workFile,
      description: 'Requests of agents for files that were sent with a job.',
      action: 'receive',
      messages: [GetSentFile],
    },
    {
      name: 'workNames',
      address: of.workNames,
      description:
        'Requests of agents for the names of services, and their reports of refused connections.',
      action: 'receive',
      messages: [GetNames, ReportRefusals],
    },
    {
      name: 'namesEvent',
      address: of.namesEvent,
      description: 'Changes of the names of services, for agents.',
      action: 'send',
      messages: [NamesChanged],
    },
    {
      name: 'clusterEvent',
      address: of.events().replace('>', `${hole('kind')}.${hole('id')}`),
      description: 'Events of the cluster, for anyone. kind: task, agent, framework or leader.',
      action: 'send',
      messages: clusterEvents,
    },
    {
      name: 'leader',
      address: of.leader,
      description: 'Asks for the leading master. Any payload will do.',
      action: 'receive',
      messages: [],
    },
  ]
}

/** The whole document, as plain data. */
export function asyncApiDocument(): JsonObject {
  const schemas = new SchemaCollector()
  const out = { channels: {}, operations: {}, messages: {} } as Record<
    'channels' | 'operations' | 'messages',
    JsonObject
  >
  const declare = (key: string, name: string, summary: string, schema: TSchema, more = {}) => {
    const payload = schemas.convert(schema)
    if (payload.properties !== undefined) Object.assign(payload.properties as object, more)
    out.messages[key] = { name, summary, payload }
  }
  declare('ErrorReply', 'ErrorReply', 'The request was refused and had no effect.', ErrorReply)
  declare('leader.reply', 'Leader', 'The leading master and its epoch.', Leader.body)

  const replies: JsonObject = { ErrorReply: ref('messages', 'ErrorReply') }
  for (const channel of channels()) {
    const members: JsonObject = {}
    for (const each of channel.messages) {
      const key = `${channel.name}.${each.name}`
      declare(key, each.name, each.doc, each.body, channel.callFields?.(each.name))
      members[each.name] = ref('messages', key)
      const operation: JsonObject = {
        action: channel.action,
        summary: each.doc,
        channel: { $ref: `#/channels/${channel.name}` },
        messages: [{ $ref: `#/channels/${channel.name}/messages/${each.name}` }],
      }
      if (each.reply) {
        const summary = `Answers ${each.name}.`
        declare(`${key}.reply`, `${each.name} reply`, summary, each.reply, channel.replyFields)
        replies[`${key}.reply`] = ref('messages', `${key}.reply`)
        operation.reply = replyOf(`${key}.reply`)
      }
      out.operations[key] = operation
    }
    out.channels[channel.name] = channelEntry(channel, members)
  }
  replies['leader.reply'] = ref('messages', 'leader.reply')
  out.operations.leader = {
    action: 'receive',
    summary: 'Asks for the leading master.',
    channel: { $ref: '#/channels/leader' },
    reply: replyOf('leader.reply'),
  }
  out.channels.replies = {
    address: null,
    description: 'The reply subject that a request names.',
    messages: replies,
  }

  const components = { messages: out.messages, schemas: schemas.components() }
  describe(components)

  return {
    asyncapi: '3.0.0',
    info: {
      title: 'Meseta',
      version: protocolVersion,
      description:
        'Subjects and messages of a Meseta cluster on NATS. A payload that begins with "{" is JSON and is ' +
        'answered in JSON; any other one is MessagePack (plain maps). Bytes are binary in MessagePack and ' +
        'Base64 text in JSON. In MessagePack a whole number is an integer, also in a field of the type ' +
        '"number". Unknown fields are ignored, and null counts as absent. Ids within subjects are percent-encoded where ' +
        'they hold ".", "*", ">", "%", blanks or control characters. ' +
        `{cluster} is "${defaultCluster}" unless chosen otherwise.`,
    },
    defaultContentType: 'application/msgpack',
    channels: out.channels,
    operations: out.operations,
    components,
  }
}

/** Descriptions by the path of a field, for each channel, message or named schema that has some. */
export const fieldDescriptions: Record<string, Record<string, string>> = parse(
  readFileSync(new URL('field-descriptions.yaml', import.meta.url), 'utf8'),
)

/**
 * Those of a channel come first, so that a message can replace them.
 * @throws for a description of something that does not exist
 */
function describe({ messages, schemas }: Record<'messages' | 'schemas', JsonObject>): void {
  for (const [key, fields] of Object.entries(fieldDescriptions)) {
    const payloads = Object.entries(messages)
      .filter(([name]) => name === key || name.split('.')[0] === key)
      .map(([, message]) => (message as JsonObject).payload)
    for (const [path, description] of Object.entries(fields)) {
      const found = [...payloads, schemas[key]].flatMap((each) => fieldAt(each, path) ?? [])
      if (found.length === 0) throw new Error(`field-descriptions.yaml: ${key} has no ${path}`)
      for (const field of found) field.description = description
    }
  }
}

/** A path passes through lists and maps. */
function fieldAt(schema: Json | undefined, path: string): JsonObject | undefined {
  let field = schema as JsonObject | undefined
  for (const name of path.split('.').filter(Boolean)) {
    const { properties } = (field?.items ??
      field?.additionalProperties ??
      field ??
      {}) as JsonObject
    field = (properties as Record<string, JsonObject> | undefined)?.[name]
  }
  return field
}

function channelEntry(channel: Channel, messages: JsonObject): JsonObject {
  const parameters: JsonObject = {}
  for (const [, name] of channel.address.matchAll(holePattern)) parameters[name!] = {}
  return {
    address: channel.address.replaceAll(holePattern, '{$1}'),
    description: channel.description,
    parameters,
    messages,
  }
}

function replyOf(key: string): JsonObject {
  return {
    channel: { $ref: '#/channels/replies' },
    messages: [
      { $ref: `#/channels/replies/messages/${key}` },
      { $ref: '#/channels/replies/messages/ErrorReply' },
    ],
  }
}

function ref(section: 'messages' | 'schemas', name: string): JsonObject {
  return { $ref: `#/components/${section}/${name}` }
}

/** Converts schemas to plain JSON Schema, and moves the named ones to the components. */
class SchemaCollector {
  readonly #components = new Map<string, Json>()
  /** Named documents, by the part of the schema that copies (as by `Type.Optional`) share. */
  readonly #names = new Map<unknown, string>()

  constructor() {
    for (const [name, exported] of Object.entries(documents)) {
      const schema = exported as Schema
      const shared = schema.properties ?? schema.enum
      // All ids have the same structure; their titles tell them apart.
      if (shared && schema.title === undefined) this.#names.set(shared, name)
    }
  }

  /** Sorted by name, so that the document does not depend on the order of use. */
  components(): JsonObject {
    return Object.fromEntries([...this.#components].sort(([a], [b]) => (a < b ? -1 : 1)))
  }

  convert(schema: object): JsonObject {
    const { title, properties, enum: names } = schema as Schema
    const name = title ?? this.#names.get(properties ?? names)
    if (name === undefined) return this.#plain(schema)
    if (!this.#components.has(name)) {
      // Added before it is complete, because documents may contain themselves.
      this.#components.set(name, {})
      this.#components.set(name, this.#plain(definition(schema)))
    }
    return ref('schemas', name)
  }

  #plain(schema: object): JsonObject {
    const out: JsonObject = {}
    for (const [keyword, value] of Object.entries(schema)) {
      switch (keyword) {
        case 'title':
        case '$id':
          break
        case '$ref':
          out.$ref = ref('schemas', value as string).$ref!
          break
        case 'contentEncoding':
          // In the program it is not a string, so the schema itself does not say so.
          out.type = 'string'
          out.contentEncoding = value as string
          break
        case 'properties':
        case 'patternProperties':
          out[keyword] = Object.fromEntries(
            Object.entries(value as object).map(([name, each]) => [name, this.convert(each)]),
          )
          break
        case 'anyOf':
          out.anyOf = (value as object[]).map((each) => this.convert(each))
          break
        case 'items':
          out.items = this.convert(value as object)
          break
        case 'additionalProperties':
          out[keyword] = typeof value === 'object' ? this.convert(value) : (value as boolean)
          break
        default:
          out[keyword] = value as Json
      }
    }
    return out
  }
}

/** The part of a schema that this module reads. */
interface Schema {
  readonly title?: string
  readonly properties?: object
  readonly enum?: object
  readonly $defs?: Readonly<Record<string, object>>
  readonly $ref?: string
}

/** A document that contains itself refers to its own definition; any other is its definition. */
function definition(schema: Schema): object {
  return schema.$defs && schema.$ref !== undefined ? schema.$defs[schema.$ref]! : schema
}
