/**
 * `npm run fuzz -- [--rounds N] [patterns...]`: runs the tests that draw their input with a fresh
 * seed in each round, until one fails. Patterns choose among these files, as for `npm test`. Exit
 * code 0 if all rounds pass, 1 with the seed that fails, 2 for bad usage.
 */
import { spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { parseArgs } from 'node:util'
import { seedVariable } from './support/seed.ts'

const tests = import.meta.dirname
const { rounds, files } = readArguments()

for (let round = 1; round <= rounds; round++) {
  const seed = randomInt(1e9)
  process.stdout.write(`round ${round} of ${rounds}: seed ${seed}\n`)
  const { status } = spawnSync(
    process.execPath,
    [...process.execArgv, join(tests, 'run.ts'), ...files],
    { env: { ...process.env, [seedVariable]: String(seed) }, stdio: 'inherit' },
  )
  if (status === 0) continue
  if (status === 1) {
    process.stdout.write(
      `seed ${seed} fails. Repeat it: ${seedVariable}=${seed} npm test -- FILE\n`,
    )
  }
  process.exit(status ?? 1)
}

function readArguments(): { rounds: number; files: readonly string[] } {
  try {
    const { values, positionals: patterns } = parseArgs({
      allowPositionals: true,
      options: { rounds: { type: 'string', default: '10' } },
    })
    const rounds = Number(values.rounds)
    if (!(rounds >= 1)) throw new Error(`--rounds must be at least 1, not "${values.rounds}"`)
    const files = seededFiles().filter(
      (file) => patterns.length === 0 || patterns.some((pattern) => file.includes(pattern)),
    )
    if (files.length === 0) throw new Error(`no test that uses the seed matches "${patterns}"`)
    return { rounds, files }
  } catch (error) {
    process.stderr.write(`npm run fuzz: ${(error as Error).message}\n`)
    return process.exit(2)
  }
}

/** The test files that import the seed, directly or not, relative to the project. */
function seededFiles(): string[] {
  const sources = readdirSync(tests, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => join(tests, path))
    .map((path) => ({ path, imports: importsOf(path) }))
  const seeded = new Set([join(tests, 'support', 'seed.ts')])
  // The loop also visits the files that it adds.
  for (const imported of seeded) {
    for (const { path, imports } of sources) if (imports.includes(imported)) seeded.add(path)
  }
  return [...seeded]
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => relative(dirname(tests), path))
}

function importsOf(path: string): string[] {
  const found = readFileSync(path, 'utf8').matchAll(/ from '(\.[^']+)'$/gm)
  return [...found].map(([, target = '']) => join(dirname(path), target))
}
