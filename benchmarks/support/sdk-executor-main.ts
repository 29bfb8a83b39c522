/** An executor for benchmarks/executors.ts, whose tasks do nothing. */
import { serveTasks } from '../../src/framework/index.ts'

await serveTasks(() => {})
