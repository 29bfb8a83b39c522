/**
 * `fromJob`: the logic of an invocation that runs on the cluster. To XState it is a promise, so a
 * machine invokes it, types it and replaces it with `provide` like any other. A host never starts
 * that promise. It recognises the logic, and submits the job that the logic describes (../jobs/).
 */
import { fromPromise, type NonReducibleUnknown, type PromiseActorLogic } from 'xstate'
import type { JobInput } from '../../../src/workloads/job-input.ts'
import type { RunResult } from '../../../src/workloads/run-result.ts'

/** Returns the job for the `input` of an `invoke`. It may be called more than once for one run. */
export type DescribeJob<Input = never> = (args: { readonly input: Input }) => JobInput

/** Registered, because a project may bring its own copy of Meseta. */
const DESCRIBE = Symbol.for('meseta.describeJob')

/**
 * Runs a job once for each entry into the invoking state. `onDone` gets a `RunResult`, and `onError`
 * a `RunError`. Leaving the state stops the run. Guide: docs/develop/entity-jobs.md.
 *
 * @example
 * setup({ actors: { fit: fromJob(({ input }) => ({ command: 'python3 fit.py {}', each: input })) } })
 */
export function fromJob<Input = NonReducibleUnknown>(
  describe: DescribeJob<Input>,
): PromiseActorLogic<RunResult, Input> {
  if (typeof describe !== 'function')
    throw new TypeError("fromJob() takes a function, as in fromJob(() => ({ command: 'date' }))")
  const outsideEntity = fromPromise<RunResult, Input>(async () => {
    throw new TypeError(
      'fromJob works only in the machine of an entity, which stores its run. Elsewhere, call connectJobs() in a promise',
    )
  })
  return Object.assign(outsideEntity, { [DESCRIBE]: describe })
}

/** The function that `fromJob` was given. Undefined for any other logic. */
export function describerOf(logic: object): DescribeJob<unknown> | undefined {
  return (logic as { readonly [DESCRIBE]?: DescribeJob<unknown> })[DESCRIBE]
}
