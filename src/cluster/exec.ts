/** Connects this process' own terminal, or its streams, to a session on an agent. */

import { randomUUID } from 'node:crypto'
import { PassThrough } from 'node:stream'
import { OpenSession, WriteSession, writeSessionBytesMax } from '../../protocol/agent/sessions.ts'
import { GetAgentHealth } from '../../protocol/operator/index.ts'
import type { Payload, Reply } from '../../protocol/schemas/message.ts'
import type { ContainerId } from '../../protocol/v1/ids.ts'
import type { Task } from '../../protocol/v1/task.ts'
import { CommandError } from '../base/command-error.ts'
import { sendInput, withRetry } from '../sandbox/retrying.ts'
import type { Terminal } from '../terminal/terminal.ts'
import type { ClusterClient } from './connection.ts'
import { ignoreRefusal } from './refusals.ts'
import { type Input, readSession, type SessionCall, writeSession } from './session.ts'
import { containerOf } from './tasks.ts'

export interface SessionOptions {
  readonly client: ClusterClient
  readonly agentId: string
  readonly containerId: ContainerId
  /** Whether to pass standard input on. */
  readonly input: boolean
  /** Whether the command has a terminal. */
  readonly terminal: boolean
  /** Calls back when nobody reads the output any more. */
  readonly onClosed: (listener: () => void) => void
}

export interface Exec {
  readonly program: string
  readonly args: readonly string[]
  /** Whether to pass standard input on. */
  readonly input: boolean
  readonly tty: boolean
  /** Empty or absent: the task's user. */
  readonly user?: string
}

/**
 * Runs a command in the container of a task, and resolves with its exit code.
 * @throws CommandError NOT_RUNNING or SESSION_LOST
 */
export async function execInTask(
  client: ClusterClient,
  task: Task,
  { program: value, args, input, tty, user }: Exec,
  { env: { TERM = 'xterm' }, onClosed, note }: Terminal,
): Promise<number> {
  const agentId = task.agent_id.value
  const containerId = { value: randomUUID(), parent: containerOf(task) }
  const variables = tty ? [{ name: 'TERM', value: TERM }] : []
  await client
    .agent(agentId, OpenSession, {
      open_session: {
        container_id: containerId,
        command: {
          shell: false,
          value,
          arguments: [value, ...args],
          environment: { variables },
          ...(user && { user }),
        },
        ...(tty && { tty_info: windowInfo() }),
      },
    })
    .catch(inPlainWords)
  const code = await joinSession({ client, agentId, containerId, input, terminal: tty, onClosed })
  const hint = await explainExitCode(client, agentId, code)
  if (hint !== undefined) note(hint)
  if (code >= 0) return code
  throw new CommandError(
    'SESSION_LOST',
    'The connection to the command was lost, so its exit code is unknown.',
    `Check its effects, and whether the task is still running: meseta task info ${task.task_id.value}`,
  )
}

/** The output of a session passes through files on its host (containers/exec/session.pl). */
const outputCutOff = 74
const diskMs = 2000

/** Undefined unless the exit code may be the session's own, and not the command's. */
export async function explainExitCode(
  client: ClusterClient,
  agentId: string,
  code: number,
): Promise<string | undefined> {
  if (code !== outputCutOff) return undefined
  const call = { type: GetAgentHealth.name }
  const answer = await client.request(client.subjects.masterCall, call, diskMs).catch(ignoreRefusal)
  const { agents = [] } =
    (answer as Reply<typeof GetAgentHealth> | undefined)?.get_agent_health ?? {}
  const { hostname, full_disk } = agents.find(({ id }) => id === agentId) ?? {}
  return full_disk === undefined
    ? `If the command has not exited with ${code} by itself, some of its output was lost, as on a host with a full disk. See "meseta status".`
    : `The disk of ${hostname} is full, so some output of the command was lost. "meseta status" says what fills it.`
}

/** A refusal names the rule, which tells a member nothing. */
function inPlainWords(error: unknown): never {
  if (!(error instanceof CommandError)) throw error
  const { code, advice, details } = error
  const [rule = ''] = String(details.action).split(' ')
  if (!rule.startsWith('launch_nested_') || details.object === undefined) throw error
  const message = `${details.principal} may not enter a task as the user ${details.object}.`
  throw new CommandError(code, message, `${advice} The rule is ${rule}.`, { details })
}

