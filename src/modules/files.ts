/** What agents get for the entry file of a module: its own files if they can run as they are, and otherwise a bundle. */
import { realpathSync } from 'node:fs'
import { dirname, relative, sep } from 'node:path'
import { FILES_BYTES_MAX } from '../../protocol/work/task-files.ts'
import { warnOnce } from '../input/warn-once.ts'
import { bundleModule } from './bundle.ts'
import { filesBeside, filesNamedBy, type NamedFile } from './named-files.ts'
import { survey } from './survey.ts'

/** The path of a local file or folder, or the contents of a generated file. */
export type Source = string | Buffer

export interface ModuleFiles {
  /** The path of the file to start. Empty for a folder. */
  readonly main: string
  /** By their paths in the module. */
  readonly sources: ReadonlyMap<string, Source>
}

/**
 * @param hasPackages whether the document itself gives its tasks packages
 * @throws Error if the module cannot be bundled
 */
export async function moduleFiles(entry: string, hasPackages: boolean): Promise<ModuleFiles> {
  try {
    return await collect(entry, hasPackages)
  } catch (error) {
    // The module may never reach a `require` or an `import()`, or its hosts may have that package.
    const files = await collect(entry, true)
    warnOnce(entry, `${entry} is sent without its packages: ${(error as Error).message}`)
    return files
  }
}

async function collect(entry: string, hasPackages: boolean): Promise<ModuleFiles> {
  const sources = new Map<string, Source>()
  const needsBundle = async (path: string) =>
    (await survey(path, 'agent', (name) => hasPackages && !name.startsWith('.'))).needsBundle

  async function addFile({ path, isWorker }: NamedFile): Promise<void> {
    if (sources.has(path)) return
    sources.set(path, path)
    if (isWorker && !path.endsWith('.cjs') && (await needsBundle(path)))
      return addBundle(realpathSync(path), path, realpathSync(path))
    for (const named of await filesNamedBy(path)) await addFile(named)
  }

  async function addBundle(source: string, path: string, outfile = path): Promise<void> {
    const { code, map = '', inputs } = await bundleModule(source, 'agent', outfile)
    if (Buffer.byteLength(code) + Buffer.byteLength(map) > FILES_BYTES_MAX)
      throw new Error(
        `the bundle of ${source} exceeds the limit of ${FILES_BYTES_MAX / 2 ** 20} MiB of files; import fewer packages`,
      )
    sources.set(path, Buffer.from(code)).set(`${path}.map`, Buffer.from(map))
    for (const input of inputs) for (const named of await filesBeside(input)) await addFile(named)
  }

  const main = (await needsBundle(entry)) ? `${realpathSync(entry)}.mjs` : entry
  if (main === entry) await addFile({ path: entry, isWorker: false })
  else await addBundle(realpathSync(entry), main)
  let root = dirname(main)
  const isOutside = (file: string) => relative(root, file).startsWith(`..${sep}`)
  while ([...sources.keys()].some(isOutside)) root = dirname(root)
  return {
    main: relative(root, main),
    sources: new Map([...sources].map(([path, source]) => [relative(root, path), source])),
  }
}
