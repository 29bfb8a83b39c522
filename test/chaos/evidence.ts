/** What a failed chaos run leaves behind, so that its cause can be found. */
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

export class Evidence {
  readonly #lines: string[] = []
  readonly #logs: string[] = []

  /** Adds a line with the time of day, as the logs have it. */
  note(line: string): void {
    this.#lines.push(`${Date.now()} ${line}`)
  }

  /** Adds the files `*.log` of a directory, as they are when `keep` is called. */
  addLogs(directory: string): void {
    this.#logs.push(directory)
  }

  /** Writes everything to a new folder in `parent`, and returns its path. */
  keep(parent: string, settings: { readonly seed: string }): string {
    mkdirSync(parent, { recursive: true })
    const folder = mkdtempSync(resolve(parent, 'chaos-'))
    writeFileSync(join(folder, 'settings.json'), `${JSON.stringify(settings, null, 2)}\n`)
    writeFileSync(join(folder, 'run.log'), `${this.#lines.join('\n')}\n`)
    for (const directory of this.#logs) {
      for (const name of readdirSync(directory).filter((name) => name.endsWith('.log')))
        copyFileSync(join(directory, name), join(folder, name))
    }
    return folder
  }
}
