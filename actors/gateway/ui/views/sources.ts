/** The sources of views. */

import type { PageLocation } from '../../../../src/ui/address.ts'
import type { View } from '../../../../src/ui/view-models/index.ts'
import type { GatewayContext } from '../../context.ts'
import type { Contents } from '../../mirror/index.ts'
import type { History } from '../history.ts'

export interface ViewSources {
  readonly context: GatewayContext
  readonly history: History
  /** The context is that of one viewer, in whose name the gateway may lease a login. */
  readonly mayLease?: boolean
  /** Wall clock, ms. */
  now(): number
}

/** The address of a page, and all that its content is made from. */
export interface Page extends PageLocation, ViewSources {
  readonly contents: Contents
}

/** Creates the content of a page. May reject with CallRefused if it asks the cluster. */
export type ViewBuilder = (page: Page) => View | Promise<View>
