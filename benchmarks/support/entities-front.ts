/** The node of `meseta bench entities` with an HTTP front: `POST /note/ID/put`, as Restate has it. */
import { createServer } from 'node:http'
import Type from 'typebox'
import bench, { Note, Put } from '../../actors/bench-entities/index.ts'
import { entitiesOf } from '../../actors/entities/index.ts'
import { child, nodeModule, table } from '../../src/runtime/index.ts'

const behaviour = table<unknown, [], number>({
  label: 'front',
  messages: [],
  handlers: {},
  init(port, cx) {
    const notes = entitiesOf(cx, Note)
    // A connection that the server closes as idle may just have got a request.
    return createServer({ keepAliveTimeout: 0 }, (request, response) => {
      let body = ''
      request.setEncoding('utf8').on('data', (chunk) => {
        body += chunk
      })
      request.on('end', () =>
        notes
          .get(request.url?.split('/')[2] ?? '')
          .ask(Put, JSON.parse(body))
          .then(
            (changes) => response.end(JSON.stringify(changes)),
            (error) => response.writeHead(500).end(error.message),
          ),
      )
    }).listen(port, '127.0.0.1')
  },
})

export default nodeModule({
  ...bench,
  options: Type.Object({
    ...bench.options.properties,
    port: Type.Integer({ description: 'of the front' }),
  }),
  children: async (options, context) => [
    ...(await bench.children(options, context)),
    child({ id: 'front', behaviour, args: options.port }),
  ],
})
