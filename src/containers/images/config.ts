/** Reads only the configuration of an image, with the rights and the logins of the user. */
import { execFile } from 'node:child_process'
import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { imageFiles } from './files.ts'
import { readLayout } from './layout.ts'
import { imageSource, isOnThisHost, registryOf, withoutNeedlessTag } from './source.ts'

const INSPECT_MS = 20_000
/** Each is a process, and registries limit their clients. */
const READS_AT_ONCE = 8
const NO_ANSWER = 'the registry does not answer'

type ConfigReader = (image: string) => Promise<object>

/**
 * The function reads the `config` of each image once, as Docker wrote it, or rejects with a short reason.
 * @param elsewhere is tried if this machine cannot read an image
 */
export function imageConfigReader(elsewhere?: ConfigReader): ConfigReader {
  const configs = new Map<string, Promise<object>>()
  const turns: Array<Promise<unknown>> = Array(READS_AT_ONCE).fill(Promise.resolve())
  const silent = new Set<string>()
  const read = async (image: string) => {
    const source = imageSource(image)
    if (!source.ok) throw new Error(source.error)
    const { from, isRemote } = source.value
    const registry = isRemote ? registryOf(from) : ''
    try {
      if (!isRemote) return (await ofFiles(from)).config ?? {}
      if (silent.has(registry)) throw new Error(NO_ANSWER)
      return (await ofRegistry(from)).config ?? {}
    } catch (error) {
      if ((error as Error).message === NO_ANSWER) silent.add(registry)
      if (elsewhere === undefined) throw error
      return elsewhere(image).catch(() => Promise.reject(error))
    }
  }
  return (image) => {
    if (!configs.has(image)) {
      const config = turns.shift()!.then(() => read(image))
      turns.push(config.catch(() => {}))
      configs.set(image, config)
    }
    return configs.get(image)!
  }
}

async function ofFiles(path: string) {
  const scratch = await mkdtemp(join(tmpdir(), 'meseta-image-'))
  try {
    const files = await imageFiles(path, (file) => open(file, 'r'), join(scratch, 'archive'))
    return (await readLayout(files)).config
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

async function ofRegistry(name: string): Promise<{ readonly config?: object | null }> {
  // Without --raw, skopeo converts to the form of OCI, which has no Healthcheck.
  const args = ['--override-os=linux', 'inspect', '--config', '--raw']
  if (isOnThisHost(name)) args.push('--tls-verify=false')
  const signal = AbortSignal.timeout(INSPECT_MS)
  try {
    return JSON.parse(
      (await promisify(execFile)('skopeo', [...args, withoutNeedlessTag(name)], { signal })).stdout,
    )
  } catch (error) {
    if (signal.aborted) throw new Error(NO_ANSWER)
    const { message, code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') throw new Error('skopeo is not installed')
    // The last part of its log line is the reason.
    throw new Error(message.trim().replace(/"$/, '').split(': ').at(-1))
  }
}
