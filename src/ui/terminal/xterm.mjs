/** The terminal emulator in a separate file, which the pages load when a terminal is opened. */
import '@xterm/xterm/css/xterm.css'

export { FitAddon } from '@xterm/addon-fit'
export { Terminal } from '@xterm/xterm'
export { documentWithinPolicy } from './document.mjs'
