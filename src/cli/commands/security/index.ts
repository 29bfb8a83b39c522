/** `meseta security`: credentials, certificates and the files of brokers. */
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import Type from 'typebox'
import { defaultCluster } from '../../../../protocol/subjects.ts'
import { hostOf } from '../../../adapters/nats/address.ts'
import { Authority, type Issued, type NewAuthority } from '../../../security/broker/authority.ts'
import type { Broker } from '../../../security/broker/brokers.ts'
import {
  nameProblem,
  type Role,
  reservedClusterNames,
  roleNames,
  roles,
} from '../../../security/broker/roles.ts'
import { checkCluster } from '../../cluster/connection.ts'
import { checkBrokers } from '../../doctor/brokers.ts'
import { CommandError, commandError, exitCodes, usage } from '../../errors.ts'
import { command, noun } from '../../options/command.ts'
import { confirmed, outputSettings, yesSetting } from '../../options/shared-settings.ts'
import { type Listing, renderJson, renderListing } from '../../output/listing.ts'
import { parseDuration, timestamp } from '../../output/times.ts'
import { showFinding } from '../doctor.ts'
import { canCommand } from './can.ts'
import { encodeJoinToken } from './join-token.ts'
import { withOpenssl } from './openssl.ts'
import { tokenCommand } from './token.ts'

const directorySetting = {
  dir: Type.String({
    description: 'directory of the authority, which must stay secret',
    default: 'meseta-security',
    placeholder: 'DIR',
  }),
}

const roleTable = roleNames.map((role) => `  ${role.padEnd(10)} ${roles[role].about}`).join('\n')

const defaultBroker = '127.0.0.1'
const defaultMaster = 'master'

const init = command({
  name: 'init',
  summary: 'Create the authority of a cluster and the configuration of its brokers.',
  about:
    'Clients then need credentials, and the brokers speak TLS. Each broker gets a directory with its nats.conf. ' +
    'Typed once more, it renews certificates of brokers that end within two months, and with --yes it takes other ' +
    'masters or brokers; existing credentials stay valid, and so do the options that you leave out. Needs the program openssl.',
  examples: [
    ['meseta security init --masters m1,m2,m3 --agents a1,a2', 'a cluster on this machine'],
    [
      'meseta security init --brokers broker-1,broker-2,broker-3 --masters m1,m2,m3',
      'on separate hosts',
    ],
  ],
  shared: { ...yesSetting },
  own: {
    ...directorySetting,
    name: Type.String({
      description: 'name of the cluster',
      default: defaultCluster,
      flag: 'cluster-name',
      placeholder: 'NAME',
    }),
    brokers: Type.String({
      description: 'hosts of the brokers, separated by commas, with a port if it is not 4222',
      default: defaultBroker,
      placeholder: 'HOST,...',
    }),
    masters: Type.String({
      description: 'names of all masters, separated by commas',
      default: defaultMaster,
      placeholder: 'NAME,...',
    }),
    agents: Type.String({
      description: 'names of the first agents, separated by commas; more can be added at any time',
      default: '',
      placeholder: 'NAME,...',
    }),
    broker_dir: Type.String({
      description:
        "directory of the files on the brokers' hosts (default: /etc/nats, or the local directory for a broker on this machine)",
      default: '',
      placeholder: 'DIR',
    }),
  },
  async run({ options: typed, sources, terminal }) {
    const directory = resolve(typed.dir)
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
    const [masters, agents] = [listOf(options.masters), listOf(options.agents)]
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
    const { authority, notes } = await withOpenssl(async () =>
      present === undefined
        ? { authority: Authority.create(directory, given, users, new Date()), notes: [] }
        : { authority: present, notes: reshape(present, given, options) },
    )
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
    [
      'Check the cluster',
      [
        `export MESETA_CONFIG=${authority.configurationPath('admin')}; meseta wait && meseta status`,
      ],
    ],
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
    [
      'Check the cluster',
      [
        `export MESETA_CONFIG=${authority.configurationPath('admin')}; meseta wait && meseta status`,
      ],
    ],
  ])
}

/** The next steps for a running cluster that has got other masters or brokers. */
function stepsAfterChange(authority: Authority, former: Omit<NewAuthority, 'cluster'>): string {
  const { brokers, masters } = authority
  const [known, present] = [former.brokers.map(addressOf), brokers.map(addressOf)]
  const outdated = [
    ...(isDeepStrictEqual(known, present) ? [] : [`the brokers ${known.join(',')}`]),
    ...(isDeepStrictEqual(former.masters, masters)
      ? []
      : [`the masters ${former.masters.join(',')}`]),
  ]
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
      masters
        .filter((name) => !former.masters.includes(name))
        .map((name) => joinLine('master', name, `HOST-OF-${name}`)),
    ],
    [
      `Hosts that have joined still list only ${outdated.join(' and ')}. Join each again, which applies when its node next starts`,
      outdated.length === 0 ? [] : [joinLine('ROLE', 'NAME', 'HOST')],
    ],
  ] as const
  return steps(all.filter(([, lines]) => lines.length > 0))
}

