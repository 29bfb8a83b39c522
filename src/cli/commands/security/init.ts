import { resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { defaultCluster } from '../../../../protocol/subjects.ts'
import { hostOf } from '../../../adapters/nats/address.ts'
import { usage } from '../../../base/command-error.ts'
import { checkCluster } from '../../../cluster/connection.ts'
import {
  checkLine,
  checkName,
  directorySetting,
  serverWith,
} from '../../../host/authority/place.ts'
import { Authority, type NewAuthority } from '../../../security/broker/authority.ts'
import type { Broker } from '../../../security/broker/brokers.ts'
import { reservedClusterNames } from '../../../security/broker/roles.ts'
import * as option from '../../../settings/option.ts'
import { confirmed, yesSetting } from '../../../settings/shared-settings.ts'
import { command } from '../../options/command.ts'
import { copyLine, type Step, steps } from './steps.ts'

const defaultBroker = '127.0.0.1'
const defaultMaster = 'master'

export const initCommand = command({
  name: 'init',
  summary: 'Create the authority of a cluster and the configuration of its brokers.',
  about:
    'Clients then need credentials, and the brokers speak TLS. Each broker gets a directory with its nats.conf. ' +
    'Typed once more, it renews certificates of brokers that end within two months, and with --yes it takes other ' +
    'masters or brokers; existing credentials stay valid, and so do the options that you leave out.',
  examples: [
    ['meseta security init --masters m1,m2,m3 --agents a1,a2', 'a cluster on this machine'],
    [
      'meseta security init --brokers broker-1,broker-2,broker-3 --masters m1,m2,m3',
      'on separate hosts',
    ],
  ],
  shared: yesSetting,
  own: {
    ...directorySetting,
    name: option.text('name of the cluster', 'NAME', {
      default: defaultCluster,
      flag: 'cluster-name',
    }),
    brokers: option.text(
      'hosts of the brokers, separated by commas, with a port if it is not 4222',
      'HOST,...',
      { default: defaultBroker },
    ),
    masters: option.text('names of all masters, separated by commas', 'NAME,...', {
      default: defaultMaster,
    }),
    agents: option.text(
      'names of the first agents, separated by commas; more can be added at any time',
      'NAME,...',
    ),
    broker_dir: option.text(
      "directory of the files on the brokers' hosts (default: /etc/nats, or the local directory for a broker on this machine)",
      'DIR',
    ),
  },
  async run({ options: typed, sources, terminal }) {
    const directory = resolve(typed.dir)
    if (serverWith(directory) !== undefined)
      throw usage(
        `${directory} belongs to a server, whose cluster keeps its own lists`,
        'Add servers with "meseta join", and remove them with "meseta server rm".',
      )
    const present = Authority.open(directory)
    // What is left out stays as it is.
    const isOmitted = (flag: string, value: string, initial: string) =>
      value === initial && !sources.flags.has(flag)
    const options = { ...typed }
    if (present !== undefined) {
      if (isOmitted('--cluster-name', typed.name, defaultCluster)) options.name = present.cluster
      if (isOmitted('--masters', typed.masters, defaultMaster))
        options.masters = present.masters.join(',')
    }
    const keepsBrokers = present && isOmitted('--brokers', typed.brokers, defaultBroker)
    checkCluster(options.name)
    if (reservedClusterNames.includes(options.name))
      throw usage(`--cluster-name: ${options.name} is reserved for the subjects of answers`)
    const masters = listOf(options.masters)
    const agents = listOf(options.agents)
    for (const name of [...masters, ...agents, 'admin']) checkName(name)
    const twice = [...agents, 'admin'].find((name) => masters.includes(name))
    if (twice !== undefined || agents.includes('admin'))
      throw usage(`--masters, --agents: duplicate name ${twice ?? 'admin'}`)
    const brokers = keepsBrokers
      ? present.brokers.map((each) =>
          brokerOf(addressOf(each), options.broker_dir || (each.directory ?? '')),
        )
      : listOf(options.brokers).map((text) => brokerOf(text, options.broker_dir))
    if (brokers.length === 0 || masters.length === 0)
      throw usage('--brokers, --masters: give at least one of each')
    const given = { cluster: options.name, masters, brokers }
    const former = present && { masters: present.masters, brokers: present.brokers }
    if (present !== undefined && present.cluster !== options.name)
      throw usage(
        `${directory} has the authority of another cluster, ${present.cluster}`,
        'Leave out --cluster-name to change that one, or name another directory with --dir.',
      )
    const users = [
      ...masters.map((name) => ({ role: 'master', name }) as const),
      ...agents.map((name) => ({ role: 'agent', name }) as const),
      { role: 'admin', name: 'admin' } as const,
    ]
    const { authority, notes } =
      present === undefined
        ? { authority: Authority.create(directory, given, users, new Date()), notes: [] }
        : { authority: present, notes: reshape(present, given, options) }
    for (const user of users)
      if (authority.find(user.name) === undefined) authority.issue(user, new Date())
    if (former === undefined || isDeepStrictEqual(former, { masters, brokers })) {
      terminal.out(
        `The authority of ${options.name} is in ${directory}. Keep this directory secret.\n\n`,
      )
      terminal.out(brokers.every(isHere) ? stepsHere(authority, agents) : stepsOnHosts(authority))
    } else {
      terminal.out(`The authority of ${options.name} in ${directory} has changed.\n\n`)
      terminal.out(stepsAfterChange(authority, former))
    }
    for (const note of notes) terminal.note(note)
  },
})

/**
 * Typed once more, the command tells how to go on, renews certificates, and takes other masters or
 * brokers. Returns what to do with the brokers that run.
 */
function reshape(
  authority: Authority,
  given: NewAuthority,
  options: { readonly yes: boolean },
): string[] {
  const { cluster, masters, brokers } = authority
  const now = new Date()
  const isSame = isDeepStrictEqual({ cluster, masters, brokers }, given)
  if (!isSame) {
    const text = ({ masters, brokers }: Omit<NewAuthority, 'cluster'>) =>
      `masters ${masters.join(',')}, brokers ${brokers.map(addressOf).join(',')}`
    confirmed(options, `this replaces ${text(authority)} by ${text(given)}`)
  }
  if (isSame && !authority.needsCertificates(now)) return []
  const restarting = authority.reshape(given, now).map(addressOf)
  const staying = given.brokers.map(addressOf)
  return [
    ...brokers.map(addressOf).map((address) => {
      if (!staying.includes(address))
        return `Stop the broker ${address}: it gets no more revocations.`
      return restarting.includes(address)
        ? `Restart the broker ${address} with its new files. A reload cannot open its port for other brokers, and every reload fails until then.`
        : `Reload the broker ${address} with its new files: nats-server --signal reload`
    }),
    checkLine(authority),
  ]
}

const addressOf = ({ host, port }: Broker) => `${host}:${port}`

const isHere = ({ host }: Broker) => host === 'localhost' || host.startsWith('127.')

/** The next steps if everything runs on this machine. Each line can be pasted into a shell. */
function stepsHere(authority: Authority, agents: readonly string[]): string {
  const { brokers, masters } = authority
  const configuration = authority.configurationPath('$name')
  const start = (module: string, names: readonly string[]) =>
    `for name in ${names.join(' ')}; do meseta start --config ${configuration} ${module} --work-dir $name >$name.log 2>&1 & done`
  const servers = brokers.map(
    (broker) =>
      `nats-server -c ${authority.brokerDirectory(broker)}/nats.conf >${broker.name}.log 2>&1 &`,
  )
  return steps([
    ['Start the brokers', servers],
    ['Start the masters', [start('master', masters)]],
    agents.length > 0
      ? ['Start the agents', [start('agent', agents)]]
      : ['Add agents', ['meseta security issue agent NAME']],
    checkStep(authority),
  ])
}

function stepsOnHosts(authority: Authority): string {
  const { brokers, masters } = authority
  const copies = brokers.map((broker) => copyLine(authority, broker))
  return steps([
    ['Copy the files of the brokers', copies],
    ['Start each broker on its host', [`nats-server -c ${brokers[0]!.directory}/nats.conf`]],
    [
      'Set up the hosts of the masters, then run "meseta start master" there',
      masters.map((name) => joinLine('master', name, `HOST-OF-${name}`)),
    ],
    ['Do the same for each agent, with "meseta start agent"', [joinLine('agent', 'NAME', 'HOST')]],
    checkStep(authority),
  ])
}

function checkStep(authority: Authority): Step {
  const config = authority.configurationPath('admin')
  return ['Check the cluster', [`export MESETA_CONFIG=${config}; meseta wait && meseta status`]]
}

/** The next steps for a running cluster that has got other masters or brokers. */
function stepsAfterChange(authority: Authority, former: Omit<NewAuthority, 'cluster'>): string {
  const { brokers, masters } = authority
  const known = former.brokers.map(addressOf)
  const present = brokers.map(addressOf)
  const outdated = [
    ...(isDeepStrictEqual(known, present) ? [] : [`the brokers ${known.join(',')}`]),
    ...(isDeepStrictEqual(former.masters, masters)
      ? []
      : [`the masters ${former.masters.join(',')}`]),
  ]
  const added = masters.filter((name) => !former.masters.includes(name))
  const start = (broker: Broker) =>
    `nats-server -c ${broker.directory ?? authority.brokerDirectory(broker)}/nats.conf   # on ${broker.host}`
  const all = [
    [
      'Copy the files of the brokers',
      brokers
        .filter((each) => each.directory !== undefined)
        .map((each) => copyLine(authority, each)),
    ],
    [
      'Start the new brokers',
      brokers.filter((each) => !known.includes(addressOf(each))).map(start),
    ],
    [
      'Set up the hosts of the new masters',
      added.map((name) => joinLine('master', name, `HOST-OF-${name}`)),
    ],
    [
      'Unless they are members of the log already, start them with --join, and add them before another master restarts',
      added.map((name) => `meseta log add ${name}`),
    ],
    [
      `Hosts that have joined still list only ${outdated.join(' and ')}. Join each again, which applies when its node next starts`,
      outdated.length === 0 ? [] : [joinLine('ROLE', 'NAME', 'HOST')],
    ],
  ] as const
  return steps(all)
}

function joinLine(role: string, name: string, host: string): string {
  return `meseta security issue ${role} ${name} --join | ssh ${host} sudo meseta join -`
}

function listOf(text: string): string[] {
  const names = text.split(',').map((name) => name.trim())
  return [...new Set(names.filter((name) => name !== ''))]
}

function brokerOf(text: string, directory: string): Broker {
  const [, host = '', port = '4222'] = /^(.*?)(?::(\d+))?$/.exec(text) ?? []
  if (hostOf(host) !== host.toLowerCase() || Number(port) > 63_535)
    throw usage(
      `--brokers: ${JSON.stringify(text)} is not a host, or HOST:PORT with a port up to 63535`,
    )
  const name = `${host}-${port}`.replaceAll(/[^A-Za-z0-9-]/g, '-').replace(/-4222$/, '')
  const broker = { name, host, port: Number(port) }
  const place = directory || (isHere(broker) ? '' : '/etc/nats')
  return place === '' ? broker : { ...broker, directory: place }
}
