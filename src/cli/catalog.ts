/** What one command line must know of all commands. The build writes it down, so that none has to load them all. */
import type { SectionKeys } from '../settings/config-file.ts'

export interface Catalog {
  /** The lines of `meseta --help`. */
  readonly commands: ReadonlyArray<{ readonly term: string; readonly summary: string }>
  /** For checking a configuration file. */
  readonly sections: readonly SectionKeys[]
}
