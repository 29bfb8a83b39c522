/** Records whose a sandbox is. It outlives its framework, whose id another login may then take. */
import { type Disk, DiskError, recordSuffixes } from '../../../src/runtime/index.ts'

/** It keeps a name from being a path that the link could lead to. */
const PREFIX = 'principal='

/** If the record cannot be written, the task still runs, but its login cannot read its files. */
export async function recordPrincipal(
  disk: Disk,
  sandbox: string,
  principal: string | undefined,
): Promise<void> {
  if (principal === undefined) return
  await disk.symlink(PREFIX + principal, sandbox + recordSuffixes.principal).catch(() => undefined)
}

/** @param sandbox of an executor */
export async function recordedPrincipal(disk: Disk, sandbox: string): Promise<string | undefined> {
  try {
    return (await disk.readlink(sandbox + recordSuffixes.principal)).slice(PREFIX.length)
  } catch (error) {
    if (error instanceof DiskError && error.code === 'NOT_FOUND') return undefined
    throw error
  }
}
