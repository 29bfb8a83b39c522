/** Files that code may open through a path that the tracer cannot follow: one from a parameter, or from a constant of another file. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { USES_LOCATION } from './bundle.ts'
import { filesIn, namesOfFilesIn } from './package-needs.ts'
import { CODE, isFile } from './typescript.ts'

const JOINED_TO_VARIABLE = /\b(?:join|resolve)\(\s*[\w$.]+\s*,\s*['"](?<name>\w[\w/-]*)['"]/g
const FOLDER_WITH_VARIABLE = /(?:__dirname|import\.meta\.dirname)(?:\s*,\s*[\w$]|\}\/\$\{)/

/** This is a guess, so it leads only to a warning. */
export function likelyFiles(code: readonly string[]): string[] {
  const texts = new Map(code.map((file) => [file, readFileSync(file, 'utf8')]))
  const located = [...texts].filter(([, text]) => USES_LOCATION.test(text))
  // A constant for the project's root is often one folder above the code.
  const bases = new Set(
    located.flatMap(([file, text]) =>
      /['"`/]\.\.['"`/]/.test(text) ? [dirname(file), dirname(dirname(file))] : dirname(file),
    ),
  )
  const names = [...texts.values()].flatMap((text) => [
    ...namesOfFilesIn(text),
    ...[...text.matchAll(JOINED_TO_VARIABLE)].map(({ groups }) => groups?.name ?? ''),
  ])
  const named = [...bases]
    .flatMap((base) => [...new Set(names)].map((name) => join(base, name)))
    .filter((path) => existsSync(path) && !path.endsWith('/node_modules'))
    .flatMap((path) => (statSync(path).isDirectory() ? filesIn(path) : path))
  const beside = located
    .filter(([, text]) => FOLDER_WITH_VARIABLE.test(text))
    .flatMap(([file]) => readdirSync(dirname(file)).map((name) => join(dirname(file), name)))
    .filter(
      (path) => !/\/(?:\.[^/]*|(?:package|tsconfig|pnpm)[^/]*)$|\.(?:md|toml|lock)$/.test(path),
    )
  return [...new Set([...named, ...beside])].filter((path) => !CODE.test(path) && isFile(path))
}
