/** Log lines of a running node: JSON for programs, readable text on a terminal. */

import type { EventEmitter } from 'node:events'
import { fstatSync } from 'node:fs'
import { isatty } from 'node:tty'
import type { DestinationStream, Logger } from 'pino'
import { escapeControls } from '../../base/control-characters.ts'
import { Journal, type JournaledLog } from '../../runtime/inspect/log-journal.ts'
import type { Log, LogLevel } from '../../runtime/ports.ts'
import { loadPino, loadPinoPretty } from '../on-demand.cjs'
import { isNoSpace } from '../storage/disk.ts'
import { patientOutput } from './patient-output.ts'

export interface PinoLogOptions {
  /** Lines below this level are dropped. Default: `info`. */
  readonly level?: LogLevel
  /** File descriptor. Default: 2, since standard output is for the result of a command. */
  readonly fd?: number
  /** Default: true if `fd` is a terminal. */
  readonly pretty?: boolean
  /** Fields added to every line, such as the node's name. */
  readonly base?: Readonly<Record<string, unknown>>
  /** For the log of a node: goes on when a file or a pipe stops taking lines, as when its disk hangs. */
  readonly outlastsDisk?: boolean
}

/**
 * An Error in a field named `error` is written with its stack and causes. Lines are written
 * synchronously, because the last ones before a crash matter most.
 */
export function pinoLog(options: PinoLogOptions = {}): Log & JournaledLog {
  let logger: Logger | undefined
  const journal = new Journal(options.level ?? 'info')
  return {
    journal,
    write(lineLevel, message, fields = {}) {
      if (!journal.takes(lineLevel)) return
      journal.add(Date.now(), lineLevel, message, fields)
      logger ??= open(options)
      logger[lineLevel](fields, message)
    },
  }
}

/** The library is loaded at the first line: a command that logs nothing starts in half the time. */
function open({ fd = 2, base = {}, pretty = isatty(fd), outlastsDisk }: PinoLogOptions): Logger {
  const { destination, pino, stdSerializers, symbols } = loadPino() as typeof import('pino')
  const direct = droppingWhenFull(() => destination({ fd, sync: true }))
  const notice = (dropped: number): string => {
    const msg = `dropped ${dropped} lines, because the log's file or pipe took none for too long`
    return `${pretty ? msg : JSON.stringify({ level: 40, time: Date.now(), ...base, msg })}\n`
  }
  const patient = outlastsDisk ? patientOutput(fd, direct, notice) : undefined
  const stream = pretty
    ? readable(fd, patient)
    : isJournal(fd)
      ? withPriority(destination({ fd, sync: true }), symbols.needsMetadataGsym)
      : (patient ?? direct)
  // The journal decides which lines are logged, and can change the level.
  const serializers = { error: stdSerializers.errWithCause }
  const hooks = { streamWrite: pretty ? withVisibleControls : escapeControls }
  return pino({ level: 'trace', base, serializers, hooks }, stream)
}

function readable(fd: number, output: DestinationStream | undefined): DestinationStream {
  const library = loadPinoPretty() as typeof import('pino-pretty')
  const options = { ignore: 'pid', translateTime: 'SYS:HH:MM:ss.l' }
  if (output === undefined) return library({ ...options, destination: fd, sync: true })
  const format = library.prettyFactory(options)
  return { write: (line) => output.write(format(line)) }
}

/**
 * Drops the lines that a full disk does not take. The library's stream would end the process, or keep
 * them in memory without a limit.
 */
function droppingWhenFull(open: () => DestinationStream & EventEmitter): DestinationStream {
  let stream: DestinationStream | undefined
  /** Ends a line that was written in part. */
  let separator = ''
  const onError = (error: NodeJS.ErrnoException) => {
    // The library stops writing to a closed pipe.
    if (error.code === 'EPIPE') return
    if (!isNoSpace(error)) throw error
    stream = undefined
    separator = '\n'
  }
  return {
    write(line) {
      const text = separator + line
      separator = ''
      stream ??= open().on('error', onError)
      stream.write(text)
    },
  }
}

/**
 * The pretty printer parses a line, and prints some strings as they are. So the escapes of control
 * characters must still be escapes after that. Line feeds stay, for stacks.
 */
function withVisibleControls(json: string): string {
  return escapeControls(json).replace(/\\(?:u(?!d[89a-f])|[bfr]|(.))/g, (found, kept) =>
    kept === undefined ? `\\${found}` : found,
  )
}

/** Whether systemd hands what is written there to its journal: systemd.exec(5). */
function isJournal(fd: number): boolean {
  const { JOURNAL_STREAM: given } = process.env
  if (given === undefined) return false
  const { dev, ino } = fstatSync(fd)
  return given === `${dev}:${ino}`
}

/** Of syslog, by the level of a line divided by 10. */
const priorities = [7, 7, 7, 6, 4, 3, 2]

/** The journal takes a priority off the beginning of a line, so that `journalctl -p warning` finds it. */
function withPriority(stream: DestinationStream, metadata: symbol): DestinationStream {
  return {
    // The library then sets `lastLevel` before each line.
    [metadata]: true,
    lastLevel: 0,
    write(line: string) {
      stream.write(`<${priorities[this.lastLevel / 10]}>${line}`)
    },
  } as DestinationStream & { lastLevel: number }
}
