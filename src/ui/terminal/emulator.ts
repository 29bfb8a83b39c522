/**
 * Loads xterm.js on first use, and adapts it to the colours and the security policy of the pages.
 */

/** The parts of its `Terminal` that the pages use. */
export interface Emulator {
  readonly rows: number
  readonly cols: number
  readonly options: Record<string, unknown>
  open(parent: HTMLElement): void
  write(data: Uint8Array | string, done?: () => void): void
  reset(): void
  focus(): void
  hasSelection(): boolean
  getSelection(): string
  loadAddon(addon: Fit): void
  onData(listener: (text: string) => void): void
  onBinary(listener: (text: string) => void): void
  onResize(listener: () => void): void
  attachCustomKeyEventHandler(handler: (event: KeyboardEvent) => boolean): void
}

/** Sets the rows and columns that fill the element. */
interface Fit {
  fit(): void
}

interface Module {
  readonly Terminal: new (options: object) => Emulator
  readonly FitAddon: new () => Fit
  readonly documentWithinPolicy: Document
}

/** Not bundled, because the build makes a separate file of it (xterm.mjs). */
const file = './xterm.js'

let loaded: Promise<Module> | undefined

function load(): Promise<Module> {
  loaded ??= Promise.all([import(file) as Promise<Module>, loadStyles()]).then(
    ([module]) => module,
    (error: unknown) => {
      loaded = undefined
      throw error
    },
  )
  return loaded
}

function loadStyles(): Promise<void> {
  const link = document.createElement('link')
  link.rel = 'stylesheet'
  link.href = 'ui/xterm.css'
  return new Promise((resolve, reject) => {
    link.onload = () => resolve()
    link.onerror = () => reject(new Error('its styles cannot be loaded'))
    document.head.append(link)
  })
}

/** Resolves with an emulator that fills `element`, which must be in the page. */
export async function emulatorIn(element: HTMLElement): Promise<Emulator> {
  const { Terminal, FitAddon, documentWithinPolicy } = await load()
  const style = getComputedStyle(element)
  const emulator = new Terminal({
    documentOverride: documentWithinPolicy,
    fontFamily: style.fontFamily,
    fontSize: Number.parseFloat(style.fontSize),
    scrollback: 5000,
    theme: themeOf(element),
  })
  const fit = new FitAddon()
  emulator.loadAddon(fit)
  emulator.open(element)
  fit.fit()
  new ResizeObserver(() => {
    if (element.clientWidth > 0) fit.fit()
  }).observe(element)
  const repaint = () => {
    emulator.options.theme = themeOf(element)
  }
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', repaint)
  new MutationObserver(repaint).observe(document.documentElement, {
    attributeFilter: ['data-theme'],
  })
  return emulator
}

/**
 * Colours of xterm.js by name. Bright colours are the same, because these are readable on both
 * backgrounds.
 */
const colours = {
  black: '--text',
  red: '--bad',
  green: '--ok',
  yellow: '--wait',
  blue: '--accent',
  magenta: '--lost',
  cyan: '--cyan',
  white: '--muted',
}

function themeOf(element: HTMLElement): Record<string, string> {
  const sample = document.createElement('i')
  element.append(sample)
  const read = (name: string) => {
    sample.style.color = `var(${name})`
    return getComputedStyle(sample).color
  }
  const theme: Record<string, string> = {
    background: getComputedStyle(element).backgroundColor,
    foreground: read('--text'),
    cursor: read('--text'),
    cursorAccent: read('--bg'),
    selectionBackground: read('--pale'),
  }
  for (const [name, colour] of Object.entries(colours)) {
    theme[name] = theme[`bright${name[0]?.toUpperCase()}${name.slice(1)}`] = read(colour)
  }
  sample.remove()
  return theme
}
