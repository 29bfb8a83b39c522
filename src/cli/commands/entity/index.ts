/** `meseta entity`: actors by id, whose state is stored. */
import Type from 'typebox'
import { CREATE, TIMEOUT_MS_MAX } from '../../../../protocol/entities.ts'
import { CommandError } from '../../../base/command-error.ts'
import { jsonOf } from '../../../base/json-of.ts'
import {
  clientOf,
  findType,
  type Handle,
  type HostedType,
  type Inspection,
} from '../../../cluster/entities.ts'
import { type ServiceOptions, serviceSetting } from '../../../cluster/service-actors.ts'
import * as option from '../../../settings/option.ts'
import { printFacts, renderJson } from '../../../terminal/listing.ts'
import { oneLine } from '../../../terminal/plain-text.ts'
import { command, type Invocation, noun, type Outcome } from '../../options/command.ts'
import { bodyOf } from '../../options/request-body.ts'
import { count, ls } from './lists.ts'
import { reaching, shared } from './reaching.ts'
import { discard, resume, retry, stuck } from './stuck.ts'

const requestSettings = {
  ...serviceSetting,
  timeout_ms: option.integer(
    'how long to wait for the entity, also while its nodes fail, in milliseconds',
    30_000,
    { minimum: 1, maximum: TIMEOUT_MS_MAX, placeholder: 'MS' },
  ),
}

const keyedSettings = {
  ...requestSettings,
  key: Type.Optional(
    Type.String({
      description: 'requests with the same key take effect once, and get the same answer',
      placeholder: 'TEXT',
    }),
  ),
}

const create = command({
  name: 'create',
  operands: '<type> <id> [input]',
  summary: 'Create an entity, and print its view as JSON.',
  about: 'The input of its machine is JSON. Exits with 1 if the entity exists.',
  examples: [[`meseta entity create order o-17 '{"cents": 900}'`, 'starts its machine']],
  shared,
  own: keyedSettings,
  async run(given) {
    const [, , text] = given.operands
    return request(given, CREATE, text === undefined ? undefined : bodyOf(text, '{"cents": 900}'))
  },
})

const get = command({
  name: 'get',
  operands: '<type> <id>',
  summary: 'Show the live state of an entity, with its timers.',
  about:
    'Dates are shown as text, sets as lists, maps as objects or lists of pairs, bytes in Base64, and big integers as text. ' +
    'Exits with 3 if the entity does not exist, and with 1 if it cannot be loaded.',
  examples: [['meseta entity get order o-17 --service shop -o json', 'as JSON']],
  shared,
  own: requestSettings,
  run: (given) =>
    withEntity(given, async (entity, { service, type }, id, timeoutMs) => {
      const { options, terminal } = given
      const found = await entity.inspect({ timeoutMs })
      if (found.state === undefined && found.problem === undefined) throw absent(type, id)
      const shown = { service, type, id, ...found, state: jsonOf(found.state) }
      if (options.output === 'json') terminal.out(renderJson(shown))
      else if (options.output === 'name') terminal.out(`${id}\n`)
      else printFacts(terminal, [['entity', `${type}/${id}`], ...factsOf(shown)])
      return found.problem === undefined ? 0 : 1
    }),
})

const ask = command({
  name: 'ask',
  operands: '<type> <id> <message> [body]',
  summary: 'Send a request to an entity, and print its answer as JSON.',
  about:
    'The message is the type of an event, and the body has its other fields as JSON; the default is {}. Exits with 1 if the entity refuses the request.',
  examples: [
    [`meseta entity ask order o-17 PAY '{"card": "visa"}'`, 'sends an event'],
    ['meseta entity ask order o-17 CANCEL --key cancel-1', 'takes effect once, even if repeated'],
  ],
  shared,
  own: keyedSettings,
  async run(given) {
    const [, , message = '', text = '{}'] = given.operands
    return request(given, message, bodyOf(text, '{"cents": 900}'))
  },
})

