/**
 * The name with which the broker of a server greets its clients. It tells them that a server runs
 * beside the broker, and of which generation. See docs/internals/servers.md.
 */

export function brokerName(id: string, generation = 0): string {
  return `${id}.generation.${generation}`
}

/** Undefined for any other broker. */
export function generationOfBroker(name: string): number | undefined {
  const digits = /\.generation\.(\d+)$/.exec(name)?.[1]
  return digits === undefined ? undefined : Number(digits)
}
