/**
 * Estimates how much longer a task runs, from the ages of all tasks of its kind that run now.
 *
 * While such tasks keep replacing each other, their ages are spread evenly over their duration, which
 * is thus twice the median. A task that is alone, or has outlived that duration, is expected to go on
 * the longer the older it is.
 */
export function expectedRemaining(ages: readonly number[]): (age: number) => number {
  const median = ages.toSorted((a, b) => a - b)[ages.length >> 1] ?? 0
  return (age) => Math.abs(2 * median - age)
}
