/**
 * The file with the storage of an instance: a tar archive with a description, a directory for each
 * volume, and last the SHA-256 of all bytes before it.
 */
import Type, { type Static } from 'typebox'
import { message } from '../../../protocol/schemas/message.ts'
import { Uint32, Uint64 } from '../../../protocol/schemas/schema.ts'
import { Owner } from '../../containers/volumes/items.ts'

export const descriptionName = 'meseta-storage.json'
export const checksumName = 'meseta-storage.sha256'

export const Description = message(
  'description',
  'What a file of saved storage holds.',
  Type.Object({
    format: Type.Literal(1),
    service: Type.String(),
    index: Uint32,
    /** ISO 8601. */
    saved: Type.String(),
    user: Type.Optional(Owner),
    volumes: Type.Array(
      Type.Object({
        /** As in the service's document. */
        folder: Type.String(),
        /** In the archive. */
        directory: Type.String(),
        /** The room that its files take. */
        bytes: Uint64,
      }),
    ),
  }),
)
export type Description = Static<typeof Description.body>

/** Paths of an image may contain each other, so each volume gets one plain name. */
export function directoriesOf(folders: readonly string[]): string[] {
  const names = folders.map((folder) => folder.replace(/^\//, '').replaceAll(/[^\w-]/g, '_'))
  return names.map((name, at) => `volumes/${name}${names.indexOf(name) === at ? '' : `.${at}`}`)
}
