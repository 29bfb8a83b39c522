/** Compiles a user's TypeScript file by file, for the Node that runs it. It checks no types. */
import { readFileSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename } from 'node:path'
import type { BuildFailure, Loader, Message, TransformOptions } from 'esbuild'
import { installedFile } from '../installed.ts'
import { type Settings, settingsOf } from './tsconfig.ts'

export const TYPESCRIPT = /\.m?ts$/
/** With the kinds of files that may need a bundle to run at all. */
export const ANY_TYPESCRIPT = /\.(?:[cm]?ts|tsx)$/
export const CODE = /\.(?:[cm]?[jt]s|[jt]sx)$/

type Esbuild = typeof import('esbuild')

let loaded: Esbuild | undefined

export function esbuild(): Esbuild {
  if (loaded !== undefined) return loaded
  // Without this variable, a synchronous call leaves a thread and a process behind for the node's whole life.
  const wasSet = 'ESBUILD_WORKER_THREADS' in process.env
  process.env.ESBUILD_WORKER_THREADS ??= '0'
  loaded = createRequire(installedFile('src/modules/shared-packages'))('esbuild') as Esbuild
  if (!wasSet) delete process.env.ESBUILD_WORKER_THREADS
  return loaded
}

export function loaderOf(path: string): Loader {
  if (ANY_TYPESCRIPT.test(path)) return path.endsWith('x') ? 'tsx' : 'ts'
  return path.endsWith('.jsx') ? 'jsx' : 'js'
}

export function isFile(path: string): boolean {
  try {
    return statSync(path).isFile()
  } catch {
    return false
  }
}

/** The source that an import in TypeScript means, as tsc finds it: `a.ts` for `a.js` or `a`. */
export function sourceFor(path: string): string | undefined {
  const source = path.replace(/\.(m?)js$/, '.$1ts')
  if (source === path)
    return isFile(path) ? undefined : [`${path}.ts`, `${path}/index.ts`].find(isFile)
  if (!isFile(source)) return undefined
  if (!isFile(path)) return source
  // A source that imports the JavaScript of its own name wraps it.
  const text = readFileSync(source, 'utf8')
  const isWrapper = [`'`, '"'].some((quote) => text.includes(`${quote}./${basename(path)}${quote}`))
  return isWrapper ? undefined : source
}

/** Whatever its package.json says: `npm init` writes "commonjs", and tsc would convert the file. */
export function isEsModule(source: string): boolean {
  return (
    /^\s*(?:import|export)\b(?!\s+type\b)/m.test(source) ||
    !/\b(?:require\(|exports\b)/.test(source)
  )
}

/** The result has a map that gives stack traces the lines of the source. */
export function compileOptions(path: string, settings: Settings): TransformOptions {
  return {
    loader: loaderOf(path),
    tsconfigRaw: { compilerOptions: settings },
    target: `node${process.versions.node}`,
    sourcefile: path,
    sourcemap: 'inline',
    sourcesContent: false,
    logLevel: 'silent',
  }
}

/** @throws SyntaxError with the file and the line */
export function compile(source: string, path: string): string {
  try {
    return esbuild().transformSync(source, compileOptions(path, settingsOf(path))).code
  } catch (error) {
    const lines = messagesOf(error).map(
      ({ location, text }) => `${path}:${location?.line}: ${text}`,
    )
    throw new SyntaxError(lines.join('\n'))
  }
}

/** What esbuild has found wrong with the code. Any other error is thrown again. */
export function messagesOf(error: unknown): readonly Message[] {
  const { errors } = error as Partial<BuildFailure>
  if (errors === undefined) throw error
  return errors
}
