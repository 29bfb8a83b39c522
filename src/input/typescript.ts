/** Runs a user's TypeScript on every supported Node. It checks no types, and reads no tsconfig.json. */
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { installedFile } from '../installed.ts'

export const TYPESCRIPT = /\.m?ts$/

interface Compiler {
  transformSync(source: string, options: object): { readonly code: string; readonly map: string }
}

/** The source that an import of a missing file means: `a.ts` for `a.js` or `a`, as tsc finds it. */
export function sourceFor(path: string): string | undefined {
  const compiled = path.replace(/\.(m?)js$/, '.$1ts')
  const candidates = compiled === path ? [`${path}.ts`, `${path}/index.ts`] : [compiled]
  return candidates.find((each) => existsSync(each))
}

/** An ES module, with a map that gives stack traces the lines of the source. */
export function compile(source: string, path: string): string {
  // Loaded on demand, because it takes 20 MB.
  const require = createRequire(installedFile('src/input/shared-packages'))
  const compiler: Compiler = require('@swc/wasm-typescript')
  try {
    const { code, map } = compiler.transformSync(source, {
      ...{ mode: 'transform', module: true, filename: path, sourceMap: true },
      transform: { verbatimModuleSyntax: false, nativeClassProperties: true },
    })
    return `${code}\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toString('base64')}`
  } catch (error) {
    const { message = String(error), startLine = 1 } = error as Error & { startLine?: number }
    throw new SyntaxError(`${path}:${startLine}: ${message}`)
  }
}
