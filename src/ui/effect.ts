import { useLayoutEffect } from 'hono/jsx/dom'

/**
 * Use this in place of hono's `useEffect`. Hono runs an effect once for each render within a frame,
 * even after its dependencies have changed, and keeps only the last clean-up. A leaked stream would
 * go on drawing a page that the user has left.
 */
export function useEffect(
  effect: Parameters<typeof useLayoutEffect>[0],
  dependencies?: readonly unknown[],
): void {
  useLayoutEffect(() => {
    let cleanUp: ReturnType<typeof effect>
    const frame = requestAnimationFrame(() => {
      cleanUp = effect()
    })
    return () => {
      cancelAnimationFrame(frame)
      cleanUp?.()
    }
  }, dependencies)
}
