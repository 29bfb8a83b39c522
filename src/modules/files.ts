/**
 * What agents get for the entry file of a module: its code, and what that needs at run time.
 *
 * The tracer only adds what the program would lack. What cannot be added gets a warning, and is never a reason to refuse
 * the module.
 */
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, relative } from 'node:path'
import { FILES_BYTES_MAX, FILES_COUNT_MAX } from '../../protocol/work/task-files.ts'
import { type Assembly, assemble } from './assembly.ts'
import { doubtsOf, shown } from './doubts.ts'
import type { Fits, ModuleFiles, Source } from './module-files.ts'
import { fileOf } from './named-files.ts'
import { type Need, namesText, needsOfPackage, traceFrom, wholePackage } from './package-needs.ts'
import { filesIn, nearestPackage, type Package, packageName, packageOf } from './packages.ts'
import { ignoredByGit, PRIVATE_REMEDY, privateFiles, withheldFiles } from './private-files.ts'
import { Program, type RunningFile } from './program.ts'
import { type Reference, referencesOf } from './references.ts'
import { SHARED } from './shared-packages.ts'
import { CODE, isFile } from './typescript.ts'

export interface ModuleDocument {
  /** Packages by their names, and files and folders by their absolute paths. */
  readonly include: readonly string[]
  /** Whether the document itself gives its tasks packages. */
  readonly hasPackages: boolean
  /** Whether it puts anything beside the module's folder, which code may reach through `..`. */
  readonly usesSandbox: boolean
  /** Whether it puts something at this path, which is relative to the module's folder. */
  provides(path: string): boolean
  readonly fits: Fits
  /** The text continues a sentence about the service or job. */
  warn(text: string): void
}

