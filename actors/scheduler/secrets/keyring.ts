/**
 * Keeps the keys of the secrets on this node's disk (protocol/access/secret-keys.ts), one file for each. It
 * reads the directory for every request, so it also finds a key that an operator has put there.
 */

import { posix } from 'node:path'
import { ExchangeKeys, KEY_BYTES, keyringId } from '../../../protocol/access/secret-keys.ts'
import { inOrder } from '../../../src/base/in-order.ts'
import { type ChildSpec, child, type Disk, table } from '../../../src/runtime/index.ts'
import { idOfKey } from '../../../src/security/secrets/index.ts'
import { conflict, invalid } from '../core/reasons.ts'

export function keyring(directory: string): ChildSpec {
  return child({ id: keyringId, behaviour, args: directory, restart: 'temporary' })
}

interface Keyring {
  readonly directory: string
  /** One exchange at a time, so that none reports a key that is not synced yet. */
  readonly inTurn: ReturnType<typeof inOrder>
}

const messages = [ExchangeKeys] as const

const behaviour = table<Keyring, typeof messages, string>({
  label: 'keyring',
  messages,
  init: (directory) => ({ directory, inTurn: inOrder() }),
  handlers: {
    EXCHANGE_KEYS({ directory, inTurn }, { keys, known, drop = [] }, cx) {
      if (keys.some(({ length }) => length !== KEY_BYTES)) {
        cx.refuse(invalid(`a key must have ${KEY_BYTES} bytes`))
        return
      }
      const { disk } = cx.ports
      const held = cx.hold()
      cx.job(
        () => inTurn(() => changeKeys(directory, keys, drop, disk)),
        (outcome) => {
          if (!outcome.ok) {
            const problem = `cannot keep keys in ${directory}: ${outcome.error.message}`
            return cx.deny(held, conflict(problem))
          }
          const lacking = [...outcome.value].filter(([id]) => !known.includes(id))
          cx.answer(held, { keys: lacking.map(([, key]) => key), known: [...outcome.value.keys()] })
        },
      )
    },
  },
})

const suffix = '.key'

/** Returns all keys by their ids. */
async function changeKeys(
  directory: string,
  keys: readonly Uint8Array[],
  drop: readonly string[],
  disk: Disk,
): Promise<Map<string, Uint8Array>> {
  const all = await readKeys(directory, disk)
  for (const key of keys) {
    const id = idOfKey(key)
    if (all.has(id)) continue
    await writeKey(`${directory}/${id}${suffix}`, key, disk)
    all.set(id, key)
  }
  for (const id of drop) {
    if (all.delete(id)) await disk.removeTree(`${directory}/${id}${suffix}`)
  }
  return all
}

async function readKeys(directory: string, disk: Disk): Promise<Map<string, Uint8Array>> {
  const keys = new Map<string, Uint8Array>()
  if ((await disk.stat(directory)) === undefined) return keys
  for (const name of await disk.list(directory)) {
    if (!name.endsWith(suffix)) continue
    const text = new TextDecoder().decode(await disk.readFile(`${directory}/${name}`))
    const key = new Uint8Array(Buffer.from(text, 'base64'))
    // A damaged file counts as absent, so the leader sends its key again.
    if (name === idOfKey(key) + suffix) keys.set(idOfKey(key), key)
  }
  return keys
}

async function writeKey(path: string, key: Uint8Array, disk: Disk): Promise<void> {
  const directory = posix.dirname(path)
  await disk.makeDirectory(directory, 0o700)
  await disk.writeFile(path, Buffer.from(`${Buffer.from(key).toString('base64')}\n`), 0o600)
  const file = await disk.open(path, 'append')
  try {
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.syncDirectory(directory)
  await disk.syncDirectory(posix.dirname(directory))
}
