/** `meseta join` with a token that contains credentials, for clusters that are set up by hand. */
import { spawnSync } from 'node:child_process'
import { chownSync, existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { rewrite, syncToDisk, writeWhole } from '../../../adapters/storage/whole-file.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import { shellWord } from '../../../base/input/shell.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { bindToMachine } from '../../../host/machine/record.ts'
import {
  configurationOf,
  readConfiguration,
  settingIn,
} from '../../../security/broker/configuration.ts'
import { decodeJoinToken, type JoinToken } from '../../../security/broker/join-token.ts'
import { systemConfigDirectory, userConfigDirectory } from '../../../settings/config-file.ts'
import type { Terminal } from '../../../terminal/terminal.ts'

/** @param dir for the files; empty: the default place of the configuration */
export async function joinWithCredentials(
  text: string,
  dir: string,
  terminal: Terminal,
): Promise<void> {
  const joinToken = decodeJoinToken(text)
  if (!joinToken.ok)
    throw usage(joinToken.error, 'Copy the complete output of "meseta security issue --join".')
  const { name, cluster, credentials, role, nats_url } = joinToken.value
  const usual = process.getuid?.() === 0 ? systemConfigDirectory : userConfigDirectory(terminal.env)
  const directory = resolve(dir || usual)
  mkdirSync(directory, { recursive: true })
  const nats_credentials = join(directory, `${name}.creds`)
  const { config, present, mode } = configTargetFor(joinToken.value, nats_credentials, terminal)
  writeFileSync(nats_credentials, credentials, { mode: 0o600 })
  syncToDisk(nats_credentials)
  if (['master', 'agent', 'node', 'proxy'].includes(role)) bindToMachine(nats_credentials)
  if (['master', 'node', 'proxy'].includes(role)) giveToService(nats_credentials)
  rewrite(config, configurationOf(joinToken.value, nats_credentials, present), mode)
  const { http_token, web } = joinToken.value
  const tokenFile = join(directory, `${name}.token`)
  if (http_token !== undefined) writeWhole(tokenFile, `${http_token}\n`, 0o600)
  // Only a warning: brokers that are set up by hand may accept it after a reload.
  if (role === 'member' && (await isRefused(joinToken.value, nats_credentials)))
    return terminal.note(
      `warning: the login is saved in ${directory}, but ${cluster} refuses it. It may be revoked or expired. Ask an administrator for "meseta team member login ${name}".`,
    )
  const isFound = dir === '' && config.endsWith('config.toml')
  const unit = unitOf(joinToken.value)
  const next =
    unit !== undefined && directory === systemConfigDirectory
      ? `${isFound ? '' : `echo MESETA_CONFIG=${config} >/etc/default/${unit} && `}systemctl enable --now ${unit}`
      : `${isFound ? '' : `MESETA_CONFIG=${config} `}meseta ${useOf(joinToken.value)}`
  // These logins are for programs, and may run no command.
  if (role === 'framework' || role === 'executor') {
    const variables = { NATS_URL: nats_url, NATS_CREDENTIALS: nats_credentials, CLUSTER: cluster }
    const lines = Object.entries(variables).map(
      ([key, value]) => `MESETA_${key}=${shellWord(value)}`,
    )
    terminal.out(
      `${name} can use ${cluster}. Start its program after:\nexport ${lines.join(' ')}\n`,
    )
  } else terminal.out(`${name} can use ${cluster}: ${next}\n`)
  if (role === 'proxy' && !isFound)
    terminal.note(`Put the proxy's options under [proxy] in ${config}. It reads no other file.`)
  if (http_token === undefined) return
  if (web !== undefined) terminal.out(`The web UI is at ${web}\n`)
  terminal.out(
    `Sign in to the web UI with this token, which is also in ${tokenFile}:\n${http_token}\n`,
  )
}

/** False if the cluster does not answer: a laptop may join while it is offline. */
async function isRefused(
  { cluster, nats_url }: JoinToken,
  nats_credentials: string,
): Promise<boolean> {
  try {
    await withCluster(
      { cluster, nats_url, nats_credentials, request_timeout_ms: 5000 },
      async () => {},
    )
    return false
  } catch (error) {
    return error instanceof CommandError && error.details.refused_login === true
  }
}

/** The unit of the Debian package for it, if that is installed. */
function unitOf({ role, name }: JoinToken): string | undefined {
  const units: Readonly<Record<string, string>> = {
    master: 'meseta-master',
    agent: 'meseta-agent',
    proxy: 'meseta@proxy',
    node: `meseta@${moduleOf(name)}`,
  }
  return existsSync('/lib/systemd/system/meseta-agent.service') ? units[role] : undefined
}

/** A guess at what a login of the role `node` is for. */
function moduleOf(name: string): string {
  return /^(?:proxy|scheduler|state)/.exec(name)?.[0] ?? 'gateway'
}

/** The package's units run all but agents as the user `meseta`, who must be able to read them. */
function giveToService(path: string): void {
  const { status, stdout } = spawnSync('id', ['-u', 'meseta'], { encoding: 'utf8' })
  if (process.getuid?.() === 0 && status === 0) chownSync(path, Number(stdout), 0)
}

interface ConfigTarget {
  readonly config: string
  /** The settings to keep. */
  readonly present: string
  /** The mode of the file that they come from, which may hold secrets. */
  readonly mode?: number
}

/**
 * The place for the configuration: the default file if it has no settings, like the one in the
 * package, or this login's settings. Otherwise a file of its own, which starts with the settings of
 * the host, unless they are for another node or cluster.
 */
function configTargetFor(
  { name, cluster }: JoinToken,
  credentials: string,
  { note }: Terminal,
): ConfigTarget {
  const usual = join(dirname(credentials), 'config.toml')
  const own = join(dirname(credentials), `${name}.toml`)
  const ownTarget = () => ({ config: own, present: readConfiguration(own) })
  let present: string
  try {
    present = readConfiguration(usual)
  } catch (error) {
    note(`Not using ${usual}: ${(error as Error).message}`)
    return ownTarget()
  }
  const node = settingIn(present, 'start', 'name')
  const login = settingIn(present, undefined, 'nats_credentials')
  const isEmpty = !/^\s*[^#\s]/m.test(present)
  if (node === name || login === credentials || (isEmpty && !existsSync(own)))
    return { config: usual, present }
  const isOfAnother =
    (node ?? login) !== undefined ||
    (settingIn(present, undefined, 'cluster') ?? cluster) !== cluster
  if (isOfAnother || existsSync(own)) return ownTarget()
  note(`${own} starts with a copy of the settings in ${usual}.`)
  return { config: own, present, mode: statSync(usual).mode }
}

/** What the user does next. */
function useOf({ role, name }: JoinToken): string {
  if (['master', 'agent', 'proxy'].includes(role)) return `start ${role}`
  return role === 'node' ? `start ${moduleOf(name)}` : 'status'
}
