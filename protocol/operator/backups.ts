/** What a server tells the leader about its regular backups. */
import Type, { type Static } from 'typebox'

export const BackupsView = Type.Object({
  /** Absent if the settings are invalid. */
  dir: Type.Optional(Type.String()),
  /** By the server's own clock. Absent if it has found no backup. */
  age_ms: Type.Optional(Type.Number()),
  /** Whether the next backup should have been saved by now. */
  overdue: Type.Boolean(),
  /** The newest backup lacks data that could not be saved. `age_ms` is that of the last complete one. */
  incomplete: Type.Optional(Type.Boolean()),
  /** Why the last attempt has failed. */
  failure: Type.Optional(Type.String()),
})
export type BackupsView = Static<typeof BackupsView>
