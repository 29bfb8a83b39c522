/** Finds services or jobs that would wait for each other. Pure. */

/** The first cycle, as `a, b, a`. */
export function cycleAmong(
  names: Iterable<string>,
  parentsOf: (name: string) => readonly string[],
): string | undefined {
  const done = new Set<string>()
  for (const start of names) {
    // With the parents that are still to visit. A long chain would overflow the call stack.
    const path = new Map<string, string[]>()
    const stack: string[] = []
    const enter = (name: string) => {
      path.set(name, [...parentsOf(name)])
      stack.push(name)
    }
    enter(start)
    for (let name = stack.at(-1); name !== undefined; name = stack.at(-1)) {
      const parent = path.get(name)?.pop()
      if (parent === undefined) {
        done.add(name)
        path.delete(name)
        stack.pop()
      } else if (path.has(parent)) return [...stack.slice(stack.indexOf(parent)), parent].join(', ')
      else if (!done.has(parent)) enter(parent)
    }
  }
  return undefined
}
