/** The output of a task: starts at its end, and follows it. */

import { useEffect, useRef, useState } from 'hono/jsx/dom'
import { Refused, readPiece } from '../calls.ts'
import { Field, Toggle } from '../fields.tsx'
import { bytes, count } from '../format.ts'
import { Choice, fieldLinks } from '../links.tsx'
import { hrefWith, type PageLocation } from '../location.ts'
import { Icon } from '../marks.tsx'
import { LineReader, spansOf } from '../output-text.ts'
import type { TaskFiles } from '../view-models/index.ts'

const pieceBytes = 256 * 1024
/** Number of lines kept in the page. The whole file can be downloaded. */
const linesMax = 5000
const pauseMsMin = 300
const pauseMsMax = 2000

interface Text {
  readonly lines: readonly string[]
  /** Offset of the first line in the file. */
  readonly from: number
  /** Undefined until the file has been read. */
  readonly file?: { readonly size: number; readonly download: string }
  readonly problem?: string
}

/** Reads a file from its end on, and everything appended until the task has ended. */
function useTail(agent: string, path: string, over: boolean, lastBytes: number): Text | undefined {
  const [text, setText] = useState<Text>()
  const isOver = useRef(over)
  isOver.current = over
  useEffect(() => {
    setText(undefined)
    let [timer, ended, pauseMs] = [0, false, pauseMsMin]
    let next = -lastBytes
    let reader = new LineReader()
    const look = async () => {
      // Checked before the file is read, so that output written in between is included.
      const last = isOver.current
      try {
        const piece = await readPiece(agent, path, next, pieceBytes)
        if (ended) return
        const isFirst = next < 0
        if (piece.size < piece.offset) {
          // The file has started anew.
          ;[next, reader] = [0, new LineReader()]
          timer = setTimeout(look, pauseMsMin)
          return
        }
        next = piece.offset + piece.data.length
        const added = reader.read(piece.data)
        // The first line of a tail is usually incomplete.
        if (isFirst && piece.offset > 0) added.shift()
        setText((known) => {
          const before = isFirst || !known ? [] : known.lines.slice(0, -1)
          const lines = [...before, ...added, reader.rest].slice(-linesMax)
          const file = { size: piece.size, download: piece.download }
          return { lines, from: isFirst ? piece.offset : (known?.from ?? 0), file }
        })
        const isBehind = next < piece.size
        if (!isBehind && last) return
        pauseMs = piece.data.length > 0 ? pauseMsMin : Math.min(pauseMsMax, pauseMs * 1.5)
        timer = setTimeout(look, isBehind ? 0 : pauseMs)
      } catch (error) {
        if (ended) return
        const isMissing = error instanceof Refused && error.code === 'NOT_FOUND'
        // The output of a task appears only when it starts.
        const isExpected = isMissing && !last && /\/std(out|err)$/.test(path)
        const problem =
          error instanceof Refused
            ? `${error.message} ${isMissing ? '' : error.advice}`
            : String(error)
        setText((known) => ({ lines: [], from: 0, ...known, ...(!isExpected && { problem }) }))
        if (!last) timer = setTimeout(look, pauseMsMax)
      }
    }
    look()
    return () => {
      ended = true
      clearTimeout(timer)
    }
  }, [agent, path, lastBytes])
  return text
}

