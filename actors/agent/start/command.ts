/** Lets tasks run the agent's own `meseta`, however it is installed. */
import { posix } from 'node:path'
import { singleQuoted } from '../../../src/input/shell.ts'
import { installedCommand } from '../../../src/installed.ts'
import type { Ports } from '../../../src/runtime/index.ts'

/**
 * Writes a script that every user may run, and returns the variable with its path. An installation
 * has no such file of its own: its `main.js` needs a Node, which may not be on a task's PATH.
 */
export async function commandVariable(
  workDir: string,
  { disk, log }: Pick<Ports, 'disk' | 'log'>,
): Promise<{ readonly MESETA_COMMAND?: string }> {
  // Such a disk has no programs.
  if (disk.setMode === undefined) return {}
  const path = posix.join(workDir, 'bin', 'meseta')
  const words = installedCommand().map(singleQuoted)
  const script = new TextEncoder().encode(`#!/bin/sh\nexec ${words.join(' ')} "$@"\n`)
  try {
    await disk.makeDirectory(posix.dirname(path), 0o755)
    // Tasks that outlived the last agent may be running it.
    await disk.writeFile(`${path}.new`, script, 0o755)
    await disk.rename(`${path}.new`, path)
  } catch (error) {
    // On a full disk, the script of the last start still serves.
    log.write('warn', 'could not write the command for tasks', { path, error: String(error) })
  }
  return { MESETA_COMMAND: path }
}
