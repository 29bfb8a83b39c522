/** Calls the named function with a path, and prints the code of its error. */
import { lock } from '../../src/adapters/storage/lock-file.ts'
import { removeTree, removeTreeSync } from '../../src/adapters/storage/remove-tree.ts'

const calls = { lock, removeTree, removeTreeSync }
const [name, path] = process.argv.slice(2) as [keyof typeof calls, string]
try {
  await calls[name](path)
} catch (error) {
  process.stdout.write(`${(error as NodeJS.ErrnoException).code}\n`)
}
