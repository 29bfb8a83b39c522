/** The tokens for HTTP in the directory of an authority. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Authority } from '../broker/authority.ts'
import type { Credential } from '../http/credentials.ts'
import { httpCredentialsFile, writeFiles } from './shared-authority.ts'

export function readTokens({ directory }: Authority): Credential[] {
  const path = join(directory, httpCredentialsFile)
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')).credentials : []
}

export function writeTokens({ directory }: Authority, credentials: readonly Credential[]): void {
  const text = `${JSON.stringify({ credentials }, undefined, 2)}\n`
  writeFiles(directory, { [httpCredentialsFile]: text })
}
