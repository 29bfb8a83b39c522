/** The command line of `npm run simulate`. */
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { worlds } from './worlds.ts'

export const usage = `npm run simulate -- [options]

Many seeds
  --world WORLD        the kind of world (default cluster)
  --seeds N            the number of seeds (default 100)
  --minutes N          start seeds for this long instead
  --hours N            run for this many simulated hours instead
  --from N             the number of the first seed (default 1)
  --jobs N             the number of processes (default: one for each core)
  --until SECONDS      stop each run at this simulated time
  --json               print the summary as JSON

One run
  --seed SEED          such as 42, offers:7 or entities:split:1
  --plan NAME|FILE     a kept plan of a cluster
  --trace              print everything that happens
  --instant            leave out the time that the seed draws for the calls of ports
  --no-shrink          do not reduce a failing plan of a cluster or a queue
  --mutant NAME        with this bug planted

Planted bugs
  --mutants [NAME...]  plant each bug in turn, and replay its recorded seed; with --world, only the
                       bugs of that world's simulator. Search for each that does not show in up
                       to --seeds seeds (default 500), until --minutes have passed in all
  --record             store the seeds that a search finds

Worlds: ${worlds.join(', ')}`

export type Options = ReturnType<typeof readOptions>

/** @throws RangeError for bad usage */
export function readOptions(args: string[]) {
  const { values, positionals } = parse(args)
  const isOne = (values.seed ?? values.plan) !== undefined
  for (const name of ['mutant', 'trace', 'instant'] as const)
    if (values[name] && !isOne) throw new RangeError(`--${name} is for one --seed or --plan`)
  if (values.mutants && isOne) throw new RangeError('use --mutant NAME for one --seed or --plan')
  if (positionals.length > 0 && !values.mutants)
    throw new RangeError(`unexpected argument '${positionals[0]}'; see --help`)
  return {
    ...values,
    seeds: whole('--seeds', values.seeds),
    minutes: positive('--minutes', values.minutes),
    hours: positive('--hours', values.hours),
    until: positive('--until', values.until),
    from: whole('--from', values.from) ?? 1,
    jobs: whole('--jobs', values.jobs) ?? availableParallelism(),
    names: positionals,
  }
}

function parse(args: string[]) {
  const text = { type: 'string' } as const
  const flag = { type: 'boolean', default: false } as const
  const options = {
    world: text,
    seeds: text,
    minutes: text,
    hours: text,
    from: text,
    jobs: text,
    until: text,
    json: flag,
    seed: text,
    plan: text,
    trace: flag,
    instant: flag,
    'no-shrink': flag,
    mutant: text,
    mutants: flag,
    record: flag,
    help: flag,
  }
  try {
    return parseArgs({ args, options, allowPositionals: true })
  } catch (error) {
    throw new RangeError(`${(error as Error).message.split('. ')[0]}\n\n${usage}`)
  }
}

function positive(flag: string, given: string | undefined): number | undefined {
  if (given === undefined) return undefined
  if (!(Number(given) > 0)) throw new RangeError(`${flag} must be a number above 0, not ${given}`)
  return Number(given)
}

function whole(flag: string, given: string | undefined): number | undefined {
  const number = positive(flag, given)
  if (number === undefined || Number.isInteger(number)) return number
  throw new RangeError(`${flag} must be a whole number, not ${given}`)
}
