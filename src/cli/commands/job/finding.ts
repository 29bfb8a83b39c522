/** Finds the job and the runs that a command is about. */
import type { JobState, RunState } from '../../../../protocol/work/index.ts'
import { parseRunId, type RunIdParts } from '../../../../protocol/work/run-ids.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { notFound } from '../../../cluster/ids.ts'
import { describeJob, unlessMissing } from '../../../submit/client.ts'
import { isActive } from '../../../submit/job-listings.ts'
import type { Described } from '../../../submit/job-wait.ts'
import { exactWorkload, type KnownNames, resolveWorkload } from '../../../submit/names.ts'
import { exactName } from '../../../submit/planning.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import type { JobDocument } from '../../../workloads/spec.ts'

/** A name with the numbers of runs, or the id of a run. */
export interface Target {
  readonly given: string
  readonly numbers: readonly string[]
}

/** A number belongs to the name before it: `fit 3 4 plot`. */
export function targetsOf(operands: readonly string[]): Target[] {
  const targets: Array<{ given: string; numbers: string[] }> = []
  for (const word of operands.flatMap((each) => each.split(/[\s,]+/)).filter(Boolean)) {
    const last = targets.at(-1)
    if (last !== undefined && /^\d+$/.test(word)) last.numbers.push(word)
    else targets.push({ given: word, numbers: [] })
  }
  return targets
}

interface Manner {
  readonly terminal: Pick<Terminal, 'note'>
  /** A prefix of a name does not count. */
  readonly exact?: boolean
  readonly known?: KnownNames | undefined
}

/** @throws CommandError NOT_FOUND, AMBIGUOUS_ID or USAGE */
export async function findJob(
  client: ClusterClient,
  given: string,
  numbers: ReadonlyArray<string | undefined>,
  { terminal, exact = false, known }: Manner,
): Promise<FoundJob> {
  const wanted = [...new Set(numbers.filter((each) => each !== undefined))]
  const id = parseRunId(given)
  const [, run = '', index] = /^(.+)_(\d+)$/.exec(given) ?? []
  if (parseRunId(run) !== undefined)
    throw usage(
      `${given} is not the id of a run`,
      `For one task of an array: meseta job stop ${run} --index ${index}, or meseta job logs ${run} ${index}`,
    )
  if (id === undefined) {
    const name = await (exact
      ? exactWorkload(client, 'job', given, known)
      : resolveWorkload(client, 'job', given, undefined, known))
    return new FoundJob(name, await describeJob(client, name), wanted, terminal)
  }
  if (wanted.length > 0)
    throw usage(`${given} is already the id of one run, so leave out ${wanted.join(' ')}`)
  const name = exactName(client, id.name)
  const found = await unlessMissing(describeJob(client, name))
  if (found === undefined || !isOf(found.job, id))
    throw new CommandError(
      'NOT_FOUND',
      `there is no run ${given}`,
      'Its job was removed or has expired, or the id is mistyped. To list the jobs: meseta job ls',
    )
  return new FoundJob(name, found, [String(id.number)], terminal, given)
}

function isOf({ created }: JobState, { createdMs }: RunIdParts): boolean {
  return Math.round(created * 1000) === createdMs
}

export class FoundJob {
  /** For further calls. */
  readonly name: string
  readonly job: JobState
  readonly document: JobDocument
  /** Its next due times. */
  readonly next: readonly number[]
  /** All that are listed, the latest first. */
  readonly runs: readonly RunState[]
  /** Those that the user has named. */
  readonly numbers: readonly string[]
  /** If she has given one. */
  readonly id: string | undefined
  readonly caller: string | undefined
  readonly #terminal: Pick<Terminal, 'note'>

  constructor(
    name: string,
    { job, document, next, runs, caller }: Described,
    numbers: readonly string[],
    terminal: Pick<Terminal, 'note'>,
    id?: string,
  ) {
    this.name = name
    this.job = job
    this.document = document as JobDocument
    this.next = next
    this.runs = runs
    this.numbers = numbers
    this.id = id
    this.caller = caller
    this.#terminal = terminal
  }

  /** The id belongs to a run that the job's parents have yet to start. */
  get isAwaited(): boolean {
    const next = (this.runs[0]?.number ?? 0) + 1
    return this.id !== undefined && this.document.after.length > 0 && this.numbers[0] === `${next}`
  }

  /**
   * The runs that the user has named, or else all candidates. Someone who has submitted runs herself
   * does not mean the runs of a teammate, who may only have chosen the same name.
   * @throws CommandError NOT_FOUND for a named run that is not a candidate
   */
  all(candidates: readonly RunState[], kind = 'run'): RunState[] {
    return this.#announced(this.#meant(candidates, kind))
  }

  /** The first of those. @throws CommandError NOT_FOUND */
  one(candidates: readonly RunState[], kind = 'run'): RunState {
    const [run] = this.#announced(this.#meant(candidates, kind).slice(0, 1))
    if (run !== undefined) return run
    throw new CommandError('NOT_FOUND', `${this.name} has no ${kind}`)
  }

  /** Whether there is a candidate that she may mean. */
  has(candidates: readonly RunState[]): boolean {
    return candidates.some((run) => !this.#isLeftOut(run))
  }

  #meant(candidates: readonly RunState[], kind: string): RunState[] {
    if (this.numbers.length > 0)
      return this.numbers.map((number) => this.#numbered(candidates, kind, number))
    const own = candidates.filter((run) => !this.#isLeftOut(run))
    const other = candidates.find(
      (run) => this.#isLeftOut(run) && (run.number > (own[0]?.number ?? 0) || isActive(run)),
    )
    if (other !== undefined)
      this.#terminal.note(
        `${other.submitter} has submitted ${this.name} too. Give a number to include such a run, as in: ${this.name} ${other.number}`,
      )
    return own
  }

  #numbered(candidates: readonly RunState[], kind: string, number: string): RunState {
    const run = candidates.find((each) => String(each.number) === number)
    if (run !== undefined) return run
    if (this.isAwaited)
      throw new CommandError(
        'NOT_FOUND',
        `${this.id} has not begun, because ${this.name} follows other jobs`,
        `To see them: meseta job info ${this.name}. To cancel it: meseta job rm ${this.id}`,
      )
    if (this.id === undefined || this.runs.some(({ id }) => id === this.id)) {
      const known = candidates.map((each) => String(each.number))
      throw notFound(kind, this.id ?? number, known)
    }
    throw new CommandError(
      'NOT_FOUND',
      `${this.name} does not list the run ${this.id}`,
      'Ended runs are listed for a limited time. Submit with a larger --keep, or with --generate-name.',
    )
  }

  isTeammates({ submitter }: RunState): boolean {
    return this.caller !== undefined && submitter !== undefined && submitter !== this.caller
  }

  #isLeftOut(run: RunState): boolean {
    return this.isTeammates(run) && this.job.submitters?.includes(this.caller ?? '') === true
  }

  #announced(runs: RunState[]): RunState[] {
    for (const run of this.id === undefined ? runs : [])
      if (this.isTeammates(run))
        this.#terminal.note(
          `warning: run ${run.number} of ${this.name} was submitted by ${run.submitter}`,
        )
    return runs
  }
}
