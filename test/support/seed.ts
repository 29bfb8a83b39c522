/**
 * The seed of all tests that draw their input. It is fixed, so that a commit passes or fails in the
 * same way every time. MESETA_TEST_SEED chooses another one; `npm run fuzz` tries fresh ones.
 */

export const seedVariable = 'MESETA_TEST_SEED'

const text = process.env[seedVariable] || '1'
// fast-check keeps 32 bits of a seed.
if (!/^\d{1,9}$/.test(text)) {
  throw new RangeError(`${seedVariable} must be a whole number of up to 9 digits, not "${text}"`)
}

export const testSeed: number = Number(text)