export function Output({ task, location }: { task: TaskFiles; location: PageLocation }) {
  const file = location.query.get('file') ?? 'stdout'
  const path = file.startsWith('/') ? file : `${task.sandbox}/${file}`
  const [tailBytes, setTailBytes] = useState(pieceBytes)
  const text = useTail(task.agent, path, task.over, tailBytes)
  const [wrap, setWrap] = useState(false)
  const [follow, setFollow] = useState(true)
  const [find, setFind] = useState('')
  const [hit, setHit] = useState(0)
  const [seen, setSeen] = useState(0)
  const box = useRef<HTMLDivElement>(null)
  // Empty text after the last line break is not a line.
  const lines = text?.lines.at(-1) === '' ? text.lines.slice(0, -1) : (text?.lines ?? [])
  const wanted = find.toLowerCase()
  const hits =
    wanted === ''
      ? []
      : lines.flatMap((line, index) => (line.toLowerCase().includes(wanted) ? [index] : []))
  const current = hits.length === 0 ? -1 : hits[(hits.length + hit) % hits.length]

  useEffect(() => {
    if (!follow || !box.current) return
    box.current.scrollTop = box.current.scrollHeight
    setSeen(lines.length)
  }, [text, follow, wrap])
  useEffect(() => {
    if (current !== undefined && current >= 0) {
      box.current?.querySelector('mark.current')?.scrollIntoView({ block: 'center' })
    }
  }, [current, find])

  const scrolled = () => {
    const { scrollHeight, scrollTop, clientHeight } = box.current!
    setFollow(scrollHeight - scrollTop - clientHeight < 30)
  }
  const step = (by: number) => {
    setFollow(false)
    setHit(hit + by)
  }
  const outputs = fieldLinks(location, 'file', { stdout: 'stdout', stderr: 'stderr' }, 'stdout')
  const other = [hrefWith(location, {}), file.slice(file.lastIndexOf('/') + 1), true] as const
  const fresh = Math.max(0, lines.length - seen)
  return (
    <>
      <div class="tools">
        <Choice links={file.startsWith('/') ? [...outputs, other] : outputs} />
        <Field
          type="search"
          placeholder="Find"
          aria-label="Find in the output"
          value={find}
          change={(text) => {
            setFind(text)
            setHit(-1)
            setFollow(false)
          }}
          onKeyDown={({ key, shiftKey }) => key === 'Enter' && step(shiftKey ? 1 : -1)}
        />
        <span class="small muted" role="status">
          {find !== '' &&
            (hits.length === 0
              ? 'not found'
              : `${hits.indexOf(current ?? -1) + 1} of ${count(hits.length)}`)}
        </span>
        {hits.length > 1 && (
          <>
            <button
              type="button"
              class="icon-button"
              aria-label="Hit before"
              onClick={() => step(-1)}
            >
              <Icon name="up" />
            </button>
            <button type="button" class="icon-button" aria-label="Next hit" onClick={() => step(1)}>
              <Icon name="down" />
            </button>
          </>
        )}
        <span class="gap" />
        <Toggle label="Wrap" data-key="w" checked={wrap} change={setWrap} />
        <Toggle label="Follow" data-key="f" checked={follow} change={setFollow} />
        {text?.file && (
          <a class="button" href={text.file.download} download>
            Download <span class="not-phone">{bytes(text.file.size)}</span>
          </a>
        )}
      </div>
      {text?.problem && <p class="refused">{text.problem}</p>}
      <div class="output-frame">
        <div
          ref={box}
          class={`output${wrap ? ' wrap' : ''}`}
          role="log"
          tabindex={0}
          aria-live="off"
          aria-label={`${file} of ${task.name || task.id}`}
          onScroll={scrolled}
        >
          {text && text.from > 0 && (
            <p>
              <button
                type="button"
                class="button small"
                onClick={() => setTailBytes(tailBytes * 4)}
              >
                Earlier lines
              </button>
            </p>
          )}
          <Lines lines={lines} wanted={wanted} current={current ?? -1} />
          {text && !text.problem && lines.length === 0 && (
            <p class="muted">{task.over ? 'There is no output.' : 'Nothing yet.'}</p>
          )}
        </div>
        {!follow && fresh > 0 && (
          <button type="button" class="button more" onClick={() => setFollow(true)}>
            <Icon name="down" />
            {count(fresh)} new lines
          </button>
        )}
      </div>
    </>
  )
}

/** Lines are drawn in blocks, so that the browser can skip invisible ones. */
const blockLines = 100

interface LinesProps {
  readonly lines: readonly string[]
  readonly wanted: string
  readonly current: number
}

function Lines({ lines, wanted, current }: LinesProps) {
  const blocks = []
  for (let from = 0; from < lines.length; from += blockLines) {
    const part = lines.slice(from, from + blockLines)
    blocks.push(
      <div key={from} class="block" style={{ 'contain-intrinsic-height': `${part.length * 20}px` }}>
        {part.map((line, index) => (
          <Line key={index} line={line} wanted={wanted} isCurrent={from + index === current} />
        ))}
      </div>,
    )
  }
  return <>{blocks}</>
}

function Line({ line, wanted, isCurrent }: { line: string; wanted: string; isCurrent: boolean }) {
  return (
    <div>
      {spansOf(line).map(({ text, look }, index) => (
        <span key={index} class={look}>
          {wanted === '' ? text : marked(text, wanted, isCurrent)}
        </span>
      ))}
    </div>
  )
}

function marked(text: string, wanted: string, isCurrent: boolean) {
  const parts = []
  const lower = text.toLowerCase()
  let from = 0
  for (let at = lower.indexOf(wanted); at !== -1; at = lower.indexOf(wanted, from)) {
    parts.push(
      text.slice(from, at),
      <mark key={at} class={isCurrent ? 'current' : ''}>
        {text.slice(at, at + wanted.length)}
      </mark>,
    )
    from = at + wanted.length
  }
  return [...parts, text.slice(from)]
}

const summaryBytes = 4096
const summaryLines = 8

/** The end of its output: of stderr if the task failed. */
export function LastLines({ task, whole }: { task: TaskFiles; whole: string }) {
  const failed = task.over && task.state !== 'TASK_FINISHED'
  const file = failed ? 'stderr' : 'stdout'
  const text = useTail(task.agent, `${task.sandbox}/${file}`, task.over, summaryBytes)
  const lines = (text?.lines ?? []).filter(
    (line, index, all) => line !== '' || index < all.length - 1,
  )
  return (
    <section class="section">
      <div class="heading">
        <h2>Last lines of {file}</h2>
        <span class="gap" />
        <a class="link small" href={whole}>
          Whole output
        </a>
      </div>
      <pre tabindex={0}>
        {lines.slice(-summaryLines).map((line, index) => (
          <Line key={index} line={line} wanted="" isCurrent={false} />
        ))}
        {lines.length === 0 && <span class="muted">{text?.problem ?? 'Nothing.'}</span>}
      </pre>
    </section>
  )
}
