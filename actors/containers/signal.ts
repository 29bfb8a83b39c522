/** Sends signals to the command of a container. */
import { type Ports, type ProcessSignal, recordSuffixes } from '../../src/runtime/index.ts'
import type { ContainerPaths } from './paths.ts'
import { readIdentity } from './record.ts'

/** Signals its process group. Returns false if it does not run. */
export async function signalContainer(
  { control }: ContainerPaths,
  signal: ProcessSignal,
  ports: Ports,
): Promise<boolean> {
  const first = await readIdentity(`${control}${recordSuffixes.pid}`, ports)
  if (first === undefined) return false
  // Another process may have the same id by now.
  const alive = await ports.processes.adopt(first.pid, first.startTime)
  return alive !== undefined && ports.processes.kill(first.pid, signal, true)
}
