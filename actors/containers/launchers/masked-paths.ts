/** What a container cannot see of the kernel, or cannot change. These are Docker's lists. */
import type { Disk } from '../../../src/runtime/index.ts'

const inProc = (...names: string[]) => names.map((name) => `/proc/${name}`)

export const readonlyPaths = inProc('bus', 'fs', 'irq', 'sys', 'sysrq-trigger')

export const maskedPaths = [
  ...inProc('acpi', 'asound', 'interrupts', 'kcore', 'keys', 'latency_stats', 'sched_debug'),
  ...inProc('scsi', 'timer_list', 'timer_stats'),
  '/sys/devices/virtual/powercap',
  '/sys/firmware',
]

const cpus = '/sys/devices/system/cpu'

/** They tell what other containers compute (GHSA-6fw5-f8r9-fgfm). The runtime skips those that are missing. */
export async function thermalCounters(disk: Disk): Promise<string[]> {
  if ((await disk.stat(`${cpus}/cpu0/thermal_throttle`)) === undefined) return []
  const names = (await disk.list(cpus)).filter((name) => /^cpu\d+$/.test(name))
  return names.map((name) => `${cpus}/${name}/thermal_throttle`)
}
