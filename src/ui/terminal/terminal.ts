/** The terminal of one task. It survives while other pages are shown. */

import { Refused } from '../calls.ts'
import { copyText } from '../clipboard.ts'
import { bytes } from '../format.ts'
import { warnBeforeLeaving } from '../session.ts'
import type { Container } from '../view-models/index.ts'
import { type Emulator, emulatorIn } from './emulator.ts'
import { bytesOf, openShell, type Shell } from './shell.ts'

/** Uses bash if the container has it. */
const anyShell = 'command -v bash >/dev/null && exec bash; exec sh'

export class Terminal {
  /** Must be in the page before the first command. */
  readonly element = document.createElement('div')
  /** Called when a command starts or ends. */
  onChange: () => void = () => undefined
  /** Called when F6 moves the focus out of the terminal. */
  onLeave: () => void = () => undefined
  #emulator: Promise<Emulator> | undefined
  #shell: Shell | undefined
  #isBusy = false

  constructor() {
    this.element.className = 'shell'
    addEventListener('pagehide', () => this.#shell?.end())
    // Ctrl+W deletes a word in a shell, but closes the browser's window.
    warnBeforeLeaving(() => this.#shell !== undefined)
  }

  /** No command has run in it yet. */
  get isNew(): boolean {
    return this.#emulator === undefined && !this.#isBusy
  }

  get isBusy(): boolean {
    return this.#isBusy
  }

  /** @param command a line for `sh`; empty: a shell */
  async run(agent: string, container: Container, command: string): Promise<void> {
    if (this.#isBusy) return
    this.#isBusy = true
    this.onChange()
    try {
      this.#emulator ??= this.#open()
      const emulator = await this.#emulator
      emulator.reset()
      emulator.focus()
      this.#shell = openShell({
        agent,
        container,
        command: command.trim() || anyShell,
        size: sizeOf(emulator),
        write: (data) => new Promise((resolve) => emulator.write(data, resolve)),
        onInputLost: (lost) =>
          emulator.write(
            `\r\n\x1b[31mCould not send the last ${bytes(lost)} of your input.\x1b[0m\r\n`,
          ),
      })
      const code = await this.#shell.ended
      emulator.write(
        `\r\n\x1b[0;2m${code === undefined ? 'The command was lost.' : `Ended with exit code ${code}.`}\x1b[0m\r\n`,
      )
    } catch (error) {
      const text = error instanceof Refused ? `${error.message} ${error.advice}` : String(error)
      const emulator = await this.#emulator?.catch(() => undefined)
      if (emulator) emulator.write(`\r\n\x1b[31m${text.replaceAll('\n', '\r\n')}\x1b[0m\r\n`)
      else {
        this.#emulator = undefined
        this.element.textContent = `Could not load the terminal: ${text}`
      }
    } finally {
      this.#shell = undefined
      this.#isBusy = false
      this.onChange()
    }
  }

  end(): void {
    this.#shell?.end()
  }

  /** Reads output to screen readers. On-screen keyboards work better without it. */
  async setScreenReaderMode(isOn: boolean): Promise<void> {
    const emulator = await this.#emulator
    if (emulator) emulator.options.screenReaderMode = isOn
  }

  async #open(): Promise<Emulator> {
    this.element.textContent = ''
    const emulator = await emulatorIn(this.element)
    emulator.onData((text) => this.#shell?.type(new TextEncoder().encode(text)))
    // Mouse reports are bytes, not text.
    emulator.onBinary((text) => this.#shell?.type(bytesOf(text)))
    emulator.onResize(() => this.#shell?.resize(sizeOf(emulator)))
    emulator.attachCustomKeyEventHandler((event) => this.#isForShell(event, emulator))
    return emulator
  }

  /**
   * Keys handled by the page: copy, paste, and leaving the terminal, because Tab belongs to the
   * shell.
   */
  #isForShell(event: KeyboardEvent, emulator: Emulator): boolean {
    const { type, key, ctrlKey, shiftKey } = event
    const letter = ctrlKey ? key.toLowerCase() : ''
    if (key === 'F6') {
      if (type === 'keydown') this.onLeave()
      event.preventDefault()
      return false
    }
    if (letter === 'c' && (shiftKey || emulator.hasSelection())) {
      if (type === 'keydown') copyText(emulator.getSelection()).then(() => emulator.focus())
      event.preventDefault()
      return false
    }
    // The browser does this itself.
    return !(letter === 'v' && shiftKey)
  }
}

function sizeOf({ rows, cols }: Emulator) {
  return { rows, columns: cols }
}
