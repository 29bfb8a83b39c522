/**
 * GPUs as whole devices. Each belongs to one container at a time, which a link in the work
 * directory records. A container has no device files of other cards. CUDA then numbers its own from 0,
 * as it does in any container, which it might not do for files that exist but cannot be opened.
 */
import { basename } from 'node:path'
import { ok } from '../../../protocol/result.ts'
import type { Disk, Ports } from '../../../src/runtime/index.ts'
import { amountIn } from '../config.ts'
import { imageEdits } from '../gpus/image-edits.ts'
import type { Card, Gpus } from '../gpus/support.ts'
import { claimExclusive, claimedBy, releaseClaims } from '../host/claims.ts'
import type { Isolator, LaunchInfo } from '../isolator.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import { destroyProgram, hostCommand, runAgain } from '../programs.ts'
import { readFirst } from '../record.ts'

export interface GpusConfig extends Pick<Gpus, 'devices' | 'cards' | 'claims'> {
  readonly count: number
  /** What keeps it to its cards. Absent: only its variables. */
  readonly by?: 'image' | 'devices'
  /** It is a custom executor, whose cards come and go with its tasks. */
  readonly isExecutor?: boolean
}

const program = 'gpus'
/** The devices of AMD's and NVIDIA's drivers that programs open along with any card. */
const controls = ['/dev/kfd', '/dev/nvidiactl', '/dev/nvidia-uvm', '/dev/nvidia-uvm-tools']
/** The last change of each container's cards. */
const changes = new Map<string, Promise<void>>()

export const gpus: Isolator<GpusConfig> = {
  name: 'gpus',
  plan({ resources: list, container, isExecutor }, { gpus: own }) {
    const { devices, cards, claims, isolation } = own
    const count = amountIn(list, 'gpus')
    // Without devices, the operator has named GPUs in `--resources`, and they are only counted.
    if (cards.length === 0 || (count === 0 && isolation === 'none')) return ok(undefined)
    const hasImage = container?.mesos?.image !== undefined
    const by = hasImage ? 'image' : isolation === 'devices' ? isolation : undefined
    return ok({
      devices,
      cards,
      claims,
      count,
      ...(by && { by }),
      ...(isExecutor && { isExecutor }),
    })
  },
  async prepare(config, { run, support, ports: { disk } }, { image }) {
    const own = await claim(config, config.count, run, disk)
    if (config.by === 'devices') await disk.makeDirectory(copyPath(run))
    const info = launchInfo(config, own, run)
    if (image === undefined || own.length === 0) return info
    const { edits, env, warning } = await imageEdits(own, support.gpus.specDirectories, disk)
    const warnings = [image.warning, warning].filter(Boolean).join('; ')
    return { env: { ...env, ...info.env }, edits, image: { ...image, warning: warnings } }
  },
  change: (config, { count }) => ({ ...config, count }),
  async update(config, run, ports) {
    // Elsewhere the cards are named in variables, or need libraries, which cannot change any more.
    if (config.by !== 'devices') return
    const follow = () => followTasks(config, run, ports)
    const change = (changes.get(run.control) ?? Promise.resolve()).then(follow, follow)
    changes.set(run.control, change)
    await change.finally(() => changes.get(run.control) === change && changes.delete(run.control))
  },
  async destroy({ claims, isExecutor }, run, ports) {
    await changes.get(run.control)?.catch(() => {})
    if (isExecutor) await destroyProgram(program, run, ports)
    await releaseClaims(claims, run, ports.disk)
  },
}

/** What a further process in a running container needs to see the same cards. */
export async function nestedGpus(config: GpusConfig, run: ContainerPaths, disk: Disk) {
  return launchInfo(config, await cardsOf(config, run, disk), run)
}

function launchInfo(
  config: GpusConfig,
  own: readonly Card[],
  run: ContainerPaths,
): Pick<LaunchInfo, 'env' | 'hiddenDevices'> {
  const env = variablesOf(config, own)
  if (config.by !== 'devices') return { env }
  const paths = config.cards.flatMap((card) => (own.includes(card) ? [] : card.files))
  // Hosts reserve them for groups such as `render`, which the user of a team cannot join.
  const mayHaveCards = own.length > 0 || config.isExecutor
  const granted = mayHaveCards ? [...own.flatMap(({ files }) => files), ...controls] : []
  return { env, hiddenDevices: { paths, granted, copy: copyPath(run) } }
}

/** Numbers, because many programs fail on the UUIDs that CUDA would accept too. */
function variablesOf(config: GpusConfig, own: readonly Card[]): Record<string, string> {
  const { by, isExecutor } = config
  if (isExecutor && (by === 'devices' || (by === undefined && own.length === 0))) return {}
  const onHost = own.map(({ device }) => config.cards.findIndex((each) => each.device === device))
  return {
    CUDA_VISIBLE_DEVICES: (by === undefined ? onHost : [...own.keys()]).join(','),
    // For NVIDIA's container runtime, which would add these cards of the host. CUDA images say "all".
    NVIDIA_VISIBLE_DEVICES: by === 'image' || own.length === 0 ? 'void' : onHost.join(','),
    // By default CUDA counts from the fastest card.
    ...(by === undefined && own.length > 0 && { CUDA_DEVICE_ORDER: 'PCI_BUS_ID' }),
  }
}

function named(config: GpusConfig, names: readonly string[]): Card[] {
  return config.cards.filter(({ device }) => names.includes(basename(device)))
}

async function cardsOf(config: GpusConfig, run: ContainerPaths, disk: Disk): Promise<Card[]> {
  return named(config, await claimedBy(config.claims, run, disk))
}

async function claim(config: GpusConfig, count: number, run: ContainerPaths, disk: Disk) {
  if (count === 0) return []
  const all = config.devices.map((device) => basename(device))
  const names = await claimExclusive(all, count, config.claims, run, disk)
  if (names.length < count) throw new Error(`only ${names.length} of ${count} GPUs are free`)
  return named(config, names)
}

function copyPath(run: ContainerPaths): string {
  return `${setupPath(run)}/dev`
}

/** Arguments: the process, its copy of /dev, `add` or `remove`, and device files. */
const changeDevices = `
cd -P "$2" && cd "/proc/$1/root$PWD" || exit 1
how=$3
shift 3
for file; do
  if [ "$how" = remove ]; then rm -f "\${file#/dev/}"
  elif [ -e "$file" ] && [ ! -e "\${file#/dev/}" ]; then cp -a "$file" "\${file#/dev/}" && chmod a+rw "\${file#/dev/}"
  fi || exit 1
done`

/** Gives an executor more cards, or takes back its last ones. */
async function followTasks(config: GpusConfig, run: ContainerPaths, ports: Ports): Promise<void> {
  const { disk } = ports
  const held = await cardsOf(config, run, disk)
  const lacking = config.count - held.length
  if (lacking === 0) return
  const changed = lacking > 0 ? await claim(config, lacking, run, disk) : held.slice(config.count)
  // At once, because the master offers them again.
  if (lacking < 0)
    for (const { device } of changed) await disk.unlink(`${config.claims}/${basename(device)}`)
  const first = await readFirst(run, ports)
  if (first === undefined) return
  const args = ['-c', changeDevices, 'sh', String(first.pid), copyPath(run)]
  args.push(lacking > 0 ? 'add' : 'remove', ...changed.flatMap(({ files }) => files))
  await runAgain(program, hostCommand('/bin/sh', ...args), { run, ports })
}
