/** `meseta security`: credentials and certificates. */
import { readFileSync } from 'node:fs'
import Type from 'typebox'
import { defaultCluster } from '../../../../protocol/subjects.ts'
import type { Authority, Issued } from '../../../security/broker/authority.ts'
import { type Role, roleNames, roles } from '../../../security/broker/roles.ts'
import { checkBrokers } from '../../doctor/brokers.ts'
import type { Finding } from '../../doctor/finding.ts'
import { CommandError, commandError, exitCodes, usage } from '../../errors.ts'
import { command, noun } from '../../options/command.ts'
import { confirmed, outputSettings, yesSetting } from '../../options/shared-settings.ts'
import { type Listing, renderJson, renderListing } from '../../output/listing.ts'
import { parseDuration, timestamp } from '../../output/times.ts'
import { showFinding } from '../doctor.ts'
import { canCommand } from './can.ts'
import { initCommand } from './init.ts'
import { encodeJoinToken } from './join-token.ts'
import { withOpenssl } from './openssl.ts'
import { checkLine, checkName, directorySetting, type Place, placeOf } from './place.ts'
import { tokenCommand } from './token.ts'

const roleTable = roleNames.map((role) => `  ${role.padEnd(10)} ${roles[role].about}`).join('\n')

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
    const place = placeOf(options.dir, terminal)
    place.refuseServerLogin(name)
    if (place.isShared && role === 'master')
      throw usage('masters of this cluster run on its servers', 'meseta join-token create server')
    const now = new Date()
    const lifeMs = options.ttl === '' ? undefined : parseDuration(options.ttl, '--ttl')
    const expires = lifeMs === undefined ? undefined : new Date(now.getTime() + lifeMs)
    const needsReload = await place.change((authority) => {
      const present = authority.find(name)
      if (present !== undefined && present.role !== role)
        throw usage(
          `${name} is already the name of ${roles[present.role].about}`,
          'Choose another name.',
        )
      return authority.issue({ role, name, expires }, now)
    })
    const authority = place.open()
    if (needsReload && !place.isShared)
      terminal.note(
        role === 'master'
          ? `The brokers let the masters reach ${name} only after a reload. ${reloadLine(authority)}`
          : `The brokers have no spare account left, or do not know this role yet, so ${name} can log in only after a reload. ${reloadLine(authority)}`,
      )
    if (authority.outdated.includes(role))
      terminal.note(
        `An older release made the key of this role, so ${name} shares its inbox with other logins. To separate them: meseta security rotate ${role}`,
      )
    if (isNewMaster(authority, role, name) && !place.isShared)
      terminal.note(
        `Start ${name} with --join, and run "meseta log add ${name}". Then keep other nodes away from its log: meseta security init --masters ${[...authority.masters, name].join(',')} --yes`,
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

const isNewMaster = ({ masters }: Authority, role: Role, name: string) =>
  role === 'master' && !masters.includes(name)

/** The command that the owner of the credentials runs next. */
function useOf(authority: Authority, role: Role, name: string): string {
  const configuration = authority.configurationPath(name)
  if (role === 'master' || role === 'agent')
    return `meseta start --config ${configuration} ${role} --work-dir ${name}${isNewMaster(authority, role, name) ? ' --join' : ''}`
  if (['member', 'operator', 'admin'].includes(role)) return `export MESETA_CONFIG=${configuration}`
  const cluster = authority.cluster === defaultCluster ? '' : `MESETA_CLUSTER=${authority.cluster} `
  return `${cluster}MESETA_NATS_URL=${authority.servers} MESETA_NATS_CREDENTIALS=${authority.credentialsPath(name)}`
}

/** @throws CommandError USAGE */
function roleOf(text: string): Role {
  const role = roleNames.find((each) => each === text)
  if (role !== undefined) return role
  throw usage(`${JSON.stringify(text)} is not a role`, `Roles:\n${roleTable}`)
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
    const place = placeOf(options.dir, terminal)
    place.refuseServerLogin(name)
    const authority = place.open()
    const user = authority.find(name) ?? authority.issued.find((each) => each.name === name)
    if (user === undefined) throw commandError('NOT_FOUND', { kind: 'user', id: name })
    const isRepeated = user.revoked !== undefined && authority.revision(new Date()) !== undefined
    if (user.revoked === undefined)
      confirmed(options, `${name} loses its connection and cannot reconnect`)
    if (!isRepeated) await place.change((each) => each.revoke(name, new Date()))
    terminal.out(`${name} is revoked\n`)
    if (isRepeated) {
      for (const { what, next = '' } of await findingsOf(place))
        terminal.note(`${what}. ${next}`.trim())
    } else if (!place.isShared) {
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

/** Servers reload their brokers themselves. */
async function findingsOf(place: Place): Promise<Finding[]> {
  const findings = await checkBrokers(place.open(), new Date())
  if (!place.isShared) return findings
  const next = 'It catches up when its server runs: see "meseta server ls", and the log there.'
  return findings.map((each) => (each.level === 'ok' ? each : { ...each, next }))
}

const status = command({
  name: 'status',
  summary: 'Check that every broker has applied the last revocation, renewal or other change.',
  about: 'Logs in to each broker. Exits with 1 if one has not applied it, or does not answer.',
  examples: [['meseta security status', 'after a reload of the brokers']],
  shared: { ...outputSettings },
  own: { ...directorySetting },
  async run({ options, terminal }) {
    const findings = await findingsOf(placeOf(options.dir, terminal))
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
    const place = placeOf(options.dir, terminal)
    await withOpenssl(() => place.change((each) => each.renew(new Date())))
    const authority = place.open()
    terminal.out(`${authority.certificatePath}\n`)
    if (place.isShared)
      return terminal.note('Give this file to clients that check certificates strictly.')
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
    const place = placeOf(options.dir, terminal)
    const authority = place.open()
    const what = `${chosen.length === 1 ? 'role' : 'roles'} ${chosen.join(', ')}`
    if (authority.outdated.some((role) => chosen.includes(role) && /master|agent/.test(role)))
      terminal.note('Masters and agents of release 0.2.0 cannot use the new credentials.')
    const lockout = chosen.includes('agent') ? ', and every host with an agent must join again' : ''
    confirmed(
      options,
      `all credentials of the ${what} become invalid${place.isShared ? ` at once${lockout}` : ''}`,
    )
    const names = await place.change((each) =>
      chosen.flatMap((role) => each.rotate(role, new Date())),
    )
    terminal.out(names.map((name) => `${authority.credentialsPath(name)}\n`).join(''))
    if (!place.isShared) terminal.note(reloadLine(authority))
    else if (chosen.includes('agent'))
      terminal.note(
        'Agents are locked out until their hosts join again: meseta join-token create agent',
      )
  },
})

const ls = command({
  name: 'ls',
  summary: 'List the issued credentials.',
  examples: [['meseta security ls', 'names, roles and expiry dates']],
  shared: { ...outputSettings },
  own: { ...directorySetting },
  async run({ options, terminal }) {
    const { issued } = placeOf(options.dir, terminal).open()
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
  [initCommand, issue, revoke, rotate, renew, status, ls, tokenCommand, canCommand],
)
