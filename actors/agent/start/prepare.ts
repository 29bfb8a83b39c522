/**
 * Converts an operator's options to an agent's arguments. Every error that can be found before the
 * start is reported here, in one sentence.
 */
import { posix, resolve } from 'node:path'
import { IsIPv4, IsIPv6 } from 'typebox/format'
import { brokersFileBeside } from '../../../protocol/access/task-logins.ts'
import { MesetaError } from '../../../protocol/errors.ts'
import type { Result } from '../../../protocol/result.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { withoutCredentials } from '../../../src/adapters/nats/address.ts'
import { openChecksummed } from '../../../src/adapters/storage/checksummed-store.ts'
import { makeDurableDirectory } from '../../../src/adapters/storage/durable-directory.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { decodeText } from '../../../src/base/input/file-text.ts'
import { singleQuoted } from '../../../src/base/input/shell.ts'
import { installedCommand } from '../../../src/installed.ts'
import {
  agentResources,
  applyCheckpointed,
  type Fault,
  formatFault,
  parseAttributes,
  parseFaultDomain,
  parseResources,
  resources,
  resourceWarnings,
  toWire,
  upgrade,
} from '../../../src/resources/index.ts'
import { type Disk, DiskError, type Ports } from '../../../src/runtime/index.ts'
import { readAccess } from '../../../src/security/acl/index.ts'
import {
  type ContainerOptions,
  detectHostSupport,
  featureDocuments,
  type HostSupport,
} from '../../containers/index.ts'
import { type NamesOptions, withNames } from '../../names/index.ts'
import { readCheckpoints } from '../disk/checkpoints.ts'
import { metaPath } from '../disk/paths.ts'
import type { AgentOptions } from '../options.ts'
import { readCheckpointed } from '../resources/ledger-store.ts'
import { spendReserves } from '../resources/reserves.ts'
import { loadEstimator } from '../usage/estimators.ts'
import { loadController } from '../usage/qos.ts'
import { addressesOf } from './addresses.ts'
import type { AgentArgs } from './args.ts'
import { freeToChange, usedBy, withHeld } from './detected.ts'
import { reclaimDisk } from './reclaim-disk.ts'
import { differenceOf } from './reconfiguration.ts'
import { openWithRetry, type RetryingStore } from './retrying-store.ts'

/** @throws MesetaError with the sentence for the operator */
export async function prepareAgent(
  given: AgentOptions & ContainerOptions & NamesOptions,
  ports: Ports,
): Promise<AgentArgs> {
  const givenAddresses = {
    ip: checkedAddress('ip', given.ip),
    advertise_ip: checkedAddress('advertise_ip', given.advertise_ip),
  }
  const source = (await ports.host.addressInCluster?.()) ?? (given.ip || ports.host.ip())
  const { own, announced } = addressesOf(givenAddresses, source)
  const options = { ...given, work_dir: resolve(given.work_dir), ip: own }
  const detected = await detectHostSupport(options, ports)
  const support = detected.ok ? await withNames(detected.value, options, ports) : detected
  if (!support.ok) throw new MesetaError('USAGE', { problem: support.error })
  const features = featureDocuments(support.value.missing)
  const { measured, ...described } = await describeAgent(options, support.value.gpus, ports)
  const plugIns = await loadPlugIns(options)
  const access = await readAccess(options, ports.disk)
  const bootId = await ports.host.bootId()
  const store = await openStore(options.work_dir, ports)
  try {
    const known = await readCheckpoints(store)
    const checkpointed = await readCheckpointed(store)
    const isSameBoot = known.boot === bootId
    const held = [...checkpointed, ...(isSameBoot ? usedBy(known) : [])]
    const info = { ...withHeld(described.info, measured, held), ...announced, features }
    const former = known.leaving ? undefined : known.info
    const difference =
      former &&
      differenceOf(
        former,
        info,
        freeToChange(measured, former, info, held),
        options.reconfiguration_policy,
      )
    const incompatibility =
      checkpointedResourcesProblem(info, checkpointed) ?? (isSameBoot ? difference : undefined)
    if (incompatibility !== undefined) {
      const agent_id = known.info?.id?.value ?? 'a new agent'
      throw new MesetaError('INCOMPATIBLE_AGENT', { agent_id, difference: incompatibility })
    }
    const differs = difference !== undefined
    const variables = {
      MESETA_IP: announced.ip,
      ...(await commandVariable(options, ports)),
      ...support.value.variables,
    }
    const given = { support: { ...support.value, variables }, access, ...plugIns }
    return { options, info, givenAddresses, store, bootId, differs, ...given }
  } catch (error) {
    await store.close()
    throw error
  }
}

