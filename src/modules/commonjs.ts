/** Tells CommonJS from ES modules. */
import { readFileSync } from 'node:fs'
import { compileFunction } from 'node:vm'
import { nearestPackage } from './packages.ts'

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
