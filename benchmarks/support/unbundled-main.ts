/** The command without its bundles, which have their own copy of the runtime that a probe cannot reach. */
import { runCommandLine } from '../../src/cli/command-line.ts'

process.exit(await runCommandLine(process.argv.slice(2)))
