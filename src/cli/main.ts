#!/usr/bin/env node
/** The `meseta` command. It runs from a bundle, unless this file is the source. */
import { versionLine } from '../version.ts'
import { bundleFor, loadBundle, readCatalog } from './load.ts'

const args = process.argv.slice(2)
// Scripts call this on every host, and it needs nothing else from the program.
if (args.length === 1 && args[0] === 'version') {
  process.getBuiltinModule('node:fs').writeSync(1, `${versionLine}\n`)
  process.exit()
}

const directory = new URL('bundles/', import.meta.url)
const catalog = import.meta.url.endsWith('.ts') ? undefined : readCatalog(directory)
const runUnbundled = async () => (await import('./command-line.ts')).runCommandLine(args, catalog)
const exitCode = await (catalog === undefined
  ? runUnbundled()
  : loadBundle(directory, bundleFor(args, directory), runUnbundled).program.runCommandLine(
      args,
      catalog,
    ))
// Not `process.exitCode`: a module's or library's open handle must not keep a finished command alive.
process.exit(exitCode)
