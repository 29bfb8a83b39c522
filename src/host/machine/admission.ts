/** Remembers in a directory that its node has passed the gate with this release. */
import { join } from 'node:path'
import { systemFiles } from '../../adapters/storage/sync-files.ts'
import { attempt } from '../../base/attempt.ts'
import { version } from '../../version.ts'

/**
 * The gate protects data that this release has not changed yet. Later it would only turn one
 * forgotten host into an outage at the next restart.
 * @param directory undefined if the node keeps no data, and so asks at each start
 */
export async function admitOnce(
  directory: string | undefined,
  passGate: () => Promise<void>,
): Promise<void> {
  if (directory === undefined) return passGate()
  const path = join(directory, 'release')
  if (attempt(() => systemFiles.read(path))?.trim() === version) return
  await passGate()
  // A node starts on a full disk too, and then asks again the next time.
  attempt(() => systemFiles.write(path, `${version}\n`, 0o600))
}
