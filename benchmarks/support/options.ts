/** The benchmarks and their options, for `npm run bench` and its `--help`. */

/** Maps an option with the name of its value, such as `agents N`, to its effect. */
type Options = Readonly<Record<string, string>>

const agents: Options = { 'agents N': 'measure with this many agents' }
const mesos: Options = { 'mesos PROGRAM': 'measure this mesos-master too, in alternation' }

function profile(of: string): Options {
  return { 'profile DIR': `write a CPU profile of ${of}` }
}

function repeats(byDefault: number): Options {
  return {
    'repeats N': `measure N times in alternation, and report the medians (default ${byDefault})`,
  }
}

/** In the order in which they run: first what users notice most. */
export const benchmarks: Readonly<Record<string, Options>> = {
  offers: {
    ...agents,
    'frameworks N': 'measure with this many frameworks',
    'interval-ms N': 'the allocation interval (default 10)',
    exclusive: 'compare --exclusive-offers with the default, both with compact offers',
    ...profile('the master'),
  },
  launch: {
    'part PART': 'commands, containers, simulated, or baseline (this tree beside BASELINE)',
    codecs: "compare the master's own codecs with msgpackr, three times, from the sources",
    ...profile('the master of the simulated tasks'),
  },
  executors: { ...repeats(3), ...profile('the master and the agent') },
  saturation: {
    ...agents,
    'loads PERCENTS': 'the steps, such as 4,8,12 (default: from 1 to 48)',
    'chart FILE': 'chart the rate and the waits against the load',
    ...repeats(1),
  },
  failover: {
    'part PART': 'offers or agents',
    'busy N': 'let N other processes compete for the CPU',
  },
  answers: { 'part PART': 'cycles, state or return' },
  scale: agents,
  sizes: {
    ...agents,
    'part PART': 'start: end once all instances run, and read the memory at once',
    ...repeats(1),
    ...profile('the scheduler'),
  },
  services: { ...repeats(3), ...profile('the scheduler') },
  plan: {},
  arrays: { ...repeats(1), ...profile('the scheduler') },
  queue: {},
  replay: {
    'log FILE': 'the job log, which may be gzipped (default: a generated log)',
    'jobs N': 'replay this many jobs (default 200)',
    'skip N': 'start after this many jobs',
    ...agents,
    'cpus N': "the CPUs of each agent (default: from the log's MaxProcs and MaxNodes)",
    'mem MB': "the memory of each agent (default: ignore the jobs' memory)",
    'load PERCENT': 'space the submissions so that the jobs ask for this part of the CPUs',
    'speedup N': "divide the log's times (default: the mean job runs two minutes at most)",
    'seed N': 'the seed of the cluster and the generated log (default 1)',
    'chart FILE': "chart the waits beside the reference's",
  },
  traffic: {},
  names: {
    'services N': 'run this many services (default 1000)',
    'rounds N': 'measure each rate N times (default 5)',
    'seconds N': 'the length of each round (default 1)',
  },
  gateway: {
    'agents LIST': 'measure with each of these numbers of agents',
    'transport LIST': 'measure only these, such as json,nats-compact',
    ...mesos,
    'chart FILE': "chart the figures beside Mesos'; needs --mesos",
    ...repeats(3),
    ...profile('the gateway'),
  },
  'gateway-tasks': { ...mesos, ...repeats(3) },
  sdk: {
    ...agents,
    'changed PERCENT': 'make a reservation in this part of the offers, so that they change',
  },
  python: repeats(3),
  pool: repeats(3),
  proxy: profile('the proxy'),
  output: {},
  memory: agents,
  'agent-memory': {},
  allocator: {},
  allocation: {},
  bookkeeping: {},
  registrar: {},
  actors: { 'part PART': 'local, local-requests, messages or requests' },
  entities: { 'only PART': 'rates, peer, disk, http or scale', ...profile('each node') },
  'entity-reads': { 'only PART': 'watchers, unused or pages' },
  'entity-outage': { 'only PART': 'queued, pausing or limited, each beside idle' },
  'entity-overload': { 'only PART': 'fast, slow, backlog or repairs' },
  'frozen-disk': {},
  tracing: { 'only PART': 'entities or actors', ...repeats(3) },
  log: {
    'only PART': 'peer (three replicas beside etcd), disk (one replica) or recovery',
    'in-flight N': 'measure appends only with this load: 1, 16 or 256',
    'linger-ms N': "the log's lingerMs (default 20)",
  },
  responsiveness: {
    'rows PATTERN': "measure only the rows that match this regular expression, such as 'job ls'",
    'sizes LIST': 'the numbers of each thing, at least 20 (default 100,10000)',
    ...repeats(1),
    ...profile('each node, in a folder for each size'),
  },
  idle: {},
  security: {},
  sharing: {
    small: 'run a seventh of the work, to check that it runs',
    'repeats N': 'repeat with the seeds 1 to N, and report the means (default 3)',
    'chart FILE': 'chart the CPUs of each role over time, in the first repeat',
  },
}

interface OwnOption {
  readonly type: 'boolean' | 'string'
  /** The benchmarks that have the option. */
  readonly names: string[]
}

/** The options that are passed on to a benchmark, by name. */
export const ownOptions: ReadonlyMap<string, OwnOption> = collectOptions()

function collectOptions(): Map<string, OwnOption> {
  const all = new Map<string, OwnOption>()
  for (const [name, options] of Object.entries(benchmarks)) {
    for (const spelling of Object.keys(options)) {
      const [option = '', value] = spelling.split(' ')
      const type = value === undefined ? 'boolean' : 'string'
      all.getOrInsert(option, { type, names: [] }).names.push(name)
    }
  }
  return all
}

export const usage = `npm run bench -- [names] [--quick] [--json FILE] [options of a benchmark]

Without names, all benchmarks run except sharing.
  --quick             only check that they run; ignore the figures
  --json FILE         write the figures, the commit and the machine to a file
  --help              list the options of the named benchmarks, or of all
`

/** The usage, followed by each of these benchmarks with its options. */
export function help(names: readonly string[]): string {
  const sections = names.map((name) => {
    const lines = Object.entries(benchmarks[name] ?? {}).map(
      ([spelling, effect]) => `  --${spelling.padEnd(18)}${effect}\n`,
    )
    return `${name}\n${lines.join('')}`
  })
  return `${usage}\n${sections.join('')}`
}
