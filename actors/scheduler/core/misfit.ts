/** Why a task does not fit on an agent. */
export interface Misfit {
  /** A few words. */
  readonly text: string
  /** The resources that the agent lacks. */
  readonly lacks?: readonly string[]
  readonly isAboutPorts?: boolean
}

export function lackOf(lacks: readonly string[]): Misfit | undefined {
  return lacks.length > 0 ? { text: `lacks ${lacks.join(', ')}`, lacks } : undefined
}
