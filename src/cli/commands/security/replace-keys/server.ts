/** Replaces the keys on one server. The other hosts fetch theirs with new join tokens. */
import { join } from 'node:path'
import { CommandError } from '../../../../base/command-error.ts'
import { reportedRecords } from '../../../../cluster/audit.ts'
import { auditLater } from '../../../../host/files/audit.ts'
import type { Host } from '../../../../host/files/host.ts'
import { defaultLifeMs } from '../../../../host/setup/join-lines.ts'
import { commandOn, dirFlag, launch } from '../../../../host/setup/launch.ts'
import type { Authority, Issued } from '../../../../security/broker/authority.ts'
import { hostRoles, newJoinToken } from '../../../../security/servers/join-tokens.ts'
import { checkedServers, replaceShared } from '../../../../security/servers/replacement.ts'
import {
  addressText,
  agentName,
  proxyName,
  type Server,
} from '../../../../security/servers/server.ts'
import { certificateOf } from '../../../../security/servers/shared-authority.ts'
import { confirmed } from '../../../../settings/shared-settings.ts'
import { renderFacts } from '../../../../terminal/listing.ts'
import type { Terminal } from '../../../../terminal/terminal.ts'
import { loginFacts } from '../logins.ts'
import { steps } from '../steps.ts'
import { afterwards, formerLogins, formerTokens, loginLines } from './advice.ts'

/** Kept on the disk, so that a repeated command goes on with the same keys. */
interface Begun {
  readonly pin: string
  /** When the tokens in `steps` expire. */
  readonly untilMs: number
  readonly steps: string
  readonly isPrinted: boolean
}

/** How many agents the steps name. */
const namesMax = 20

export async function replaceOnServer(
  host: Host,
  old: Authority,
  options: { readonly yes: boolean; readonly timeout_ms: number },
  terminal: Terminal,
): Promise<void> {
  const begun = await beginReplacement(host, old, options, terminal)
  const { name } = host.requireServer()
  await launch(host, { ...options, start: true, foreground: false }, terminal, async () => {
    const state =
      host.shared.servers.length === 1
        ? 'All keys are replaced.'
        : `The server ${name} has new keys. The old ones work on each other server until it has joined again.`
    terminal.out(`${state}\nKeep these lines secret. They work for 24 hours.\n\n${begun.steps}`)
    save(host, { ...begun, isPrinted: true })
  })
}

/** Makes the new keys, unless an interrupted command has. */
export async function beginReplacement(
  host: Host,
  old: Authority,
  options: { readonly yes: boolean },
  terminal: Terminal,
): Promise<Begun> {
  const begun = unfinished(host)
  if (begun !== undefined) {
    terminal.note('Going on with the replacement that has begun here.')
    return begun
  }
  refuseUnfit(host)
  if (!options.yes) terminal.out(preview(host, old, terminal))
  confirmed(options, 'all logins and tokens end, and every other host must join again')
  return begin(host, old)
}

const pathOf = (host: Host) => join(host.keys, 'replacement.json')

function save(host: Host, begun: Begun): void {
  host.ports.files.write(pathOf(host), JSON.stringify(begun), 0o600)
}

function unfinished(host: Host): Begun | undefined {
  if (!host.ports.files.exists(pathOf(host))) return undefined
  const begun = JSON.parse(host.ports.files.read(pathOf(host))) as Begun
  const shared = host.next ?? host.shared
  const isOpen = !begun.isPrinted || shared.replacement?.pending !== undefined
  const isValid =
    begun.pin === host.ports.certificates.pinOf(certificateOf(shared)) &&
    begun.untilMs > host.ports.clock.now()
  return isOpen && isValid ? begun : undefined
}

/** @throws CommandError CONFLICT */
function refuseUnfit(host: Host): void {
  const { name, stage } = host.requireServer()
  if (stage !== 'member')
    throw new CommandError(
      'CONFLICT',
      `the server ${name} has not finished joining`,
      'Run the command on another server, or wait until "meseta server ls" shows this one as ready.',
    )
}

