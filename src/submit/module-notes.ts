/** Tells the user which files a module takes along, because everyone who may see its service or job can read them. */
import { realpathSync } from 'node:fs'
import { basename } from 'node:path'
import { counted } from '../base/counted.ts'
import { noteOnce, warnOnce } from '../base/input/warn-once.ts'
import type { ModuleFiles } from '../modules/module-files.ts'
import { hasSecrets, ignoredByGit, privateFiles } from '../modules/private-files.ts'
import { CODE, isFile } from '../modules/typescript.ts'

const LISTED_MAX = 30
const NAMED_MAX = 10
const PACKAGE = /^.*(?<=^|\/)node_modules\/((?:@[^/]+\/)?[^/]+)/

/**
 * @param subject as in `service shop`
 * @param local the local file of each path in the module
 */
export function noteModuleFiles(
  subject: string,
  module: ModuleFiles,
  local: ReadonlyMap<string, string>,
): void {
  const isOwn = (path: string) => !PACKAGE.test(path)
  const own = [...local].filter(([path]) => isOwn(path))
  const data = own.map(([path]) => path).filter((path) => !CODE.test(path))
  const lines = [
    ...atMost(LISTED_MAX, data),
    ...[...module.origins].map(([path, origin]) => `${path}: ${origin}`),
    ...packageLines([...local.keys()].filter((path) => !isOwn(path))),
  ]
  if (lines.length > 0)
    noteOnce(`${subject} sends these files besides its code:\n  ${lines.join('\n  ')}`)
  warnOfPrivateFiles(subject, [...own.map(([, file]) => file), ...module.inlined.filter(isFile)])
}

function packageLines(paths: readonly string[]): string[] {
  const packages = [...Map.groupBy(paths, (path) => PACKAGE.exec(path)?.[1] ?? '')].filter(
    ([name]) => !name.startsWith('.'),
  )
  const withData = packages.flatMap(([name, files]) => {
    const data = files
      .map((path) => basename(path))
      .filter((each) => !CODE.test(each) && each !== 'package.json')
    if (data.length === 0) return []
    return `for the package ${name}: ${data.length > 3 ? counted(data.length, 'file') : data.join(', ')}`
  })
  const loaded = packages.flatMap(([name, files]) =>
    files.some((path) => CODE.test(path)) ? name : [],
  )
  return [
    ...atMost(LISTED_MAX, withData),
    ...(loaded.length > 0
      ? [`packages that are loaded at run time: ${atMost(LISTED_MAX, loaded).join(', ')}`]
      : []),
  ]
}

export function warnOfPrivateFiles(subject: string, sent: Iterable<string>): void {
  const real = new Set([...sent].map((file) => realpathSync(file)))
  const files = [...real].filter((file) => !/\/(?:node_modules|\.git)\//.test(file))
  const code = files.filter((file) => CODE.test(file))
  const ignored = ignoredByGit(code)
  // If git ignores all the code, it is the output of a build.
  const isBuilt = code.length > 0 && code.every((file) => ignored.has(file))
  const found = [...privateFiles(isBuilt ? files.filter(hasSecrets) : files)]
  for (const [why, group] of Map.groupBy(found, ([, why]) => why)) {
    const names = atMost(
      NAMED_MAX,
      group.map(([file]) => file),
    ).join(', ')
    const text = `${subject} sends ${names}, ${group.length === 1 ? 'which' : 'each of which'} ${why}. Everyone who may see the ${subject.split(' ')[0]} can read it. Keep passwords and keys in secrets (docs/run/secrets.md), and other settings in env`
    warnOnce(text)
  }
}

function atMost(max: number, items: readonly string[]): readonly string[] {
  return items.length <= max ? items : [...items.slice(0, max), `and ${items.length - max} more`]
}
