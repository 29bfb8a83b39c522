/** Secrets of tasks, passed by value (sealed.ts) or by name (files.ts). */
export { readSecret, referenceProblem, textOf } from './files.ts'
export { hasLost, openValue, seal, unseal } from './sealed.ts'
