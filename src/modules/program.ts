/** The user's code as agents get it: its own files if they can run as they are, and otherwise bundles. */
import { realpathSync } from 'node:fs'
import { dirname } from 'node:path'
import { FILES_BYTES_MAX } from '../../protocol/work/task-files.ts'
import { type BundleOptions, bundleModule } from './bundle.ts'
import { dependsOn } from './compiled.ts'
import { type EarlyPackage, earlyPackages, warnOfLateImports } from './import-order.ts'
import type { Source } from './module-files.ts'
import { filesBeside, filesNamedBy, type NamedFile } from './named-files.ts'
import { survey } from './survey.ts'
import { type Settings, settingsOf, warnOfSettings } from './tsconfig.ts'
import { ANY_TYPESCRIPT, CODE } from './typescript.ts'

export interface RunningFile {
  /** The specifiers that the survey or the bundler has dealt with. */
  readonly imports: ReadonlySet<string>
  readonly isBundled: boolean
  /** Set for TypeScript that the agent compiles. */
  readonly settings?: Settings | undefined
  readonly needsSettings?: boolean
}

export class Program {
  /** By their local paths. */
  readonly sources = new Map<string, Source>()
  /** Not all sources run: some have only types, or are data. */
  readonly running = new Map<string, RunningFile>()
  /** Packages of `module_include` that overtake an import in a bundle. */
  readonly early: EarlyPackage[] = []
  readonly #workers = new Set<string>()
  /** Where each bundle is made from, and for, by its local path. */
  readonly #bundles = new Map<string, { readonly source: string; readonly outfile: string }>()
  readonly #hasPackages: boolean
  readonly #options: BundleOptions
  readonly #included: readonly string[]

  /**
   * @param hasPackages whether the document itself gives its tasks packages
   * @param included the names of the packages that are sent whole
   */
  constructor(hasPackages: boolean, included: readonly string[], options: BundleOptions) {
    this.#included = included
    this.#hasPackages = hasPackages
    this.#options = options
  }

  /**
   * Returns the local path of the file to start.
   * @throws Error if it cannot be bundled
   */
  async addEntry(entry: string): Promise<string> {
    if (await this.#runsAsItIs(entry)) {
      await this.addFile({ path: entry, isWorker: false })
      return entry
    }
    const main = `${realpathSync(entry)}.mjs`
    await this.#addBundle(realpathSync(entry), main, main)
    return main
  }

  /** Adds a file with all that it names. */
  async addFile({ path, isWorker }: NamedFile): Promise<void> {
    if (this.sources.has(path)) return
    this.sources.set(path, path)
    if (isWorker && (await this.#addedAsBundle(path))) return
    for (const named of await filesNamedBy(path)) await this.addFile(named)
  }

  /** Adds a file that Node may load at run time. Nobody has looked at its imports yet. */
  async addModule(path: string): Promise<void> {
    await this.addFile({ path, isWorker: false })
    if (!CODE.test(path) || path.endsWith('.d.ts') || this.runsFromDisk(path)) return
    // It moves to the end, so that a loop over the map gets to it again.
    this.running.delete(path)
    await this.#addRunning(
      path,
      new Set(),
      ANY_TYPESCRIPT.test(path) ? settingsOf(path) : undefined,
    )
  }

  runsFromDisk(path: string): boolean {
    return this.running.get(path)?.isBundled === false
  }

  async #addRunning(
    path: string,
    imports: ReadonlySet<string>,
    settings?: Settings,
  ): Promise<void> {
    const needsSettings = await dependsOn(settings ?? {}, path)
    this.running.set(path, { imports, isBundled: false, settings, needsSettings })
  }

  /** The file may already have been added as data. */
  async addWorker(path: string): Promise<void> {
    if (!(await this.#addedAsBundle(path))) await this.addFile({ path, isWorker: false })
  }

  /** Whether a file is a worker that has got its own imports. */
  isWorker(path: string): boolean {
    return this.#workers.has(path)
  }

  /** Returns the function that takes back all later changes. */
  checkpoint(): () => void {
    const maps: Array<Map<string, unknown>> = [this.sources, this.running, this.#bundles]
    const copies = maps.map((map) => [map, new Map(map)] as const)
    return () => {
      for (const [map, copy] of copies) {
        // Somebody may be iterating over it.
        for (const key of map.keys()) if (!copy.has(key)) map.delete(key)
        for (const [key, value] of copy) map.set(key, value)
      }
    }
  }

  dropSourceMaps(): void {
    for (const path of this.#bundles.keys()) this.sources.delete(`${path}.map`)
  }

  /** Replaces the code of all bundles, and adds no file. */
  async bundleAgain(options: BundleOptions): Promise<void> {
    for (const [path, { source, outfile }] of this.#bundles) {
      const { code, map = '' } = await bundleModule(source, 'agent', { ...options, outfile })
      this.sources.set(path, Buffer.from(code))
      if (this.sources.has(`${path}.map`)) this.sources.set(`${path}.map`, Buffer.from(map))
    }
  }

  async #addedAsBundle(worker: string): Promise<boolean> {
    if (worker.endsWith('.cjs')) return false
    this.#workers.add(worker)
    if (await this.#runsAsItIs(worker)) return false
    await this.#addBundle(realpathSync(worker), worker, realpathSync(worker))
    return true
  }

  async #runsAsItIs(path: string): Promise<boolean> {
    const isProvided = (name: string) => this.#hasPackages && !name.startsWith('.')
    const { needsBundle, files } = await survey(path, 'agent', isProvided)
    if (needsBundle) return false
    warnOfSettings([...files.keys()].filter((each) => ANY_TYPESCRIPT.test(each)))
    await warnOfLateImports(files.keys())
    for (const [each, { imports, settings }] of files)
      await this.#addRunning(each, imports, settings)
    return true
  }

  async #addBundle(source: string, path: string, outfile: string): Promise<void> {
    const {
      code,
      map = '',
      inputs,
      metafile,
    } = await bundleModule(source, 'agent', { ...this.#options, outfile })
    if (Buffer.byteLength(code) + Buffer.byteLength(map) > FILES_BYTES_MAX)
      throw new Error(
        `the bundle of ${source} exceeds the limit of ${FILES_BYTES_MAX / 2 ** 20} MiB of files; import fewer packages`,
      )
    this.sources.set(path, Buffer.from(code)).set(`${path}.map`, Buffer.from(map))
    this.#bundles.set(path, { source, outfile })
    this.early.push(...(await earlyPackages(metafile, dirname(source), this.#included)))
    await warnOfLateImports(inputs.keys())
    for (const [input, imports] of inputs) {
      if (!this.running.has(input)) this.running.set(input, { imports, isBundled: true })
      for (const named of await filesBeside(input)) await this.addFile(named)
    }
  }
}
