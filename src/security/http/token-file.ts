/** The file with the digests of tokens for HTTP, beside an authority. */
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { rewrite } from '../../adapters/storage/whole-file.ts'
import { usage } from '../../base/command-error.ts'
import { decodeText } from '../../input/file-text.ts'
import { parseJsonText } from '../../input/json-text.ts'
import { type Credential, digestOf, parseCredentials } from './credentials.ts'

export const httpCredentialsFile = 'http.json'

export const tokenFileOf = ({ directory }: { readonly directory: string }): string =>
  join(directory, httpCredentialsFile)

export const newToken = (): string => randomBytes(32).toString('base64url')

/**
 * None if there is no such file.
 * @throws CommandError USAGE
 */
export function readTokens(path: string): Credential[] {
  return existsSync(path) ? tokensIn(readFileSync(path), path) : []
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
  const others = readTokens(path).filter(({ principal }) => principal !== terms.principal)
  writeTokens(path, [...others, { ...terms, secret_sha256: digestOf(token) }])
}

/** Returns whether there was one. */
export function removeToken(path: string, name: string): boolean {
  const present = readTokens(path)
  const others = present.filter(({ principal }) => principal !== name)
  if (others.length < present.length) writeTokens(path, others)
  return others.length < present.length
}

/** A token must not give more than the login of the same name. */
export function tagToken(path: string, name: string, tag: string): void {
  const present = readTokens(path)
  const isUntagged = ({ principal, tags }: Credential) => principal === name && !tags?.includes(tag)
  const tagged = (each: Credential) => ({ ...each, tags: [...(each.tags ?? []), tag] })
  if (present.some(isUntagged))
    writeTokens(
      path,
      present.map((each) => (isUntagged(each) ? tagged(each) : each)),
    )
}

export function writeTokens(path: string, credentials: readonly Credential[]): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  rewrite(path, tokensText(credentials), 0o600)
}

export function tokensText(credentials: readonly Credential[]): string {
  return `${JSON.stringify({ credentials }, undefined, 2)}\n`
}
