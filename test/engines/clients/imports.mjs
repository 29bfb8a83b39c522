/**
 * node imports.mjs IMPORTS AT_ONCE PORT: the people who use examples/imports, and its archive.
 *
 * Prints a line of JSON for each request of a task, and for each import that has ended. It exits after
 * the last one. Every tenth import has a document that the archive lacks, and every tenth is rejected.
 */
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { connectEntities } from 'meseta/entities'
import { importType } from '../../../examples/imports/entities.mts'

const [count, atOnce, port] = process.argv.slice(2).map(Number)
const print = (line) => console.log(JSON.stringify(line))

const archive = createServer(async (request, response) => {
  const { method, url, headers } = request
  const body = await text(request).catch(() => undefined)
  if (body === undefined) return
  print({ type: 'request', method, url, body, task: headers['x-task'] })
  // Long enough for faults to hit tasks that are under way.
  await pause(300)
  response.statusCode = url.includes('missing') ? 404 : 200
  response.end(method === 'GET' ? '<p>text</p>' : '')
}).listen(port)

/** Each request has a key or only reads, so it is repeated until it is answered. */
async function persist(request) {
  for (; ; await pause(1000)) {
    try {
      return await request()
    } catch (error) {
      console.error(`${error.code}: ${error.message}`)
    }
  }
}

const imports = await persist(() => connectEntities(importType(''), { service: 'imports' }))

async function reach(one, ...states) {
  const isThere = ({ status }) => states.includes(status)
  return persist(() => one.waitFor(isThere, { timeoutMs: 60_000 }))
}

async function perform(number) {
  const id = `i${number}`
  const one = imports.get(id)
  const documents = [`${id}-a.html`, number % 10 === 3 ? `${id}-missing.txt` : `${id}-b.html`]
  await persist(() => one.create({ documents }, { key: 'create' }))
  const { status } = await reach(one, 'approval', 'discarded')
  const type = number % 10 === 7 ? 'REJECT' : 'APPROVE'
  if (status === 'approval') await persist(() => one.send({ type }, { key: 'decide' }))
  print({ type: 'end', id, ...(await reach(one, 'published', 'discarded')) })
}

let next = 0
async function person() {
  while (next < count) await perform(next++)
}
await Promise.all(Array.from({ length: atOnce }, person))
await imports.close()
archive.close()