const rm = command({
  name: 'rm',
  operands: '<type> <id>',
  summary: 'Remove an entity, with its state and timers.',
  about:
    'Its id can then be used again. Mail that waits in it is given up. The answers to its keys stay until those expire, unless you erase it. ' +
    'Exits with 3 if it does not exist, and with --erase if nothing is left of it.',
  examples: [
    ['meseta entity rm order o-17', 'also if it cannot be loaded'],
    ['meseta entity rm customer c-4 --erase', 'also after it was removed'],
  ],
  shared,
  own: {
    ...requestSettings,
    erase: option.flag('also delete the answers that it keeps, and the mail to it'),
  },
  run: (given) =>
    withEntity(given, async (entity, { service, type }, id, timeoutMs) => {
      const { options, terminal } = given
      const { erase } = options
      const existed = await entity.remove({ timeoutMs, erase }).catch((error) => {
        if (!erase || error.code !== 'NOT_UNDERSTOOD') throw error
        const problem = `the node of ${type}/${id} runs a release that cannot erase entities`
        throw new CommandError('FAILED', problem, 'Upgrade its host, and restart the service.')
      })
      if (!existed) throw absent(type, id)
      const text = `${erase ? 'erased' : 'removed'} ${type}/${id}\n`
      terminal.out(options.output === 'json' ? renderJson({ service, type, id }) : text)
    }),
})

export const entityCommand = noun('entity', 'Inspect and ask the entities of a service.', [
  ls,
  count,
  get,
  create,
  ask,
  rm,
  stuck,
  retry,
  discard,
  resume,
])

function request(
  given: Invocation<ServiceOptions & { readonly timeout_ms: number; readonly key?: string }>,
  message: string,
  body: unknown,
): Outcome {
  return withEntity(given, async (entity, _hosted, _id, timeoutMs) => {
    const answer = await entity.ask(message, body, { key: given.options.key, timeoutMs })
    given.terminal.out(renderJson(jsonOf(answer) ?? null))
  })
}

function withEntity(
  {
    options,
    operands: [type = '', id = ''],
    terminal,
  }: Invocation<ServiceOptions & { readonly timeout_ms: number }>,
  use: (entity: Handle, hosted: HostedType, id: string, timeoutMs: number) => Outcome,
): Outcome {
  return reaching(options, async (reach) => {
    const untilMs = performance.now() + options.timeout_ms
    const hosted = await findType(reach, type, terminal.env.MESETA_SERVICE, untilMs)
    // The search may have used up the time, and the request still needs a chance.
    const leftMs = Math.max(
      Math.ceil(untilMs - performance.now()),
      Math.min(options.timeout_ms, 5_000),
    )
    return use((await clientOf(reach, hosted)).get(id), hosted, id, leftMs).catch((error) => {
      // The usual advice is about the releases of nodes.
      throw error.code === 'NOT_UNDERSTOOD' ? new CommandError(error.code, error.message) : error
    })
  })
}

function absent(type: string, id: string): CommandError {
  const next = `To list those that do: meseta entity ls ${type}`
  return new CommandError('NOT_FOUND', `the entity ${type}/${id} does not exist`, next)
}

function factsOf(found: Inspection): Array<readonly [string, string]> {
  const timers = found.timers.map(({ id, at_ms, failures, error }) => {
    const failed = failures
      ? `, has failed ${failures} times: ${error}`
      : error
        ? `, waits: ${error}`
        : ''
    return oneLine(`${id} at ${new Date(at_ms).toJSON()}${failed}`)
  })
  const failing = (found.failing_invocations ?? []).map(({ id, failures, error, is_given_up }) =>
    oneLine(
      `${id} ${is_given_up ? 'was given up' : 'has failed'} at attempt ${failures}: ${error}`,
    ),
  )
  return [
    ['node', found.node],
    ['version', String(found.version)],
    ...(found.problem === undefined
      ? []
      : [[found.is_set_aside ? 'set aside' : 'unreadable', oneLine(found.problem)] as const]),
    ['state', renderJson(found.state ?? null).trimEnd()],
    ['timers', timers.join('\n') || '-'],
    ['invocations', [found.invocations, ...failing].join('\n')],
    ['deferred', oneLine(found.deferred.join(', ')) || '-'],
  ]
}