function copyLine(authority: Authority, broker: Broker): string {
  return `scp -r ${authority.brokerDirectory(broker)}/. root@${broker.host}:${broker.directory}`
}

function joinLine(role: string, name: string, host: string): string {
  return `meseta security issue ${role} ${name} --join | ssh ${host} sudo meseta join -`
}

function steps(all: ReadonlyArray<readonly [title: string, lines: readonly string[]]>): string {
  return all
    .map(([title, lines], index) => `${index + 1}. ${title}:\n   ${lines.join('\n   ')}\n`)
    .join('\n')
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

function checkName(name: string): void {
  const problem = nameProblem(name)
  if (problem !== undefined) throw usage(`${JSON.stringify(name)}: ${problem}`)
}

const issue = command({
  name: 'issue',
  operands: '<role> <name>',
  summary:
    'Issue credentials for a node, a framework or a person. No change on the brokers is needed.',
  about: `Roles:\n${roleTable}\n\nThe name of a node must match its credentials.`,
  examples: [
    ['meseta security issue agent host7', 'a file for --nats-credentials'],
    ['meseta security issue agent host7 --join', 'a token for "meseta join" on host7'],
    ['meseta security issue framework shop --ttl 90d', 'valid for 90 days'],
  ],
  own: {
    ...directorySetting,
    ttl: Type.String({
      description: 'period of validity, as in 90d (default: until revoked)',
      default: '',
      placeholder: 'DURATION',
    }),
    join: Type.Boolean({
      description: 'print a token for "meseta join", which contains the credentials',
      default: false,
    }),
  },
  async run({ options, operands, terminal }) {
    const [given = '', name = ''] = operands
    const role = roleOf(given)
    checkName(name)
    const authority = open(options.dir)
    const present = authority.find(name)
    if (present !== undefined && present.role !== role)
      throw usage(
        `${name} is already the name of ${roles[present.role].about}`,
        'Choose another name.',
      )
    const now = new Date()
    const lifeMs = options.ttl === '' ? undefined : parseDuration(options.ttl, '--ttl')
    const expires = lifeMs === undefined ? undefined : new Date(now.getTime() + lifeMs)
    if (authority.issue({ role, name, expires }, now))
      terminal.note(
        `The brokers have no spare account left, so ${name} can log in only after a reload. ${reloadLine(authority)}`,
      )
    if (authority.outdated.includes(role))
      terminal.note(
        `An older release made the key of this role, so ${name} shares its inbox with other logins. To separate them: meseta security rotate ${role}`,
      )
    const path = authority.credentialsPath(name)
    if (options.join) {
      const credentials = readFileSync(path, 'utf8')
      return terminal.out(
        `${encodeJoinToken({ ...authority.memberOf(role, name), credentials })}\n`,
      )
    }
    terminal.out(`${path}\n`)
    terminal.note(`Use it with: ${useOf(authority, role, name)}`)
  },
})

/** The command that the owner of the credentials runs next. */
function useOf(authority: Authority, role: Role, name: string): string {
  const configuration = authority.configurationPath(name)
  if (role === 'master' || role === 'agent')
    return `meseta start --config ${configuration} ${role} --work-dir ${name}`
  if (role === 'operator' || role === 'admin') return `export MESETA_CONFIG=${configuration}`
  const cluster = authority.cluster === defaultCluster ? '' : `MESETA_CLUSTER=${authority.cluster} `
  return `${cluster}MESETA_NATS_URL=${authority.servers} MESETA_NATS_CREDENTIALS=${authority.credentialsPath(name)}`
}

/** @throws CommandError USAGE */
function roleOf(text: string): Role {
  const role = roleNames.find((each) => each === text)
  if (role !== undefined) return role
  throw usage(`${JSON.stringify(text)} is not a role`, `Roles:\n${roleTable}`)
}

/** @throws CommandError NOT_FOUND */
function open(directory: string): Authority {
  const authority = Authority.open(resolve(directory))
  if (authority !== undefined) return authority
  throw new CommandError(
    'NOT_FOUND',
    `there is no authority in ${resolve(directory)}`,
    'Give its directory with --dir, or create one with: meseta security init',
  )
}

const revoke = command({
  name: 'revoke',
  operands: '<name>',
  summary: 'Revoke all credentials of a name.',
  examples: [['meseta security revoke host7 --yes', 'host7 was stolen']],
  shared: { ...yesSetting },
  own: { ...directorySetting },
  async run({ options, operands, terminal }) {
    const [name = ''] = operands
    const authority = open(options.dir)
    const user = authority.find(name) ?? authority.issued.find((each) => each.name === name)
    if (user === undefined) throw commandError('NOT_FOUND', { kind: 'user', id: name })
    const isRepeated = user.revoked !== undefined && authority.revision(new Date()) !== undefined
    if (user.revoked === undefined)
      confirmed(options, `${name} loses its connection and cannot reconnect`)
    if (!isRepeated) authority.revoke(name, new Date())
    terminal.out(`${name} is revoked\n`)
    if (isRepeated) {
      for (const { what, next = '' } of await checkBrokers(authority, new Date()))
        terminal.note(`${what}. ${next}`.trim())
    } else {
      terminal.note(`The brokers have not applied this yet, so ${name} can still log in.`)
      terminal.note(reloadLine(authority))
    }
    if (user.role === 'agent')
      terminal.note(
        'If its credentials may have been stolen, also replace the key with which agents admit executors: meseta security rotate agent',
      )
  },
})

/** Brokers read the list of revocations only when reloaded. */
function reloadLine(authority: Authority): string {
  const places = authority.brokers.map(
    (broker) => `${authority.brokerDirectory(broker)}/accounts.conf`,
  )
  return `Copy accounts.conf to each broker that does not use the local file, and reload the brokers with "nats-server --signal reload":\n  ${places.join('\n  ')}\n${checkLine(authority)}`
}

function checkLine({ directory }: Authority): string {
  return `Then check that all have applied it: meseta security status --dir ${directory}`
}

const status = command({
  name: 'status',
  summary: 'Check that every broker has applied the last revocation, renewal or other change.',
  about: 'Logs in to each broker. Exits with 1 if one has not applied it, or does not answer.',
  examples: [['meseta security status', 'after a reload of the brokers']],
  shared: { ...outputSettings },
  own: { ...directorySetting },
  async run({ options, terminal }) {
    const findings = await checkBrokers(open(options.dir), new Date())
    if (findings.length === 0)
      throw new CommandError(
        'NOT_FOUND',
        'an older release made the last change, and left nothing by which to check the brokers',
        'Repeat the last "meseta security revoke", and reload the brokers.',
      )
    if (options.output === 'json') terminal.out(renderJson(findings))
    else for (const finding of findings) showFinding(finding, terminal)
    return findings.every(({ level }) => level === 'ok') ? exitCodes.ok : exitCodes.failure
  },
})

const renew = command({
  name: 'renew',
  summary: 'Renew the certificates of the authority and the brokers.',
  about:
    'The keys stay the same, so all credentials stay valid and the cluster keeps running. Needs the program openssl.',
  examples: [['meseta security renew', 'when "meseta doctor" says that it is due']],
  own: { ...directorySetting },
  async run({ options, terminal }) {
    const authority = open(options.dir)
    await withOpenssl(async () => authority.renew(new Date()))
    terminal.out(`${authority.certificatePath}\n`)
    const places = authority.brokers.map((broker) => `\n  ${authority.brokerDirectory(broker)}`)
    terminal.note(
      `Give this file to clients that check certificates strictly. Copy cert.pem, ca.pem and accounts.conf to each broker that does not use the local files, and reload the brokers with "nats-server --signal reload":${places.join('')}\n${checkLine(authority)}`,
    )
  },
})

const rotate = command({
  name: 'rotate',
  operands: '<role...>',
  summary: 'Replace the signing keys of roles and all their credentials.',
  about:
    'Replace the old credentials with the new ones, then reload the brokers, which invalidates the ' +
    'old ones. Nodes detect changes of the file.',
  examples: [['meseta security rotate agent --yes', 'new credentials for all agents']],
  shared: { ...yesSetting },
  own: { ...directorySetting },
  async run({ options, operands, terminal }) {
    const chosen = [...new Set(operands.map(roleOf))]
    const authority = open(options.dir)
    const what = `${chosen.length === 1 ? 'role' : 'roles'} ${chosen.join(', ')}`
    if (authority.outdated.some((role) => chosen.includes(role) && /master|agent/.test(role)))
      terminal.note('Masters and agents of release 0.2.0 cannot use the new credentials.')
    confirmed(options, `all credentials of the ${what} become invalid`)
    const names = chosen.flatMap((role) => authority.rotate(role, new Date()))
    terminal.out(names.map((name) => `${authority.credentialsPath(name)}\n`).join(''))
    terminal.note(reloadLine(authority))
  },
})

const ls = command({
  name: 'ls',
  summary: 'List the issued credentials.',
  examples: [['meseta security ls', 'names, roles and expiry dates']],
  shared: { ...outputSettings },
  own: { ...directorySetting },
  async run({ options, terminal }) {
    const { issued } = open(options.dir)
    if (options.output === 'json') return terminal.out(renderJson(issued))
    terminal.out(renderListing(listing, issued, options.output, terminal))
  },
})

const listing: Listing<Issued> = {
  empty: 'No credentials were issued.',
  name: ({ name }) => name,
  document: (issued) => issued,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'ROLE', value: ({ role }) => role },
    { title: 'ISSUED', value: ({ issued }) => timestamp(Date.parse(issued)) },
    { title: 'VALID', value: validity },
    { title: 'KEY', value: ({ key }) => key, wide: true },
  ],
}

function validity({ expires, revoked }: Issued): string {
  if (revoked !== undefined) return `revoked ${timestamp(Date.parse(revoked))}`
  return expires === undefined ? 'until revoked' : `until ${timestamp(Date.parse(expires))}`
}

export const securityCommand = noun(
  'security',
  'Manage credentials, certificates and the configuration of brokers.',
  [init, issue, revoke, rotate, renew, status, ls, tokenCommand, canCommand],
)
