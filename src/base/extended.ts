/**
 * The same as `{ ...base, ...more }`, for code that runs for every task. In Node 20, a literal that
 * begins with a spread and then adds fields is ten times slower. Each of its results also gets a
 * hidden class of its own, which slows down all code that reads them.
 */
export function extended<Base extends object, More extends object>(
  base: Base,
  more: More,
): Base & More {
  return Object.assign({}, base, more)
}
