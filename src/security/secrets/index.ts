/** Secrets of tasks, passed by value (sealed.ts) or by name (files.ts), and stored (encryption.ts). */
export { decrypt, type Encrypted, encrypt, idOfKey } from './encryption.ts'
export { readSecret, referenceProblem, textOf } from './files.ts'
export { hasLost, openValue, seal, unseal } from './sealed.ts'
