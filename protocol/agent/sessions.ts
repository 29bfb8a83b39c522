/**
 * Sessions: commands that users run beside a task, in its container, with input and output. They
 * replace Mesos' `ProcessIO` streams where there is no HTTP: each call is a request, and the reader
 * polls. An agent ends a session that nobody has read for 20 s.
 */
import Type from 'typebox'
import { accepted, answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { Bytes, Uint64 } from '../schemas/schema.ts'
import { CommandInfo } from '../v1/command.ts'
import { TtyInfo } from '../v1/container.ts'
import { ContainerId } from '../v1/ids.ts'

/** Maximum time that READ_SESSION waits, ms. */
export const readSessionWaitMsMax = 10_000
/** Maximum number of bytes in one piece of input. */
export const writeSessionBytesMax = 256 * 1024

const id = {
  /** Has a new `value`. Its `parent` is the container of the task, or of its executor. */
  container_id: ContainerId,
}

export const OpenSession = member(
  'OPEN_SESSION',
  'Runs a command beside a task: in its container, as its user, with its variables.',
  {
    open_session: Type.Object({
      ...id,
      command: CommandInfo,
      /** Gives the command a terminal, which combines its two outputs. */
      tty_info: Type.Optional(TtyInfo),
    }),
  },
  accepted,
)

export const ReadSession = answered(
  'READ_SESSION',
  'Returns the output of the command from these offsets on, and discards earlier output.',
  {
    read_session: Type.Object({
      ...id,
      stdout: Uint64,
      stderr: Uint64,
      /** How long to wait if there is no output; default 0. */
      wait_ms: Type.Optional(Type.Integer({ minimum: 0, maximum: readSessionWaitMsMax })),
      /** The agent forgets the session as soon as it returns the exit code, and not a minute later. */
      forget: Type.Optional(Type.Boolean()),
    }),
  },
  {
    read_session: Type.Object({
      stdout: Bytes,
      stderr: Bytes,
      /**
       * The exit code of the command: 128 + n for signal n, -1 if it was lost. Set once the command
       * has ended and all output has been read.
       */
      exit_code: Type.Optional(Type.Integer()),
    }),
  },
)

export const WriteSession = answered(
  'WRITE_SESSION',
  'Sends input to the command. Each call has one kind of input.',
  {
    write_session: Type.Object({
      ...id,
      /** A random number for this input. When it comes again, it has no further effect. */
      piece: Type.Optional(Uint64),
      data: Type.Optional(Bytes),
      /** Closes the input after this data. */
      close: Type.Optional(Type.Boolean()),
      tty_info: Type.Optional(TtyInfo),
      signal: Type.Optional(Type.Enum(['INT', 'QUIT', 'TERM', 'HUP', 'KILL'])),
      /** Ends the session and its processes. */
      end: Type.Optional(Type.Boolean()),
    }),
  },
  {
    write_session: Type.Object({
      /** False: the command has not read the previous input. Send it again. */
      taken: Type.Boolean(),
      /** COMPAT(0.9.0): its command sends input again only if this is true. It always is. */
      repeatable: Type.Optional(Type.Boolean()),
    }),
  },
)

export const sessionCalls = [OpenSession, ReadSession, WriteSession] as const