const LIMITS = `the limit of ${FILES_BYTES_MAX / 2 ** 20} MiB and ${FILES_COUNT_MAX} files`
/** These start a worker only for a transport of pino. */
const FOR_TRANSPORTS = /^(?:pino|thread-stream)$/
const USES_TRANSPORT = /\btargets?\s*:|\btransport\s*[(:,]/

/** @throws Error if the module cannot be bundled, or imports a private file */
export async function moduleFiles(entry: string, document: ModuleDocument): Promise<ModuleFiles> {
  const names = document.include.filter((each) => !isAbsolute(each))
  const whole = names.map((name) => wholePackage(name, entry))
  const compile = async (hasPackages: boolean) => {
    const program = new Program(hasPackages, names, { isSent: sentAmong(whole) })
    return new Collection(
      program,
      await program.addEntry(entry),
      { ...document, hasPackages },
      whole,
    )
  }
  const collection = await compile(document.hasPackages).catch(async (error: Error) => {
    // The module may never reach a `require` or an `import()`, or its hosts may have that package.
    const withoutPackages = await compile(true)
    document.warn(`is sent without its packages: ${error.message}`)
    return withoutPackages
  })
  return collection.complete(entry)
}

function sentAmong(needs: readonly Need[]) {
  const shared = needs.flatMap(({ shared = [] }) => shared)
  return (name: string, { folder }: Package) =>
    shared.find((link) => link.name === name)?.folder === realpathSync(folder)
}

class Collection {
  readonly #program: Program
  readonly #main: string
  readonly #document: ModuleDocument
  /** Those that are sent. */
  readonly #needs: Need[]
  /** By the user's own files. */
  readonly #references = new Map<string, readonly Reference[]>()
  /** The packages that these load, besides the imports in a bundle. */
  readonly #loaded = new Map<string, Need[]>()
  /** The private files that the code names, and why they stay behind. */
  #withheld = new Map<string, string>()

  constructor(program: Program, main: string, document: ModuleDocument, whole: readonly Need[]) {
    this.#program = program
    this.#main = main
    this.#document = document
    this.#needs = [...whole]
  }

  async complete(entry: string): Promise<ModuleFiles> {
    const included = this.#document.include.filter(isAbsolute)
    for (const path of included) await this.#include(path)
    this.#withhold(entry, included)
    // The caller refuses it.
    if (!this.#fitsWith([])) return this.#assembled()
    const undo = this.#program.checkpoint()
    const { length } = this.#needs
    try {
      await this.#addTraced()
    } catch (error) {
      undo()
      this.#needs.length = length
      this.#document.warn(
        `may lack files on an agent, because its code cannot be traced: ${(error as Error).message}. Add what it opens or loads to module_include`,
      )
    }
    for (const { specifier, importer, earlier } of this.#program.early)
      this.#document.warn(
        `loads ${specifier} before ${earlier}, although ${shown(importer)} imports it later: an ES module in module_include loads before the whole bundle. If it depends on that order, load it with await import("${specifier}"). Otherwise import it first in the module`,
      )
    return this.#assembled()
  }

  /** A file that the code imports cannot stay behind, because the code would not load. */
  #withhold(entry: string, included: readonly string[]): void {
    const { sources, running } = this.#program
    const copied = [...sources.values()].filter((source) => typeof source === 'string')
    const paths = [...new Set([...copied, ...running.keys()])].filter(isFile)
    this.#withheld = withheldFiles(paths, entry, included)
    const { root } = this.#assembled()
    for (const [path, why] of this.#withheld) {
      if (running.has(path))
        throw new Error(`it imports ${shown(path)}, which ${why}${PRIVATE_REMEDY}`)
      if (!this.#document.provides(relative(root, path)))
        this.#document.warn(`does not get ${shown(path)}: it ${why}${PRIVATE_REMEDY}`)
    }
  }

  async #addTraced(): Promise<void> {
    // The map grows meanwhile.
    for (const [file, running] of this.#program.running)
      if (CODE.test(file) && isFile(file) && !packageOf(file)) await this.#addNeedsOf(file, running)
    if (!this.#document.hasPackages) await this.#addPackages(await this.#neededPackages())
    this.#warnOfDoubts()
  }

  #assembled(more: readonly Need[] = []): Assembly {
    const assembly = assemble(this.#program, this.#main, [...this.#needs, ...more])
    const isSent = (source: Source) => typeof source !== 'string' || !this.#withheld.has(source)
    return {
      ...assembly,
      sources: new Map([...assembly.sources].filter(([, each]) => isSent(each))),
    }
  }

  #fitsWith(more: readonly Need[]): boolean {
    return this.#document.fits(this.#assembled(more).sources)
  }

  async #include(path: string): Promise<void> {
    if (!existsSync(path)) throw new Error(`module_include has ${path}, which does not exist`)
    // A bundle has the paths of its files without links.
    const isBundle = !this.#program.runsFromDisk(this.#main)
    const real = isBundle ? join(realpathSync(dirname(path)), basename(path)) : path
    for (const file of statSync(real).isDirectory() ? filesIn(real) : [real])
      await this.#program.addModule(file)
  }

  async #addNeedsOf(file: string, running: RunningFile): Promise<void> {
    const program = this.#program
    const references = await referencesOf(file, running)
    const ofKind = (...kinds: Array<Reference['kind']>) =>
      references.filter(({ kind, isCertain }) => isCertain && kinds.includes(kind))
    const loads = ofKind('require', 'import').filter(({ path }) => !running.imports.has(path))
    const required = loads.flatMap((load): Reference[] => {
      const path = load.path.startsWith('.') ? fileOf(load.path, file, true) : undefined
      return path === undefined ? [] : [{ ...load, kind: 'module', path }]
    })
    this.#references.set(file, [...references, ...required])
    const packages: Need[] = []
    for (const load of loads.filter(({ path }) => isPackage(path)))
      packages.push({ name: packageName(load.path), ...(await traceFrom(file, [load])) })
    this.#loaded.set(file, packages)
    const data = ofKind('data').filter(({ path }) => !program.sources.has(path))
    const modules = [...ofKind('module'), ...required].filter(({ path }) =>
      CODE.test(path) ? !program.runsFromDisk(path) : !program.sources.has(path),
    )
    const withheld = privateFiles(
      [...data, ...modules.filter(({ path }) => !CODE.test(path))].map(({ path }) => path),
    )
    const add = async ({ path }: Reference, how: (path: string) => Promise<void>) => {
      const why = withheld.get(path)
      const problem = why
        ? `${why}${PRIVATE_REMEDY}`
        : await this.#problemOfAdding(path, () => how(path), file)
      if (problem !== undefined && !this.#document.provides(relative(this.#assembled().root, path)))
        this.#document.warn(
          `does not get ${shown(path)}, which ${basename(file)} uses: it ${problem}`,
        )
    }
    for (const each of data) await add(each, (path) => program.addFile({ path, isWorker: false }))
    for (const each of modules) await add(each, (path) => program.addModule(path))
    for (const each of ofKind('worker'))
      if (!program.isWorker(each.path) && `${each.path}.mjs` !== this.#main)
        await add(each, (path) => program.addWorker(path))
  }

  /**
   * Leaves the program as it was if there is a problem, such as a private file that would come along.
   * @param user the file that uses it
   */
  async #problemOfAdding(
    path: string,
    add: () => Promise<void>,
    user: string,
  ): Promise<string | undefined> {
    const { root } = this.#assembled()
    if (this.#document.provides(relative(root, path))) return 'is in files'
    const undo = this.#program.checkpoint()
    const contents = () => [...this.#program.sources.keys(), ...this.#program.running.keys()]
    const before = new Set(contents())
    const problem = await add().then(
      () => {
        const added = contents().filter((each) => !before.has(each) && isFile(each))
        const [secret, why] = privateAmong(added, user) ?? []
        if (secret !== undefined)
          return `${secret === path ? '' : `needs ${shown(secret)}, which `}${why}${PRIVATE_REMEDY}`
        if (!this.#fitsWith([])) return `does not fit ${LIMITS}`
        const isMoved = this.#assembled().root !== root && this.#document.usesSandbox
        return isMoved ? "is above the module's folder. Add it to module_include" : undefined
      },
      (error: Error) => `cannot be bundled: ${error.message}`,
    )
    if (problem !== undefined) undo()
    return problem
  }

  async #neededPackages(): Promise<Need[]> {
    const { running } = this.#program
    const ownTexts = [...this.#references.keys()].map((file) => readFileSync(file, 'utf8'))
    const needs = [...this.#loaded.values()].flat()
    const bundled = [...running].filter(
      ([file, { isBundled }]) => isBundled && CODE.test(file) && isFile(file) && packageOf(file),
    )
    let loadsByName = false
    for (const [folder, inputs] of Map.groupBy(
      bundled,
      ([file]) => packageOf(file)?.folder ?? '',
    )) {
      const name = folder.replace(/^.*\/node_modules\//, '')
      if (FOR_TRANSPORTS.test(name) && !ownTexts.some((text) => USES_TRANSPORT.test(text))) continue
      const found = await needsOfPackage(
        folder,
        name,
        new Map(inputs.map(([file, { imports }]) => [file, imports])),
      )
      needs.push(await this.#withImportsOfShared(found.need))
      loadsByName ||= found.loadsByName
      if (found.doubt !== undefined)
        this.#document.warn(
          `may lack files on an agent, because the package ${name} ${found.doubt}. If so, add "${name}" and what it loads to module_include`,
        )
    }
    for (const { name, addons } of needs)
      for (const addon of addons.filter((each) => !this.#document.include.includes(each)))
        this.#document.warn(
          `does not get the native addon ${addon}${addon === name ? '' : `, which ${name} may load`}. If the agents have this machine's system and processor, add "${addon}" to module_include`,
        )
    if (loadsByName) this.#warnOfNamedPackages(ownTexts, [...this.#needs, ...needs])
    return needs.filter((need) => this.#isLacking(need))
  }

  /** A package that leaves the bundle must also have the files that the bundle imports. */
  async #withImportsOfShared(need: Need): Promise<Need> {
    const files = [...need.files]
    const links = [...need.links]
    for (const { name, importer } of need.shared ?? []) {
      const specifiers = [...this.#program.running.values()].flatMap(({ imports }) => [...imports])
      const loads = [...new Set(specifiers.filter((each) => packageName(each) === name))].flatMap(
        (path) => (['require', 'import'] as const).map((kind) => ({ kind, path })),
      )
      const trace = await traceFrom(importer, loads)
      files.push(...trace.files)
      links.push(...trace.links)
    }
    return { ...need, files, links }
  }

  #isLacking({ files, links }: Need): boolean {
    const isIdle = (file: string) =>
      basename(file) === 'package.json' && nearestPackage(file)?.type !== 'module'
    return (
      links.length > 0 ||
      files.some((file) => packageOf(file) && !this.#program.sources.has(file) && !isIdle(file))
    )
  }

  async #addPackages(needs: readonly Need[]): Promise<void> {
    if (needs.length === 0) return
    const withMaps = this.#program.checkpoint()
    const roomWithMaps = this.#fitting(needs)
    if (roomWithMaps.length < needs.length) this.#program.dropSourceMaps()
    const fitting = roomWithMaps.length < needs.length ? this.#fitting(needs) : roomWithMaps
    if (fitting.length === roomWithMaps.length) withMaps()
    else
      this.#document.warn(
        `goes without its source map, to fit ${LIMITS}. Stack traces name lines of the bundle`,
      )
    const added = fitting.length === roomWithMaps.length ? roomWithMaps : fitting
    for (const { name } of needs.filter((need) => !added.includes(need)))
      this.#document.warn(
        `does not get the files that the package ${name} needs, because they do not fit ${LIMITS}. Import fewer packages`,
      )
    this.#needs.push(...added)
    const { root, moved } = this.#assembled()
    if (moved.size === 0 && !added.some(({ shared }) => shared?.length)) return
    await this.#program.bundleAgain({
      isSent: sentAmong(this.#needs),
      placeOf(path) {
        const home = packageOf(path)?.folder ?? ''
        const place = moved.get(home)
        return place === undefined ? path : join(root, place, relative(home, path))
      },
    })
  }

  #fitting(needs: readonly Need[]): readonly Need[] {
    if (this.#fitsWith(needs)) return needs
    const fitting: Need[] = []
    for (const need of needs) if (this.#fitsWith([...fitting, need])) fitting.push(need)
    return fitting
  }

  /** The name of a dependency in a text may be what another package is told to load. */
  #warnOfNamedPackages(ownTexts: readonly string[], needs: readonly Need[]): void {
    const { dependencies, devDependencies } = nearestPackage(this.#main) ?? {}
    const sent = needs.flatMap(({ links, addons }) => [...links.map(({ name }) => name), ...addons])
    const imported = [...this.#program.running.values()].flatMap(({ imports }) => [...imports])
    const known = new Set([...sent, ...imported.map(packageName)])
    for (const name of Object.keys({ ...dependencies, ...devDependencies }))
      if (!known.has(name) && !SHARED.test(name) && ownTexts.some((text) => namesText(text, name)))
        this.#document.warn(
          `names the package ${name} in a text. If another package loads it by that name, add "${name}" to module_include`,
        )
  }

  #warnOfDoubts(): void {
    const { provides, warn, include, hasPackages } = this.#document
    const { sources, running } = this.#program
    const { root } = this.#assembled()
    const doubts = doubtsOf(this.#references, {
      hasFile: (path) => sources.has(path) || provides(relative(root, path)),
      runs: (path) => running.has(path),
      hasPackage: (name) =>
        hasPackages ||
        SHARED.test(name) ||
        this.#needs.some(({ links }) => links.some((link) => link.name === name)),
      provides,
      hasIncludes: include.length > 0,
    })
    for (const doubt of doubts) warn(doubt)
  }
}

function isPackage(specifier: string): boolean {
  return !/^(?:[./#]|\w+:)/.test(specifier) && !SHARED.test(specifier)
}

/** The first private file, and why. If git ignores the file that uses them, code is the output of a build. */
function privateAmong(paths: readonly string[], user: string): [string, string] | undefined {
  const isBuilt = ignoredByGit([user]).has(user)
  return [...privateFiles(paths)].find(([path]) => !(isBuilt && CODE.test(path)))
}
