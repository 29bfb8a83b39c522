/**
 * Keeps a task's own files in /etc. Without an image, they are mounts over the host's files. When a program
 * such as `useradd` or a DHCP client replaces one of those, the kernel removes all mounts over it.
 */
import { lateMountCommand } from '../../src/adapters/processes/perl-isolation.ts'
import type { Mount, Ports } from '../../src/runtime/index.ts'
import { mountsOf } from './host/mounting.ts'
import { realPath } from './links.ts'
import type { ContainerPaths } from './paths.ts'
import { runAgain } from './programs.ts'
import { readFirst } from './record.ts'

/**
 * Mounts again what the task has lost. Root follows the paths of the sources, so the task must not control them.
 * @param program the name of the process that mounts
 */
export async function restoreCovers(
  covers: readonly Mount[],
  program: string,
  run: ContainerPaths,
  ports: Ports,
): Promise<void> {
  const first = covers.length === 0 ? undefined : await readFirst(run, ports)
  if (first === undefined) return
  const mounted = await mountsOf(first.pid, ports)
  for (const { source, target } of covers) {
    const place = await realPath(target, ports.disk)
    // The mount is on a link itself if that led nowhere.
    const isMounted = mounted.some(({ point }) => point === place || point === target)
    if (isMounted || (await ports.disk.stat(target)) === undefined) continue
    await runAgain(program, lateMountCommand(first.pid, source, target), { run, ports })
  }
}
