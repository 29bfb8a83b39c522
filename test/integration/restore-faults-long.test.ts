import '../support/with-own-mounts.ts'

// Only the process that has its own mounts may load the suite, because that one reports the results.
await import('./restore-faults.ts')
