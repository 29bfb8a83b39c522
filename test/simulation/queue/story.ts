/** Tells a run to a person: the cluster, the work, who ran where and when, and what `meseta queue` said. */
import type { Entry, Finding, History } from './history.ts'
import { type Amounts, endlessS, isArray, type QueuePlan, type Work } from './plan.ts'

interface Event {
  readonly atS: number
  readonly work: Work
  readonly text: string
  readonly isShown?: boolean
}

/** A story has only the last events of arrays and of the queue. */
const arrayEventsMax = 14
const shownEventsMax = 8

/** Everything, for `--trace`. */
export function eventsOf(history: History): string[] {
  return [...planLines(history.plan), ...allEvents(history).map(lineOf)]
}

/** What leads to the finding. */
export function storyOf(history: History, finding: Finding | undefined): string[] {
  const endS = finding?.atS ?? history.endS
  const events = allEvents(history).filter(({ atS }) => atS <= endS)
  const ofTasks = events.filter(({ isShown }) => !isShown)
  const shown = events.filter(({ isShown, work }) => isShown && work === finding?.work)
  const told = new Set([
    ...ofTasks.filter(({ work }) => !isArray(work)),
    ...ofTasks.filter(({ work }) => isArray(work)).slice(-arrayEventsMax),
    ...shown.slice(-shownEventsMax),
  ])
  const running = history.tasks.filter((task) => task.startS <= endS && task.endS > endS)
  const namesOn = (host: string) =>
    running.flatMap((task) => (task.host === host ? task.work.name : [])).join(', ')
  const entries = history.looks.findLast(({ atS }) => atS <= endS)?.entries ?? []
  return [
    ...planLines(history.plan),
    ...events.filter((each) => told.has(each)).map(lineOf),
    ...history.plan.hosts.map(
      ({ name }) => `in the end, ${name} runs ${namesOn(name) || 'nothing'}`,
    ),
    ...entries.map((entry) => `in the end, the queue has ${entry.work.name} ${entryText(entry)}`),
  ]
}

function planLines({ hosts, roles, work, preemption, isWatched }: QueuePlan): string[] {
  const hasModels = work.some(({ model }) => model !== undefined)
  return [
    ...hosts.map(({ name, size, model }) =>
      listOf(`host ${name}: ${sizeText(size)}`, hasModels && `model ${model}`),
    ),
    ...roles.flatMap(({ name, weight, guarantee, limit }) => {
      const settings = listOf(
        weight !== 1 && `weight ${weight}`,
        sizeText(guarantee) && `guarantee ${sizeText(guarantee)}`,
        sizeText(limit) && `limit ${sizeText(limit)}`,
      )
      return settings === '' ? [] : `role ${name}: ${settings}`
    }),
    ...(preemption === 'off' ? [] : [`preemption: ${preemption}`]),
    ...(isWatched ? [] : ['nobody looks at the queue']),
    ...work.map(workText),
  ]
}

function workText(work: Work): string {
  const { kind, role, name, owner, count, size, atS, runS, limitS, model } = work
  const { savingS, crashS, updateS } = work
  return listOf(
    `${kind} ${role}/${name} of ${owner} at ${atS} s: ${count} x ${sizeText(size)}`,
    runS !== endlessS && `runs ${runS} s`,
    limitS !== undefined && `${work.limitsRun ? 'time_limit' : 'task_time_limit'} ${limitS} s`,
    work.class !== 'normal' && work.class,
    model !== undefined && `on model ${model}`,
    savingS !== undefined && `needs ${savingS} s to end`,
    crashS !== undefined && `crashes at ${crashS} s`,
    updateS !== undefined && `is updated at ${updateS} s`,
  )
}

function allEvents({ tasks, looks }: History): Event[] {
  const ends = {
    finished: 'ends',
    crashed: 'crashes',
    replaced: 'is replaced',
    killed: 'is killed',
  }
  const events: Event[] = [
    ...tasks.flatMap(({ work, host, toldS }) =>
      toldS === undefined ? [] : { atS: toldS, work, text: `${work.name} gets SIGTERM on ${host}` },
    ),
    ...tasks.flatMap(({ work, host, endS, end }) =>
      end === undefined || !Number.isFinite(endS)
        ? []
        : { atS: endS, work, text: `${work.name} ${ends[end]} on ${host}` },
    ),
    ...tasks.map(({ work, host, startS }) => {
      return { atS: startS, work, text: `${work.name} starts on ${host}` }
    }),
  ]
  const said = new Map<Work, string>()
  for (const { atS, entries } of looks)
    for (const entry of entries) {
      const { work } = entry
      const text = `  the queue has ${work.name} ${entryText(entry)}`
      if (said.get(work) !== text) events.push({ atS, work, text, isShown: true })
      said.set(work, text)
    }
  return events.sort((a, b) => a.atS - b.atS)
}

function entryText({ position, startsByS, preemptsAtS, reasons }: Entry): string {
  return listOf(
    `at ${position ?? 'no position'}`,
    startsByS !== undefined && `to start by ${Math.round(startsByS)} s`,
    preemptsAtS !== undefined && `to preempt at ${Math.round(preemptsAtS)} s`,
    ...reasons.map(({ code, message }) => `${code} "${message}"`),
  )
}

function lineOf({ atS, text }: Event): string {
  return `${atS.toFixed(1).padStart(6)} ${text}`
}

/** Leaves out the memory of tasks that need little. */
function sizeText({ cpus, mem = 0, gpus }: Partial<Amounts>): string {
  return [cpus && `${cpus} cpus`, mem > 64 && `${mem} MB`, gpus && `${gpus} gpus`]
    .filter(Boolean)
    .join(' + ')
}

function listOf(...parts: Array<string | false>): string {
  return parts.filter(Boolean).join(', ')
}
