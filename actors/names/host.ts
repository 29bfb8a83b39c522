/** What an agent does on its host for names: it stores the table, and keeps the resolver running. */

import { basename, dirname, resolve } from 'node:path'
import type { NameTable } from '../../protocol/network/names.ts'
import { lateMountCommand } from '../../src/adapters/processes/perl-isolation.ts'
import { parseMountinfo } from '../../src/base/mountinfo.ts'
import { poll } from '../../src/base/time.ts'
import {
  documentOf,
  isUsed,
  namesFiles,
  processOfUser,
  type ResolverJob,
  type ResolverStatus,
  resolverCommand,
  resolverStatus,
  textOf,
  writeTaskFiles,
} from '../../src/names/index.ts'
import type { Mount, Ports } from '../../src/runtime/index.ts'

const RESTART_MS = 1000
const STOP_MS = 5000
const POLL_MS = 20

export class NamesHost {
  readonly #job: ResolverJob
  readonly #ports: Ports
  readonly #files: ReturnType<typeof namesFiles>
  /** Its file among the users. */
  readonly #user: string
  /** Each agent has its own, since several may write the table. */
  readonly #draft: string
  #isUser = false
  /** When it may start the resolver again (monotonic). */
  #startMs = 0
  /** The host's files when the mounts over them were last checked. */
  #stamp = ''

  constructor(job: ResolverJob, node: string, ports: Ports) {
    this.#job = job
    this.#ports = ports
    this.#files = namesFiles(job.directory)
    this.#user = `${this.#files.users}/agent-${node}`
    this.#draft = `${this.#files.table}.${node}`
  }

  async store(table: NameTable): Promise<void> {
    const { disk } = this.#ports
    if (table.entries.length === 0) return disk.removeTree(this.#files.table)
    await disk.makeDirectory(this.#job.directory)
    await disk.writeFile(this.#draft, new TextEncoder().encode(JSON.stringify(table)), 0o600)
    const file = await disk.open(this.#draft, 'write')
    await file.sync().finally(() => file.close())
    await disk.rename(this.#draft, this.#files.table)
    await disk.syncDirectory(this.#job.directory)
  }

  /** Returns whether there is a table, and the status of its resolver. */
  async maintain(): Promise<{ hasTable: boolean; status?: ResolverStatus | undefined }> {
    const { disk } = this.#ports
    const hasTable = (await disk.stat(this.#files.table)) !== undefined
    const status = hasTable ? await this.#runResolver() : undefined
    await writeTaskFiles(this.#job.directory, this.#ports)
    await this.#restoreMounts()
    return { hasTable, status }
  }

  /** Ends the resolver, which removes its rules, unless tasks or other agents still need it. */
  async leave(): Promise<void> {
    const { disk, processes, clock } = this.#ports
    await disk.removeTree(this.#user)
    const status = await this.#running()
    if (status === undefined || (await isUsed(this.#job.directory, disk))) return
    processes.kill(status.pid, 'SIGTERM', false)
    await poll(clock, { everyMs: POLL_MS, forMs: STOP_MS }, async () => !(await this.#running()))
  }

  async #running(): Promise<ResolverStatus | undefined> {
    const status = await resolverStatus(this.#job.directory, this.#ports)
    const command = status && (await textOf(`/proc/${status.pid}/cmdline`, this.#ports.disk))
    return command?.includes(JSON.stringify(status?.job)) ? status : undefined
  }

  async #runResolver(): Promise<ResolverStatus | undefined> {
    const { disk, processes, clock } = this.#ports
    const status = await this.#running()
    if (!this.#isUser) {
      await disk.makeDirectory(this.#files.users)
      await disk.writeFile(this.#user, await disk.readFile('/proc/self/stat'), 0o600)
      this.#isUser = true
      if (status !== undefined && JSON.stringify(status.job) !== JSON.stringify(this.#job)) {
        // It is from another release, or has other options. Its rules stay for its successor.
        processes.kill(status.pid, 'SIGKILL', false)
        // At once, because the tasks' lookups fail after 10 s, and the agent may wait longer for a broker.
        await this.#startResolver(STOP_MS)
        return undefined
      }
    }
    if (status === undefined && clock.monotonic() >= this.#startMs) await this.#startResolver(0)
    return status
  }

  /** @param waitMs for the end of the former resolver */
  async #startResolver(waitMs: number): Promise<void> {
    const { processes, clock } = this.#ports
    this.#startMs = Number.POSITIVE_INFINITY
    const again = () => {
      this.#startMs = clock.monotonic() + RESTART_MS
    }
    const command = resolverCommand(this.#job, waitMs)
    const started = processes.spawn({ ...command, detached: true, stderrPath: this.#files.log })
    started.then(({ exited }) => exited).then(again, again)
    await started
  }

  /**
   * DHCP clients and the like replace /etc/resolv.conf with a new file. The kernel then removes the
   * mounts over the old one in all namespaces, and tasks without an image would lose their names.
   */
  async #restoreMounts(): Promise<void> {
    const { disk, processes } = this.#ports
    const { users } = this.#files
    const stamps = ['/etc/resolv.conf', '/etc/nsswitch.conf'].map(async (path) => {
      const target = resolve('/etc', await disk.readlink(path).catch(() => path))
      const { mtimeMs, ctimeMs = mtimeMs } = (await disk.stat(target)) ?? {}
      return `${target} ${ctimeMs}`
    })
    const stamp = String(await Promise.all(stamps))
    if (stamp === this.#stamp) return
    this.#stamp = stamp
    const own = await disk.readlink('/proc/self/ns/mnt')
    for (const name of await disk.list(users).catch(() => [])) {
      const pid = await processOfUser(`${users}/${name}`, disk)
      const mounts = await documentOf<Mount[]>(`${users}/${name}.mounts`, disk)
      // A task that is just starting is still in the host's namespace.
      const namespace = pid && (await disk.readlink(`/proc/${pid}/ns/mnt`).catch(() => own))
      if (mounts === undefined || !namespace || namespace === own) continue
      const present = parseMountinfo(await textOf(`/proc/${pid}/mountinfo`, disk))
      for (const { source, target } of mounts) {
        const end = `/${basename(dirname(source))}/${basename(source)}`
        if (present.some(({ root }) => root.endsWith(end))) continue
        const options = { ...lateMountCommand(Number(pid), source, target), detached: false }
        await (await processes.spawn(options)).exited
      }
    }
  }
}
