/** The command of a service or job, its user, login and variables, as given on a command line. */
import Type from 'typebox'
import { usage } from '../base/command-error.ts'
import { checkVariableName, referencesOf } from './tasks/secrets.ts'

/** @param owner what gets the variables */
export function variableSettings(owner: string) {
  return {
    user: Type.String({
      description: `user that the ${owner} run as (default: the team's user, else the scheduler's --user)`,
      default: '',
      placeholder: 'USER',
    }),
    env: Type.Array(Type.String(), {
      description: `environment variable of the ${owner}`,
      default: [],
      short: 'e',
      placeholder: 'K=V',
    }),
    secret: Type.Array(Type.String(), {
      description: 'environment variable with the value of a secret (see "meseta secret")',
      default: [],
      placeholder: 'K=SECRET',
    }),
    login: Type.Array(Type.String(), {
      description: `give the ${owner} a login in their role: actors or framework`,
      default: [],
      placeholder: 'KIND',
    }),
  }
}

/**
 * Fields of a document.
 * @param words one word is a line for the shell, several are a program and its arguments
 * @throws CommandError USAGE
 */
export function commandFields(
  words: readonly string[],
  {
    user,
    env,
    secret,
    login = [],
  }: {
    readonly user: string
    readonly env: readonly string[]
    readonly secret: readonly string[]
    readonly login?: readonly string[]
  },
) {
  const secrets = referencesOf({ env, secret })
  return {
    command: words.length === 1 ? words[0] : words,
    ...(user !== '' && { user }),
    env: variablesOf(env),
    ...(Object.keys(secrets).length > 0 && { secrets }),
    ...(login.length > 0 && { login }),
  }
}

/** The words after a name, which `--` may separate. */
export function wordsOf(given: readonly string[]): readonly string[] {
  return given[0] === '--' ? given.slice(1) : given
}

/** `K=V` pairs as a table. @throws CommandError USAGE */
export function variablesOf(pairs: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    pairs.map((pair) => {
      const [, name, value] = /^([^=\s]+)=(.*)$/s.exec(pair) ?? []
      if (name === undefined)
        throw usage(
          `a variable must be KEY=VALUE, not '${pair}'`,
          `Example: ${/^\w+$/.test(pair) ? pair : 'KEY'}=VALUE`,
        )
      checkVariableName(name)
      return [name, value ?? '']
    }),
  )
}
