/** The settings of a project's tsconfig.json that decide what its code does. For a bundle, esbuild reads the same file itself. */
import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { findTsconfig, parseTsconfig, type TsConfigJsonResolved } from 'get-tsconfig'
import { warnOnce } from '../base/input/warn-once.ts'
import { findPackage } from './packages.ts'

/** Only those that differ from esbuild's defaults, in a form that is valid in a tsconfig.json. */
export interface Settings {
  readonly useDefineForClassFields?: false
  readonly experimentalDecorators?: true
  /** Keeps an import for its effects, but not its unused names, which may be types. */
  readonly importsNotUsedAsValues?: 'preserve'
}

export interface Tsconfig extends TsConfigJsonResolved {
  readonly path: string
}

const byFolder = new Map<string, Tsconfig | undefined>()

/** The nearest one above a file. Installed packages have none. */
export function tsconfigOf(file: string): Tsconfig | undefined {
  const folder = dirname(file)
  if (file.includes('/node_modules/')) return undefined
  if (!byFolder.has(folder)) byFolder.set(folder, read(findTsconfig(folder)))
  return byFolder.get(folder)
}

function read(path: string | undefined): Tsconfig | undefined {
  if (path === undefined) return undefined
  try {
    return { ...parseTsconfig(path), path }
  } catch (error) {
    warnOnce(`some settings of ${path} may have no effect: ${(error as Error).message}`)
    return undefined
  }
}

export function settingsOf(file: string): Settings {
  const options = tsconfigOf(file)?.compilerOptions ?? {}
  const definesFields =
    options.useDefineForClassFields ?? !/^es(?:[356]|201\d|202[01])$/i.test(options.target ?? '')
  const keepsImports =
    options.verbatimModuleSyntax ||
    options.preserveValueImports ||
    /^(?:preserve|error)$/i.test(options.importsNotUsedAsValues ?? '')
  return {
    ...(!definesFields && { useDefineForClassFields: false }),
    ...(options.experimentalDecorators && { experimentalDecorators: true }),
    ...(keepsImports && { importsNotUsedAsValues: 'preserve' }),
  }
}

/** Whether `paths` has an entry for an import. */
export function isAlias(specifier: string, importer: string): boolean {
  return Object.keys(tsconfigOf(importer)?.compilerOptions?.paths ?? {}).some((pattern) => {
    const [start = '', end] = pattern.split('*')
    return end === undefined
      ? specifier === start
      : specifier.startsWith(start) && specifier.endsWith(end)
  })
}

interface Unsupported {
  isSet(options: NonNullable<Tsconfig['compilerOptions']>, tsconfig: Tsconfig): unknown
  /** Matches the source that the setting would change. */
  readonly affects: RegExp
  readonly warning: string
}

const COMPILE_FIRST = 'compile with tsc, and name its output as the module'

const unsupported: readonly Unsupported[] = [
  {
    isSet: (options) => options.emitDecoratorMetadata,
    affects: /^[^*/\n]*(?:^|[\s(,])@[\w$]/m,
    warning: `emitDecoratorMetadata has no effect, so decorators do not get the types of fields and parameters. Give each decorator its type, or ${COMPILE_FIRST}`,
  },
  {
    isSet: ({ esModuleInterop }) => esModuleInterop === false,
    affects: /\bimport\s*\*\s*as\s+([\w$]+)[\s\S]*(?<![.\w$])\1\s*\(/,
    warning:
      '"esModuleInterop": false has no effect, so the result of "import * as name" cannot be called. Write "import name"',
  },
  {
    isSet: ({ target, useDefineForClassFields }, { path }) =>
      (target ?? useDefineForClassFields) === undefined &&
      Number.parseInt(findPackage('typescript', path)?.version ?? '', 10) < 6,
    affects: /\bclass\s/,
    warning:
      'there is no target, so class fields follow ES2022, and not ES5 as in your TypeScript. Set target or useDefineForClassFields',
  },
  {
    isSet: ({ plugins }) => plugins?.some((plugin) => 'transform' in plugin),
    affects: /^/,
    warning: `the transforms in plugins do not run. If the code needs them, ${COMPILE_FIRST}`,
  },
  {
    isSet: (_options, { files, include, references }) =>
      files?.length === 0 && !include?.length && references?.length,
    affects: /^/,
    warning:
      'references are not followed. Put the compilerOptions of this code here, or extend them',
  },
  ...(['rootDirs', 'moduleSuffixes', 'customConditions'] as const).map(
    (name): Unsupported => ({
      isSet: (options) => options[name]?.length,
      affects: /\b(?:import|from)\b/,
      warning: `${name} has no effect on which file an import means. Use paths`,
    }),
  ),
]

/** Names each setting with which tsc would compile these TypeScript files differently. */
export function warnOfSettings(files: Iterable<string>): void {
  for (const file of files) {
    const tsconfig = tsconfigOf(file)
    if (tsconfig === undefined) continue
    for (const { isSet, affects, warning } of unsupported) {
      const text = `${tsconfig.path}: ${warning}`
      if (
        isSet(tsconfig.compilerOptions ?? {}, tsconfig) &&
        affects.test(readFileSync(file, 'utf8'))
      )
        warnOnce(text)
    }
  }
}
