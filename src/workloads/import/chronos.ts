/** Converts Chronos' jobs, and lists all differences. */

import { type Constraint, placeFrom } from './constraints.ts'
import { imageFields, type Parameter, type Volume, volumeFields } from './container.ts'
import type { Imported } from './imported.ts'
import { fetched } from './marathon/fields.ts'
import { nameOf } from './marathon/paths.ts'
import { withoutNulls } from './nulls.ts'
import { anything, ignored, list, object, unconvertedNotes } from './rules.ts'

/** The used fields of a job in Chronos' API. */
export interface ChronosJob {
  readonly name: string
  readonly command?: string
  readonly arguments?: readonly string[]
  readonly shell?: boolean
  readonly schedule?: string
  readonly scheduleTimeZone?: string
  readonly parents?: readonly string[]
  readonly cpus?: number
  readonly mem?: number
  readonly disk?: number
  readonly retries?: number
  readonly concurrent?: boolean
  readonly disabled?: boolean
  readonly softError?: boolean
  readonly maxCompletionTime?: number
  readonly runAsUser?: string
  readonly environmentVariables?: ReadonlyArray<{ readonly name: string; readonly value: string }>
  readonly description?: string
  readonly constraints?: readonly Constraint[]
  readonly highPriority?: boolean
  readonly uris?: readonly string[]
  readonly fetch?: ReadonlyArray<{ readonly uri: string }>
  readonly container?: {
    readonly type?: string
    readonly image?: string
    readonly network?: string
    readonly networkName?: string
    readonly forcePullImage?: boolean
    readonly parameters?: readonly Parameter[]
    readonly volumes?: readonly Volume[]
  }
}

const accepted = (...names: string[]) => Object.fromEntries(names.map((name) => [name, anything]))
const noExecutor = ignored('the command runs without a custom executor')

const fields = object({
  ...accepted('name', 'command', 'arguments', 'shell', 'description', 'uris'),
  ...accepted('schedule', 'scheduleTimeZone', 'parents', 'softError', 'disabled'),
  ...accepted('cpus', 'mem', 'disk', 'retries', 'concurrent', 'highPriority'),
  ...accepted('maxCompletionTime', 'runAsUser', 'environmentVariables', 'constraints'),
  container: object({
    ...accepted('type', 'image', 'network', 'networkName', 'parameters', 'forcePullImage'),
    volumes: list(object(accepted('containerPath', 'hostPath', 'mode', 'external'))),
    networkInfos: ignored('name the network with net, and its ports with ports'),
  }),
  fetch: list(
    fetched({ output_file: ignored('files are fetched into the sandbox, under their own names') }),
  ),
  owner: ignored('there are no e-mails, but "meseta job ls" shows failures'),
  ownerName: ignored('write it into the description'),
  executor: noExecutor,
  executorFlags: noExecutor,
  taskInfoData: noExecutor,
  epsilon: ignored('start_within limits how late a run may start', 'PT60S'),
  // Only in answers, or without effect in Chronos.
  ...accepted('successCount', 'errorCount', 'errorsSinceLastSuccess', 'async'),
  ...accepted('lastSuccess', 'lastError', 'logData', 'dataProcessingJobType'),
})

/** The jobs of a document: one, or a list as in an answer of `/v1/scheduler/jobs`. */
export function chronosJobsOf(content: unknown): ChronosJob[] {
  const all = Array.isArray(content) ? content : [content]
  return all
    .filter(
      (each) =>
        typeof each?.name === 'string' &&
        (each.schedule !== undefined || each.parents !== undefined),
    )
    .map(withoutNulls)
}

/** @param all all jobs of the document, to determine how parents may end */
export function fromChronos(job: ChronosJob, all: readonly ChronosJob[]): Imported {
  const notes = unconvertedNotes(job, fields)
  const { name, command = '', container = {} } = job
  // A document cannot pause its job, which must not run because of an import.
  const { schedule, parents = [] } = job.disabled ? {} : job
  if (job.disabled)
    notes.push(
      `it was disabled, so it runs only when you start it. It had ${job.schedule ? `the schedule ${job.schedule}` : `the parents ${job.parents?.join(', ')}`}`,
    )
  if (/CHRONOS_/.test(command))
    notes.push('the command uses CHRONOS_ variables: use MESETA_JOB and similar variables')
  const env = Object.fromEntries(
    (job.environmentVariables ?? []).map(({ name, value }) => [name, value]),
  )
  const { place, notes: unplaced } = placeFrom(job.constraints ?? [])
  notes.push(...unplaced)
  const after = parents.map((parent) => {
    const isSoft = all.find((each) => each.name === parent)?.softError === true
    return isSoft ? { job: nameOf(parent), on: 'end' } : nameOf(parent)
  })
  const files = [...(job.fetch ?? []).map(({ uri }) => uri), ...(job.uris ?? [])]
  const isOnHost = (container.network ?? 'HOST').toUpperCase() === 'HOST'
  const zone = schedule && job.scheduleTimeZone
  return {
    kind: 'job',
    name: nameOf(name),
    document: {
      ...programOf(job),
      ...imageFields(container, job.runAsUser, notes),
      ...volumeFields(container.volumes ?? [], notes),
      ...(files.length > 0 && { fetch: files }),
      ...(!isOnHost && { net: container.networkName || 'bridge' }),
      // A time zone replaces the offset; the local time stays the same.
      ...(schedule && {
        schedule: zone ? schedule.replace(/(T[\d:.]+)(?:Z|[+-]\d\d:?\d\d)\//i, '$1/') : schedule,
      }),
      ...(zone && { zone }),
      ...(after.length > 0 && { after }),
      cpus: job.cpus || 0.1,
      mem: job.mem || 128,
      ...(job.disk && { disk: job.disk }),
      retries: job.retries ?? 2,
      ...(job.concurrent && { overlap: 'allow' }),
      ...(job.maxCompletionTime && { time_limit: job.maxCompletionTime }),
      ...(job.highPriority && { class: 'preferred' }),
      ...(Object.keys(env).length > 0 && { env }),
      ...(job.description && { description: job.description }),
      ...(Object.keys(place).length > 0 && { place }),
    },
    notes,
  }
}

/** Without a command, the arguments go to the entrypoint of the image. */
function programOf({ command = '', arguments: words = [], shell = true, container }: ChronosJob) {
  if (command === '' && container?.image) return words.length > 0 ? { args: words } : {}
  return { command: shell ? [command, ...words].join(' ') : [command, ...words] }
}
