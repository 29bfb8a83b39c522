/** `meseta entity`: actors by id, whose state is stored. */
import Type from 'typebox'
import { TIMEOUT_MS_MAX } from '../../../../protocol/entities.ts'
import { CommandError } from '../../../base/command-error.ts'
import {
  findType,
  type Handle,
  type HostedType,
  handleOf,
  hostedTypes,
  type Inspection,
  idsOf,
} from '../../../cluster/entities.ts'
import { type ServiceOptions, serviceSetting } from '../../../cluster/service-actors.ts'
import * as option from '../../../settings/option.ts'
import { type Listing, printFacts, renderJson, renderListing } from '../../../terminal/listing.ts'
import { oneLine } from '../../../terminal/plain-text.ts'
import { command, type Invocation, noun, type Outcome } from '../../options/command.ts'
import { bodyOf } from '../../options/request-body.ts'
import { jsonOf, reaching, shared } from './reaching.ts'
import { discard, resume, retry, stuck } from './stuck.ts'

const requestSettings = {
  ...serviceSetting,
  timeout_ms: option.integer(
    'how long to wait for the entity, also while its nodes fail, in milliseconds',
    30_000,
    { minimum: 1, maximum: TIMEOUT_MS_MAX, placeholder: 'MS' },
  ),
}

const ls = command({
  name: 'ls',
  operands: '[type]',
  summary: 'List the types of entities with their counts, or the ids of one type.',
  examples: [
    ['meseta entity ls --service shop', 'its types'],
    ['meseta entity ls order --prefix o-1 --limit 20', 'the first ids that begin like this'],
  ],
  shared,
  own: {
    ...serviceSetting,
    prefix: option.text('only ids that begin with this', 'TEXT', { maxLength: 128 }),
    limit: Type.Optional(
      Type.Integer({ description: 'number of ids (default: all)', minimum: 1, placeholder: 'N' }),
    ),
  },
  run: ({ options, operands: [type], terminal }) =>
    reaching(options, async (reach) => {
      const { prefix, limit = Number.POSITIVE_INFINITY, output } = options
      if (type === undefined) {
        const rows = []
        for (const hosted of await hostedTypes(reach))
          rows.push({ ...hosted, count: (await idsOf(reach, hosted, prefix)).length })
        return terminal.out(renderListing(typeListing, rows, output, terminal))
      }
      const hosted = await findType(reach, type, terminal.env.MESETA_SERVICE)
      const ids = await idsOf(reach, hosted, prefix, limit + 1)
      terminal.out(renderListing(idListing, ids.slice(0, limit), output, terminal))
      if (ids.length > limit) terminal.note(`There are more than these ${limit}.`)
    }),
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
  about: 'The body is JSON; the default is {}. Exits with 1 if the entity refuses the request.',
  examples: [
    [`meseta entity ask order o-17 PLACE '{"cents": 900}'`, 'creates the entity if it is new'],
    ['meseta entity ask order o-17 PAY --key payment-1', 'takes effect once, even if repeated'],
  ],
  shared,
  own: {
    ...requestSettings,
    key: Type.Optional(
      Type.String({
        description: 'requests with the same key take effect once, and get the same answer',
        placeholder: 'TEXT',
      }),
    ),
  },
  async run(given) {
    const { options, operands, terminal } = given
    const [, , message = '', text = '{}'] = operands
    const body = bodyOf(text, '{"cents": 900}')
    return withEntity(given, async (entity, _hosted, _id, timeoutMs) => {
      const request = { key: options.key, timeoutMs }
      terminal.out(renderJson(jsonOf(await entity.ask(message, body, request)) ?? null))
    })
  },
})

const rm = command({
  name: 'rm',
  operands: '<type> <id>',
  summary: 'Remove an entity, with its state and timers.',
  about: 'Its next message starts it afresh. Exits with 3 if it does not exist.',
  examples: [['meseta entity rm order o-17', 'also if it cannot be loaded']],
  shared,
  own: requestSettings,
  run: (given) =>
    withEntity(given, async (entity, { service, type }, id, timeoutMs) => {
      const { options, terminal } = given
      if (!(await entity.remove({ timeoutMs }))) throw absent(type, id)
      const json = options.output === 'json'
      terminal.out(json ? renderJson({ service, type, id }) : `removed ${type}/${id}\n`)
    }),
})

export const entityCommand = noun('entity', 'Inspect and ask the entities of a service.', [
  ls,
  get,
  ask,
  rm,
  stuck,
  retry,
  discard,
  resume,
])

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
    return use(await handleOf(reach, hosted, id), hosted, id, leftMs).catch((error) => {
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

const typeListing: Listing<HostedType & { readonly count: number }> = {
  empty: 'There are no types of entities.',
  name: ({ type }) => type,
  document: ({ nodes, ...row }) => ({ ...row, nodes: nodes.toSorted() }),
  columns: [
    { title: 'SERVICE', value: ({ service }) => service },
    { title: 'TYPE', value: ({ type }) => type },
    { title: 'VERSION', value: ({ version }) => String(version), right: true },
    { title: 'ENTITIES', value: ({ count }) => String(count), right: true },
    { title: 'NODES', value: ({ nodes }) => nodes.toSorted().join(','), wide: true },
  ],
}

const idListing: Listing<string> = {
  empty: 'There are no such entities.',
  name: (id) => id,
  document: (id) => ({ id }),
  columns: [{ title: 'ID', value: (id) => id }],
}
