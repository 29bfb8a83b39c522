/**
 * Ends the process on a Node that is too old. A program imports this file before all others, so that an old Node says
 * why it fails. Use only syntax that every Node can parse.
 */
const majorMin = 26

if (Number.parseInt(process.versions.node, 10) < majorMin) {
  process.stderr.write(
    `meseta: Meseta needs Node ${majorMin} or later, but ${process.execPath} is Node ${process.versions.node}. Install a later one, and put it first on your PATH.\n`,
  )
  process.exit(1)
}
