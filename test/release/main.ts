/** `npm run release-checks`: runs everything that a release must pass. See docs/CONTRIBUTING.md. */
import { project } from '../runner/selection.ts'
import { checks } from './checks.ts'
import { releaseChecks } from './command.ts'

const interruption = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort())

process.exitCode = await releaseChecks(process.argv.slice(2), {
  checks,
  repository: project,
  signal: interruption.signal,
  print: (text) => process.stdout.write(`${text}\n`),
  note: (text) => process.stderr.write(`${text}\n`),
})
