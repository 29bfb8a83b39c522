/**
 * Files that were sent with a job (protocol/work/files.ts). The fetcher has no connection to the broker, so
 * the agent requests them from the scheduler. The fetcher then puts them into its cache, from where the
 * other tasks of the same role on this agent get them.
 */
import { sentFileOf } from '../../../protocol/work/files.ts'
import { sleep } from '../../../src/base/time.ts'
import { cacheEntry, cacheKey } from '../../../src/containers/fetcher/index.ts'
import { type ContainerConfig, roleOf } from '../config.ts'
import { chunksOf, unlessAborted } from '../file-requests.ts'
import type { IsolatorContext } from '../isolator.ts'
import { setupPath } from '../paths.ts'

/** By entry of the cache: the end of the fetch that fills it. */
const receiving = new Map<string, Promise<unknown>>()

function sentAddresses({ command }: ContainerConfig): string[] {
  const all = (command?.uris ?? []).map(({ value }) => value)
  return [...new Set(all.filter((address) => sentFileOf(address) !== undefined))]
}

/** Calls `fetch` with a directory that has the sent files that the cache lacks. */
export async function withSentFiles(
  context: IsolatorContext,
  fetch: (received: string) => Promise<unknown>,
): Promise<void> {
  const { run, containerConfig, support, ports, signal } = context
  const directory = `${setupPath(run)}/received`
  const entryOf = (address: string) =>
    cacheEntry(support.fetcher.directory, cacheKey(address, roleOf(containerConfig)))
  const missing: string[] = []
  for (const address of sentAddresses(containerConfig))
    if ((await ports.disk.stat(entryOf(address))) === undefined) missing.push(address)
  if (missing.length === 0) {
    await fetch(directory)
    return
  }
  // The tasks of an array start at the same time, and one transfer is enough.
  const other = missing.map((address) => receiving.get(entryOf(address))).find(Boolean)
  if (other !== undefined) {
    // That fetch may go on with slow downloads long after the files are in the cache.
    const recheck = sleep(ports.clock, 1000)
    await unlessAborted(Promise.race([other, recheck]), signal)
    return withSentFiles(context, fetch)
  }
  const own = (async () => {
    try {
      await ports.disk.makeDirectory(directory, 0o700)
      for (const address of missing) await receive(sentFileOf(address) ?? '', directory, context)
      await fetch(directory)
    } finally {
      for (const address of missing) receiving.delete(entryOf(address))
      await ports.disk.removeTree(directory)
    }
  })()
  const ended = own.catch(() => undefined)
  for (const address of missing) receiving.set(entryOf(address), ended)
  await own
}

async function receive(sha256: string, directory: string, context: IsolatorContext): Promise<void> {
  const file = await context.ports.disk.open(`${directory}/${sha256}`, 'append')
  try {
    for await (const chunk of chunksOf(sha256, context)) await file.append(chunk)
  } finally {
    await file.close()
  }
}
