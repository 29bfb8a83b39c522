/**
 * A copy of a document without one field, for code that runs for every task. A rest pattern is
 * several times slower.
 */
export function omit<Document extends object, Name extends keyof Document>(
  document: Document,
  omitted: Name,
): Omit<Document, Name> {
  const copy = {} as Document
  // Assigning to `__proto__` would change the prototype.
  for (const name in document)
    if (name !== (omitted as string) && name !== '__proto__') copy[name] = document[name]
  return copy
}
