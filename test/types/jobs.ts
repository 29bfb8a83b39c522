/** The types of jobs that programs submit. Checked by the compiler alone. */
import { expectTypeOf } from 'expect-type'
import type { JobInput } from '../../src/workloads/job-input.ts'
import type { JobDocument } from '../../src/workloads/spec.ts'

// A program can give each field of a document, except those that say when the job runs.
expectTypeOf<Exclude<keyof JobDocument, keyof JobInput>>().toEqualTypeOf<
  'schedule' | 'zone' | 'after' | 'project_networks'
>()
expectTypeOf<Exclude<keyof JobInput, keyof JobDocument>>().toEqualTypeOf<'name' | 'send'>()

export const fit: JobInput = { command: 'fit {}', each: ['a', 2], mem: '2GB', time_limit: '1h' }
// @ts-expect-error The field is called mem.
export const misspelt: JobInput = { command: 'fit', memory: 512 }
// @ts-expect-error The items are given, not a file that lists them.
export const listed: JobInput = { command: 'fit {}', each: 'samples.txt' }
