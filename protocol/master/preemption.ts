/** The masters' options for preemption. */
import Type from 'typebox'

export const defaultGraceMs = 30_000
export const defaultKillGraceMs = 30_000

const modes = ['off', 'guarantees', 'shares'] as const
const mode =
  'take resources from other roles for a role that waits below its guarantee (guarantees), or also below its fair share (shares)'
const grace =
  'time that frameworks have to give resources back before their tasks are killed, in milliseconds'
const killGrace =
  'longest time between SIGTERM and SIGKILL for a preempted task, whatever its own grace period, in milliseconds'

export const preemptionSettings = {
  preemption: Type.Optional(Type.Enum(modes, { description: mode, default: 'off' })),
  preemption_grace_ms: Type.Optional(
    Type.Number({ description: grace, default: defaultGraceMs, minimum: 0 }),
  ),
  preemption_kill_grace_ms: Type.Optional(
    Type.Number({ description: killGrace, default: defaultKillGraceMs, minimum: 0 }),
  ),
}

/** The same for commands that set up masters. Without a value, the masters' own setting applies. */
export const preemptionOverrides = {
  preemption: Type.Optional(Type.Enum(modes, { description: `${mode} (default: off)` })),
  preemption_grace_ms: Type.Optional(
    Type.Number({ description: `${grace} (default: ${defaultGraceMs})`, minimum: 0 }),
  ),
  preemption_kill_grace_ms: Type.Optional(
    Type.Number({ description: `${killGrace} (default: ${defaultKillGraceMs})`, minimum: 0 }),
  ),
}

type Name = keyof typeof preemptionSettings
export const preemptionNames = Object.keys(preemptionSettings) as readonly Name[]

export type PreemptionOptions = { readonly [name in Name]?: string | number | undefined }

/** The options that have a value, each with it. */
export function givenPreemption(
  options: PreemptionOptions,
): Array<readonly [Name, string | number]> {
  return preemptionNames.flatMap((name) =>
    options[name] === undefined ? [] : [[name, options[name]] as const],
  )
}

/** The given options as flags with their values. */
export function preemptionFlags(options: PreemptionOptions): Array<readonly [string, string]> {
  return givenPreemption(options).map(([name, value]) => [
    `--${name.replaceAll('_', '-')}`,
    String(value),
  ])
}
