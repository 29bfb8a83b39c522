/**
 * Jobs as they are stored. The head of the record has the job and its runs. What could make it large
 * is in parts (store-parts.ts): the elements of arrays, in pages; the documents of runs, if the job
 * has another one; and long variables. So a task causes writes of the same size in any array.
 */
import type { JobDocument } from '../../../src/workloads/spec.ts'
import type { StoredRecord } from '../core/store.ts'
import { Parts, type SplitDocument, type Splittable, split } from '../core/store-parts.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { type Element, Elements } from './elements.ts'
import type { Job, Run } from './job.ts'

const PAGE_SIZE = 64
/** Maximum size of a run's variables in the head, characters. */
const ENV_SIZE_MAX = 256
/** The key of a run's variables among its pages. */
const ENV_KEY = -1

interface Page {
  readonly tasks: readonly Element[]
  readonly members: readonly TaskRecord[]
}

export interface StoredRun extends Page, Omit<Run, 'document' | 'elements' | 'members'> {
  /** The set with its document. Absent: the job's document. */
  readonly document?: string
  /** Number of its elements. */
  readonly size: number
}

export interface StoredJob extends Omit<Job, 'runs'> {
  readonly runs: readonly StoredRun[]
}

/** Gives a new job its stored form. */
export function storable(job: Job): Job & Splittable {
  return new Layout().attach(job)
}

/** The record must have today's form (../migration.ts). */
export function jobFrom({ document: head, parts = new Parts() }: StoredRecord): Job {
  const { commits: _, ...stored } = head as StoredJob & { readonly commits?: unknown }
  const layout = new Layout()
  const runs = stored.runs.map((run) => layout.load(stored, run, parts))
  return layout.attach({ ...stored, runs })
}

/** Remembers what the parts of one job hold, so that only changes are written. */
class Layout {
  /** The set of each stored document. */
  #documents = new Map<JobDocument, string>()
  /** For each run that has been written: copies of its live tasks, by page. */
  readonly #written = new WeakMap<Run, Map<number, readonly TaskRecord[]>>()

  attach(job: Job): Job & Splittable {
    const layout = this
    // By `this`, because applying a document copies the job.
    return Object.assign(job, {
      [split](this: Job) {
        return layout.#split(this)
      },
    })
  }

  load(job: StoredJob, stored: StoredRun, parts: Parts): Run {
    const { tasks: _, size, document: set, ...fields } = stored
    const document = set === undefined ? job.document : this.#loadDocument(set, parts)
    const own = new Map(parts.take(setOf(job, stored)))
    const env = (own.get(ENV_KEY) as Run['env'] | undefined) ?? stored.env
    own.delete(ENV_KEY)
    const pages = [stored, ...(own.values() as Iterable<Page>)]
    const run: Run = {
      ...fields,
      document,
      env,
      members: pages.flatMap(({ members }) => members),
      elements: new Elements(
        size,
        pages.flatMap(({ tasks }) => tasks),
      ),
    }
    this.#written.set(run, membersByPage(run.paged ? run.members.map(copyOf) : []))
    return run
  }

  #loadDocument(set: string, parts: Parts): JobDocument {
    const known = [...this.#documents].find(([, name]) => name === set)?.[0]
    const document = known ?? (parts.take(set).get(0) as JobDocument)
    this.#documents.set(document, set)
    return document
  }

  #split(job: Job): SplitDocument {
    const sets = new Map<string, ReadonlyMap<number, object>>()
    const documents = new Map<JobDocument, string>()
    const runs = job.runs.map((run): StoredRun => {
      const { document, elements, ...fields } = run
      if (document !== job.document && !documents.has(document)) {
        const known = this.#documents.get(document)
        const set = known ?? this.#freeName(`${setOf(job, run)} document`, sets)
        documents.set(document, set)
        sets.set(set, new Map(known === undefined ? [[0, document]] : []))
      }
      const hasLongEnv = JSON.stringify(run.env).length > ENV_SIZE_MAX
      const isNew = !this.#written.has(run)
      const changed = this.#changedPages(run)
      if (hasLongEnv && isNew) changed.set(ENV_KEY, run.env)
      if (hasLongEnv || run.paged) sets.set(setOf(job, run), changed)
      const set = documents.get(document)
      return {
        ...fields,
        size: elements.count,
        ...(set !== undefined && { document: set }),
        ...(hasLongEnv && { env: {} }),
        tasks: run.paged ? [] : [...elements.values()],
        members: run.paged ? [] : run.members,
      }
    })
    this.#documents = documents
    const { [split]: _, ...head } = job as Job & Splittable
    return { head: { ...head, runs }, sets }
  }

  /** A run that was changed gets another document, while other runs may still share its former one. */
  #freeName(wanted: string, taken: ReadonlyMap<string, unknown>): string {
    const stored = new Set(this.#documents.values())
    let name = wanted
    for (let number = 2; stored.has(name) || taken.has(name); number++) name = `${wanted} ${number}`
    return name
  }

  #changedPages(run: Run): Map<number, object> {
    const written = this.#written.getOrInsertComputed(run, () => new Map())
    const indices = run.elements.takeChanged()
    if (!run.paged) return new Map()
    const keys = new Set([...indices].map(pageNumber))
    // Launches and statuses change the live tasks without telling the job.
    const members = membersByPage(run.members)
    for (const key of new Set([...written.keys(), ...members.keys()])) {
      const before: readonly TaskRecord[] = written.get(key) ?? []
      const now = members.get(key) ?? []
      if (before.length === now.length && now.every((task, at) => isCopyOf(task, before[at]!)))
        continue
      keys.add(key)
      if (now.length > 0) written.set(key, now.map(copyOf))
      else written.delete(key)
    }
    const pageAt = (key: number): Page => {
      const tasks: Element[] = []
      for (let index = key * PAGE_SIZE; index < (key + 1) * PAGE_SIZE; index++) {
        const element = run.elements.get(index)
        if (element !== undefined) tasks.push(element)
      }
      return { tasks, members: members.get(key) ?? [] }
    }
    return new Map([...keys].map((key) => [key, pageAt(key)]))
  }
}

/** With the job's creation, because a job of the same name may overwrite its record. */
function setOf({ created_ms }: Pick<Job, 'created_ms'>, { number }: Pick<Run, 'number'>): string {
  return `${created_ms} ${number}`
}

function pageNumber(index: number): number {
  return Math.floor(index / PAGE_SIZE)
}

function membersByPage(members: readonly TaskRecord[]): Map<number, TaskRecord[]> {
  return Map.groupBy(members, ({ index }) => pageNumber(index))
}

/** A shallow copy will do, because the objects in a task's record are replaced and never changed. */
function copyOf(task: TaskRecord): TaskRecord {
  return { ...task }
}

function isCopyOf(task: TaskRecord, copy: TaskRecord): boolean {
  let field: keyof TaskRecord
  for (field in task) if (task[field] !== copy[field]) return false
  for (field in copy) if (task[field] !== copy[field]) return false
  return true
}
