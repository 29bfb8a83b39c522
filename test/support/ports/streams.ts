/** Every kind of request to a gateway that stays open. */
import type { Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { assert } from '../suite.ts'
import type { Cluster } from './cluster.ts'
import { begin, dial, send } from './connections.ts'

export type Login = { readonly authorization: string } | { readonly cookie: string }

export const bearer = (token: string): Login => ({ authorization: `Bearer ${token}` })

const json = { 'content-type': 'application/json' }
const records = { accept: 'application/recordio', 'message-accept': 'application/json' }

/** Sends a call on a new connection. Resolves when the answer begins. */
export async function post(login: Login | object, path: string, call: object, more = {}) {
  const headers = { ...login, ...json, ...more }
  return send(await dial('127.0.0.1', 5050), `POST ${path}`, {
    headers,
    body: JSON.stringify(call),
  })
}

const callOf = (type: string, fields: object) => ({ type, [type.toLowerCase()]: fields })

export class Streams {
  readonly #login: Login
  readonly #sockets = new Map<string, Socket>()

  constructor(login: Login) {
    this.#login = login
  }

  /** The names of those that the gateway has not closed. */
  get open(): string[] {
    return [...this.#sockets].flatMap(([name, socket]) => (socket.destroyed ? [] : name))
  }

  /** Those that every login may open, and a request whose body never ends. */
  async openEvents(): Promise<this> {
    await this.#follow('operator', 'POST /api/v1', { type: 'SUBSCRIBE' })
    await this.#follow('events', 'GET /v2/events')
    await this.#follow('page', 'GET /ui/live?at=/tasks')
    await this.#upload('upload', 'POST /v2/apps', json, '{')
    return this
  }

  /** @param command for a session and a web terminal, in the task of the service */
  async openAll({ target }: Cluster, command: string): Promise<this> {
    const { agent, container, sandbox } = target
    const api = `POST /agents/${agent}/api/v1`
    const inTask = (value: string) => ({ container_id: { value, parent: { value: container } } })
    const run = (id: string) => ({ ...inTask(id), command: { value: `exec ${command}` } })
    const framework_info = { name: 'stream', user: 'root' }
    const subscribe = callOf('SUBSCRIBE', { framework_info, suppressed_roles: ['*'] })
    await this.#follow('scheduler', 'POST /api/v1/scheduler', subscribe)
    const output = callOf('ATTACH_CONTAINER_OUTPUT', { container_id: { value: container } })
    await this.#follow('output', api, output, records)
    await this.#follow(
      'session',
      api,
      callOf('LAUNCH_NESTED_CONTAINER_SESSION', run('one')),
      records,
    )
    const input = callOf('ATTACH_CONTAINER_INPUT', { type: 'CONTAINER_ID', ...inTask('one') })
    const record = JSON.stringify(input)
    const types = { 'content-type': records.accept, 'message-content-type': json['content-type'] }
    await this.#upload('input', api, types, `${record.length}\n${record}`)
    const terminal = callOf('OPEN_SESSION', { ...run('two'), tty_info: {} })
    const opened = await post(this.#login, `/ui/shell?agent=${agent}`, terminal)
    assert.is(opened.statusCode, 200, await text(opened))
    const download = `GET /agents/${agent}/files/download?path=${sandbox}/large`
    const answer = await send(await dial('127.0.0.1', 5050), download, { headers: this.#login })
    assert.is(answer.statusCode, 200)
    // Its client reads nothing until the others have ended.
    this.downloadEnds = () =>
      text(answer).then(
        () => 'complete',
        () => 'cut',
      )
    return this.openEvents()
  }

  downloadEnds = async () => 'not begun'

  async #follow(name: string, line: string, call?: object, more = {}): Promise<void> {
    const socket = await dial('127.0.0.1', 5050)
    const headers = { ...this.#login, ...(call && json), ...more }
    const answer = await send(socket, line, { headers, body: call ? JSON.stringify(call) : '' })
    if (answer.statusCode !== 200) assert.unreachable(`${name}: ${await text(answer)}`)
    answer.resume()
    this.#sockets.set(name, socket)
  }

  async #upload(name: string, line: string, types: object, first: string): Promise<void> {
    const socket = await dial('127.0.0.1', 5050)
    begin(socket, line, { ...this.#login, ...types }).write(first)
    this.#sockets.set(name, socket)
  }
}
