/** The sources of views. */

import type { View } from '../../../../src/ui/view-models.ts'
import type { Services } from '../../context.ts'
import type { Contents } from '../../mirror/index.ts'
import type { History } from '../history.ts'
import type { Place } from '../location.ts'

export interface Sources {
  readonly services: Services
  readonly history: History
  /** Wall clock, ms. */
  now(): number
}

/** Creates the content of a page. May reject with CallRefused if it asks the cluster. */
export type MakeView = (place: Place, contents: Contents, sources: Sources) => View | Promise<View>
