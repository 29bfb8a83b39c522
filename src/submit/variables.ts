/** The user, login and variables of a service or job, as given on a command line. */
import { usage } from '../base/command-error.ts'
import { checkVariableName, referencesOf } from './tasks/secrets.ts'

/** Fields of a document. @throws CommandError USAGE */
export function variableFields({
  user,
  env,
  secret,
  login,
}: { readonly user: string } & Readonly<Record<'env' | 'secret' | 'login', readonly string[]>>) {
  const secrets = referencesOf({ env, secret })
  return {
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
