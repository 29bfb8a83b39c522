/** Idioms that work in the output of tsc, but not in a bundle of its sources. Each rewrite keeps the numbers of the lines. */
import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isEsModule } from './typescript.ts'

/** The fixed start of the path, and all up to the `js` at its end. */
const COMPUTED_IMPORT =
  /(?<call>\bimport\(\s*['"`](?<start>\.{1,2}\/[^'"`$\n]*)(?:\$\{|['"]\s*\+\s*[^'"\s])[^\n;]*?\.m?)js(?=['"`]\s*\))/g
const IS_MAIN = /\brequire\.main\s*[!=]==?\s*module\b|\bmodule\s*[!=]==?\s*require\.main\b/

/** The text of a TypeScript file, for the bundler. */
export function withTscIdioms(text: string, path: string): string {
  const imports = text.replaceAll(COMPUTED_IMPORT, (match, call: string, start: string) =>
    sourcesAt(start, path).length > 0 ? `${call}ts` : match,
  )
  const lacksModule =
    IS_MAIN.test(text) && isEsModule(text) && !/\btypeof (?:module|require)\b/.test(text)
  return lacksModule ? `var module = {};${imports.replace(/^#!/, '//')}` : imports
}

/** The TypeScript files that its computed imports of JavaScript may mean. */
export function computedSources(text: string, path: string): string[] {
  return [...text.matchAll(COMPUTED_IMPORT)].flatMap(({ groups }) =>
    sourcesAt(groups?.start ?? '', path),
  )
}

/** None if the folder has JavaScript, which the import then means. */
function sourcesAt(start: string, importer: string): string[] {
  const folder = join(dirname(importer), start.slice(0, start.lastIndexOf('/')))
  try {
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    if (names.some((name) => /\.m?js$/.test(name))) return []
    return names.filter((name) => /(?<!\.d)\.m?ts$/.test(name)).map((name) => join(folder, name))
  } catch {
    return []
  }
}
