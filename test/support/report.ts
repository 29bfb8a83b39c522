/**
 * The journal in which a test file (`suite.ts`) reports its results to the runner (`test/run.ts`).
 */

/** One line of the journal, as JSON. */
export type Report =
  | { readonly type: 'started' | 'passed'; readonly name: string }
  | { readonly type: 'skipped'; readonly name: string; readonly reason: string }
  | { readonly type: 'failed'; readonly name: string; readonly message: string }
  /**
   * The file ended by itself. Tests that are missing before this line never ran. Includes the
   * cpu time of the process and of its collected children.
   */
  | { readonly type: 'ended'; readonly wallMs: number; readonly cpuMs: number }
  /** The following lines belong to the next file of a shared process. */
  | { readonly type: 'next' }

/** What a shared process prints between the output of two files. */
export const fileSeparator = '\n--- next test file ---\n'

/** Environment variable with the path of the journal; absent when a file is run by hand. */
export const reportVariable = 'MESETA_TEST_REPORT'

/** Environment variable that tells a test file to leave its costly part to the checks of a release. */
export const partialVariable = 'MESETA_TEST_PARTIAL'
