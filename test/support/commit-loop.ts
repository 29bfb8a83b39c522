/**
 * A program that commits numbered entries to the store at `argv[2]` for ever, several at a time,
 * and prints each number once its commit is acknowledged. Tests kill it.
 */
import { levelStorage } from '../../src/adapters/storage/level-store.ts'

const store = await levelStorage.open(process.argv[2]!)
let next = 0

async function commitOn(): Promise<void> {
  for (;;) {
    const number = next++
    const value = new TextEncoder().encode(`value ${number}`)
    await store.commit([
      { type: 'put', key: `a/${number}`, value },
      { type: 'put', key: `b/${number}`, value },
    ])
    // Waits where `writeSync` would fail, since the reader of a pipe may be slow.
    process.stdout.write(`${number}\n`)
  }
}

await Promise.all(Array.from({ length: 8 }, commitOn))
