/** The results of the checks of one commit, on disk, so that a later run can resume. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Attempt } from './check.ts'

export type Status = 'passed' | 'failed' | 'not run'

export class Results {
  readonly directory: string

  constructor(directory: string) {
    this.directory = directory
    mkdirSync(directory, { recursive: true })
  }

  /** Failed attempts stay, so that a flaky check cannot hide behind a later pass. */
  attempts(name: string): readonly Attempt[] {
    const path = this.#path(name, 'json')
    return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : []
  }

  status(name: string): Status {
    const last = this.attempts(name).at(-1)
    if (last === undefined) return 'not run'
    return last.hasPassed ? 'passed' : 'failed'
  }

  /** Of the last attempt. */
  minutes(name: string): number | undefined {
    const last = this.attempts(name).at(-1)
    return last && last.durationMs / 60_000
  }

  add(name: string, attempt: Attempt): void {
    const draft = this.#path(name, 'new')
    writeFileSync(draft, JSON.stringify([...this.attempts(name), attempt]), { flush: true })
    renameSync(draft, this.#path(name, 'json'))
  }

  nextLog(name: string): string {
    return this.#path(name, `${this.attempts(name).length + 1}.log`)
  }

  #path(name: string, extension: string): string {
    return join(this.directory, `${name.replaceAll(/[^\w-]/g, '_')}.${extension}`)
  }
}
