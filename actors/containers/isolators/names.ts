/** Lets a task resolve the names of services, through a resolv.conf of its own (src/names). */
import { createHash } from 'node:crypto'
import { domainOf } from '../../../protocol/domains.ts'
import { ok } from '../../../protocol/result.ts'
import {
  namesFiles,
  nsswitchFile,
  resolvConfFile,
  resolverAddress,
  resolverStatus,
  taskNsswitchConf,
  writeTaskFiles,
} from '../../../src/names/index.ts'
import { recordSuffixes } from '../../../src/runtime/index.ts'
import { roleOf } from '../config.ts'
import type { Isolator, IsolatorContext } from '../isolator.ts'
import type { ContainerPaths } from '../paths.ts'
import { pause, readText } from '../record.ts'
import { networksOf } from './network.ts'

interface NamesConfig {
  readonly directory: string
  /** Where it looks for short names. */
  readonly domain: string
}

const resolvConf = '/etc/resolv.conf'
/** A task starts without names if the resolver takes longer than this. It gets them when it is up. */
const RESOLVER_START_MS = 15_000

export const names: Isolator<NamesConfig> = {
  name: 'names',
  isFileless: true,
  plan(containerConfig, support) {
    const { command, container } = containerConfig
    if (support.names === undefined || command === undefined) return ok(undefined)
    const { directory, isActive } = support.names
    // Other tasks stay plain processes, which start faster, until the cluster has names.
    const isLasting = command.environment?.variables?.some(({ name }) => name === 'MESETA_SERVICE')
    const hasOwnFile = container?.volumes?.some(({ container_path }) =>
      ['/etc', resolvConf].includes(container_path),
    )
    if (hasOwnFile || !(isActive || isLasting)) return ok(undefined)
    return ok({ directory, domain: domainOf(roleOf(containerConfig)) })
  },
  async prepare({ directory, domain }, context) {
    const { run, ports, containerConfig } = context
    const networks = (await networksOf(run, ports)) ?? []
    // Other networks need not lead to this host, and may have name servers of their own.
    if (networks.some(({ name }) => name !== 'bridge')) return {}
    const files = new Map([[resolvConfFile(domain, networks.length > 0), resolvConf]])
    const isPlain = containerConfig.container?.mesos?.image === undefined
    if (isPlain) {
      // A mount needs a file to cover.
      if ((await ports.disk.readFile(resolvConf).catch(() => undefined)) === undefined) return {}
      const modules = await readText('/etc/nsswitch.conf', ports)
      if (taskNsswitchConf(modules) !== modules) files.set(nsswitchFile, '/etc/nsswitch.conf')
    }
    const { users, configs } = namesFiles(directory)
    await ports.disk.makeDirectory(users)
    await ports.disk.removeTree(userLink(directory, run))
    await ports.disk.symlink(run.control + recordSuffixes.pid, userLink(directory, run))
    await awaitResolver(directory, context)
    await writeTaskFiles(directory, ports, [...files.keys()])
    const mounts = [...files].map(([name, target]) => ({
      source: `${configs}/${name}`,
      target,
      readOnly: true,
    }))
    // They cover files of the host, so the agent may have to restore them (actors/names/host.ts).
    const listed = new TextEncoder().encode(JSON.stringify(mounts))
    if (isPlain) await ports.disk.writeFile(`${userLink(directory, run)}.mounts`, listed)
    return { mounts }
  },
  async destroy({ directory }, run, { disk }) {
    for (const suffix of ['.mounts', '']) await disk.removeTree(userLink(directory, run) + suffix)
  },
}

/** Keeps the resolver running while the task does, even without an agent. */
function userLink(directory: string, { control }: ContainerPaths): string {
  const id = createHash('sha256').update(control).digest('hex').slice(0, 32)
  return `${namesFiles(directory).users}/task-${id}`
}

/** The first tasks of an application start together with the resolver. */
async function awaitResolver(directory: string, context: IsolatorContext): Promise<void> {
  const { ports, support, signal } = context
  const deadline = ports.clock.monotonic() + RESOLVER_START_MS
  while (support.names?.isActive && (await resolverAddress(directory, ports)) === undefined) {
    const hasFailed = (await resolverStatus(directory, ports))?.problem !== undefined
    if (hasFailed || ports.clock.monotonic() > deadline) return
    signal.throwIfAborted()
    await pause(ports, 50)
  }
}
