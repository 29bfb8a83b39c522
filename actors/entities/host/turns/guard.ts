import type { Context } from '../../../../src/runtime/index.ts'

/** Logs what `run` throws, so that one entity's error does not end the host. */
export function guard(cx: Context, entity: string, run: () => void): void {
  try {
    run()
  } catch (error) {
    cx.log('error', `${entity}: ${(error as Error).message}`, { entity })
  }
}
