/** The masters' options for preemption. */
import Type from 'typebox'

export const defaultGraceMs = 30_000

const modes = ['off', 'guarantees', 'shares'] as const
const mode =
  'take resources from other roles for a role that waits below its guarantee (guarantees), or also below its fair share (shares)'
const grace =
  'time that frameworks have to give resources back before their tasks are killed, in milliseconds'

export const preemptionSettings = {
  preemption: Type.Optional(Type.Enum(modes, { description: mode, default: 'off' })),
  preemption_grace_ms: Type.Optional(
    Type.Number({ description: grace, default: defaultGraceMs, minimum: 0 }),
  ),
}

/** The same for commands that set up masters. Without a value, the masters' own setting applies. */
export const preemptionOverrides = {
  preemption: Type.Optional(Type.Enum(modes, { description: `${mode} (default: off)` })),
  preemption_grace_ms: Type.Optional(
    Type.Number({ description: `${grace} (default: ${defaultGraceMs})`, minimum: 0 }),
  ),
}

export interface PreemptionOptions {
  readonly preemption?: unknown
  readonly preemption_grace_ms?: unknown
}

/** The given options as flags with their values. */
export function preemptionFlags(options: PreemptionOptions): Array<readonly [string, string]> {
  const { preemption, preemption_grace_ms } = options
  return Object.entries({
    '--preemption': preemption,
    '--preemption-grace-ms': preemption_grace_ms,
  })
    .filter(([, value]) => value !== undefined)
    .map(([flag, value]) => [flag, String(value)])
}
