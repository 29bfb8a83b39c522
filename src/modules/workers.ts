/** A worker thread inherits none of Node's hooks. So one that needs them starts in `worker-main.ts`, which loads it like a module. */
import { readFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { isAbsolute, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import threads, { type WorkerOptions } from 'node:worker_threads'
import { installedFile } from '../installed.ts'
import { ANY_TYPESCRIPT, isFile, sourceFor } from './typescript.ts'

/** The worker's creator has chosen how to load it. */
const OWN_LOADER = /^(?:-r|--(?:require|import|(?:experimental-)?loader))(?:=|$)/
const IMPORTS_SHARED = /\bfrom\s*['"](?:meseta|xstate|typebox)['"/]/

const NodeWorker = threads.Worker

class Worker extends NodeWorker {
  constructor(given: string | URL, options: WorkerOptions = {}) {
    const isOwnWay = options.eval || options.execArgv?.some((flag) => OWN_LOADER.test(flag))
    const file = isOwnWay ? undefined : fileToLoad(given)
    super(
      file === undefined ? given : installedFile('src/modules/worker-main'),
      file === undefined ? options : { ...options, argv: [file, ...(options.argv ?? [])] },
    )
  }
}

/** Applies to all workers that this thread starts later. */
export function loadWorkersAsModules(): void {
  Object.assign(threads, { Worker })
  syncBuiltinESMExports()
}

/** Undefined if Node can start the worker by itself, or must report what is wrong with it. */
function fileToLoad(given: string | URL): string | undefined {
  const path = given instanceof URL && given.protocol === 'file:' ? fileURLToPath(given) : given
  if (typeof path !== 'string' || !(isAbsolute(path) || /^\.\.?\//.test(path))) return undefined
  // `work.js` is what tsc would write. A module that starts itself finds only its bundle on an agent.
  const file = [resolve(path), sourceFor(resolve(path)) ?? '', `${resolve(path)}.mjs`].find(isFile)
  if (file === undefined || file.includes('/node_modules/')) return undefined
  if (ANY_TYPESCRIPT.test(file) || !isFile(path)) return file
  return file.endsWith('.mjs') && IMPORTS_SHARED.test(readFileSync(file, 'utf8')) ? file : undefined
}
