/** The secret of one start of `meseta up`. It admits its owner at the brokers and at the HTTP ports. */
import { randomBytes } from 'node:crypto'
import { fchmodSync, fstatSync } from 'node:fs'
import { attempt } from '../../base/attempt.ts'
import { setToken } from '../../security/http/token-file.ts'

/** For HTTP clients that send a name with the secret, as Mesos' do. */
export const ownerName = 'admin'

/** Hexadecimal, so that it needs no quoting in an address or a shell. */
export function newSecret(): string {
  return randomBytes(24).toString('hex')
}

/** Makes the secret a token in a gateway's file of logins, in place of the last start's. */
export function admitOverHttp(path: string, secret: string): void {
  setToken(path, secret, { principal: ownerName })
}

/** The output contains the secret. As with nohup, a file that receives it is for its owner alone. */
export function keepOutputPrivate(): void {
  attempt(() => {
    const stat = fstatSync(1)
    if (stat.isFile()) fchmodSync(1, stat.mode & 0o700)
  })
}
