/**
 * Runs the test files that its arguments name, one after another. They share loaded modules and
 * optimized code, which cost more than most tests do.
 *
 * It stops after a file that fails, so that the file's leftovers cannot fail another.
 */
import { once } from 'node:events'
import { pathToFileURL } from 'node:url'
import { fileSeparator } from '../support/report.ts'
import { beginNextFile, hasFilePassed } from '../support/suite.ts'

for (const [index, path] of process.argv.splice(2).entries()) {
  if (index > 0) {
    beginNextFile()
    process.stdout.write(fileSeparator)
  }
  await import(pathToFileURL(path).href)
  // A file ends when its own process would: when nothing is left to wait for.
  await once(process, 'beforeExit')
  await new Promise((resolve) => setImmediate(resolve))
  if (!hasFilePassed()) break
}
