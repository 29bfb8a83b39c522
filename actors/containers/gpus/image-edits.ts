/** What a container with an image needs to use its cards, in the terms of an OCI runtime. */

import { defined } from '../../../src/base/defined.ts'
import type { Disk } from '../../../src/runtime/index.ts'
import { deviceNumbers } from '../host/devices.ts'
import type { RuntimeEdits } from '../launchers/oci-mounts.ts'
import {
  type ContainerEdits,
  type DeviceNode,
  findCard,
  hostPathOf,
  readSpecs,
  type Spec,
} from './cdi.ts'
import { nvidiaControls } from './nvidia.ts'
import type { Card } from './support.ts'

export interface ImageEdits {
  readonly edits: RuntimeEdits
  readonly env: Readonly<Record<string, string>>
  /** For the task's standard error. */
  readonly warning?: string
}

const supported = ['env', 'deviceNodes', 'mounts', 'hooks', 'additionalGids']
/** Without variables of its own, a hook would get the runtime's variables. */
const hookVariables = ['PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin']
const generate = 'nvidia-ctk cdi generate --output='

/** Reads the specifications each time, because an update of the driver replaces them. */
export async function imageEdits(
  cards: readonly Card[],
  specDirectories: readonly string[],
  disk: Disk,
): Promise<ImageEdits> {
  const { specs, problems } = await readSpecs(specDirectories, disk)
  const found = cards.map(({ device }) => findCard(specs, device))
  const used = [...new Set(found.flatMap((each) => each?.spec ?? []))]
  const bare = cards.filter((_, index) => found[index] === undefined)
  const files = bare.flatMap((card) => card.files)
  if (bare.length > 0) files.push(...(await nvidiaControls(disk)))
  const all: Array<readonly [ContainerEdits, Spec?]> = [
    ...used.map((spec) => [spec.containerEdits ?? {}, spec] as const),
    ...found.flatMap((each) => each?.card.edits.map((own) => [own, each.spec] as const) ?? []),
    [{ deviceNodes: files.map((path) => ({ path })) }],
  ]
  const merged = await merge(all, disk)
  const [first] = bare
  if (first === undefined) return merged
  const advice = /nvidia\d+$/.test(first.device)
    ? `; as root there, run "${generate}/etc/cdi/nvidia.yaml"`
    : ''
  const reason = problems[0] ?? `the host has no CDI specification for ${first.device}`
  return {
    ...merged,
    warning: `the image gets no libraries of the GPU's driver: ${reason}${advice}`,
  }
}

async function merge(
  all: ReadonlyArray<readonly [ContainerEdits, Spec?]>,
  disk: Disk,
): Promise<ImageEdits> {
  const env: Record<string, string> = {}
  const devices = new Map<string, RuntimeEdits['devices'][number]>()
  const mounts = new Map<string, RuntimeEdits['mounts'][number]>()
  // By their text, because each name of a card repeats them.
  const hooks: Record<string, Map<string, object>> = {}
  for (const [edits, spec] of all) {
    const unknown = Object.keys(edits).find((name) => !supported.includes(name))
    if (unknown !== undefined)
      throw new Error(
        `this agent does not support ${unknown} in the CDI specification ${spec?.file}`,
      )
    for (const pair of edits.env ?? [])
      env[pair.slice(0, pair.indexOf('='))] = pair.slice(pair.indexOf('=') + 1)
    for (const node of edits.deviceNodes ?? []) {
      const source = hostPathOf(node)
      const destination = node.path
      const device = await deviceOf(node, disk)
      if (device !== undefined) devices.set(destination, device)
      else if (await disk.stat(source))
        mounts.set(destination, { destination, source, type: 'bind', options: ['bind'] })
      else throw missing(source, spec)
    }
    for (const { hostPath: source, containerPath: destination, ...rest } of edits.mounts ?? []) {
      const { type = 'bind', options = [] } = rest
      const isBind = type === 'bind' || options.some((option) => /^r?bind$/.test(option))
      if (isBind && (await disk.stat(source)) === undefined) throw missing(source, spec)
      mounts.set(destination, {
        destination,
        source,
        type,
        options: isBind ? ['bind', ...options] : options,
      })
    }
    for (const { hookName, ...given } of edits.hooks ?? []) {
      // That one runs in the image.
      if (hookName !== 'startContainer' && (await disk.stat(given.path)) === undefined)
        throw missing(given.path, spec)
      const hook = { args: [given.path], env: hookVariables, ...given }
      hooks[hookName] = (hooks[hookName] ?? new Map()).set(JSON.stringify(hook), hook)
    }
  }
  const depth = (path: string) => path.split('/').length
  const edits = {
    devices: [...devices.values()],
    mounts: [...mounts].sort(([a], [b]) => depth(a) - depth(b)).map(([, mount]) => mount),
    hooks: Object.fromEntries(
      Object.entries(hooks).map(([name, own]) => [name, [...own.values()]]),
    ),
    groups: all.flatMap(([{ additionalGids = [] }]) => additionalGids).filter((gid) => gid !== 0),
  }
  return { edits, env }
}

/** The host's file has the last word on the numbers: nvidia-uvm's change from boot to boot. */
async function deviceOf(node: DeviceNode, disk: Disk) {
  const { path, type, major, minor = 0, fileMode, uid, gid } = node
  const { rdev, mode = 0o666 } = (await disk.stat(hostPathOf(node))) ?? {}
  const common = { path, fileMode: (fileMode ?? mode) & 0o777, ...defined({ uid, gid }) }
  if (rdev === undefined) return type && major ? { ...common, type, major, minor } : undefined
  return { ...common, ...deviceNumbers(mode, rdev) }
}

function missing(path: string, spec: Spec | undefined): Error {
  if (spec === undefined) return new Error(`the GPU's device ${path} does not exist`)
  const how = spec.kind === 'nvidia.com/gpu' ? ` with "${generate}${spec.file}"` : ''
  return new Error(
    `the CDI specification ${spec.file} names ${path}, which does not exist. After an update of the driver, write it again${how}`,
  )
}
