/**
 * Secrets of `meseta run`, services and jobs. Their values are never on the command line, which
 * other users can see.
 */
import type { Secret } from '../../../protocol/v1/resources.ts'
import { usage } from '../../base/command-error.ts'
import { referenceProblem } from '../../security/secrets/index.ts'
import { reservedKey } from '../../workloads/fields.ts'
import type { RunOptions } from './options.ts'

/** @throws CommandError USAGE */
export function secretsOf(
  { secret, env }: Pick<RunOptions, 'secret' | 'env'>,
  variables: Readonly<Record<string, string | undefined>>,
): Record<string, Secret> {
  return Object.fromEntries(
    secret.map((text) => {
      const { variable, name } = parse(text, env)
      return [variable, name === undefined ? own(variable, variables[variable]) : agents(name)]
    }),
  )
}

/**
 * For services and jobs: the name of an agents' secret by variable. The scheduler stores what it is
 * given, so it never gets a value.
 * @throws CommandError USAGE
 */
export function referencesOf({
  secret,
  env,
}: Readonly<Record<'secret' | 'env', readonly string[]>>): Record<string, string> {
  return Object.fromEntries(
    secret.map((text) => {
      const { variable, name } = parse(text, env)
      const problem = name === undefined ? `${variable} needs =SECRET` : referenceProblem({ name })
      if (name === undefined || problem !== undefined)
        throw usage(
          `--secret: ${problem}`,
          'Store the value with "meseta secret set NAME" and give that name. For a secret of the agents, put the value into a file there.',
        )
      return [variable, name]
    }),
  )
}

/** @throws CommandError USAGE */
export function checkVariableName(name: string): void {
  if (name === reservedKey) throw usage(`${name} is a reserved name; give the variable another one`)
}

function parse(text: string, env: readonly string[]) {
  const [, variable = '', , name] = /^([^=\s]+)(=(.*))?$/.exec(text) ?? []
  if (variable === '') throw usage(`--secret: '${text}' must be VARIABLE or VARIABLE=SECRET`)
  checkVariableName(variable)
  if (env.some((pair) => pair.startsWith(`${variable}=`)))
    throw usage(`--secret, --env: both set ${variable}`)
  return { variable, name }
}

function own(variable: string, value: string | undefined): Secret {
  if (value !== undefined)
    return { type: 'VALUE', value: { data: new TextEncoder().encode(value) } }
  throw usage(
    `--secret: ${variable} is not set here`,
    `Set it first, or use a secret on the agents: --secret ${variable}=SECRET`,
  )
}

function agents(name: string): Secret {
  const problem = referenceProblem({ name })
  if (problem === undefined) return { type: 'REFERENCE', reference: { name } }
  throw usage(
    `--secret: ${problem}`,
    'Do not put the value on the command line: set the variable, and give only its name.',
  )
}
