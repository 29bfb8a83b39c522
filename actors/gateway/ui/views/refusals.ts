/** Operations that the master has refused. A refused task never starts, so only its framework tells of it. */
import type { FrameworkState } from '../../../../protocol/v1/state.ts'
import { link } from '../../../../src/ui/address.ts'
import type { Contents } from '../../mirror/index.ts'

const RECENT_MS = 3_600_000

interface Refusal {
  readonly message: string
  readonly at: number
}

/** The last refusal of a framework, if it was within the last hour. */
export function recentRefusal(framework: FrameworkState, nowMs: number): Refusal | undefined {
  const last = framework.failed_operations?.at(-1)
  if (last === undefined) return undefined
  const at = Math.round(last.time.nanoseconds / 1e6)
  return at > nowMs - RECENT_MS ? { message: last.message, at } : undefined
}

/** The address of the framework that has recent refusals, or of a list if several have. */
export function refusalsLink(contents: Contents, nowMs: number): string | undefined {
  const all = [...contents.frameworks.values(), ...contents.completedFrameworks.values()]
  const [first, second] = all.filter((framework) => recentRefusal(framework, nowMs))
  if (second !== undefined) return '/frameworks?refused=recently'
  return first && link('frameworks', first.framework_info.id?.value ?? '')
}
