/** Calls the named function with a path, and prints the code of its error. */
import { lock } from '../../src/adapters/storage/lock-file.ts'
import { removeTree, removeTreeSync } from '../../src/adapters/storage/remove-tree.ts'
import { pack } from '../../src/backup/storage/packing.ts'

const packBeside = (data: string) => pack({ data }, `${data}.tar`, async () => {})
const calls = { lock, removeTree, removeTreeSync, packBeside }
const [name, path] = process.argv.slice(2) as [keyof typeof calls, string]
try {
  await calls[name](path)
} catch (error) {
  process.stdout.write(`${(error as NodeJS.ErrnoException).code}\n`)
}
