/** Idioms that work in the output of tsc, but not in a bundle of its sources. Each rewrite keeps the numbers of the lines. */
import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { attempt } from '../base/attempt.ts'
import { isEsModule } from './typescript.ts'

/** `stem`: the path's expression, up to the `js` at its end. `start`: the fixed start of the path. */
const COMPUTED_IMPORT =
  /(?<![\w$.])import\(\s*(?<stem>['"`](?<start>\.{1,2}\/[^'"`$\n]*)(?:\$\{|['"]\s*\+\s*[^'"\s])[^\n;]*?\.m?)js(?<quote>['"`])(?=\s*\))/g
/** Matches an expression that may not give the same value twice. */
const MAY_HAVE_EFFECT = /[(=]|\+\+|--\s*[\]}]|[[{]\s*--|\byield\b/
const IS_MAIN = /\brequire\.main\s*[!=]==?\s*module\b|\bmodule\s*[!=]==?\s*require\.main\b/

/** The text of a TypeScript file, for the bundler. */
export function withTscIdioms(text: string, path: string): string {
  const imports = text.replaceAll(
    COMPUTED_IMPORT,
    (match, stem: string, start: string, quote: string) => {
      const { sources, hasJavaScript } = sourcesAt(start, path)
      if (sources.length === 0) return match
      if (!hasJavaScript) return `${match.slice(0, -3)}ts${quote}`
      if (MAY_HAVE_EFFECT.test(stem)) return match
      // The bundler takes the files of one extension for each import, so both extensions need their own.
      const names = sources.map((each) => each.replace(/ts$/, 'js').replace(/[\\'"`$]/g, '\\$&'))
      const isSource = `[${names.map((name) => quote + name + quote)}].includes(${stem}js${quote})`
      return `Promise.resolve(${isSource} ? import(${stem}ts${quote}) : ${match})`
    },
  )
  const lacksModule =
    IS_MAIN.test(text) && isEsModule(text) && !/\btypeof (?:module|require)\b/.test(text)
  return lacksModule ? `var module = {};${imports.replace(/^#!/, '//')}` : imports
}

/** The TypeScript files that its computed imports of JavaScript may mean. */
export function computedSources(text: string, path: string): string[] {
  return [...text.matchAll(COMPUTED_IMPORT)].flatMap(({ groups }) =>
    sourcesAt(groups?.start ?? '', path).sources.map((each) => join(dirname(path), each)),
  )
}

/**
 * The TypeScript files that a computed import may mean, by their paths as the import spells them. A file with
 * JavaScript of the same name is left out, because an import of that JavaScript already gets the source (bundle.ts).
 */
function sourcesAt(start: string, importer: string): { sources: string[]; hasJavaScript: boolean } {
  const folder = start.slice(0, start.lastIndexOf('/') + 1)
  const list = () =>
    readdirSync(join(dirname(importer), folder), { recursive: true, encoding: 'utf8' })
  const paths = (attempt(list) ?? [])
    .filter((name) => !/(?:^|\/)node_modules\//.test(name))
    .map((name) => folder + name)
    .filter((path) => path.startsWith(start))
  const scripts = new Set(paths.filter((path) => /\.m?js$/.test(path)))
  const sources = paths.filter(
    (path) => /(?<!\.d)\.m?ts$/.test(path) && !scripts.has(path.replace(/ts$/, 'js')),
  )
  return { sources: sources.sort(), hasJavaScript: scripts.size > 0 }
}
