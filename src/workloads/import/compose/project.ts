/** Reads Compose files into one project: variables, `include`, `extends`, overrides and profiles. */
import { statSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { type DocumentFile, readFile } from '../../files.ts'
import { isTable, Literal } from '../../literal.ts'
import { bytesOf, pathOf, readEnvFile, shownPath, unreadable } from './disk.ts'
import { longForm, merge, withoutTags } from './merge.ts'
import { type Content, Findings, type Location, Value } from './value.ts'
import { interpolate } from './variables.ts'

export interface ComposeFile {
  /** `-` is standard input. */
  readonly path: string
  readonly file: DocumentFile
}

export interface ProjectOptions {
  /** The variables of the shell. */
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly name?: string | undefined
  /** In place of `.env`. */
  readonly envFiles?: readonly string[]
  /** `*` stands for all. */
  readonly profiles?: readonly string[]
}

type Environment = ReadonlyMap<string, string>

export interface Project {
  readonly name: string
  /** Nobody has chosen the name, so an unrelated project may have it too. */
  readonly isNamedAfterFolder: boolean
  readonly directory: string
  readonly environment: Environment
  readonly top: Value
  /** The services of the active profiles. */
  readonly services: ReadonlyMap<string, Value>
  readonly inactive: ReadonlyMap<string, Value>
  readonly findings: Findings
  /** Reads the same files again, because each conversion leaves its findings in the project. */
  readonly reload: () => Project
}

/** What the values of one file are read with. */
interface Scope {
  readonly directory: string
  readonly environment: Environment
  readonly findings: Findings
  /** The files and services on the way here, to find circles. */
  readonly trail: readonly string[]
}

const sections = ['services', 'volumes', 'networks', 'secrets', 'configs']

export function isCompose(content: unknown): boolean {
  if (!isTable(content)) return false
  const has = (key: string) => Object.hasOwn(content, key)
  return (has('services') || has('include')) && !has('service') && !has('job')
}

/**
 * Later files override earlier ones.
 * @throws ComposeError if the files make no project; other errors are among its findings
 */
export function loadProject(files: readonly ComposeFile[], options: ProjectOptions): Project {
  const findings = new Findings()
  const first = files[0]!.path
  const directory = resolve(dirname(first))
  const shell = Object.entries(options.environment).filter(([, value]) => value !== undefined)
  const envFiles = (options.envFiles ?? []).map((path) => resolve(path))
  const outer = { directory, environment: new Map(shell) as Environment, findings, trail: [] }
  const given = withEnvFiles(outer, envFiles, { file: first, line: 1, path: ['--env-file'] })
  const chosenName = options.name || given.environment.get('COMPOSE_PROJECT_NAME')
  const naming = namingOf(files, chosenName, given)
  const environment = new Map([...given.environment, ['COMPOSE_PROJECT_NAME', naming.name]])
  const top = load(files, { ...given, environment })
  const chosen = options.profiles?.length ? options.profiles : [environment.get('COMPOSE_PROFILES')]
  const profiles = chosen.flatMap((each = '') => each.split(',')).map((each) => each.trim())
  const services = new Map<string, Value>()
  const inactive = new Map<string, Value>()
  for (const [key, service] of top.get('services')?.entries() ?? []) {
    const own = (service.get('profiles')?.items() ?? []).map((each) => each.text())
    const isActive = own.length === 0 || ['*', ...own].some((each) => profiles.includes(each))
    ;(isActive ? services : inactive).set(key, service)
  }
  const reload = () => loadProject(files, options)
  return { ...naming, directory, environment, top, services, inactive, findings, reload }
}

/** The scope with the variables of these files, or else of `.env`. Those that it has win. */
function withEnvFiles(scope: Scope, paths: readonly string[], at: Location): Scope {
  const standard = join(scope.directory, '.env')
  // Python's virtual environments are often in a folder of this name.
  const present = statSync(standard, { throwIfNoEntry: false })?.isFile() ? [standard] : []
  const values = new Map<string, string>()
  for (const path of paths.length > 0 ? paths : present) {
    const read = readEnvFile(path, at, scope.findings, {
      lookup: (name, earlier) =>
        scope.environment.get(name) ?? earlier.get(name) ?? values.get(name),
    })
    for (const [name, value] of read) values.set(name, value)
  }
  return { ...scope, environment: new Map([...values, ...scope.environment]) }
}

/** As Compose does it, so that the names of built images are the same. */
function namingOf(
  files: readonly ComposeFile[],
  chosen: string | undefined,
  scope: Scope,
): Pick<Project, 'name' | 'isNamedAfterFolder'> {
  const normal = (name: string) =>
    name
      .toLowerCase()
      .replaceAll(/[^a-z0-9_-]/g, '')
      .replace(/^[_-]+/, '')
  // A guess would apply, or remove, another project.
  const findings = new Findings()
  const written = files
    .map((each) => contentsOf(each, { ...scope, findings }, ['name']).get('name'))
    .findLast((each) => each !== undefined)
  const error = chosen ? undefined : findings.all.find(({ isError }) => isError)
  if (error !== undefined) throw (written as Value).error(error.problem)
  const given = chosen || written?.text()
  const name = normal(given || basename(scope.directory))
  if (/^.{1,32}$/.test(name)) return { name, isNamedAfterFolder: !given }
  throw unreadable(
    files[0]!.path,
    `the project's name "${name}" must have 1 to 32 letters, digits, "-" and "_": choose one with --project-name`,
  )
}

function load(files: readonly ComposeFile[], scope: Scope): Value {
  const tops = files.map((each) => withExtended(contentsOf(each, scope), each.path, scope))
  const included = tops
    .flatMap((top) => top.get('include')?.items() ?? [])
    .map((each) => loadIncluded(each, scope))
  const parts = [...included, ...tops]
  const top = withoutTags(
    parts.reduce((base: Value | undefined, over) => merge(base, over), undefined) as Value,
  )
  top.get('include')?.plain()
  return top
}

function loadIncluded(entry: Value, outer: Scope): Value {
  const part = (key: string) => (entry.isTable ? entry.get(key) : undefined)
  const paths = (part('path') ?? entry).items().map((each) => pathOf(each))
  const [first] = paths
  if (first === undefined) throw entry.error('needs a path')
  if (outer.trail.includes(first)) throw entry.error('includes a file that includes this one')
  const own = part('project_directory')
  const scope = withEnvFiles(
    { ...outer, directory: own ? pathOf(own) : dirname(first), trail: [...outer.trail, first] },
    (part('env_file')?.items() ?? []).map((each) => pathOf(each)),
    entry.at,
  )
  const top = load(
    paths.map((path) => open(path, entry)),
    scope,
  )
  return new Value(top.at, new Map(top.entries().filter(([key]) => sections.includes(key))))
}

function open(path: string, by: Value): ComposeFile {
  const file = readFile(basename(path), bytesOf(path, by.at))
  if (!file.ok) throw unreadable(path, file.error)
  return { path, file: file.value }
}

/** The file in which each service has what it extends. */
function withExtended(top: Value, path: string, scope: Scope): Value {
  const services = top.get('services')
  if (services === undefined) return top
  const whole = services
    .entries()
    .map(([name, each]) => [name, extended(each, top, path, scope)] as const)
  const entries = new Map(top.entries()).set('services', new Value(services.at, new Map(whole)))
  return new Value(top.at, entries)
}

function extended(service: Value, top: Value, path: string, scope: Scope): Value {
  const link = service.get('extends')
  if (link === undefined) return service
  const name = (link.isTable ? link.get('service') : link)?.text() ?? ''
  const file = link.isTable ? link.get('file') : undefined
  const basePath = file === undefined ? path : pathOf(file)
  const step = `${resolve(basePath)}:${name}`
  if (scope.trail.includes(step)) throw link.error('leads back to this service')
  const directory = file === undefined ? scope.directory : dirname(basePath)
  const inner = { ...scope, directory, trail: [...scope.trail, step] }
  const baseTop = file === undefined ? top : contentsOf(open(basePath, file), inner)
  const base = baseTop.get('services', name)
  if (base === undefined) throw link.error(`names ${name}, which is not a service of that file`)
  const own = new Map(service.entries().filter(([key]) => key !== 'extends'))
  return merge(withoutTags(extended(base, baseTop, basePath, inner)), new Value(service.at, own))
}

/**
 * The contents of a file with their variables replaced.
 * @param keys of the top level; default: all but the extensions of others, which count where aliases use them
 */
function contentsOf({ path, file }: ComposeFile, scope: Scope, keys?: readonly string[]): Value {
  const { directory, environment, findings } = scope
  const name = path === '-' ? 'standard input' : shownPath(path)
  const isWanted = (key: string) => keys?.includes(key) ?? /^(?!x-)|^x-meseta$/.test(key)

  const contentOf = (given: unknown, at: Location): Content => {
    if (Array.isArray(given))
      return given.map((each, index) => build(each, [...at.path, `${index}`]))
    if (isTable(given)) {
      const own = Object.keys(given).filter((key) => at.path.length > 0 || isWanted(key))
      return new Map(own.map((key) => [key, build(given[key], [...at.path, key])]))
    }
    if (given instanceof Literal) return given.value === null ? null : given.source
    if (typeof given !== 'string') return null
    const text = interpolate(given, {
      get: (variable) => environment.get(variable),
      onUnset: (variable) => findings.warnOfUnset(at, variable),
    })
    if (!text.ok) findings.refuse(at, text.error)
    return text.ok ? text.value : given
  }
  const build = (given: unknown, keys: readonly string[]): Value => {
    const at = {
      file: name,
      line: file.lineOf(keys),
      path: keys,
      directory,
      environment,
      tag: file.tagOf?.(keys),
    }
    return longForm(new Value(at, at.tag === '!reset' ? null : contentOf(given, at)))
  }
  return build(file.content, [])
}
