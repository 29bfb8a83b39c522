const said = new Set<string>()

/** A command may read a module several times, but says each thing once. */
export function noteOnce(text: string): void {
  if (said.has(text)) return
  said.add(text)
  process.stderr.write(`${text}\n`)
}

export function warnOnce(text: string): void {
  noteOnce(`warning: ${text}`)
}
