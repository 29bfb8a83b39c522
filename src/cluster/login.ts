/** What the command can tell about its own login, without asking the cluster. */
import { existsSync, readFileSync } from 'node:fs'
import { tagsOf } from '../security/broker/tokens.ts'
import { type ConnectionOptions, credentialsFileOf } from './connection.ts'

/** None without a login. Connecting reports a file that is missing. */
export function tagsOfLogin(
  options: Pick<ConnectionOptions, 'nats_credentials'>,
): readonly unknown[] {
  const file = credentialsFileOf(options.nats_credentials)
  return existsSync(file) ? tagsOf(readFileSync(file, 'utf8')) : []
}
