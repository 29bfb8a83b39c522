/** Marks the sandboxes of jobs, because they outlive the agent's memory of their tasks. */
import { type Context, recordSuffixes } from '../../../src/runtime/index.ts'
import type { Executor } from '../state.ts'

export function isJob({ tasks }: Executor): boolean {
  return tasks
    .values()
    .flatMap(({ info }) => info.command?.environment?.variables ?? [])
    .some(({ name }) => name === 'MESETA_JOB')
}

/** A sandbox whose mark cannot be written is only removed sooner. */
export function markIfJob(executor: Executor, sandbox: string, cx: Context): void {
  if (!isJob(executor)) return
  cx.job(() => cx.ports.disk.symlink('job', sandbox + recordSuffixes.job).catch(() => undefined))
}