/** Runs until the command has ended, and resolves with its exit code. */
async function joinSession(options: SessionOptions): Promise<number> {
  const { containerId, input, terminal } = options
  const call = callTo(options)
  const write = (part: Input) => writeSession(call, containerId, part)
  const signals = new Signals()
  let wasInterrupted = false
  const ended = new Promise<number>((resolve) => {
    const end = (code: number) => () =>
      void write({ end: true })
        .catch(() => undefined)
        .then(() => resolve(code))
    signals.on('SIGTERM', end(143))
    signals.on('SIGHUP', end(129))
    options.onClosed(end(0))
    signals.on('SIGINT', () => {
      if (wasInterrupted) return end(130)()
      wasInterrupted = true
      write({ signal: 'INT' }).catch(() => undefined)
    })
  })
  const typing = input ? typeInto(write, { terminal, closes: true }) : undefined
  if (!input && !terminal) await write({ close: true })
  try {
    const read = readSession(call, containerId, toOwn)
    return await Promise.race([read, ended, ...(typing ? [typing.trouble] : [])])
  } finally {
    signals.forget()
    typing?.stop()
  }
}

export interface Typing {
  /** Rejects when input cannot be passed on. */
  readonly trouble: Promise<never>
  /** Resolves at Ctrl-P Ctrl-Q in a terminal. */
  readonly left: Promise<'left'>
  stop(): void
}

/**
 * Passes standard input on, and the size of the terminal if the command has one.
 * @param closes whether its end closes the command's input, because nobody else writes to it
 */
export function typeInto(
  write: (part: Input) => Promise<void>,
  { terminal, closes }: { readonly terminal: boolean; readonly closes: boolean },
): Typing {
  const { stdin } = process
  const isRaw = terminal && stdin.isTTY
  const signals = new Signals()
  const { promise: left, resolve: leave } = Promise.withResolvers<'left'>()
  if (isRaw) stdin.setRawMode(true)
  if (terminal)
    signals.on('SIGWINCH', () => void write({ tty_info: windowInfo() }).catch(() => undefined))
  // Input that arrives while a piece is being sent is sent as one piece.
  const input = stdin.pipe(new PassThrough({ highWaterMark: writeSessionBytesMax }))
  const mayLeave = isRaw && !closes
  const pass = async () => {
    let begins = false
    for await (const typed of input) {
      const data: Buffer = begins ? Buffer.concat([leaving.subarray(0, 1), typed]) : typed
      if (mayLeave && data.includes(leaving)) return leave('left')
      // The first of the two keys is only sent with the next one.
      begins = mayLeave && data.at(-1) === leaving[0]
      const ready = begins ? data.subarray(0, -1) : data
      if (ready.length > 0) await write({ data: ready })
    }
    if (closes) await write({ close: true })
  }
  const passed = pass()
  return {
    trouble: new Promise((_, reject) => passed.catch(reject)),
    left,
    stop() {
      signals.forget()
      if (isRaw) stdin.setRawMode(false)
      stdin.destroy()
    },
  }
}

/** Ctrl-P Ctrl-Q, as in docker. */
const leaving = Buffer.from([16, 17])

/** Sends input for the command of a task. */
export function inputOf(target: Pick<SessionOptions, 'client' | 'agentId' | 'containerId'>) {
  const call = callTo(target)
  return (part: Input) => writeSession(call, target.containerId, part)
}

const reconnect =
  'Check your network and "meseta status", then connect again. Work that must outlast your connection belongs in "meseta job run".'

/** @param advice for a host that no longer answers */
export function callTo(
  { client, agentId }: Pick<SessionOptions, 'client' | 'agentId'>,
  advice: string = reconnect,
): SessionCall {
  const call: SessionCall = async (message, fields) => {
    if (!('write_session' in fields)) return withRetry(() => client.agent(agentId, message, fields))
    const input = fields.write_session as Payload<typeof WriteSession>['write_session']
    const write_session = await sendInput(async (piece) => {
      const numbered = { write_session: { ...input, piece } }
      return (await client.agent(agentId, WriteSession, numbered)).write_session
    })
    return { type: 'WRITE_SESSION', write_session } as Reply<typeof message>
  }
  return (message, fields) => call(message, fields).catch((error) => explainSilence(error, advice))
}

/** The code stays, because scripts rely on its exit code. */
function explainSilence(error: unknown, advice: string): never {
  if (!(error instanceof CommandError && ['TIMEOUT', 'NO_RESPONDERS'].includes(error.code)))
    throw error
  throw new CommandError(
    error.code,
    "The session was lost, because the task's host no longer answers.",
    advice,
    { details: error.details },
  )
}

class Signals {
  readonly #undo: Array<() => void> = []

  on(signal: NodeJS.Signals, listener: () => void): void {
    process.on(signal, listener)
    this.#undo.push(() => process.off(signal, listener))
  }

  forget(): void {
    for (const undo of this.#undo) undo()
  }
}

/** The window size of this terminal. */
export function windowInfo(): { window_size: { rows: number; columns: number } } {
  const { rows = 24, columns = 80 } = process.stdout
  return { window_size: { rows, columns } }
}

async function toOwn(output: 'stdout' | 'stderr', data: Uint8Array): Promise<void> {
  const stream = process[output]
  if (!stream.write(data)) await new Promise((resolve) => stream.once('drain', resolve))
}
