/** `meseta entity`: actors by id, whose state is stored. */
import Type from 'typebox'
import { CREATE } from '../../../../protocol/entities/index.ts'
import { parseRunId } from '../../../../protocol/work/run-ids.ts'
import { defined } from '../../../base/defined.ts'
import { jsonOf } from '../../../base/json-of.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { type Inspection, sentBy } from '../../../cluster/entities.ts'
import { ignoreRefusal } from '../../../cluster/refusals.ts'
import type { ServiceOptions } from '../../../cluster/service-actors.ts'
import * as option from '../../../settings/option.ts'
import { exactName } from '../../../submit/planning.ts'
import { describeRun } from '../../../submit/runs.ts'
import { printFacts, renderJson } from '../../../terminal/listing.ts'
import { command, type Invocation, noun, type Outcome } from '../../options/command.ts'
import { bodyOf } from '../../options/request-body.ts'
import { factsOf } from './facts.ts'
import { history } from './history.ts'
import { count, ls } from './lists.ts'
import { absent, requestSettings, shared, withEntity } from './reaching.ts'
import { discard, resume, retry, stuck } from './stuck.ts'

/** `stuck --sent` searches for longer. */
const SEARCH_MS = 2_000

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
  summary: 'Show the live state of an entity, and what it waits for.',
  about:
    'It waits for timers, for promises, and for the messages that it has sent and that are not handled yet. ' +
    'Dates are shown as text, sets as lists, maps as objects or lists of pairs, bytes in Base64, and big integers as text. ' +
    'Exits with 3 if the entity does not exist, and with 1 if it cannot be loaded.',
  examples: [['meseta entity get order o-17 --service shop -o json', 'as JSON']],
  shared,
  own: requestSettings,
  run: (given) =>
    withEntity(given, async (entity, hosted, id, timeoutMs, reach) => {
      const { options, terminal } = given
      const { service, type } = hosted
      const found = await entity.inspect({ timeoutMs })
      if (found.state === undefined && found.problem === undefined)
        throw absent(type, id, found.timers)
      const code = found.problem === undefined ? 0 : 1
      if (options.output === 'name') {
        terminal.out(`${id}\n`)
        return code
      }
      const shown = jsonOf(await withRunReasons(reach.client, found)) as typeof found
      const unhandled = await sentBy(reach, hosted, id, SEARCH_MS)
      const { sent, gaps: sent_gaps } = unhandled
      if (options.output === 'json')
        terminal.out(renderJson({ service, type, id, ...shown, sent, sent_gaps }))
      else printFacts(terminal, [['entity', `${type}/${id}`], ...factsOf(shown, unhandled)])
      return code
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
      const existed = await entity.remove({ timeoutMs, erase })
      if (!existed) throw absent(type, id)
      const text = `${erase ? 'erased' : 'removed'} ${type}/${id}\n`
      terminal.out(options.output === 'json' ? renderJson({ service, type, id }) : text)
    }),
})

export const entityCommand = noun('entity', 'Inspect and ask the entities of a service.', [
  ls,
  count,
  get,
  history,
  create,
  ask,
  rm,
  stuck,
  retry,
  discard,
  resume,
])

/** Only the scheduler knows what a run waits for at this moment. */
async function withRunReasons(client: ClusterClient, found: Inspection): Promise<Inspection> {
  const promises = found.promises?.map(async (promise) => {
    const { job_run: id = '', status } = promise
    const parts = status === 'running' ? parseRunId(id) : undefined
    if (parts === undefined) return promise
    const name = exactName(client, parts.name)
    const run = await describeRun(client, { name, run: parts.number, id }).catch(ignoreRefusal)
    return { ...promise, ...defined({ job_state: run?.state, job_reason: run?.reason }) }
  })
  return promises === undefined ? found : { ...found, promises: await Promise.all(promises) }
}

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
