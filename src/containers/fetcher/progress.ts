/**
 * The progress of a download. The downloading program prints it as lines, less often the longer it
 * takes, and its agent reads the last one on demand.
 */
import { mebibyte } from '../../base/bytes.ts'

interface Progress {
  /** The source without possible secrets. */
  readonly what: string
  readonly bytes: number
  /** If it is known. */
  readonly bytesTotal?: number
}

const prefix = 'progress '
const firstMs = 1000

/** Prints it at intervals, until the returned function is called. */
export function reportProgress(readProgress: () => Promise<Progress> | Progress): () => void {
  const beganMs = performance.now()
  let timer: NodeJS.Timeout
  let isOver = false
  const next = () => {
    if (isOver) return
    timer = setTimeout(tell, Math.max(firstMs, (performance.now() - beganMs) / 20))
    timer.unref()
  }
  const tell = async () => {
    const progress = await readProgress()
    if (!isOver) process.stdout.write(`${prefix}${JSON.stringify(progress)}\n`)
    next()
  }
  next()
  return () => {
    isOver = true
    clearTimeout(timer)
  }
}

/**
 * `fetching https://example.com/data.tar: 12 of 400 MB`; undefined if the output has no progress.
 */
export function progressIn(output: string): string | undefined {
  const line = output.split('\n').findLast((each) => each.startsWith(prefix) && each.endsWith('}'))
  if (line === undefined) return undefined
  const { what, bytes, bytesTotal } = JSON.parse(line.slice(prefix.length)) as Progress
  const amount = (of: number) => (of / mebibyte).toFixed(of < 10 * mebibyte ? 1 : 0)
  const total = bytesTotal === undefined ? '' : ` of ${amount(bytesTotal)}`
  return `fetching ${what}: ${amount(bytes)}${total} MB`
}
