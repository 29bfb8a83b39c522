/** The application of examples/guestbook on test hosts, as its operator and its clients see it. */
import { createHmac } from 'node:crypto'
import { StaticRegistry } from '../support/debian-images.ts'
import type { Host, Started } from '../support/hosts/index.ts'
import { assert } from '../support/suite.ts'
import { until } from '../support/wait.ts'
import { guestbook, guestbookImages } from './images.ts'

export const soon = <T>(what: string, condition: () => T | Promise<T>) =>
  until(condition, { what, timeoutMs: 240_000, intervalMs: 3000 })

export interface Answer {
  readonly text: string
  readonly error?: string
  /** Of nginx. */
  readonly greeting?: string
  readonly version?: number
  readonly visits?: number | null
  readonly receipt?: string
}

export function isSignedWith(key: string, { text, receipt }: Answer): boolean {
  return receipt === createHmac('sha256', key).update(text).digest('hex')
}

const mirror = `daemon off;
pid /run/mirror.pid;
events {}
http {
  access_log off;
  server {
    listen 5000;
    root /srv;
    location ~ /manifests/ { types {} default_type ${StaticRegistry.manifestType}; }
  }
}`

/** Sends numbered entries, each only once, until its input ends. Prints a line for each answer. */
const client = `
const [clients, pauseMs] = process.argv.slice(1).map(Number)
let isOver = false
process.stdin.resume().on('end', () => { isOver = true })
let count = 0
Array.from({ length: clients }, async () => {
  while (!isOver) {
    const text = String(++count)
    try {
      const request = { method: 'POST', body: text, headers: { connection: 'close' } }
      const answer = await fetch('http://127.0.0.1:8080', request)
      if (!answer.ok) throw new Error(answer.status)
      const greeting = answer.headers.get('x-guestbook')
      console.log(JSON.stringify({ text, greeting, ...(await answer.json()) }))
    } catch (error) {
      console.log(JSON.stringify({ text, error: String(error.cause ?? error) }))
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
})`

export class Guestbook {
  readonly #host: Host
  #load: Started | undefined

  private constructor(host: Host) {
    this.#host = host
  }

  /** The first host gets the example's folder, and stands in for Docker Hub. */
  static async install(hosts: readonly Host[], example = guestbook): Promise<Guestbook> {
    const first = hosts[0]!
    const hub = `[[registry]]\nprefix = "docker.io"\nlocation = "${first.name}:5000"\ninsecure = true\n`
    for (const host of hosts) {
      await host.write('/etc/containers/registries.conf', hub)
      // The root of a test host is an overlay, on which the overlays of images cannot write.
      await host.run(
        'mkdir -p /run/disk/data /var/lib/meseta && mount --bind /run/disk/data /var/lib/meseta',
      )
    }
    await first.copy(guestbookImages(example).folder, '/srv')
    await first.write('/etc/mirror.conf', mirror)
    await first.allow(5000)
    await first.run('mkdir -p /var/lib/nginx && systemd-run nginx -e stderr -c /etc/mirror.conf')
    await soon('the mirror', () => first.run(`curl -fsS ${first.name}:5000/v2/ && echo ready`))
    await first.copy(example, '/root')
    return new Guestbook(first)
  }

  /** Runs a command in the example's folder. Resolves with both of its streams. */
  run(line: string): Promise<string> {
    return this.#host.run(`cd guestbook && { ${line}; } 2>&1`)
  }

  async json(line: string) {
    return JSON.parse(await this.#host.run(`meseta ${line} -o json`))
  }

  /** Waits until no service is starting or updating. */
  async atRest(): Promise<void> {
    await soon('all instances to be available', async () => {
      const services = await this.json('service ls')
      if (
        services.every(({ state, available, count }) => state === 'running' && available === count)
      )
        return true
      throw new Error(JSON.stringify(services))
    })
  }

  /** Waits until the guestbook answers. */
  async entries(): Promise<string[]> {
    return JSON.parse(await soon('the guestbook', () => this.run('curl -fsS 127.0.0.1:8080')))
      .entries
  }

  startLoad(clients: number, pauseMs: number): void {
    this.#load = this.#host.start(['/opt/node', '-e', client, `${clients}`, `${pauseMs}`])
  }

  /** Resolves with the entries that were sent. */
  async stopLoad(): Promise<string[]> {
    this.#load?.child.stdin.end()
    await this.#load?.ended
    return this.#answers().map(({ text }) => text)
  }

  /** Waits until the cluster is at rest, and a later request has such an answer. */
  async answersWith(what: string, isRight: (answer: Answer) => boolean): Promise<void> {
    await this.atRest()
    const before = this.#answers().length
    await soon(
      what,
      () => this.#load?.stdout.includes('"error"') || this.#answers().slice(before).some(isRight),
    )
    this.#answers()
  }

  /** Throws if a request has failed. */
  #answers(): Answer[] {
    const lines = this.#load?.stdout.split('\n').slice(0, -1) ?? []
    const answers: Answer[] = lines.map((line) => JSON.parse(line))
    assert.equal(
      answers.filter(({ error }) => error),
      [],
      'no request fails',
    )
    return answers
  }
}
