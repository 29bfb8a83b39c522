/**
 * GPUs as whole devices. Each belongs to one container at a time, which a link in the work
 * directory records. The program gets their numbers, and with an image it sees no others.
 */
import { basename } from 'node:path'
import { ok } from '../../../protocol/result.ts'
import { resources, scalarMillis } from '../../../src/resources/index.ts'
import type { Mount } from '../../../src/runtime/index.ts'
import { claimExclusive, releaseClaims } from '../host/claims.ts'
import type { Gpus } from '../host/support.ts'
import type { Isolator } from '../isolator.ts'

interface GpusConfig extends Gpus {
  readonly count: number
}

export const gpus: Isolator<GpusConfig> = {
  name: 'gpus',
  plan({ resources: list }, { gpus: own }) {
    const count = (scalarMillis(resources(list), 'gpus') ?? 0) / 1000
    // Without devices, the operator has named GPUs in `--resources`, and they are only counted.
    return ok(count > 0 && own.devices.length > 0 ? { ...own, count } : undefined)
  },
  async prepare({ count, devices, claims, shared }, { run, containerConfig, ports: { disk } }) {
    const names = await claimExclusive(devices.map(nameOf), count, claims, run, disk)
    if (names.length < count) throw new Error(`only ${names.length} of ${count} GPUs are free`)
    const taken = devices.filter((device) => names.includes(nameOf(device)))
    const numbers = taken.map((device) => devices.indexOf(device)).join(',')
    const env = { NVIDIA_VISIBLE_DEVICES: numbers, CUDA_VISIBLE_DEVICES: numbers }
    if (containerConfig.container?.mesos?.image === undefined) return { env }
    const mounts: Mount[] = [...taken, ...shared].map((path) => ({
      ...{ source: path, target: path },
      readOnly: false,
    }))
    return { env, mounts }
  },
  destroy: ({ claims }, run, { disk }) => releaseClaims(claims, run, disk),
}

const nameOf = (device: string) => basename(device)
