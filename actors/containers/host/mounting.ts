/** Whether an agent can mount something for a single task, and which programs its host has. */
import { type MountEntry, parseMountinfo } from '../../../src/base/mountinfo.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import { readText } from '../record.ts'

const folders = ['/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin']
/** CAP_SYS_ADMIN, which even root may lack in a container. */
const CAP_SYS_ADMIN = 21n

/** Why the agent cannot mount; undefined if it can. */
export async function mountingProblem({ disk }: Ports): Promise<string | undefined> {
  const rights = /^CapEff:\s*([0-9a-f]+)$/m.exec(await readText('/proc/self/status', { disk }))?.[1]
  if (rights === undefined) return 'it does not run on Linux'
  if (!((BigInt(`0x${rights}`) >> CAP_SYS_ADMIN) & 1n)) return 'it does not run as root'
  for (const program of ['unshare', 'mount']) {
    if (!(await hasProgram(program, { disk })))
      return `it needs the program ${program} (Debian: apt-get install util-linux mount)`
  }
  return undefined
}

/** Whether the host has a program. */
export async function hasProgram(
  program: string,
  { disk }: Pick<Ports, 'disk'>,
  searchPath: readonly string[] = folders,
): Promise<boolean> {
  const found = await Promise.all(searchPath.map((folder) => disk.stat(`${folder}/${program}`)))
  return found.some((each) => each !== undefined)
}

/** The mounts that a process sees; none if it has ended. */
export async function mountsOf(
  pid: number | 'self',
  ports: Pick<Ports, 'disk'>,
): Promise<MountEntry[]> {
  return parseMountinfo(await readText(`/proc/${pid}/mountinfo`, ports))
}

export async function isMountPoint(path: string, ports: Ports): Promise<boolean> {
  return (await mountsOf('self', ports)).some(({ point }) => point === path)
}
