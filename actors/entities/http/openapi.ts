/**
 * Builds the OpenAPI 3.1 document of the HTTP handler of entities. The document names only what the
 * routes publish: a route with `send: ['PAY']` does not reveal that its type also takes REFUND.
 */
import { EntityHistory } from '../../../protocol/entities/history.ts'
import type { Message } from '../../../protocol/schemas/message.ts'
import { Components } from './components.ts'
import type { EntityHandlerOptions } from './options.ts'
import { KEY_LENGTH_MAX } from './requests.ts'
import type { Route } from './routes.ts'
import { ENTITIES_PER_STREAM_MAX } from './streams.ts'

const text = { type: 'string' }
const idSchema = { ...text, minLength: 1, maxLength: 128 }
// URL parsers remove the segments `.` and `..`, so those two ids need the prefix `=`.
const idParameter = {
  name: 'id',
  in: 'path',
  required: true,
  description: 'Write the ids `.` and `..` as `=.` and `=..`.',
  schema: idSchema,
}

const problemSchema = {
  type: 'object',
  required: ['status', 'code', 'detail'],
  properties: { type: text, title: text, status: { type: 'integer' }, code: text, detail: text },
}

const problem = (description: string) => ({
  description,
  content: { 'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } } },
})

/** The error responses of every operation. */
const commonProblems = {
  400: problem('The request is not valid.'),
  403: problem('The caller may not do this.'),
  404: problem('There is no such entity.'),
  default: problem('Another refusal or failure.'),
}

/** The error responses of the operations that create an entity or send a message. */
const writeProblems = {
  ...commonProblems,
  409: problem('The entity does not accept this now, or a request with this key is under way.'),
  413: problem('The body is too large.'),
  422: problem('The key was used for another request.'),
  503: problem('The entity is not available. Repeat the request with the same key.'),
  504: problem('The request may have taken effect. Repeat it with the same key.'),
}

const json = (schema: object) => ({ 'application/json': { schema } })

/**
 * The document for these routes. For example, the route `orders` with `create`, `read` and `send:
 * ['PAY']` has the operations `orders.create`, `orders.read` and `orders.send.PAY`. All readable
 * routes share the operation `watch`.
 */
export function openApiOf(
  routes: readonly Route[],
  basePath: string,
  options: EntityHandlerOptions,
): object {
  const { info = { title: 'Entities', version: '1' }, requireKey = false } = options
  const components = new Components()
  components.add('Problem', problemSchema)
  const keyParameter = {
    name: 'Idempotency-Key',
    in: 'header',
    required: requireKey,
    description:
      'Requests of one caller with the same key take effect once, and get the same answer.',
    schema: { ...text, minLength: 1, maxLength: KEY_LENGTH_MAX },
  }
  // The operation for one message. Its answer has the schema that the message declares. Without
  // such a schema, the answer is the view, or else `{}`, which allows any value.
  const write = (route: Route, action: string, message: Message, view: object) => {
    const { doc, body, reply } = message
    const operationId = `${route.name}.${action}`
    const status = message === route.create ? 201 : 200
    const other = route.answersWithView(message) ? view : {}
    const answer = reply === undefined ? other : components.add(`${operationId}.answer`, reply)
    return {
      operationId,
      tags: [route.name],
      summary: doc,
      parameters: [idParameter, keyParameter],
      // A message with `parse` fills in the defaults of its schema, so clients may omit those
      // fields.
      requestBody: {
        required: true,
        content: json(components.add(operationId, body, 'parse' in message)),
      },
      responses: {
        [status]: { description: 'The change is stored.', content: json(answer) },
        ...writeProblems,
      },
    }
  }

  const paths: Record<string, object> = {}
  for (const route of routes) {
    const { name, create, messages, isReadable, viewSchema } = route
    // The schema of the view appears only if some operation can return the view.
    const isPublic = isReadable || create || [...messages.values()].some(route.answersWithView)
    const view = viewSchema && isPublic ? components.add(`${name}.view`, viewSchema) : {}
    if (create || isReadable)
      paths[`/${name}/{id}`] = {
        ...(create && { put: write(route, 'create', create, view) }),
        ...(isReadable && { get: readOperation(name, view) }),
      }
    for (const [type, message] of messages)
      paths[`/${name}/{id}/${encodeURIComponent(type)}`] = {
        post: write(route, `send.${type}`, message, view),
      }
    if (route.maySeeHistory !== undefined) {
      const path = `/${name}/{id}/history`
      const get = historyOperation(name, components.add(`${name}.history`, EntityHistory))
      // A message that is called `history` has its POST at the same path.
      paths[path] = { ...paths[path], get }
    }
  }
  const readable = routes.filter(({ isReadable }) => isReadable)
  if (readable.length > 0) paths['/watch'] = { get: watchOperation(readable) }
  return {
    openapi: '3.1.0',
    info,
    servers: [{ url: basePath || '/' }],
    paths,
    components: { schemas: components.schemas },
  }
}

function readOperation(route: string, view: object): object {
  return {
    operationId: `${route}.read`,
    tags: [route],
    summary: 'Reads the entity.',
    parameters: [idParameter],
    responses: { 200: { description: 'Its view.', content: json(view) }, ...commonProblems },
  }
}

function historyOperation(route: string, history: object): object {
  return {
    operationId: `${route}.history`,
    tags: [route],
    summary: 'Reads the last turns of the entity.',
    parameters: [idParameter, { name: 'after', in: 'query', schema: text }],
    responses: { 200: { description: 'Its history.', content: json(history) }, ...commonProblems },
  }
}

/**
 * `GET /watch`, which has a query parameter for each readable route, as in `?orders=1&orders=2`.
 */
function watchOperation(routes: readonly Route[]): object {
  const ids = { type: 'array', items: idSchema }
  return {
    operationId: 'watch',
    summary: `Follows up to ${ENTITIES_PER_STREAM_MAX} entities.`,
    parameters: [
      ...routes.map(({ name }) => ({ name, in: 'query', schema: ids })),
      { name: 'lastEventId', in: 'query', schema: text },
      { name: 'Last-Event-ID', in: 'header', schema: text },
    ],
    responses: {
      200: {
        description:
          'Events `update`, with `{ route, id, state, emitted, isDone, hasMissed }`, `problem` and `recovered`.',
        content: { 'text/event-stream': { schema: text } },
      },
      204: { description: 'The client has the final states of all these entities.' },
      ...commonProblems,
    },
  }
}
