/** Recognizes the files of a project that are not meant for others to read. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { hasSecretForm, looksSecret } from '../base/input/looks-secret.ts'
import { CODE } from './typescript.ts'

const SECRET_NAME =
  /^\.env(?:\.|$)|\.env$|^\.(?:envrc|npmrc|netrc|pgpass|git-credentials|htpasswd)$|^id_(?:rsa|dsa|ecdsa|ed25519)$|\.(?:key|p12|pfx|jks|keystore|creds|nk)$|(?:^|[._-])(?:secrets?|credentials|service-?account)(?:[._-]|$)|^(?:passwords?|tokens?|api[_-]?keys?)(?:\.txt)?$/i
const SAMPLE = /[._-](?:example|sample|template|dist)(?:\.|$)/i
/** In other files, such as pages and translations, `password:` is followed by a label. */
const SETTINGS = /conf|settings|\.(?:ini|properties|toml)$/i
const SEARCHED_BYTES_MAX = 64 * 1024

export const PRIVATE_REMEDY = '. If an agent needs it, use secrets, or add it to module_include'

/** Why each private file among these is private: the rest of a sentence. */
export function privateFiles(given: readonly string[]): Map<string, string> {
  // git ignores all packages, and anybody can download them.
  const paths = given.filter((path) => !path.includes('/node_modules/'))
  const ignored = ignoredByGit(paths)
  return new Map(
    paths.flatMap((path) => {
      if (hasSecrets(path)) return [[path, 'looks like a secret']]
      return ignored.has(path) ? [[path, 'is ignored by git']] : []
    }),
  )
}

/**
 * The files of a module that must not go to agents, and why. Code that git ignores is usually generated, so it goes
 * unless it seems to have a secret.
 * @param entry the module's own file. If git ignores it, the module is the output of a build
 * @param include what `module_include` names. A folder does not name the secrets in it
 */
export function withheldFiles(
  paths: readonly string[],
  entry: string,
  include: readonly string[],
): Map<string, string> {
  const named = include.map((path) => realpathSync(path))
  const isBuilt = ignoredByGit([entry]).has(entry)
  const isWithheld = (path: string) => {
    const real = realpathSync(path)
    if (named.includes(real)) return false
    if (isBuilt || named.some((folder) => real.startsWith(`${folder}/`))) return hasSecrets(path)
    if (!CODE.test(path)) return true
    return SECRET_NAME.test(basename(path)) || looksSecret('', readFileSync(path, 'utf8'))
  }
  return new Map([...privateFiles(paths)].filter(([path]) => isWithheld(path)))
}

export function hasSecrets(path: string): boolean {
  const name = basename(path)
  if (CODE.test(name) || SAMPLE.test(name)) return false
  if (SECRET_NAME.test(name)) return true
  if (statSync(path).size > SEARCHED_BYTES_MAX) return false
  const text = readFileSync(path, 'utf8')
  return SETTINGS.test(name) ? looksSecret('', text) : hasSecretForm(text)
}

/** Empty if git is not installed. */
export function ignoredByGit(paths: readonly string[]): Set<string> {
  // A copy of a project may have its .gitignore, but no repository.
  const treeOf = (path: string) => folderWith('.git', path) ?? folderWith('.gitignore', path)
  return new Set(
    [...Map.groupBy(paths, treeOf)].flatMap(([tree, own]) =>
      tree === undefined ? [] : ignoredIn(tree, own),
    ),
  )
}

function ignoredIn(tree: string, paths: readonly string[]): string[] {
  const git = (args: readonly string[], input = '') =>
    spawnSync('git', args, { cwd: tree, input, encoding: 'utf8' }).stdout ?? ''
  const check = (...flags: string[]) =>
    git([...flags, 'check-ignore', '--stdin', '-z'], paths.join('\0')).split('\0')
  if (existsSync(join(tree, '.git'))) return check()
  const empty = mkdtempSync(join(tmpdir(), 'meseta-git-'))
  try {
    git([`--git-dir=${empty}`, 'init', '--bare', '--template='])
    return check(`--git-dir=${empty}`, `--work-tree=${tree}`)
  } finally {
    rmSync(empty, { recursive: true })
  }
}

function folderWith(name: string, path: string): string | undefined {
  const folder = dirname(path)
  if (folder === path) return undefined
  return existsSync(join(folder, name)) ? folder : folderWith(name, folder)
}
