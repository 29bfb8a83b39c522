/** Keeps the excerpt of a file, and the search in it, up to date while a page shows them. */
import { useMemo, useRef, useState } from 'hono/jsx/dom'
import { type FileHost, Refused, readPiece } from './calls.ts'
import { useEffect } from './effect.ts'
import { problemText } from './live.ts'
import { type Found, joinFound, OutputReader, searchBack } from './output-reader.ts'
import type { TaskFiles } from './view-models/index.ts'

const pauseMsMin = 300
const pauseMsMax = 2000
const typingMs = 150

interface Watched {
  readonly reader: OutputReader
  /** The first answer has not arrived, so nothing is known about the file. */
  readonly isLoading: boolean
  readonly problem: string
  /** Draws the page again after a move of the reader. Resolves with whether it has succeeded. */
  readonly show: (move: Promise<void>) => Promise<boolean>
}

/** Reads a file again and again, until its task has ended. */
export function useOutput(
  task: TaskFiles,
  path: string,
  isFollowing: boolean,
  tailBytes?: number,
): Watched {
  const { agent, over } = task
  const reader = useMemo(
    () => new OutputReader((offset, length) => readPiece(task, path, offset, length), tailBytes),
    [agent, path],
  )
  const [outcome, setOutcome] = useState<{ reader: OutputReader; problem: string }>()
  const show = async (move: Promise<void>) => {
    try {
      await move
      setOutcome({ reader, problem: '' })
      return true
    } catch (error) {
      const isMissing = error instanceof Refused && error.code === 'NOT_FOUND'
      // The output of a task appears only when it starts.
      const isExpected = isMissing && !over && /\/std(out|err)$/.test(path)
      const problem = isExpected ? '' : isMissing ? error.message : problemText(error)
      setOutcome({ reader, problem })
      return false
    }
  }
  useEffect(() => {
    let timer = 0
    let isEnded = false
    let pauseMs = pauseMsMin
    const look = async () => {
      const size = reader.excerpt?.size
      await show(isFollowing ? reader.follow() : reader.refresh())
      if (isEnded || over) return
      pauseMs = reader.excerpt?.size === size ? Math.min(pauseMsMax, pauseMs * 1.5) : pauseMsMin
      timer = setTimeout(look, pauseMs)
    }
    void look()
    return () => {
      isEnded = true
      clearTimeout(timer)
    }
  }, [reader, isFollowing, over])
  const isLoading = outcome?.reader !== reader
  return { reader, isLoading, problem: isLoading ? '' : outcome.problem, show }
}

export interface Search {
  /** Undefined until the first result. */
  readonly found?: Found | undefined
  readonly isBusy: boolean
  readonly problem?: string
  /** Searches the part before `found`. */
  readonly goOn: () => void
}

/** Searches a file from its end, and then whatever is appended to it. */
export function useSearch(on: FileHost, path: string, text: string, size: number): Search {
  const [state, setState] = useState<Omit<Search, 'goOn'> & { text?: string }>({ isBusy: false })
  const ended = useRef(new AbortController())
  const { found, isBusy, problem }: Omit<Search, 'goOn'> =
    state.text === text ? state : { isBusy: text !== '' }
  const run = async (part: Pick<Found, 'from' | 'to'>, join: (more: Found) => Found) => {
    const { signal } = ended.current
    const read = (offset: number, length: number) => {
      signal.throwIfAborted()
      return readPiece(on, path, offset, length)
    }
    setState({ text, found, isBusy: true })
    const outcome = await searchBack(read, text, part).then(
      (more) => ({ found: join(more) }),
      (error: unknown) => ({ found, problem: problemText(error) }),
    )
    if (!signal.aborted) setState({ text, isBusy: false, ...outcome })
  }
  useEffect(() => {
    const own = new AbortController()
    ended.current = own
    setState({ isBusy: false })
    if (text === '') return
    const timer = setTimeout(() => run({ from: 0, to: size }, (all) => all), typingMs)
    return () => {
      clearTimeout(timer)
      own.abort()
    }
  }, [text])
  useEffect(() => {
    if (found === undefined || isBusy || problem !== undefined || size === found.to) return
    // A file that has shrunk has started anew.
    if (size < found.to) void run({ from: 0, to: size }, (all) => all)
    else void run({ from: found.lastLine, to: size }, (later) => joinFound(found, later))
  }, [size, found, isBusy])
  const goOn = () => {
    if (found) void run({ from: 0, to: found.from }, (earlier) => joinFound(earlier, found))
  }
  return { found, isBusy, goOn, ...(problem !== undefined && { problem }) }
}
