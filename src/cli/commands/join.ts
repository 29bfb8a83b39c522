/** `meseta join`: sets up a host for a secured cluster. */
import { spawnSync } from 'node:child_process'
import { chownSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import Type from 'typebox'
import {
  configurationOf,
  readConfiguration,
  settingIn,
} from '../../security/broker/configuration.ts'
import { rewrite } from '../../security/broker/store.ts'
import { usage } from '../errors.ts'
import { command } from '../options/command.ts'
import { systemConfigDirectory, userConfigDirectory } from '../options/config-file.ts'
import type { Terminal } from '../output/terminal.ts'
import { decodeJoinToken, type JoinToken } from './security/join-token.ts'

export const joinCommand = command({
  name: 'join',
  operands: '<text>',
  summary: 'Set up this host with the token from "meseta security issue --join".',
  about:
    'Writes the credentials and a configuration file that refers to them: as root for the whole host, in ' +
    '/etc/meseta, otherwise for the current user, in ~/.config/meseta. Other settings in that file stay. ' +
    '"-" reads the token from standard input.',
  examples: [
    ['meseta join meseta1.eyJuYW1lI...', 'then: meseta start agent'],
    ['meseta security issue agent host7 --join | ssh host7 meseta join -', 'from another host'],
  ],
  own: {
    dir: Type.String({
      description: 'directory for the files (default: /etc/meseta or ~/.config/meseta)',
      default: '',
      placeholder: 'DIR',
    }),
  },
  async run({ options, operands, terminal }) {
    const [given = ''] = operands
    const joinToken = decodeJoinToken(given === '-' ? readFileSync(0, 'utf8') : given)
    if (!joinToken.ok)
      throw usage(joinToken.error, 'Copy the complete output of "meseta security issue --join".')
    const { name, cluster, credentials, role } = joinToken.value
    const usual =
      process.getuid?.() === 0 ? systemConfigDirectory : userConfigDirectory(terminal.env)
    const directory = resolve(options.dir || usual)
    mkdirSync(directory, { recursive: true })
    const nats_credentials = join(directory, `${name}.creds`)
    const { config, present, mode } = configTargetFor(joinToken.value, nats_credentials, terminal)
    writeFileSync(nats_credentials, credentials, { mode: 0o600 })
    if (role === 'master' || role === 'node') giveToService(nats_credentials)
    rewrite(config, configurationOf(joinToken.value, nats_credentials, present), mode)
    const isFound = options.dir === '' && config.endsWith('config.toml')
    const unit = unitOf(joinToken.value)
    const next =
      unit !== undefined && directory === systemConfigDirectory
        ? `${isFound ? '' : `echo MESETA_CONFIG=${config} >/etc/default/${unit} && `}systemctl enable --now ${unit}`
        : `${isFound ? '' : `MESETA_CONFIG=${config} `}meseta ${useOf(joinToken.value)}`
    terminal.out(`${name} can use ${cluster}: ${next}\n`)
  },
})

/** The unit of the Debian package for it, if that is installed. */
function unitOf({ role }: JoinToken): string | undefined {
  const units: Readonly<Record<string, string>> = {
    master: 'meseta-master',
    agent: 'meseta-agent',
    node: 'meseta@gateway',
  }
  return existsSync('/lib/systemd/system/meseta-agent.service') ? units[role] : undefined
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
  /** Of the file that they come from, which may hold secrets. */
  readonly mode?: number
}

/**
 * The place for the configuration: the default file if it has no settings, like the one in the
 * package, or those of this login. Otherwise a file of its own, which starts with the settings of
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
function useOf({ role }: JoinToken): string {
  if (role === 'master' || role === 'agent') return `start ${role}`
  return role === 'node' ? 'start gateway' : 'status'
}
