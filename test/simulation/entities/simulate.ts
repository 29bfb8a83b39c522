/** `npm run simulate:entities`: entities in simulated clusters. Guide: docs/internals/simulation.md. */
import { spawnSync } from 'node:child_process'
import { parseArgs } from 'node:util'
import { withPlanted } from '../mutants.ts'
import { readMutants } from './mutants.ts'
import { drawPlan } from './plan.ts'
import { runEntities } from './run.ts'

const usage = `npm run simulate:entities -- [options]

  --seed SEED          only this seed
  --trace              print its faults, requests and log lines
  --from SEED          the first seed, such as 100 or split:1 (default 1)
  --seeds N            the number of seeds (default 10)
  --minutes N          run seeds for this long instead
  --rule RULE          stop at the first seed that breaks this rule, and ignore the others
  --mutants [NAME...]  remove each guard of mutants.json in turn, and look for a seed that shows it`

const text = { type: 'string' } as const
const flag = { type: 'boolean', default: false } as const
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    ...{ seed: text, from: text, seeds: text, minutes: text, rule: text },
    ...{ trace: flag, mutants: flag, help: flag },
  },
})
const [, prefix = '', first] = /^(\w+:)?(.*)/.exec(values.from ?? '1') ?? []
const numbers = [first, values.seeds, values.minutes].map((given) => Number(given ?? 1))

async function search(): Promise<boolean> {
  const { seed: only, minutes, rule } = values
  const count = only ? 1 : Number(values.seeds ?? (minutes ? Number.POSITIVE_INFINITY : 10))
  const untilMs = performance.now() + 60_000 * Number(minutes ?? Number.POSITIVE_INFINITY)
  const total = { seeds: 0, failed: 0, requests: 0, faults: 0 }
  while (total.seeds < count && performance.now() < untilMs && !(rule && total.failed > 0)) {
    const seed = only ?? prefix + (Number(first) + total.seeds)
    const plan = drawPlan(seed)
    const result = await runEntities(plan, values.trace ? console.log : undefined)
    const { requests, answered, faults, isCompacted, hash } = result
    const findings = result.findings.filter(([broken]) => broken === (rule ?? broken))
    const facts = `${faults} faults, ${answered} of ${requests} requests answered`
    console.log(`seed ${seed} (${plan.kind}, ${hash}): ${facts}${isCompacted ? ', compacted' : ''}`)
    for (const [broken, what] of findings.slice(0, 5)) console.log(`  BROKEN ${broken}: ${what}`)
    if (findings.length > 0) {
      console.log(`  repeat it: npm run simulate:entities -- --seed ${seed} --trace`)
      total.failed++
    }
    total.seeds++
    total.requests += requests
    total.faults += faults
  }
  const { seeds, failed, requests, faults } = total
  console.log(`${seeds} seeds, ${requests} requests, ${faults} faults: ${failed} broke a rule`)
  return failed === 0
}

/** The search begins at the seed that has last shown the mutant. */
async function hunt(): Promise<boolean> {
  let [found, hunted] = [0, 0]
  for (const mutant of readMutants()) {
    const { name, rule, seed } = mutant
    if (positionals.length > 0 && !positionals.includes(name)) continue
    const args = ['--rule', rule, '--from', values.from ?? seed, '--seeds', values.seeds ?? '100']
    const { stdout } = await withPlanted(mutant, ['entities/simulate'], async (planted) =>
      spawnSync(process.execPath, [...planted.execArgv, planted.path, ...args], {
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'inherit'],
      }),
    )
    const [, shownBy, what] = /^seed (\S+).*\n {2}BROKEN (.{1,120})/m.exec(stdout) ?? []
    console.log(`${name}: ${shownBy ? `seed ${shownBy}, ${what}` : 'NOT FOUND'}`)
    hunted++
    if (shownBy) found++
  }
  console.log(`${found} of ${hunted} mutants were found`)
  return hunted > 0 && found === hunted
}

if (values.help) console.log(usage)
else if (!numbers.every((number) => number > 0) || (positionals.length > 0 && !values.mutants)) {
  console.error(usage)
  process.exitCode = 2
} else if (!(await (values.mutants ? hunt() : search()))) process.exitCode = 1
