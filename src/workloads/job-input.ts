/** A job as a program writes it: the fields of a document, with a list and files to send. Pure. */

import { fileURLToPath } from 'node:url'
import { err, ok, type Result } from '../../protocol/result.ts'
import { SENT_FILE_BYTES_MAX } from '../../protocol/work/files.ts'
import type { RunSettings } from '../../protocol/work/jobs.ts'
import { mapValues } from '../base/map-values.ts'
import { LINE_LENGTH_MAX, type LineList, listOf, withList } from './each-line.ts'
import {
  amount,
  duration,
  type Field,
  type FieldError,
  integer,
  list,
  mustBe,
  optional,
  pathText,
  table,
  text,
} from './fields.ts'
import { COUNT_MAX, type JobDocument, job } from './job-spec.ts'
import { isTable } from './literal.ts'
import type { Login } from './login.ts'
import type { TaskFile } from './task-files.ts'
import { name } from './task-spec.ts'

/** In MB, or with a unit, as in `'2GB'`. */
type Size = number | string
/** In seconds, or with a unit, as in `'5m'`. */
type Duration = number | string
/** Of a local file or folder. `new URL('./fit.py', import.meta.url)` is one beside the module. */
type Path = string | URL
type OneOrMore<T> = T | readonly T[]
type Table<T> = Readonly<Record<string, T>>
/** A field that is undefined counts as absent. */
type Optional<T> = { readonly [K in keyof T]?: T[K] | undefined }

type TaskInput = Optional<{
  /** A shell command, or a program and its arguments. Default: the command of the image. */
  command: OneOrMore<string>
  args: readonly string[]
  image: string
  /** Default 0.1. */
  cpus: number
  /** Default 32 MB. */
  mem: Size
  disk: Size
  limits: Optional<{ cpus: number | 'none'; mem: Size; disk: Size; pids: number | 'none' }>
  env: Table<string | number | boolean>
  /** The name of a secret for each variable, or for each path of a file. */
  secrets: Table<string>
  /** What the task finds at each path: a local file or folder, or `{ content }`. */
  files: Table<Path | (Omit<TaskFile, 'source'> & Optional<{ source: Path }>)>
  fetch: OneOrMore<string>
  inputs: Table<string>
  volumes: OneOrMore<string>
  storage: Table<{ readonly name: string } & Optional<MountOptions>>
  shared: string
  port_variables: boolean
  user: string
  image_user: boolean
  workdir: string
  stop_signal: string | number
  output_max: Size
  cap_add: OneOrMore<string>
  cap_drop: OneOrMore<string>
  ulimits: Table<string | number>
  no_new_privileges: boolean
  seccomp: string
  tmpfs: OneOrMore<string> | Table<string>
  read_only: boolean
  sysctls: Table<string | number>
  shm_size: Size
  devices: OneOrMore<string>
  group_add: OneOrMore<string | number>
  init_process: boolean
  privileged: boolean
}>

interface MountOptions {
  size: Size
  read_only: boolean
  subpath: string
}

type HealthInput =
  | string
  | Optional<{
      http: string
      tcp: string
      command: OneOrMore<string>
      port: string
      interval: Duration
      start_interval: Duration
      timeout: Duration
      failures: number
      grace: Duration
    }>

type PortInput =
  | number
  | Optional<{
      host: number
      to: number
      service: number
      protocol: 'tcp' | 'udp'
      private: boolean
    }>

type SidecarInput = TaskInput &
  Optional<{
    health: HealthInput
    before_init: boolean
    after_main: boolean
    restart: 'always' | 'on-failure' | 'never'
  }>

/**
 * A job that runs now. `docs/run/jobs.md` describes the fields.
 *
 * @example
 * { name: 'fit', command: 'python3 fit.py {}', each: ['a.csv', 'b.csv'], send: ['fit.py'], mem: '2GB' }
 */
