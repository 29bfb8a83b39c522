/** The options of the benchmarks. */
import Type from 'typebox'
import { usualRuns } from '../../../bench/repeats.ts'
import * as option from '../../../settings/option.ts'
import type { Values } from '../../../settings/settings.ts'

/** A string, so that a flag, a variable and a key of the file all take `1,10,100`. */
const list = (description: string, standard: string) =>
  option.text(description, 'LIST', { default: standard })

const time = (description: string, standard: string) =>
  option.text(description, 'TIME', { default: standard })

const port = (description: string) =>
  option.integer(description, 0, { minimum: 0, maximum: 65_535, placeholder: 'PORT' })

export const outputSetting = {
  output: Type.Enum(['table', 'wide', 'json', 'name'], {
    description: 'output format: json, or else tables',
    default: 'table',
    short: 'o',
    placeholder: 'table|json',
  }),
}

const results = {
  save: option.text('also write the result to this JSON file', 'FILE'),
  compare: option.text('compare with the result in this file, from --save or -o json', 'FILE'),
}

const files = { chart: option.text('also write the chart to this SVG file', 'FILE'), ...results }

const ofAll = (duration: string, sweep: string) => ({
  duration: time('how long each measurement lasts', duration),
  runs: option.integer('how often each combination is measured; the median run counts', usualRuns, {
    minimum: 1,
    maximum: 25,
  }),
  sweep: option.flag(`measure with ${sweep}`),
  ...files,
  on_cluster: option.flag('run the parts as tasks on different hosts of the cluster'),
})

export type CommonOptions = Values<ReturnType<typeof ofAll> & typeof outputSetting>

export const sweeps = {
  agents: '100,1k,10k',
  bytes: '16,128,1024,16384',
  entities: '1,100,10k',
} as const

const ofMaster = {
  agents: list('number of simulated agents, up to 50k', '1k'),
  frameworks: list('number of frameworks, up to 1k', '1'),
  transport: list(
    'how frameworks reach the master: nats, nats-compact, nats-json, or HTTP with json or protobuf',
    'nats',
  ),
  interval: list("the master's allocation interval", '10ms'),
}

export const offersSettings = { ...ofMaster, ...ofAll('10s', `--agents ${sweeps.agents}`) }

export const tasksSettings = {
  ...ofMaster,
  in_flight: list('number of tasks that have not ended, at most', '2k'),
  ...ofAll('10s', `--agents ${sweeps.agents}`),
}

export const actorsSettings = {
  nodes: list('1: within a node; 2: between two', '1,2'),
  bytes: list('size of a payload, up to 65536', '128'),
  in_flight: list('number of requests that wait for their answer', '1,250'),
  frozen: option.flag('freeze requests and answers within a node, so that it does not copy them'),
  ...ofAll('3s', `--bytes ${sweeps.bytes}`),
}

export const entitiesSettings = {
  entities: list('number of entities, up to 1000k', '10k'),
  bytes: list('size of a state, up to 65536', '1024'),
  in_flight: list('number of requests that wait for their answer', '256'),
  history: option.integer('number of turns that each entity keeps', 0, {
    minimum: 0,
    maximum: 1000,
  }),
  ...ofAll('10s', `--entities ${sweeps.entities}`),
}

const more = (description: string) => option.integer(description, 0, { minimum: 0, maximum: 100 })

export const workloadSettings = {
  agents: option.text('number of simulated agents, up to 50k', 'NUMBER', { default: '200' }),
  load: option.text('share of the CPUs that the jobs ask for, up to 400%', 'PERCENT', {
    default: '70%',
  }),
  exclusive_offers: option.flag('let the master allocate as Mesos does, without lending offers'),
  frameworks: option.integer('number of frameworks that answer offers at once', 20, {
    minimum: 1,
    maximum: 200,
  }),
  roles: option.integer('number of their roles, at most one for each', 5, {
    minimum: 1,
    maximum: 200,
  }),
  style: Type.Enum(['want', 'mesos'], {
    description: 'want: they describe their next tasks; mesos: they suppress and revive offers',
    default: 'want',
    placeholder: 'want|mesos',
  }),
  slow: more('add this many frameworks that think before they answer an offer'),
  think: time('how long a slow framework keeps each offer', '10s'),
  idle: more('add this many frameworks that decline every offer'),
  frozen: more('add this many frameworks that never answer an offer'),
  warm_up: time('how long jobs arrive before the measurement', '10s'),
  duration: time('how long the measurement lasts', '30s'),
  grace: time(
    'how long tasks may still start after it; default: 10s, plus 3 times --think with --slow',
    '',
  ),
  seed: option.integer('the same seed gives the same jobs', 1, { minimum: 0 }),
  ...files,
}

export const frameworkSettings = {
  agents: option.text('number of simulated agents, up to 50k', 'NUMBER', { default: '10k' }),
  interval: time("the master's allocation interval", '10ms'),
  task_time: time('how long a task runs; forever: until it is killed', '0s'),
  duration: time('end this long after the first framework has subscribed', ''),
  port: port('port of the broker; 0: any free one'),
  http_port: port('port of the gateway; 0: any free one'),
  ...results,
  faults: option.flag('check how the command copes with faults, on 10 agents'),
  only: option.text('with --faults: run only these checks', 'LIST'),
  timeout: time('with --faults: how long the framework may take to react', '20s'),
}
