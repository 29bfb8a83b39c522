const warned = new Set<string>()

/** A command may read a module several times, but warns of each subject once. */
export function warnOnce(subject: string, text: string): void {
  if (warned.has(subject)) return
  warned.add(subject)
  process.stderr.write(`warning: ${text}\n`)
}
