/**
 * An application of `applications/` under `meseta up` on a test host, which also stands in for Docker Hub.
 *
 * @example
 * const wiki = new Application(suite('DokuWiki'), 'dokuwiki', addDokuWikiImages)
 * wiki.test('it starts', async () => {
 *   await wiki.run('meseta apply -f compose.yaml')
 *   await wiki.healthy('web', 'wiki')
 * })
 */
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { WorkTask } from '../../../protocol/work/index.ts'
import type { ServiceState } from '../../../protocol/work/services.ts'
import { mediaTypes, StaticRegistry } from '../../support/debian-images.ts'
import { type Host, Hosts, hostsProblem, type Started } from '../../support/hosts/index.ts'
import type { Suite } from '../../support/suite.ts'
import { prefixOf, program } from '../programs.ts'
import { soon } from './cluster.ts'

/** Builds images from the program that is installed in `prefix`. */
type AddImages = (registry: StaticRegistry, prefix: string) => void

export interface ServiceInfo {
  readonly instances: readonly WorkTask[]
  readonly failures: readonly object[]
}

const applications = join(import.meta.dirname, '../applications')

const hub = '[[registry]]\nprefix = "docker.io"\nlocation = "127.0.0.1:5000"\ninsecure = true\n'
const mirror = (root: string) => `daemon off;
pid /run/mirror.pid;
events {}
http {
  access_log off;
  sendfile on;
  server {
    listen 127.0.0.1:5000;
    root ${root};
    location ~ /manifests/ { types {} default_type ${mediaTypes.docker.manifest}; }
  }
}`

export class Application {
  readonly #hosts = new Hosts()
  readonly #suite: Suite
  readonly #name: string
  readonly #addImages: AddImages
  #started: Promise<void> | undefined
  #up: Started | undefined
  #hasFailed = false

  /** @param name of its folder, its project, and its lists in `programs/` */
  constructor(suite: Suite, name: string, addImages: AddImages) {
    this.#suite = suite
    this.#name = name
    this.#addImages = addImages
    suite.after(() => this.#hosts.close())
  }

  get #host(): Host {
    return this.#hosts.all[0]!
  }

  /** Adds a test. If it fails, the state and the logs are printed, and the later ones fail at once. */
  test(name: string, body: () => Promise<unknown>): void {
    const add = this.#suite.skipIf(hostsProblem())
    add(name, { timeoutMs: 1_800_000 }, async () => {
      if (this.#hasFailed) throw new Error('an earlier test of this application has failed')
      try {
        this.#started ??= this.#start()
        await this.#started
        await body()
        const cost = `${process.uptime().toFixed()} s, ${this.#hosts.cpuSeconds.toFixed()} CPU-s`
        process.stderr.write(`[${cost}] passed: ${name}\n`)
      } catch (error) {
        this.#hasFailed = true
        if (this.#up !== undefined) process.stderr.write(await this.#report())
        throw error
      }
    })
  }

  /** Runs a line of the shell in the project's folder. Resolves with both of its streams. */
  run(line: string, input?: string): Promise<string> {
    return this.#host.run(`cd ${this.#name} && { ${line}; } 2>&1`, input)
  }

  async info(service: string): Promise<ServiceInfo> {
    return JSON.parse(await this.#host.run(`meseta service info ${this.#name}/${service} -o json`))
  }

  /** Waits until each of these services has an available instance, and none is being replaced. */
  async healthy(...names: string[]): Promise<void> {
    const failing = await soon(`${names.join(', ')} to be healthy`, async () => {
      const all: ServiceState[] = JSON.parse(await this.#host.run('meseta service ls -o json'))
      const failing = all.filter((service) => service.failing !== undefined)
      if (failing.length > 0) return failing
      for (const name of names) {
        const service = all.find((each) => each.name === `${this.#name}/${name}`)
        if (service?.state !== 'running' || service.available !== 1)
          throw new Error(`${name} is ${JSON.stringify(service)}`)
      }
      return []
    })
    if (failing.length > 0) throw new Error(`instances keep failing: ${JSON.stringify(failing)}`)
  }

  /** Ends `meseta up` as Ctrl-C does, and starts it again. */
  async restartCluster(): Promise<void> {
    this.#up!.kill('SIGINT')
    await this.#up!.ended
    await this.#startCluster()
  }

  async #start(): Promise<void> {
    const registry = this.#registry()
    await this.#hosts.add(1)
    const host = this.#host
    await host.makeCommandsPatient()
    await host.write('/etc/containers/registries.conf', hub)
    await host.write('/etc/mirror.conf', mirror(registry))
    await host.run('mkdir -p /var/lib/nginx && systemd-run nginx -e stderr -c /etc/mirror.conf')
    await soon('the mirror', () => host.run('curl -fsS 127.0.0.1:5000/v2/ && echo ready'))
    // The root of a test host is an overlay, on which the overlays of images cannot write.
    await host.run(
      'mkdir -p /run/disk/data /var/lib/meseta && mount --bind /run/disk/data /var/lib/meseta',
    )
    await host.copy(join(applications, this.#name), '/root')
    await this.#startCluster()
  }

  async #startCluster(): Promise<void> {
    const resources = '--resources "cpus:4;mem:8192;disk:100000"'
    this.#up = this.#host.start(
      `exec meseta up --work-dir /var/lib/meseta/up --agents 1 ${resources}`,
    )
    await this.#up.says(/is running/)
    await soon('the scheduler', () => this.#host.run('meseta service ls && echo'))
  }

  /** The folder of the images. They are built again only if the program or a recipe has changed. */
  #registry(): string {
    const prefix = program(this.#name)
    const folder = prefixOf(`${this.#name}-images`)
    const recipes = readdirSync(applications).filter((file) => file.endsWith('.ts'))
    const hash = createHash('sha256').update(readFileSync(join(prefix, '.installed')))
    for (const file of [...recipes, '../../support/debian-images.ts'])
      hash.update(readFileSync(join(applications, file)))
    const stamp = join(folder, hash.digest('hex'))
    if (existsSync(stamp)) return folder
    rmSync(folder, { recursive: true, force: true })
    // Only Docker's format has a place for HEALTHCHECK.
    this.#addImages(new StaticRegistry(folder, mediaTypes.docker), prefix)
    writeFileSync(stamp, '')
    return folder
  }

  /** The state of the services, and the last lines of the cluster and of the newest tasks. */
  async #report(): Promise<string> {
    const { stdout } = await this.#host.try(`exec 2>&1
      find /var/lib/meseta/up -name 'std[oe][ur][tr]' -type f -size +0 -printf '%T@ %p\\n' |
        sort -n | tail -n 16 | cut -d ' ' -f 2- | xargs -r tail -v -n 30 | cut -c -400
      timeout 120 bash -c 'meseta task ls --all; meseta service ls -o name | xargs -rn 1 meseta service info'`)
    return `${this.#up?.stderr.slice(-3000)}\n${stdout}`
  }
}
