/** State that lives outside the components, and redraws those that use it. */
import { useState } from 'hono/jsx/dom'
import { useEffect } from './effect.ts'

export interface SharedState<Value> {
  get(): Value
  set(value: Value): void
  /** A hook. */
  use(): Value
}

export function sharedState<Value>(initial: Value): SharedState<Value> {
  const listeners = new Set<(value: Value) => void>()
  let current = initial
  return {
    get: () => current,
    set(value) {
      current = value
      for (const listener of listeners) listener(value)
    },
    use() {
      const [value, setValue] = useState(current)
      useEffect(() => {
        listeners.add(setValue)
        setValue(current)
        return () => listeners.delete(setValue)
      }, [])
      return value
    },
  }
}
