/** Recognizes the files of a project that are not meant for others to read. */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { hasSecretForm, looksSecret } from '../input/looks-secret.ts'
import { CODE } from './typescript.ts'

const SECRET_NAME =
  /^\.env(?:\.|$)|\.env$|^\.(?:envrc|npmrc|netrc|pgpass|git-credentials|htpasswd)$|^id_(?:rsa|dsa|ecdsa|ed25519)$|\.(?:key|p12|pfx|jks|keystore|creds|nk)$|(?:^|[._-])(?:secrets?|credentials|service-?account)(?:[._-]|$)|^(?:passwords?|tokens?|api[_-]?keys?)(?:\.txt)?$/i
const SAMPLE = /[._-](?:example|sample|template|dist)(?:\.|$)/i
/** In other files, such as pages and translations, `password:` is followed by a label. */
const SETTINGS = /conf|settings|\.(?:ini|properties|toml)$/i
const SEARCHED_BYTES_MAX = 64 * 1024

/** Why each private file among these is private: the rest of a sentence. */
export function privateFiles(paths: readonly string[]): Map<string, string> {
  const ignored = ignoredByGit(paths)
  return new Map(
    paths.flatMap((path) => {
      if (hasSecrets(path)) return [[path, 'looks like a secret']]
      return ignored.has(path) ? [[path, 'is ignored by git']] : []
    }),
  )
}

export function hasSecrets(path: string): boolean {
  const name = basename(path)
  if (CODE.test(name) || SAMPLE.test(name)) return false
  if (SECRET_NAME.test(name)) return true
  if (statSync(path).size > SEARCHED_BYTES_MAX) return false
  const text = readFileSync(path, 'utf8')
  return SETTINGS.test(name) ? looksSecret('', text) : hasSecretForm(text)
}

/** Empty without git, or outside a repository. */
export function ignoredByGit(paths: readonly string[]): Set<string> {
  const repositories = new Set(paths.flatMap((path) => repositoryOf(path) ?? []))
  return new Set(
    [...repositories].flatMap((cwd) => {
      const input = paths.filter((path) => repositoryOf(path) === cwd).join('\0')
      const args = ['check-ignore', '--stdin', '-z']
      const { stdout } = spawnSync('git', args, { cwd, input, encoding: 'utf8' })
      return stdout?.split('\0') ?? []
    }),
  )
}

function repositoryOf(path: string): string | undefined {
  const folder = dirname(path)
  if (folder === path) return undefined
  return existsSync(join(folder, '.git')) ? folder : repositoryOf(folder)
}
