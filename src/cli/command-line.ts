/** Runs one command line, from its arguments to its exit code. */

import { CommanderError } from 'commander'
import {
  CommandError,
  codeOf,
  describeError,
  exitCodeFor,
  exitCodes,
} from '../base/command-error.ts'
import { plainTextTerminal } from '../terminal/plain-text.ts'
import { systemTerminal, type Terminal } from '../terminal/terminal.ts'
import type { Catalog } from './catalog.ts'
import { buildProgram, catalogOf, commandsFor } from './program.ts'

/** Runs it, and resolves with the exit code once all output has been written. */
export async function runCommandLine(argv: readonly string[], catalog?: Catalog): Promise<number> {
  const terminal = systemTerminal()
  const exitCode = await run(argv, terminal, catalog)
  await Promise.all([drained(process.stdout), drained(process.stderr)])
  return exitCode
}

/** Runs it on another terminal; tests run many commands this way in one process. */
export async function run(
  argv: readonly string[],
  given: Terminal,
  catalog?: Catalog,
): Promise<number> {
  const terminal = plainTextTerminal(given)
  let exitCode: number = exitCodes.ok
  const exit = (code: number) => {
    exitCode = code
  }
  try {
    const program = buildProgram({ terminal, exit }, await commandsFor(argv, catalog), catalog)
    await program.parseAsync([...argv], { from: 'user' })
    return exitCode
  } catch (error) {
    // Commander has printed help or the version. The code is 0 if the user asked for it.
    if (error instanceof CommanderError)
      return error.exitCode === 0 ? exitCodes.ok : exitCodes.usage
    terminal.note(describeError(await advised(error, argv, terminal)))
    const isRefused = error instanceof CommandError && error.details.refused_login === true
    return isRefused ? exitCodes.denied : exitCodeFor(codeOf(error))
  }
}

/** For the build. */
export function catalog(): Promise<Catalog> {
  return catalogOf(systemTerminal())
}

/** Loads the code about servers only for errors that they may explain. */
async function advised(
  error: unknown,
  argv: readonly string[],
  { env }: Terminal,
): Promise<unknown> {
  const codes = ['NO_LEADER', 'NO_SCHEDULER', 'CONNECTION_FAILED', 'DENIED']
  if (!(error instanceof CommandError)) return error
  const lacksLogin = error.details.missing_credentials !== undefined
  if (!lacksLogin && !codes.includes(error.code)) return error
  return import('../host/files/advice.ts')
    .then(({ withAdviceOnServers }) => withAdviceOnServers(error, argv, env))
    .catch(() => error)
}

/** Resolves once all output has been written: a pipe takes 64 KiB at a time. */
function drained(stream: NodeJS.WriteStream): Promise<void> {
  return new Promise((resolve) => stream.write('', () => resolve()))
}
