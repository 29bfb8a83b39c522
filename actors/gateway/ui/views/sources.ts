/** The sources of views. */

import type { View } from '../../../../src/ui/view-models.ts'
import type { GatewayContext } from '../../context.ts'
import type { Contents } from '../../mirror/index.ts'
import type { History } from '../history.ts'
import type { PageLocation } from '../location.ts'

export interface ViewSources {
  readonly context: GatewayContext
  readonly history: History
  /** Wall clock, ms. */
  now(): number
}

/** Creates the content of a page. May reject with CallRefused if it asks the cluster. */
export type ViewBuilder = (
  location: PageLocation,
  contents: Contents,
  sources: ViewSources,
) => View | Promise<View>