function checkedAddress(option: string, ip: string): string {
  if (ip === '' || IsIPv4(ip) || IsIPv6(ip)) return ip
  const problem = `${option}: ${JSON.stringify(ip)} is not an IP address`
  throw new MesetaError('USAGE', { problem })
}

/** @throws MesetaError USAGE if the option could not be parsed */
function checked<T>(option: string, parsed: Result<T, Fault>): T {
  if (parsed.ok) return parsed.value
  throw new MesetaError('USAGE', { problem: `${option}: ${formatFault(parsed.error)}` })
}

async function loadPlugIns(options: AgentOptions) {
  const given = checked(
    'oversubscribed_resources',
    parseResources(options.oversubscribed_resources),
  )
  try {
    return {
      estimator: await loadEstimator(options, resources(given)),
      controller: await loadController(options),
    }
  } catch (error) {
    const problem = `resource_estimator, qos_controller: ${(error as Error).message}`
    throw new MesetaError('USAGE', { problem }, { cause: error })
  }
}

interface Described {
  readonly info: AgentInfo
  /** Names of resources and attributes that come from the host, not from the options. */
  readonly measured: ReadonlySet<string>
}

async function describeAgent(
  options: AgentOptions,
  gpus: HostSupport['gpus'],
  ports: Ports,
): Promise<Described> {
  const role = options.default_role
  const text = await resourcesText(options.resources, ports.disk)
  const given = checked('resources', parseResources(text, role))
  for (const warning of resourceWarnings(given)) ports.log.write('warn', `resources: ${warning}`)
  const attributes = checked('attributes', parseAttributes(options.attributes))
  const { fault_domain } = options
  const domain = fault_domain && checked('fault_domain', parseFaultDomain(fault_domain))
  const hasCards = gpus.cards.length > 0
  const detected = {
    ...(await detect(options, ports)),
    ...(hasCards && { gpus: gpus.devices.length }),
  }
  const asked = given.find(({ name }) => name === 'gpus')?.scalar?.value ?? 0
  if (hasCards && asked > gpus.devices.length)
    ports.log.write(
      'warn',
      `resources: offering gpus:${gpus.devices.length}, not ${asked}, because it has no more cards`,
    )
  const named = new Set(given.map(({ name }) => name))
  const all = agentResources(given, detected).map((resource) =>
    named.has(resource.name) ? resource : upgrade({ ...resource, role }),
  )
  const wire = toWire(resources(all), 'post')
  if (!wire.ok) throw new MesetaError('USAGE', { problem: formatFault(wire.error) })
  const names = wire.value.map(({ name }) => name).filter((name) => !named.has(name))
  if (hasCards || !named.has('gpus')) names.push('gpus')
  const isFree = (name: string) => !attributes.some((each) => each.name === name)
  names.push(...['gpu_model', 'gpu_mem_gb'].filter(isFree))
  const info = {
    hostname: options.hostname === '' ? ports.host.hostname : options.hostname,
    port: options.advertise_port,
    resources: wire.value,
    attributes: [...attributes, ...gpus.attributes.filter(({ name }) => isFree(name))],
    ...(domain && { domain }),
  }
  return { info, measured: new Set(names) }
}

