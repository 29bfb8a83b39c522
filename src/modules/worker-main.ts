/** The program of a user's worker thread; see `workers.ts`. Its first argument is the user's file. */
import { importUserModule } from './import.ts'

process.argv.splice(1, 1)
await importUserModule(process.argv[1] as string)
