/** What an authority needs from its machine. A simulation replaces the disk and the cryptography. */
import { randomBytes, randomUUID } from 'node:crypto'
import type { SyncFiles } from '../../adapters/storage/sync-files.ts'
import { systemFiles } from '../../adapters/storage/sync-files.ts'
import { tokensOf } from './accounts.ts'
import type { Certificates } from './certificates.ts'
import { systemCertificates } from './certificates.ts'
import type { NatsKeys } from './keys.ts'
import { systemNatsKeys } from './keys.ts'

export interface KeyPorts {
  readonly files: SyncFiles
  /** Random values that nobody can guess. */
  readonly entropy: { uuid(): string; hex(bytes: number): string }
  readonly natsKeys: NatsKeys
  readonly certificates: Certificates
  /** Signs the accounts for the brokers. */
  readonly tokensOf: typeof tokensOf
}

export const systemKeyPorts: KeyPorts = {
  files: systemFiles,
  entropy: { uuid: () => randomUUID(), hex: (bytes) => randomBytes(bytes).toString('hex') },
  natsKeys: systemNatsKeys,
  certificates: systemCertificates,
  tokensOf,
}
