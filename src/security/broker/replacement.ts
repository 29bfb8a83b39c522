/** New keys for the directory of a cluster that was set up by hand. */
import { X509Certificate } from 'node:crypto'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { httpCredentialsFile, tokensText } from '../http/token-file.ts'
import { tokensOf } from './accounts.ts'
import { Authority } from './authority.ts'
import { accountsConf, withoutAccounts } from './brokers.ts'
import { isForeign, withAuthority } from './certificates.ts'
import { changeState, type Files, readIn } from './store.ts'

/**
 * Makes a whole new authority beside the old one, and then takes its files in one step. Names that
 * are neither revoked nor expired get new credentials. The operator's own settings stay.
 */
export function replaceAuthority(old: Authority, now: Date): void {
  const { directory, cluster, masters, brokers } = old
  const users = old.holders
    .map(({ role, name, expires, tags }) => ({
      role,
      name,
      expires: expires ? new Date(expires) : undefined,
      tags,
    }))
    .filter(({ expires }) => expires === undefined || expires > now)
  const fresh = mkdtempSync(join(directory, 'draft-'))
  const certificate = (path: string) => ({ certificate: join(directory, path), key: '' })
  try {
    const places = brokers.map(({ name }) => `brokers/${name}`)
    const own = places.filter(
      (at) => !isForeign(certificate(`${at}/cert.pem`), certificate('ca.pem')),
    )
    // The new certificates get the names of the old ones.
    for (const place of own.filter((each) => readIn(directory, `${each}/cert.pem`) !== '')) {
      mkdirSync(join(fresh, place), { recursive: true })
      copyFileSync(join(directory, place, 'cert.pem'), join(fresh, place, 'cert.pem'))
    }
    Authority.create(fresh, { cluster, masters, brokers }, users, now)
    const state = JSON.parse(readIn(fresh, 'authority.json'))
    const tokens = tokensOf(state)
    const taken = [
      ...['ca.pem', 'ca-key.pem'],
      ...own.flatMap((place) => [`${place}/cert.pem`, `${place}/key.pem`]),
      ...users.map(({ name }) => `credentials/${name}.creds`),
    ]
    changeState(directory, () => {
      const former = new X509Certificate(readIn(directory, 'ca.pem'))
      const edited = places.flatMap((place) => {
        const accounts = `${place}/accounts.conf`
        const trusted = `${place}/ca.pem`
        return [
          [accounts, accountsConf(tokens, withoutAccounts(readIn(directory, accounts)))],
          [trusted, withAuthority(readIn(directory, trusted), readIn(fresh, 'ca.pem'), former)],
        ]
      })
      const files: Files = Object.fromEntries([
        ...taken.map((path) => [path, readIn(fresh, path)]),
        ...edited,
        ...(readIn(directory, httpCredentialsFile) === ''
          ? []
          : [[httpCredentialsFile, tokensText([])]]),
      ])
      return { state, files }
    })
  } finally {
    rmSync(fresh, { recursive: true, force: true })
  }
}