function preview(host: Host, old: Authority, terminal: Terminal): string {
  const servers = checkedServers(host.shared)
  const tokens = formerTokens(old).map(({ principal: name }) => ({ name, role: 'token' }) as const)
  const ending = loginFacts([...formerLogins(old, servers, host.now()), ...tokens])
  return `These servers stay. First remove each that is stolen, lost or not yours: meseta server rm NAME --yes
${renderFacts(
  servers.map((each) => [each.name, addressText(each)]),
  terminal,
)}
${ending.length === 0 ? '' : `These logins end:\n${renderFacts(ending, terminal)}\n`}`
}

/** The daemon takes the new keys when it next starts or reloads. */
function begin(host: Host, old: Authority): Begun {
  const now = host.now()
  const { shared, file } = host
  const own = host.requireServer()
  const tokens: string[] = []
  const next = replaceShared(
    shared,
    {
      cluster: file?.cluster ?? shared.cluster,
      hasAgent: ({ id, name }) =>
        id === own.id ? file?.agent === true : old.find(agentName(name))?.role === 'agent',
      joinTokens: (certificate) =>
        hostRoles.map((role) => {
          const { text, record } = newJoinToken(role, certificate, defaultLifeMs, now, host.ports)
          tokens.push(text)
          return record
        }),
    },
    host.keys,
    now,
    host.ports,
  )
  const begun = {
    pin: host.ports.certificates.pinOf(certificateOf(next)),
    untilMs: now.getTime() + defaultLifeMs,
    steps: stepsFor(host, old, next.servers, tokens, now),
    isPrinted: false,
  }
  save(host, begun)
  host.saveNext(next)
  // The masters are about to restart with the new keys.
  auditLater(host, reportedRecords([{ call: 'REPLACE_KEYS', of: shared.cluster }]))
  return begun
}

function stepsFor(
  host: Host,
  old: Authority,
  servers: readonly Server[],
  [ofServers, ofAgents]: readonly string[],
  now: Date,
): string {
  const own = host.requireServer()
  const others = servers.filter(({ id }) => id !== own.id).map(({ name }) => name)
  const logins = formerLogins(old, servers, now)
  const hasJoined = ({ role, name }: Issued) => role === 'agent' && name.startsWith(agentName(''))
  const agents = logins
    .filter(hasJoined)
    .map(({ name }) => name.slice(agentName('').length))
    .filter((name) => !servers.some((each) => each.name === name))
  const proxies = agents.filter((name) => old.find(proxyName(name))?.role === 'proxy')
  const ofHosts = [...servers.map(({ name }) => name), ...proxies].map(proxyName)
  const hosts = namesText(agents.filter((name) => !proxies.includes(name)))
  const joinLine = (token = '') => `meseta join ${token} ${addressText(own)} --yes`
  const meseta = commandOn(host)
  return steps([
    [
      `Now, on each other server (${others.join(', ')}). The key of the secrets is replaced when a majority has joined`,
      others.length === 0 ? [] : [joinLine(ofServers)],
    ],
    [
      `Within 30 minutes, on each agent${proxies.length > 0 ? ' without a proxy' : ''}${hosts}. Only tasks with a login restart`,
      [joinLine(ofAgents)],
    ],
    [
      `Here, create a line for the agents with a proxy${namesText(proxies)}. Run it on each of them, with --yes`,
      proxies.length === 0 ? [] : [`meseta join-token create agent --proxy${dirFlag(host)}`],
    ],
    [
      'Here, issue new logins and hand them over. A thief may have added names, so leave out those that you do not know',
      loginLines(
        logins.filter((each) => !hasJoined(each) && !ofHosts.includes(each.name)),
        formerTokens(old),
        { meseta, dir: dirFlag(host) },
      ),
    ],
    ['Check that all servers have the new keys', [`${meseta} doctor`]],
    ...afterwards(meseta),
  ])
}

/** In brackets, or empty. */
function namesText(names: readonly string[]): string {
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : ''
  return names.length === 0 ? '' : ` (${names.slice(0, namesMax).join(', ')}${more})`
}
