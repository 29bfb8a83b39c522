/** A shell in the container of a task. */

import { useRef, useState } from 'hono/jsx/dom'
import { Command, EmptyState } from '../components.tsx'
import { useEffect } from '../effect.ts'
import { Field, Toggle } from '../fields.tsx'
import { Terminal } from '../terminal/terminal.ts'
import type { Container, TaskView } from '../view-models/index.ts'

/** Terminals by the containers of their tasks. */
const terminals = new Map<string, Terminal>()

function terminalOf({ value }: Container): Terminal {
  const terminal = terminals.get(value) ?? new Terminal()
  terminals.set(value, terminal)
  return terminal
}

export function Exec({ task: { agent, id, host, state, container, over } }: { task: TaskView }) {
  // The terminal stays after its task has ended.
  const known = useRef(container)
  known.current = container ?? known.current
  if (known.current !== undefined) {
    return <Opened agent={agent} id={id} container={known.current} over={container === undefined} />
  }
  if (state === 'TASK_UNREACHABLE')
    return <EmptyState>{host} is unreachable. A shell opens here when it is back.</EmptyState>
  if (state === 'TASK_KILLING') return <EmptyState>The task is being killed.</EmptyState>
  return (
    <EmptyState>
      {over
        ? 'The task and its container have ended. Its output and files are still available.'
        : 'The task is not running yet. A shell opens here when it starts.'}
    </EmptyState>
  )
}

interface OpenedProps extends Pick<TaskView, 'agent' | 'id' | 'over'> {
  readonly container: Container
}

function Opened({ agent, id, container, over }: OpenedProps) {
  const [command, setCommand] = useState('')
  const [, redraw] = useState(0)
  const box = useRef<HTMLDivElement>(null)
  const button = useRef<HTMLButtonElement>(null)
  const terminal = terminalOf(container)
  const run = () => terminal.run(agent, container, command)
  useEffect(() => {
    terminal.onChange = () => redraw((times) => times + 1)
    terminal.onLeave = () => button.current?.focus()
    box.current?.append(terminal.element)
    if (terminal.isNew) run()
    return () => {
      terminal.onChange = () => undefined
    }
  }, [container.value])
  const { isBusy } = terminal
  return (
    <>
      <form
        class="tools"
        onSubmit={(event) => {
          event.preventDefault()
          isBusy ? terminal.end() : run()
        }}
      >
        <Field
          aria-label="Command"
          placeholder="Command: bash, or sh"
          disabled={isBusy || over}
          value={command}
          change={setCommand}
        />
        <button ref={button} type="submit" class="button" disabled={over && !isBusy}>
          {isBusy ? 'End' : 'Run'}
        </button>
        <Toggle label="Screen reader" change={(on) => terminal.setScreenReaderMode(on)} />
        <span class="gap" />
        <span class="small muted not-phone">
          <kbd>Ctrl Shift C</kbd> copy <kbd>Ctrl Shift V</kbd> paste <kbd>F6</kbd> leave the
          terminal
        </span>
      </form>
      <div ref={box} />
      <p class="foot">
        <span>
          The command runs beside the task, as its user, and ends when this window closes.
        </span>
      </p>
      <Command>{`meseta task exec -it ${id} -- sh`}</Command>
    </>
  )
}
