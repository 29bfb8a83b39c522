/** What agents get for a module. */

/** The path of a local file or folder, or the contents of a generated file. */
export type Source = string | Buffer

export interface ModuleFiles {
  /** The path of the file to start. Empty for a folder. */
  readonly main: string
  /** The local folder that the module's own folder stands for. */
  readonly root: string
  /** By their paths in the module. */
  readonly sources: ReadonlyMap<string, Source>
  /** Why a generated file is sent, by its path in the module. */
  readonly origins: ReadonlyMap<string, string>
  /** The user's own files that are inside a bundle. */
  readonly inlined: readonly string[]
}

/** Whether a module with these files stays within the limits of its service or job. */
export type Fits = (sources: ReadonlyMap<string, Source>) => boolean
