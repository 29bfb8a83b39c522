/** The nats-server of this machine, for set-up and for the archive. */
import { chmodSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { cachedBroker, downloadBroker } from '../adapters/nats/broker-cache.mjs'
import { find, isProgram, say } from './installers.mjs'

/** @throws Error if `NATS_SERVER_BIN` is wrong */
export function findBroker() {
  const { NATS_SERVER_BIN } = process.env
  if (!NATS_SERVER_BIN) return find('nats-server') ?? cachedBroker()
  if (isProgram(NATS_SERVER_BIN)) return NATS_SERVER_BIN
  throw new Error(`NATS_SERVER_BIN is ${NATS_SERVER_BIN}, which is not a program`)
}

/** Puts the broker and its licence into the `lib` of a package. */
export async function copyBroker(lib) {
  const copy = join(lib, 'nats-server')
  copyFileSync(findBroker() ?? (await downloadBroker(say)), copy)
  chmodSync(copy, 0o755)
  const apache = readFileSync(join(import.meta.dirname, '..', '..', 'LICENSE'), 'utf8')
  writeFileSync(`${copy}.license`, `nats-server: Copyright The NATS Authors\n\n${apache}`)
}
