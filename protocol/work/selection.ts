/** The fields with which a call asks for only some of the services or jobs. */

import Type, { type Static } from 'typebox'
import { Uint32 } from '../schemas/schema.ts'

const selection = Type.Object({
  /** Only those whose name or description contains this text, ignoring case. */
  containing: Type.Optional(Type.String()),
  /** Only the first so many, by name. */
  limit: Type.Optional(Uint32),
  /**
   * Of those, only the ones that may need attention: jobs whose last run has failed or was missed,
   * and services with more to report than that they run.
   */
  notable: Type.Optional(Type.Boolean()),
})
export interface Selection extends Static<typeof selection> {}
export const selectionFields = selection.properties

// COMPAT(0.9.0): its schedulers leave this out, and list all.
/** How many the caller may see, whether or not they are selected. */
export const total = Type.Optional(Uint32)
