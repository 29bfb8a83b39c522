type MayLack<T> = { [K in keyof T]-?: undefined extends T[K] ? K : never }[keyof T]

/** Without the fields that are undefined, which messages and records would carry as null. */
export function defined<T extends object>(fields: T) {
  const present: Record<string, unknown> = {}
  for (const name in fields) if (fields[name] !== undefined) present[name] = fields[name]
  return present as Omit<T, MayLack<T>> & { [K in MayLack<T>]?: Exclude<T[K], undefined> }
}
