/** The JavaScript of a file. Every reader gets it here, so each file is compiled once, with its project's settings. */
import { readFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import { type Settings, settingsOf } from './tsconfig.ts'
import { ANY_TYPESCRIPT, compileOptions, esbuild } from './typescript.ts'

const MAP = '//# sourceMappingURL=data:application/json;base64,'

const cache = new Map<string, { readonly source: string; readonly code: Promise<string> }>()

/** @throws esbuild's error if the file does not compile */
export async function compiled(file: string, settings = settingsOf(file)): Promise<string> {
  const source = readFileSync(file, 'utf8')
  if (!ANY_TYPESCRIPT.test(file) && !file.endsWith('.jsx')) return source
  const key = JSON.stringify([file, settings])
  const cached = cache.get(key)
  if (cached?.source === source) return cached.code
  const code = esbuild()
    .transform(source, compileOptions(file, settings))
    .then(({ code }) => code)
  cache.set(key, { source, code })
  return code
}

/** Whether a file compiles to other code with these settings than without them. */
export async function dependsOn(settings: Settings, file: string): Promise<boolean> {
  if (Object.keys(settings).length === 0) return false
  const withoutMap = (code: string) => code.slice(0, code.lastIndexOf(MAP))
  const codes = [settings, {}].map((each) => compiled(file, each).then(withoutMap, String))
  return new Set(await Promise.all(codes)).size > 1
}

/** The line of a TypeScript file from which this position in its JavaScript comes. */
export function sourceLineOf(code: string, position: number): number {
  const map = Buffer.from(code.slice(code.lastIndexOf(MAP) + MAP.length), 'base64')
  const lines = code.slice(0, position).split('\n')
  const entry = new SourceMap(JSON.parse(`${map}`)).findEntry(
    lines.length - 1,
    lines.at(-1)!.length,
  )
  return 'originalLine' in entry ? entry.originalLine + 1 : 1
}
