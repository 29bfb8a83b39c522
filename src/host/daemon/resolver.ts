/** How the daemon finds and probes the resolver of names. The agent starts it, so it is not a child. */
import { Resolver } from 'node:dns/promises'
import { existsSync, statSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { namesZone } from '../../../protocol/network/domains.ts'
import type { ResolverStatus } from '../../names/directory.ts'
import { documentOf, textOf } from '../../names/directory.ts'
import { resolverIn } from '../../names/range.ts'
import type { Host } from '../files/host.ts'
import { resolverFiles } from '../files/identity.ts'

export interface ResolverPort {
  /** The last status, and whether its writer still runs. */
  status(): Promise<(ResolverStatus & { readonly isRunning: boolean }) | undefined>
  /** The pid of the resolver that holds the lock. It takes the lock before it runs any code. */
  lockHolder(): Promise<number | undefined>
  /** Resolves if it answers on the path that the queries of tasks take. */
  ask(range: string): Promise<unknown>
}

const disk = { readFile: (path: string) => readFile(path) }

export function systemResolver(host: Host): ResolverPort {
  const files = resolverFiles(host)
  const commandOf = (pid: number) => textOf(`/proc/${pid}/cmdline`, disk)
  return {
    async status() {
      const status = await documentOf<ResolverStatus>(files.status, disk)
      if (status === undefined) return undefined
      return {
        ...status,
        isRunning: (await commandOf(status.pid)).includes(JSON.stringify(status.job)),
      }
    },
    async lockHolder() {
      // Without a table, no service has a name and no resolver starts.
      if (!existsSync(files.table)) return undefined
      const inode = statSync(files.lock, { bigint: true, throwIfNoEntry: false })?.ino
      const ofLock = new RegExp(String.raw`^\d+: FLOCK +\w+ +WRITE +(\d+) \w+:\w+:${inode} `, 'gm')
      // A file on another disk may have the same inode, so the command must name the directory.
      const directory = JSON.stringify(dirname(files.lock))
      for (const [, pid] of (await textOf('/proc/locks', disk)).matchAll(ofLock))
        if ((await commandOf(Number(pid))).includes(directory)) return Number(pid)
      return undefined
    },
    ask(range) {
      const client = new Resolver({ timeout: 5000, tries: 1 })
      client.setServers([resolverIn(range)])
      return client.resolveSoa(namesZone)
    },
  }
}
