/** Formats numbers, times and states for people. */
import type { AgentCondition, FrameworkCondition, TaskState } from './view-models/index.ts'
import { inZone } from './zone.ts'

const counts = new Intl.NumberFormat('en-US', { maximumFractionDigits: 2 })
const short = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 })

export function count(value: number): string {
  return counts.format(value)
}

/** @example sentence('running') // 'Running' */
export function sentence(words: string): string {
  return `${words.charAt(0).toUpperCase()}${words.slice(1)}`
}

/** @example plural(1, 'agent') // '1 agent' */
export function plural(value: number, noun: string, many = `${noun}s`): string {
  return `${count(value)} ${value === 1 ? noun : many}`
}

/** The unit for an amount in MB, and its size in MB. */
export function memoryUnit(mb: number): readonly [unit: string, size: number] {
  if (mb >= 1024 ** 3) return ['PB', 1024 ** 3]
  if (mb >= 1024 * 1024) return ['TB', 1024 * 1024]
  return mb >= 1024 ? ['GB', 1024] : ['MB', 1]
}

/** @example memory(2048) // '2 GB' */
export function memory(mb: number): string {
  const [unit, size] = memoryUnit(mb)
  return `${short.format(mb / size)} ${unit}`
}

export function bytes(value: number): string {
  return value < 1024
    ? `${value} B`
    : value < 1024 * 1024
      ? `${short.format(value / 1024)} KB`
      : memory(value / 1024 / 1024)
}

export function percent(share: number): string {
  return `${(100 * share).toFixed(1)} %`
}

/** @example duration(123_000) // '2 m 3 s' */
export function duration(ms: number): string {
  if (ms < 0) return '0 s'
  if (ms < 1000) return ms < 100 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`
  const seconds = Math.floor(ms / 1000)
  if (seconds < 60) return `${seconds} s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return `${minutes} m ${seconds % 60} s`
  const hours = Math.floor(minutes / 60)
  return hours < 48 ? `${hours} h ${minutes % 60} m` : `${Math.floor(hours / 24)} d ${hours % 24} h`
}

const clock = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium', ...inZone })
const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', ...inZone })
const whole = new Intl.DateTimeFormat('en-GB', { dateStyle: 'full', timeStyle: 'long', ...inZone })

/** The time, with the date if it is not today. */
export function time(ms: number, nowMs: number): string {
  const text = clock.format(ms)
  return day.format(ms) === day.format(nowMs) ? text : `${day.format(ms)} ${text.slice(0, 5)}`
}

export function clockTime(ms: number): string {
  return clock.format(ms)
}

/** The time with milliseconds, because events within one second have an order. */
export function momentTime(ms: number, nowMs: number): string {
  const text = time(ms, nowMs)
  return text === clock.format(ms)
    ? `${text}.${String(Math.floor(ms) % 1000).padStart(3, '0')}`
    : text
}

export function exactTime(ms: number): string {
  return whole.format(ms)
}

/** Symbol and colour of a state, which is also written in words. */
export type Mark = 'run' | 'start' | 'stage' | 'done' | 'fail' | 'kill' | 'lost' | 'drain' | 'off'

type StateLabel = readonly [mark: Mark, word: string]

const states: Readonly<Record<TaskState | AgentCondition | FrameworkCondition, StateLabel>> = {
  TASK_STAGING: ['stage', 'staging'],
  TASK_STARTING: ['start', 'starting'],
  TASK_RUNNING: ['run', 'running'],
  TASK_KILLING: ['kill', 'killing'],
  TASK_FINISHED: ['done', 'finished'],
  TASK_FAILED: ['fail', 'failed'],
  TASK_KILLED: ['kill', 'killed'],
  TASK_ERROR: ['fail', 'refused'],
  TASK_LOST: ['fail', 'lost'],
  TASK_DROPPED: ['fail', 'dropped'],
  TASK_UNREACHABLE: ['lost', 'unreachable'],
  TASK_GONE: ['lost', 'gone'],
  TASK_GONE_BY_OPERATOR: ['lost', 'gone'],
  TASK_UNKNOWN: ['lost', 'unknown'],
  active: ['run', 'active'],
  draining: ['drain', 'draining'],
  drained: ['drain', 'drained'],
  deactivated: ['off', 'deactivated'],
  disconnected: ['lost', 'disconnected'],
  unreachable: ['lost', 'unreachable'],
  recovering: ['start', 'recovering'],
  suppressed: ['off', 'suppressed'],
  ended: ['kill', 'ended'],
}

/** For services, their instances, and runs of jobs. */
const workloadStates: Readonly<Record<string, StateLabel>> = {
  running: ['run', 'running'],
  starting: ['start', 'starting'],
  blocked: ['fail', 'blocked'],
  failing: ['fail', 'failing'],
  available: ['run', 'available'],
  completed: ['done', 'completed'],
  ending: ['kill', 'ending'],
  updating: ['start', 'updating'],
  canary: ['start', 'canary running'],
  reverting: ['drain', 'reverting'],
  paused: ['off', 'paused'],
  stopped: ['kill', 'stopped'],
  waiting: ['stage', 'waiting'],
  finished: ['done', 'finished'],
  failed: ['fail', 'failed'],
  missed: ['fail', 'missed'],
  skipped: ['kill', 'skipped'],
}

export function stateLabel(state: string): StateLabel {
  return (
    (states as Readonly<Record<string, StateLabel>>)[state] ??
    workloadStates[state] ?? ['lost', state]
  )
}
