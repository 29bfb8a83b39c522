/** The file with the digests of tokens for HTTP, beside an authority. */
import { randomBytes } from 'node:crypto'
import { dirname, join } from 'node:path'
import type { SyncFiles } from '../../adapters/storage/sync-files.ts'
import { systemFiles } from '../../adapters/storage/sync-files.ts'
import { usage } from '../../base/command-error.ts'
import { decodeText } from '../../base/input/file-text.ts'
import { parseJsonText } from '../../base/input/json-text.ts'
import { type Credential, digestOf, parseCredentials } from './credentials.ts'

export const httpCredentialsFile = 'http.json'

export const tokenFileOf = ({ directory }: { readonly directory: string }): string =>
  join(directory, httpCredentialsFile)

export const newToken = (): string => randomBytes(32).toString('base64url')

/**
 * None if there is no such file.
 * @throws CommandError USAGE
 */
export function readTokens(path: string, files: SyncFiles = systemFiles): Credential[] {
  return files.exists(path) ? tokensIn(files.readBytes(path), path) : []
}

/** @throws CommandError USAGE */
export function tokensIn(content: Uint8Array, path = httpCredentialsFile): Credential[] {
  try {
    const text = decodeText(content)
    const credentials = text.ok ? parseCredentials(parseJsonText(text.value)) : text
    if (credentials.ok) return credentials.value
    throw new Error(credentials.error)
  } catch (error) {
    throw usage(`${path}: ${(error as Error).message}`)
  }
}

/** Replaces any token of the same name. */
export function setToken(path: string, token: string, terms: Credential): void {
  changeTokens(path, (present) => [
    ...present.filter(({ principal }) => principal !== terms.principal),
    { ...terms, secret_sha256: digestOf(token) },
  ])
}

/** Returns whether there was one. */
export function removeToken(path: string, name: string): boolean {
  if (!readTokens(path).some(({ principal }) => principal === name)) return false
  changeTokens(path, (present) => present.filter(({ principal }) => principal !== name))
  return true
}

/** A token must not give more than the login of the same name. */
export function tagToken(path: string, name: string, tag: string): void {
  const isUntagged = ({ principal, tags }: Credential) => principal === name && !tags?.includes(tag)
  const tagged = (each: Credential) => ({ ...each, tags: [...(each.tags ?? []), tag] })
  if (readTokens(path).some(isUntagged))
    changeTokens(path, (present) => present.map((each) => (isUntagged(each) ? tagged(each) : each)))
}

/** Simultaneous commands take turns, or one could write back a token that another has revoked. */
export function changeTokens(
  path: string,
  change: (present: Credential[]) => Credential[],
  files: SyncFiles = systemFiles,
): void {
  files.makeDirectory(dirname(path), 0o700)
  const unlock = files.lock(`${files.exists(path) ? files.resolve(path) : path}.lock`)
  try {
    files.rewrite(path, tokensText(change(readTokens(path, files))), 0o600)
  } finally {
    unlock()
  }
}

export function tokensText(credentials: readonly Credential[]): string {
  return `${JSON.stringify({ credentials }, undefined, 2)}\n`
}
