/**
 * The resolver of a host, as a program with a `ResolverJob` as its argument. It ends and removes its
 * rules at SIGTERM, when the table is gone, and when no agent or task is left that needs it. The rules
 * of the network policy stay for as long as one does.
 */
import { mkdirSync, watch } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { isUsed, namesFiles, type ResolverJob } from './directory.ts'
import { Resolver } from './resolver.ts'

/** How often it looks for what no event announces. */
const CHECK_MS = 3000

const job = JSON.parse(process.argv[2] ?? '') as ResolverJob
const disk = { readFile: (path: string) => readFile(path), list: (path: string) => readdir(path) }
const resolver = new Resolver(job, (line) =>
  process.stderr.write(`${new Date().toISOString()} ${line}\n`),
)

let isWanted = true
let wake = () => {}
for (const signal of ['SIGTERM', 'SIGINT']) {
  process.on(signal, () => {
    isWanted = false
    wake()
  })
}
const { table, residents, tasks } = namesFiles(job.directory)
watch(job.directory, (_event, name) => name === basename(table) && wake()).on('error', () => {})
try {
  for (const folder of [residents, tasks]) {
    mkdirSync(folder, { recursive: true })
    watch(folder, () => wake()).on('error', () => {})
  }
} catch {
  // The disk is full. The regular check finds them too.
}
setInterval(() => wake(), CHECK_MS)

let checkedMs = performance.now()
while (isWanted && resolver.hasTable) {
  const woken = new Promise<void>((resolve) => {
    wake = resolve
  })
  if (performance.now() - checkedMs >= CHECK_MS / 2) {
    checkedMs = performance.now()
    await resolver.verify()
    if (!(await isUsed(job.directory, disk))) break
  }
  await resolver.apply()
  if (isWanted) await woken
}
await resolver.remove(resolver.hasTable && (await isUsed(job.directory, disk)))
process.exit()
