/** Carries out one job of sent-files-job.ts. It prints the conflicts, or why it has failed. */
import { readFileSync } from 'node:fs'
import { copySentFiles } from './sent-files.ts'

try {
  const job = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8'))
  process.stdout.write(`${copySentFiles(job).slice(0, 10).join(', ')}\n`)
} catch (error) {
  process.stdout.write(`${(error as Error).message}\n`)
  process.exitCode = 1
}
