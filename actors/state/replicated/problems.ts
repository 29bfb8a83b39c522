/** Collects the problems of a node for `meseta status` (protocol/work/problems.ts), and watches the size of its state. */
import Type from 'typebox'
import { message } from '../../../protocol/schemas/message.ts'
import { NodeProblems } from '../../../protocol/work/problems.ts'
import { type Context, type Disk, pid } from '../../../src/runtime/index.ts'
import type { Settings } from './settings.ts'

const CHECK_MS = 5_000
/** A warning begins at the first percentage and ends below the second, so that it does not flap. */
const WARN_PERCENT = 80
const CLEAR_PERCENT = 70

export const ReportProblems = message(
  'REPORT_PROBLEMS',
  'Updates the problems of this node.',
  Type.Object({ problems: NodeProblems }),
)

/** Reports problems of a node that has a replicated state. 0 ends a problem, and an omitted code keeps its number. */
export function reportProblems(cx: Context, problems: NodeProblems): void {
  cx.send(pid('state', cx.node), ReportProblems, { problems })
}

export class ProblemReport {
  readonly #settings: Settings
  readonly #cx: Context
  readonly #problems: Record<string, number> = {}
  /** The content of the file. Undefined at first, because an earlier process may have left a file. */
  #written: string | undefined

  constructor(settings: Settings, cx: Context) {
    this.#settings = settings
    this.#cx = cx
  }

  get current(): Record<string, number> {
    return { ...this.#problems }
  }

  update(problems: NodeProblems): void {
    for (const [code, value] of Object.entries(problems)) {
      if (value === 0) delete this.#problems[code]
      else if (value !== undefined) this.#problems[code] = value
    }
  }

  /** @param fraction how much of the limit is used */
  updateUsage(code: 'state-nearly-full' | 'storage-nearly-full', fraction: number): void {
    const percent = Math.floor(100 * fraction)
    const wasHigh = code in this.#problems
    const isHigh = percent >= (wasHigh ? CLEAR_PERCENT : WARN_PERCENT)
    if (isHigh && !wasHigh) this.#cx.log('warn', 'the state is nearly full', { code, percent })
    this.update({ [code]: isHigh ? percent : 0 })
  }

  /** Measures the replica and writes the file, now and at intervals. The next round makes up for a failed one. */
  watch(): void {
    const cx = this.#cx
    const { path, storageBytes, problemsPath } = this.#settings
    if (problemsPath === undefined) return
    cx.job(
      () => directoryBytes(cx.ports.disk, path),
      (used) => {
        if (used.ok) this.updateUsage('storage-nearly-full', used.value / storageBytes)
        this.#write(problemsPath, () => cx.after('problems', CHECK_MS, () => this.watch()))
      },
    )
  }

  #write(path: string, then: () => void): void {
    const { disk } = this.#cx.ports
    const text = JSON.stringify(this.#problems)
    if (text === this.#written) return void then()
    // With a rename, a full disk leaves the last report in place.
    const replace = async () => {
      await disk.writeFile(`${path}.next`, Buffer.from(text))
      await disk.rename(`${path}.next`, path)
    }
    this.#cx.job(replace, (outcome) => {
      if (outcome.ok) this.#written = text
      then()
    })
  }
}

async function directoryBytes(disk: Disk, path: string): Promise<number> {
  let bytes = 0
  for (const name of await disk.list(path)) {
    const stat = await disk.stat(`${path}/${name}`)
    if (stat?.kind === 'directory') bytes += await directoryBytes(disk, `${path}/${name}`)
    else bytes += stat?.size ?? 0
  }
  return bytes
}
