/**
 * The `workdir` of a task without an image: a directory of its host, such as a shared home. The command
 * enters it by itself, so it has only the rights of its user. With it
 * often come the functions of the submitter's shell, such as `module`. Pure.
 */
import { singleQuoted } from '../base/input/shell.ts'
import type { TaskDocument } from './task-spec.ts'

type Task = Partial<
  Pick<TaskDocument, 'command' | 'image' | 'workdir' | 'health' | 'env' | 'secrets'>
>
type Command = NonNullable<TaskDocument['command']>

const complaint = `"meseta: the user $(/usr/bin/id -un) cannot enter the workdir on $(/bin/uname -n). It must exist on all agents, and be open to that user."`

/** The same task, with a command and a health check that begin in its `workdir`, and have its functions. */
export function enteringWorkdir<Given extends Task>(task: Given): Given {
  const { workdir, ...rest } = task
  const { command, image, health } = task
  if (image !== undefined || command === undefined) return task
  const names = Object.keys({ ...task.env, ...task.secrets })
  const hasFunctions = names.some((name) => name.startsWith('BASH_FUNC_'))
  if (workdir === undefined && !hasFunctions) return task
  const entering = (given: Command): Command => {
    const each = workdir === undefined ? given : commandIn(workdir, given, names)
    // Other shells drop the functions that bash exports.
    return hasFunctions && typeof each === 'string' ? ['/bin/bash', '-c', each] : each
  }
  return {
    ...rest,
    command: entering(command),
    ...(health?.command !== undefined && {
      health: { ...health, command: entering(health.command) },
    }),
  } as Given
}

/** A line for the shell that begins in a directory. */
export function lineIn(directory: string, line: string): string {
  return `cd ${singleQuoted(directory)} || { echo ${complaint} >&2; exit 125; }; ${line}`
}

function commandIn(directory: string, command: Command, variables: readonly string[]): Command {
  if (typeof command === 'string') return lineIn(directory, command)
  // A shell drops variables with other names, such as the functions that bash exports.
  return variables.every((name) => /^[A-Za-z_]\w*$/.test(name))
    ? ['/bin/sh', '-c', lineIn(directory, 'exec "$@"'), 'sh', ...command]
    : ['/usr/bin/env', '-C', directory, `PWD=${directory}`, ...command]
}
