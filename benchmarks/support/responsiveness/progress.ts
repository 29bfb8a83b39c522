/** Says on stderr what has happened, after the seconds since the benchmark began. */
export function progress(text: string): void {
  process.stderr.write(`${process.uptime().toFixed(0).padStart(4)} s  ${text}\n`)
}
