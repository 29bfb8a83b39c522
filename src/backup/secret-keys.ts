/** The keys to the secrets in the scheduler's records, as a part of a backup (protocol/access/secret-keys.ts). */
import Type, { type Static } from 'typebox'
import { ExchangeKeys, KEY_BYTES, keyringId } from '../../protocol/access/secret-keys.ts'
import { checker } from '../../protocol/schemas/message.ts'
import { Bytes } from '../../protocol/schemas/schema.ts'
import { CommandError } from '../base/command-error.ts'
import { counted } from '../base/counted.ts'
import { pid } from '../runtime/index.ts'
import { idOfKey } from '../security/secrets/index.ts'
import type { Cluster, PartKind } from './parts.ts'

const kind = 'secret-keys'

const SavedKeys = Type.Object({ keys: Type.Array(Bytes) })
type SavedKeys = Static<typeof SavedKeys>
const checkShape = checker('keys', SavedKeys)

/** Adds keys to the keyring of each scheduler, and returns what each has. */
function exchange({ nodes, ask }: Cluster, keys: SavedKeys['keys']) {
  const keyrings = nodes.filter(({ actors }) => actors.some(({ id }) => id === keyringId))
  return Promise.all(
    keyrings.map(({ node }) => ask(pid(keyringId, node), ExchangeKeys, { keys, known: [] })),
  )
}

/**
 * Records that are read while a key is dropped may need that key.
 * @throws CommandError CONFLICT if that has happened
 */
export async function whileKeysStay(cluster: Cluster, read: () => Promise<void>): Promise<void> {
  const ids = async () => (await exchange(cluster, [])).flatMap(({ known }) => known)
  const before = await ids()
  await read()
  const after = await ids()
  if (before.every((id) => after.includes(id))) return
  const problem = 'the key of the secrets was replaced during the backup'
  throw new CommandError('CONFLICT', problem, 'Repeat "meseta backup save".')
}

export const secretKeys: PartKind<SavedKeys> = {
  kind,
  check: (content) =>
    checkShape(content) ??
    ((content as SavedKeys).keys.every(({ length }) => length === KEY_BYTES)
      ? undefined
      : `a key must have ${KEY_BYTES} bytes`),
  describe: ({ keys }) => `${counted(keys.length, 'key')} to the secrets`,
  isSecret: true,

  async save(cluster, { wants }) {
    const all = (await exchange(cluster, [])).flatMap(({ keys }) => keys)
    const keys = [...new Map(all.map((key) => [idOfKey(key), key])).values()]
    return keys.length > 0 && wants(kind) ? [{ name: kind, kind, content: { keys } }] : []
  },

  /** The cluster keeps its own keys, so nothing is lost. */
  async prepare(cluster, { content: { keys } }) {
    const present = await exchange(cluster, [])
    if (present.length === 0) {
      const next = `Start one with "meseta start scheduler", or leave them out with --skip ${kind}.`
      throw new CommandError('NOT_FOUND', 'no scheduler can take the keys to the secrets', next)
    }
    if (present.every(({ known }) => keys.every((key) => known.includes(idOfKey(key)))))
      return undefined
    return { write: () => exchange(cluster, keys) }
  },
}
