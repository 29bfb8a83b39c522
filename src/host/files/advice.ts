/** The usual advice says to start nodes by hand, which is wrong where `meseta daemon` runs them. */
import { existsSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { advice } from '../../../protocol/errors.ts'
import { CommandError } from '../../base/command-error.ts'
import { type Environment, readConfigFile, valueIn } from '../../settings/config-file.ts'
import { damageOf } from './damage.ts'
import { Host } from './host.ts'
import { requireOriginal } from './identity.ts'
import { isLost, lostError } from './loss.ts'
import { retiredError, retirementOf } from './retirement.ts'

const ofLeaders =
  'An election takes seconds, and needs a majority of the servers. On a server, see: meseta server ls'
const ofRestore = 'If a restore was interrupted, the scheduler waits until you repeat it.'
const ofBrokers = 'Check that the servers run: "systemctl status meseta" on each of them.'

/** The error with advice about servers, if the command used the settings of a host that has joined. */
export function withAdviceOnServers(
  error: CommandError,
  argv: readonly string[],
  env: Environment,
): CommandError {
  const { code, message, cause, details } = error
  const isUsual = code === 'NO_SCHEDULER' || error.advice === advice(code)
  if (env.MESETA_NATS_URL || argv.some((each) => /^--(?:nats|config)(?:=|$)/.test(each)))
    return error
  const file = readConfigFile(undefined, env)
  const { path = '' } = file ?? {}
  const isOfProject =
    file && basename(path) === 'meseta.toml' && !valueIn(file, undefined, 'nats_url')
  if (isOfProject && isUsual && code === 'CONNECTION_FAILED') {
    const next = `Only ${path} was read, and it has no nats_url. If you have joined a cluster, copy your settings into it, or remove it. ${error.advice}`
    return new CommandError(code, message, next, { cause, details })
  }
  const hosts = ['', dirname(path)].map((directory) => new Host(directory, env))
  const own = hosts.filter((each) => each.config === path)
  const damage = own.map(damageOf).find(Boolean)
  const host = own.find((each) => existsSync(each.path('host.json')))
  // The commands of a server need neither its agent nor the files that its daemon writes again.
  if (damage !== undefined && !host?.hasKeys) return damage
  if (host === undefined) return error
  if (code === 'USAGE') return retiredWithoutLogin(host, error) ?? error
  const copy = copyError(host)
  if (copy !== undefined) return copy
  // Its own advice says how to finish, and it needs no server on this host.
  if (code === 'DENIED' && argv.join(' ').includes('host leave')) return error
  const isWayOut = argv.some((word) => ['join', 'init', 'leave'].includes(word))
  if (isLost(host) && !isWayOut) return lostError(host)
  // What is left to a retired server is the login of its agent, if it has one.
  const isOfRetirement = existsSync(host.agentCredentials) ? code === 'DENIED' : isUsual
  const retirement = isOfRetirement && retirementOf(host)
  if (retirement) return retiredError(retirement)
  if (!isUsual || code === 'DENIED') return error
  if (code === 'NO_SCHEDULER')
    return new CommandError(code, message, `${ofLeaders}\n${ofRestore}`, { cause, details })
  const next = code === 'CONNECTION_FAILED' ? ofBrokers : ofLeaders
  return new CommandError(code, message, next, { cause, details })
}

/** Undefined unless the error is about the login of an agent, on a retired server that has none. */
export function retiredWithoutLogin(
  host: Host,
  { details }: CommandError,
): CommandError | undefined {
  const isOfLogin = details.missing_credentials === host.agentCredentials
  const retirement = isOfLogin ? retirementOf(host) : undefined
  return retirement && retiredError(retirement)
}

/** Undefined unless the machine is a copy of the host, or the host has moved on. */
export function copyError(host: Host): CommandError | undefined {
  try {
    requireOriginal(host)
    return undefined
  } catch (error) {
    if (error instanceof CommandError) return error
    throw error
  }
}
