/**
 * The default import of CommonJS. For Node it is all of `exports`. For tsc and in a bundle, it is `exports.default` if the
 * package was compiled from a module, unless the importer is a module for Node too. Files that load one by one follow tsc.
 */
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { compileFunction } from 'node:vm'
import { nearestPackage } from './packages.ts'

const QUERY = '?default-import='

/** As Node decides it: by the extension, then by package.json, then by the syntax. */
export function isCommonJs(path: string): boolean {
  if (!path.endsWith('.js')) return /\.(?:cjs|node)$/.test(path)
  if (nearestPackage(path)?.type === 'module') return false
  try {
    compileFunction(readFileSync(path, 'utf8').replace(/^#!/, '//'))
    return true
  } catch {
    return false
  }
}

/** The URL to load for an import in a TypeScript file, which Node has resolved to `url`. */
export function importedUrl(url: string, specifier: string, importer: string): string {
  if (!/^file:[^?]*\.c?js$/.test(url) || importer.endsWith('.mts')) return url
  if (nearestPackage(importer)?.type === 'module') return url
  const source = readFileSync(importer, 'utf8')
  const name = defaultBinding(source, specifier)
  if (name === undefined || !isCommonJs(fileURLToPath(url))) return url
  return `${url}${QUERY}${encodeURIComponent(JSON.stringify([specifier, ...membersOf(name, source)]))}`
}

/**
 * The code of a URL from `importedUrl`. An importer that reads a member which only `exports` has is written for Node's
 * rule. tsc rejects it, but it keeps working.
 */
export function wrapperOf(url: string): string | undefined {
  const [file, query] = url.split(QUERY)
  if (query === undefined) return undefined
  return `import all from ${JSON.stringify(file)}
export * from ${JSON.stringify(file)}
const [specifier, ...members] = ${decodeURIComponent(query)}
const member = members.find((name) => name in Object(all) && !(name in Object(all.default)))
if (all?.__esModule && member) process.stderr.write(\`warning: for tsc and on a cluster, the default import of \${specifier} has no member "\${member}". Write "import * as"\\n\`)
const meant = all?.__esModule && 'default' in all && !member ? all.default : all
export { meant as default }`
}

function defaultBinding(source: string, specifier: string): string | undefined {
  const imports = source.matchAll(/\bimport\s+([^'"();]+?)\s*from\s*['"]([^'"]+)['"]/g)
  return [...imports]
    .filter(([, , from]) => from === specifier)
    .map(([, names = '']) => /(?:^(?!type\s)|\bdefault\s+as\s+)([\w$]+)/.exec(names)?.[1])
    .find(Boolean)
}

/** Those in `name.member`, `(name as any).member` and `{ member } = name`. */
function membersOf(name: string, source: string): Set<string> {
  const binding = `(?<![\\w$./'"])${name.replaceAll('$', '\\$')}`
  const read = source.matchAll(new RegExp(`${binding}(?: as \\w+\\))?\\.([\\w$]+)`, 'g'))
  const destructured = source.matchAll(
    new RegExp(`\\{([^{}]*)\\}\\s*=\\s*${binding}(?![\\w$.(])`, 'g'),
  )
  return new Set(
    [...read, ...destructured].flatMap(([, names = '']) => names.match(/[\w$]+/g) ?? []),
  )
}
