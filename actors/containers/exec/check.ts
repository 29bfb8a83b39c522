/** Runs a health check's command in its task's container. */
import type { Ports, SpawnOptions } from '../../../src/runtime/index.ts'
import type { ContainerPaths } from '../paths.ts'
import { forgetProgram } from '../programs.ts'
import type { Program } from '../spawn.ts'
import { nestedProcess } from './nested-process.ts'

/** Resolves with its exit status. Rejects if there is none, or the signal aborts. */
export function runCheck(
  run: ContainerPaths,
  name: string,
  program: Program,
  ports: Ports,
  signal: AbortSignal,
): Promise<number> {
  return execInContainer(run, name, () => nestedProcess(run, name, program, ports), ports, signal)
}

/** @param read called at its end, before its files are removed */
export async function execInContainer(
  run: ContainerPaths,
  name: string,
  options: () => Promise<SpawnOptions>,
  ports: Ports,
  signal: AbortSignal,
  read?: () => Promise<void>,
): Promise<number> {
  // One from before the agent restarted may still run.
  await forgetProgram(name, run, ports)
  const { pid, exited } = await ports.processes.spawn(await options())
  const kill = () => ports.processes.kill(pid, 'SIGKILL', true)
  if (signal.aborted) kill()
  signal.addEventListener('abort', kill)
  const { code } = await exited
  signal.removeEventListener('abort', kill)
  await read?.()
  await forgetProgram(name, run, ports)
  signal.throwIfAborted()
  if (code === null) throw new Error('its exit status was lost')
  return code
}