/** The option itself, or the content of the file that it names. */
async function resourcesText(option: string, disk: Pick<Disk, 'readFile'>): Promise<string> {
  const path = /^\s*(?:file:\/\/)?(\.{0,2}\/.*?)\s*$/.exec(option)?.[1]
  if (path === undefined) return option
  const wrong = (problem: string) =>
    new MesetaError('USAGE', { problem: `resources: ${path}: ${problem}` })
  const data = await disk.readFile(path).catch((error: Error) => {
    throw wrong(`the file cannot be read: ${error.message}`)
  })
  const text = decodeText(data)
  if (!text.ok) throw wrong(text.error)
  return text.value.trim()
}

async function detect(options: AgentOptions, { host, disk }: Ports) {
  try {
    // The directory's own entry must be durable, too.
    await makeDurableDirectory(disk, options.work_dir)
    const { total } = await disk.space(options.work_dir)
    return {
      cpus: host.cpus(),
      memoryMb: host.memory() / mebibyte,
      diskMb: total / mebibyte,
    }
  } catch (error) {
    throw storageFailed(options.work_dir, error)
  }
}

async function openStore(workDir: string, ports: Ports): Promise<RetryingStore> {
  const path = metaPath(workDir)
  const opener = {
    open: async () => openChecksummed(await ports.storage.open(path), path),
    reclaimDisk: () => reclaimDisk(workDir, ports),
    // It fails if a reserve is being removed, and the next attempt comes soon.
    spendReserves: () => spendReserves(workDir, ports).catch(() => false),
  }
  try {
    return await openWithRetry(opener, ports)
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EXISTS') {
      const problem = `the work directory ${workDir} is in use by another agent`
      throw new MesetaError('USAGE', { problem }, { cause: error })
    }
    throw storageFailed(workDir, error)
  }
}

function storageFailed(path: string, error: unknown): MesetaError {
  const reason = error instanceof Error ? error.message : String(error)
  return new MesetaError('STORAGE_FAILED', { path, reason }, { cause: error })
}

/**
 * Why resources that were reserved or made into volumes are no longer available; undefined if they
 * are.
 */
function checkpointedResourcesProblem(
  info: AgentInfo,
  checkpointed: readonly Resource[],
): string | undefined {
  const flags = resources(info.resources ?? [])
  const total = applyCheckpointed(flags, resources(checkpointed))
  return total.ok ? undefined : total.error.message
}

const unreadable =
  "meseta: the task's user cannot read $file. Install Node and Meseta where everybody may read them, or give the task another user."

/**
 * Writes a script that every user may run, and returns the variable with its path. An installation
 * has no such file of its own: its `main.js` needs a Node, which may not be on a task's PATH.
 * Beside it go the present addresses of the brokers.
 */
async function commandVariable(
  { work_dir: workDir, nats_url }: AgentOptions,
  { disk, log, host }: Pick<Ports, 'disk' | 'log' | 'host'>,
): Promise<{ readonly MESETA_COMMAND?: string }> {
  // Such a disk has no programs.
  if (disk.setMode === undefined) return {}
  const path = posix.join(workDir, 'bin', 'meseta')
  const words = installedCommand().map(singleQuoted)
  const lines = [
    '#!/bin/sh',
    // An agent that cannot mount has no way to lead a task through a folder such as /root.
    `for file in ${words[0]} ${words.at(-1)}; do [ -r "$file" ] || { echo "${unreadable}" >&2; exit 126; }; done`,
    // NODE_OPTIONS is for the task's own program, which is Meseta only if it starts a node.
    '[ "$1" = start ] || unset NODE_OPTIONS',
    `exec ${words.join(' ')} "$@"`,
  ]
  const script = new TextEncoder().encode(`${lines.join('\n')}\n`)
  try {
    await disk.makeDirectory(posix.dirname(path), 0o755)
    // Tasks that outlived the last agent may be running it.
    await disk.writeFile(`${path}.new`, script, 0o755)
    await disk.rename(`${path}.new`, path)
    const brokers = withoutCredentials(nats_url || (host.env().MESETA_NATS_URL ?? ''))
    await disk.writeFile(brokersFileBeside(path), new TextEncoder().encode(brokers), 0o644)
  } catch (error) {
    // On a full disk, the script of the last start still serves.
    log.write('warn', 'could not write the command for tasks', { path, error: String(error) })
  }
  return { MESETA_COMMAND: path }
}
