/** Search for everything with a name, opened by `/` on any page. */

import { useState } from 'hono/jsx/dom'
import { read } from './calls.ts'
import { Dialog } from './dialog.tsx'
import { useEffect } from './effect.ts'
import { valueIn } from './fields.tsx'
import { stateLabel } from './format.ts'
import { problemText } from './live.ts'
import { MarkOf } from './marks.tsx'
import type { SearchResult } from './view-models/index.ts'

const titles = {
  service: 'Services',
  job: 'Jobs',
  task: 'Tasks',
  agent: 'Agents',
  framework: 'Frameworks',
  entity: 'Entities',
} as const
const pauseMs = 120

export function Find({ close }: { close: () => void }) {
  const [text, setText] = useState('')
  const [found, setFound] = useState<readonly SearchResult[]>()
  const [problem, setProblem] = useState('')
  const [chosen, setChosen] = useState(0)
  useEffect(() => {
    if (text.trim() === '') return setFound(undefined)
    const ended = new AbortController()
    const timer = setTimeout(async () => {
      try {
        setFound(await read<SearchResult[]>('find', { q: text }, ended.signal))
        setProblem('')
        setChosen(0)
      } catch (error) {
        if (ended.signal.aborted) return
        setFound([])
        setProblem(problemText(error))
      }
    }, pauseMs)
    return () => {
      clearTimeout(timer)
      ended.abort()
    }
  }, [text])
  const open = ({ link }: SearchResult) => {
    window.location.hash = link
    close()
  }
  const press = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
    if (step !== undefined && found?.length) {
      event.preventDefault()
      setChosen((chosen + step + found.length) % found.length)
    } else if (event.key === 'Enter' && found?.[chosen]) open(found[chosen])
  }
  return (
    <Dialog label="Find anything" close={close}>
      <input
        role="combobox"
        aria-expanded={Boolean(found?.length)}
        aria-controls="found"
        aria-activedescendant={found?.length ? `found-${chosen}` : undefined}
        aria-label="Find anything"
        placeholder="Service, job, task, agent, framework or entity"
        value={text}
        onInput={(event) => setText(valueIn(event))}
        onKeyDown={press}
      />
      <div id="found" role="listbox" aria-label="Found">
        {problem && <p class="group">{problem}</p>}
        {found?.length === 1 && (
          <p class="group">No service, job, task, agent or framework matches.</p>
        )}
        {found?.map((finding, index) => (
          <>
            {found[index - 1]?.kind !== finding.kind && (
              <p key={finding.kind} class="group" role="presentation">
                {titles[finding.kind]}
              </p>
            )}
            <button
              type="button"
              tabIndex={-1}
              key={finding.link}
              id={`found-${index}`}
              role="option"
              aria-selected={index === chosen}
              onClick={() => open(finding)}
              onPointerMove={() => setChosen(index)}
            >
              {finding.state !== undefined && <MarkOf state={finding.state} />}
              <b>{finding.name}</b>
              <span>{finding.text || (finding.state && stateLabel(finding.state)[1])}</span>
            </button>
          </>
        ))}
      </div>
      <footer>
        <span>
          <kbd>↑</kbd> <kbd>↓</kbd> choose
        </span>
        <span>
          <kbd>Enter</kbd> open
        </span>
        <span class="gap" />
        <span>
          <kbd>?</kbd> all keys
        </span>
      </footer>
    </Dialog>
  )
}
