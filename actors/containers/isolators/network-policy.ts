/**
 * Tells the host's resolver which team or project a task belongs to, and which ports it has. The task
 * starts once the resolver has loaded its rules (src/names/policy), or has failed to.
 *
 * A team cannot use containers of type DOCKER, and a Compose project does not. So they need no rules.
 */

import { taskUser } from '../../../protocol/agent/task-user.ts'
import { ok } from '../../../protocol/result.ts'
import {
  type Attachment,
  type LocalTask,
  namesFiles,
  pendingSuffix,
  RULES_MS_MAX,
  residentSuffix,
} from '../../../src/names/index.ts'
import { recordSuffixes } from '../../../src/runtime/index.ts'
import { roleOf, teamOf } from '../config.ts'
import { hasOwnNetwork, withoutPrefix } from '../host/networks.ts'
import { chosenUser } from '../image-user.ts'
import type { Isolator, IsolatorContext, LaunchInfo } from '../isolator.ts'
import type { ContainerPaths } from '../paths.ts'
import { pause, writeText } from '../record.ts'
import { idOf } from './names.ts'
import { type PluginCall, pluginCallsOf } from './network.ts'

interface PolicyConfig {
  readonly directory: string
  readonly role: string
}

const POLL_MS = 10
/** Programs of the host, proxies and the plain tasks of operators run as these. They reach everything. */
const commonUids: readonly number[] = [0, 65_534, taskUser.uid]
const proxyUser = 'meseta'

export const networkPolicy: Isolator<PolicyConfig> = {
  name: 'network-policy',
  isFileless: true,
  plan(containerConfig, { names, networks }) {
    const { command, container, confinement } = containerConfig
    const role = roleOf(containerConfig)
    if (names === undefined || command === undefined || role === undefined) return ok(undefined)
    const hasAddress = hasOwnNetwork(container) || networks.shared !== undefined
    // An operator's task may have the user of a team's task, and must still reach everything.
    const mayShareUser =
      names.isActive || ![undefined, 'root', taskUser.name].includes(command.user)
    const isConcerned = confinement || container?.network_policy || hasAddress || mayShareUser
    return ok(isConcerned ? { directory: names.directory, role } : undefined)
  },
  async prepare({ directory, role }, context, before) {
    const { run, ports, containerConfig } = context
    const { disk, host } = ports
    const policy = containerConfig.container?.network_policy
    const team = teamOf(containerConfig) || undefined
    const isInHostNetwork = before.namespaces?.net === undefined
    const uid = isInHostNetwork ? await restrictedUid(context, before) : undefined
    const attachments = isInHostNetwork ? [] : await attachmentsOf(context)
    const isReceiver = attachments.length > 0 || (policy?.ports ?? []).length > 0
    if (!isReceiver && uid === undefined) return {}

    const files = filesOf(directory, run)
    await disk.makeDirectory(namesFiles(directory).users)
    await disk.removeTree(files.user)
    await disk.symlink(run.control + recordSuffixes.pid, files.user)
    if (!isReceiver && hasRulesAlready(role, uid, context)) return {}

    const task: LocalTask = { bootId: await host.bootId(), role, team, policy, uid, attachments }
    await disk.makeDirectory(namesFiles(directory).tasks)
    await writeText(disk, files.draft, JSON.stringify(task), 0o600)
    await disk.rename(files.draft, files.task)
    // Such a task may arrive before the news that the cluster has a table.
    await awaitRules(files.pending, isReceiver && policy?.service !== undefined, context)
    return {}
  },
  async destroy({ directory }, run, { disk }) {
    await Promise.all(Object.values(filesOf(directory, run)).map((path) => disk.removeTree(path)))
  },
}

/** Waiting would cost the short tasks of a team a third of their rate. */
function hasRulesAlready(
  role: string,
  uid: number | undefined,
  { containerConfig, support }: IsolatorContext,
): boolean {
  const own = containerConfig.confinement?.team
  const loaded = support.names?.loadedTeams
  if (loaded === undefined || role !== own?.name || uid !== own.user.uid) return false
  return loaded.size === 0 || loaded.get(role) === uid
}

function filesOf(directory: string, run: ContainerPaths) {
  const { tasks, users } = namesFiles(directory)
  const draft = `${tasks}/${idOf(run)}`
  return {
    draft,
    task: draft + residentSuffix,
    pending: draft + pendingSuffix,
    /** Keeps the rules in place while the task runs, even without an agent. */
    user: `${users}/policy-${idOf(run)}`,
  }
}

/** Undefined if rules for its user would also hit programs outside the teams. */
async function restrictedUid(
  { user, ports }: IsolatorContext,
  { image }: LaunchInfo,
): Promise<number | undefined> {
  const { uid = 0 } = (user.inImage && image ? chosenUser(user.inImage, image) : user.ids) ?? {}
  if (commonUids.includes(uid)) return undefined
  return !user.isOfTeam && (await ports.host.user(proxyUser))?.uid === uid ? undefined : uid
}

async function attachmentsOf(context: IsolatorContext): Promise<Attachment[]> {
  const { run, ports, support, containerConfig } = context
  const owner = hasOwnNetwork(containerConfig.container) ? run : support.networks.shared
  const calls = owner === undefined ? [] : await pluginCallsOf(owner, ports)
  // The first plugin of each network makes its link.
  const firsts = calls.filter(({ file }) => file.endsWith('-000.json'))
  return firsts.map(attachmentOf).filter(({ addresses }) => addresses.length > 0)
}

function attachmentOf({ input, result }: PluginCall): Attachment {
  const bridge = input.type === 'bridge' ? String(input.bridge ?? 'cni0') : undefined
  const link = result.interfaces?.find(({ name, sandbox }) => !sandbox && name !== bridge)
  const ips = result.ips ?? []
  return {
    addresses: ips.map(({ address }) => withoutPrefix(address)),
    bridge,
    device: link?.name,
    gateways: ips.flatMap(({ gateway }) => gateway || []),
  }
}

/** @param expectsTable whether the scheduler publishes a table of names for this task */
async function awaitRules(
  pending: string,
  expectsTable: boolean,
  { ports, support, signal, containerConfig }: IsolatorContext,
): Promise<void> {
  const { disk, clock, log } = ports
  const hasAllPorts = containerConfig.container?.names?.all_ports !== undefined
  const hasResolver = () => expectsTable || hasAllPorts || support.names?.isActive
  if (!hasResolver()) return
  await writeText(disk, pending, '', 0o600)
  const deadline = clock.monotonic() + RULES_MS_MAX
  while ((await disk.stat(pending)) !== undefined) {
    if (!hasResolver()) return disk.removeTree(pending)
    // The file stays, so that the checks of the host report it.
    if (clock.monotonic() > deadline)
      return log.write('warn', 'a task starts before the resolver has loaded its network policy')
    signal.throwIfAborted()
    await pause(ports, POLL_MS)
  }
}
