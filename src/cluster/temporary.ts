/** Tells the agents of a `meseta up` that keeps no data. */

/** Begins the name of the directory that `meseta up` makes for itself, and deletes at its end. */
export const temporaryPrefix = 'meseta-up-'

/** Whether the work directory of an agent lies in such a directory. */
export function isTemporaryAgent(workDir: string): boolean {
  return new RegExp(`/${temporaryPrefix}\\w{6}/agent-\\d+$`).test(workDir)
}
