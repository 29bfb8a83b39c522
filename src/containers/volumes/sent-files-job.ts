/** The command that copies sent files into storage (sent-files.ts). */
import { installedFile } from '../../installed.ts'
import type { Owner } from './items.ts'

const program = installedFile('src/containers/volumes/sent-files-main')

export interface SentFilesJob {
  readonly volume: string
  readonly subpath?: string | undefined
  /** `from` is on the host, and `to` inside the storage. The latter is empty for its top. */
  readonly sources: ReadonlyArray<{ readonly from: string; readonly to: string }>
  /** Of a task that may write there. */
  readonly owner?: Owner | undefined
}

/** @param jobFile has the job as JSON, which may be too long for a command line */
export function sentFilesCommand(volume: string, jobFile: string) {
  const loader = program.endsWith('.ts') ? process.execArgv : []
  return {
    // Containers that share the volume may start at once. No task can open the directory above it.
    command: 'flock',
    args: [`${volume}/..`, process.execPath, ...loader, '--no-warnings', program, jobFile],
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
    cwd: loader.length === 0 ? '/' : process.cwd(),
  }
}
