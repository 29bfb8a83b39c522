/** Runs a health check's command in its task's container. */
import type { Ports, SpawnOptions } from '../../../src/runtime/index.ts'
import { previousPathOf } from '../../../src/runtime/output-rotation.ts'
import { pipeSuffixes } from '../../../src/runtime/process-record.ts'
import type { ContainerPaths } from '../paths.ts'
import { forgetProgram, recordOf, runToEnd } from '../programs.ts'
import { readText } from '../record.ts'
import type { Program } from '../spawn.ts'
import { nestedProcess } from './nested-process.ts'

/** The launcher keeps at most twice this much of each stream. */
const OUTPUT_BYTES_MAX = 32 * 1024

/**
 * Resolves with its exit status. Rejects if there is none, or the signal aborts.
 * @param printed gets the end of its stdout and stderr, also if the signal has aborted
 */
export async function runCheck(
  run: ContainerPaths,
  name: string,
  program: Program,
  ports: Ports,
  signal: AbortSignal,
  printed?: (output: string) => void,
): Promise<number> {
  const plain = () => nestedProcess(run, name, program, ports)
  if (printed === undefined) return execInContainer(run, name, plain, ports, signal)
  const record = recordOf(run, name)
  const folder = `${record}.log`
  const stdoutPath = `${folder}/stdout`
  const stderrPath = `${folder}/stderr`
  const options = async () => {
    const given = await plain()
    await ports.disk.removeTree(record + pipeSuffixes.directory)
    await ports.disk.makeDirectory(folder, 0o700)
    // Through pipes, so that any user can open /dev/stdout, and endless output fills no disk.
    return { ...given, stdoutPath, stderrPath, pipesOutput: true, outputBytesMax: OUTPUT_BYTES_MAX }
  }
  const endOf = async (path: string) =>
    (await readText(previousPathOf(path), ports)) + (await readText(path, ports))
  const read = async () => printed(`${await endOf(stdoutPath)}\n${await endOf(stderrPath)}`)
  return execInContainer(run, name, options, ports, signal, read)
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
  const code = await runToEnd(await options(), ports, signal)
  await read?.()
  await forgetProgram(name, run, ports)
  signal.throwIfAborted()
  if (code === null) throw new Error('its exit status was lost')
  return code
}
