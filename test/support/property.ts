/** fast-check, for property tests, with the seed of the test run. */
import { configureGlobal } from 'fast-check'
import { testSeed } from './seed.ts'

export * as fc from 'fast-check'

configureGlobal({ seed: testSeed })