export type JobInput = TaskInput &
  Optional<{
    /** Of the job that lists the run. It may begin with a role, as in `lab/fit`. */
    name: string
    /** Runs a task for each item, which replaces `{}` in the command, and is in `MESETA_ITEM`. */
    each: ReadonlyArray<string | number>
    /** Local files and directories that each task finds in its sandbox. */
    send: OneOrMore<Path>
    /** Number of tasks, if there is no `each`. Default 1. */
    count: number
    /** Maximum number of tasks at a time. Default: all that fit. */
    parallelism: number
    /** All tasks start at once, or none. */
    together: boolean
    /** Of each failed task. Default 2. */
    retries: number
    /** Of the whole run. */
    time_limit: Duration
    task_time_limit: Duration
    warn_signal: string
    warn_before: Duration
    concurrency: number
    overlap: 'wait' | 'skip' | 'replace' | 'allow'
    start_within: Duration
    keep: number
    gpus: number
    headroom: Optional<{ cpus: number; mem: Size; gpus: number; count: number }>
    class: 'preferred' | 'normal' | 'spare'
    place: Optional<{
      spread: string
      on: Table<string>
      not_on: Table<string>
      max_per: Table<number>
      same_host: string
      sticky: boolean
    }>
    description: string
    labels: Table<string>
    kill_grace: Duration
    pull_policy: string | Table<string>
    login: OneOrMore<Login>
    module: string
    module_include: OneOrMore<string>
    hang_timeout: Duration
    health: HealthInput
    init: Table<TaskInput & Optional<{ after_main: boolean }>>
    sidecar: Table<SidecarInput>
    backup: 'storage' | 'live' | 'none'
    ports: OneOrMore<string> | Table<PortInput>
    private_ports: boolean
    all_ports: boolean
    net: string
    hostname: string
    domainname: string
    extra_hosts: Table<OneOrMore<string>>
    dns: OneOrMore<string>
    dns_search: OneOrMore<string>
  }>

/** A checked `JobInput`. Paths in `send`, `files` and `module` are still local. */
export interface ReadJob {
  readonly name: string | undefined
  readonly document: JobDocument
  /** To be sent before the document, which has its address. */
  readonly list: LineList | undefined
  readonly send: readonly string[]
}

const items: Field<readonly string[]> = {
  read(value) {
    if (!Array.isArray(value)) return mustBe('an array with an item for each task', value)
    if (value.length === 0) return err([{ path: [], problem: 'is empty, but a run needs a task' }])
    if (value.length > COUNT_MAX)
      return err([{ path: [], problem: `has ${value.length} items; the limit is ${COUNT_MAX}` }])
    const wrong = value.findIndex((item) => !isLine(item))
    if (wrong < 0) return ok(value.map(String))
    const problem = `must be a number, or one line of text with 1 to ${LINE_LENGTH_MAX} characters`
    return err([{ path: [`${wrong}`], problem }])
  },
}

function isLine(item: unknown): boolean {
  if (typeof item !== 'string') return Number.isFinite(item)
  return item.length <= LINE_LENGTH_MAX && item.trim() !== '' && !/[\0\r\n]/.test(item)
}

const extras = table({
  name: optional(name),
  each: optional(items),
  send: optional(list(text('a path'))),
})

/** The error has a line for each wrong field. */
export function readJobInput(input: JobInput): Result<ReadJob, string> {
  if (!isTable(input as unknown))
    return err("a job must be an object, as in { command: 'hostname' }")
  const { name, each, send, ...fields } = withPaths(input) as JobInput
  const given = Object.entries(fields).filter(([, value]) => value !== undefined)
  const own = extras.read({ name, each, send })
  const read = job.read(Object.fromEntries(given))
  if (!own.ok || !read.ok)
    return err(linesOf([...(own.ok ? [] : own.error), ...(read.ok ? [] : read.error)]))
  const document = read.value
  if (document.schedule !== undefined || document.after.length > 0)
    return err('the job runs now: leave out schedule and after, or store it with "meseta apply"')
  const lines = own.value.each && listOf(own.value.each)
  if (lines !== undefined && fields.count !== undefined)
    return err('each makes a task for each item: leave out count')
  if (lines !== undefined && lines.data.length > SENT_FILE_BYTES_MAX)
    return err(`each has more than ${SENT_FILE_BYTES_MAX / 2 ** 20} MiB of text`)
  return ok({
    name: own.value.name,
    document: lines === undefined ? document : withList(document, lines),
    list: lines,
    send: own.value.send ?? [],
  })
}

/** Turns each `file:` URL into its path, and any other URL into its text. */
function withPaths(value: unknown): unknown {
  if (value instanceof URL) return value.protocol === 'file:' ? fileURLToPath(value) : value.href
  if (Array.isArray(value)) return value.map(withPaths)
  return isTable(value) ? mapValues(value, withPaths) : value
}

/** The fields that can be changed for one run. */
export const runSettingFields = {
  mem: optional(amount('mem', 1)),
  task_time_limit: optional(duration()),
  time_limit: optional(duration()),
  parallelism: optional(integer(0, 2 ** 32 - 1)),
}

/** Undefined if none is given. */
export function readRunSettings(given: object): Result<RunSettings | undefined, string> {
  const read = table(runSettingFields).read(given)
  if (!read.ok) return err(linesOf(read.error))
  return ok(Object.keys(read.value).length > 0 ? (read.value as RunSettings) : undefined)
}

function linesOf(errors: readonly FieldError[]): string {
  return errors.map(({ path, problem }) => `${pathText(path) || 'the job'} ${problem}`).join('\n')
}
