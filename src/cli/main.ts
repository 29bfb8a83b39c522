#!/usr/bin/env node
/** The `meseta` command. It runs from a bundle, unless this file is the source. */
import '../base/require-node.mjs'
import { versionLine } from '../version.ts'
import { bundleFor, loadBundle, readCatalog } from './load.ts'

const args = process.argv.slice(2)
// Scripts call this on every host, and it needs nothing else from the program.
if (args.length === 1 && args[0] === 'version') {
  process.getBuiltinModule('node:fs').writeSync(1, `${versionLine}\n`)
  process.exit()
}

// In `node main.js --env-file FILE`, Node has loaded the application's file as if it were ours.
const isEnvFile = (word: string) => word.startsWith('--env-file')
if (args.some(isEnvFile) && !process.execArgv.some(isEnvFile)) keepInitialVariables()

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

function keepInitialVariables(): void {
  const { existsSync, readFileSync } = process.getBuiltinModule('node:fs')
  const initial = '/proc/self/environ'
  if (!existsSync(initial)) return
  const pairs = readFileSync(initial, 'utf8').split('\0')
  const names = new Set(pairs.map((pair) => pair.split('=')[0]))
  for (const name of Object.keys(process.env)) if (!names.has(name)) delete process.env[name]
}
