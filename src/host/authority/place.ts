/** Where `meseta security` finds the authority: in a directory, or shared by servers. */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import Type from 'typebox'
import { CommandError, usage } from '../../base/command-error.ts'
import { Authority } from '../../security/broker/authority.ts'
import { configurationOf, readConfiguration } from '../../security/broker/configuration.ts'
import { nameProblem } from '../../security/broker/roles.ts'
import { loginsOf } from '../../security/servers/server.ts'
import { writeFiles } from '../../security/servers/shared-authority.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { changeShared } from '../files/changes.ts'
import { Host } from '../files/host.ts'

export const defaultDirectory = 'meseta-security'

export const directorySetting = {
  dir: Type.String({
    description: "directory of the authority, which must stay secret; on a server, that server's",
    default: defaultDirectory,
    placeholder: 'DIR',
  }),
}

export interface Place {
  readonly directory: string
  /** Whether servers share it. They apply changes to their brokers themselves. */
  readonly isShared: boolean
  /** This server, if they do. */
  readonly host?: Host
  /** @throws CommandError NOT_FOUND */
  open(): Authority
  /** `edit` may be called several times, each time with a fresh copy. */
  change<T>(edit: (authority: Authority) => T): Promise<T>
  /** @throws CommandError USAGE */
  refuseServerLogin(name: string): void
}

/** @param given the value of `--dir` */
export function placeOf(given: string, terminal: Terminal): Place {
  const directory = resolve(given)
  const isOmitted = given === defaultDirectory && !existsSync(join(directory, 'authority.json'))
  const host = serverWith(isOmitted ? new Host('', terminal.env).directory : directory)
  if (host !== undefined) return sharedPlace(host, terminal)
  return {
    directory,
    isShared: false,
    open: () => open(directory),
    change: async (edit) => edit(open(directory)),
    refuseServerLogin() {},
  }
}

/** The server with this directory of its host, or of its copy of the authority. */
export function serverWith(directory: string): Host | undefined {
  const hosts = [directory, resolve(directory, '..', '..')].map(
    (each) => new Host(each, process.env),
  )
  return hosts.find(
    (host) =>
      [host.directory, host.keys].includes(directory) && existsSync(join(host.keys, 'shared.json')),
  )
}

function sharedPlace(host: Host, { note }: Terminal): Place {
  return {
    directory: host.keys,
    isShared: true,
    host,
    open: () => open(host.keys),
    async change(edit) {
      const revised = await changeShared(host, ({ authority }) => edit(authority), note)
      const authority = open(host.keys)
      for (const [name, text] of Object.entries(revised.credentials)) {
        const { role } = authority.find(name) ?? { role: 'operator' }
        const present = readConfiguration(authority.configurationPath(name))
        const member = authority.memberOf(role, name)
        writeFiles(host.keys, {
          [`credentials/${name}.creds`]: text,
          [`credentials/${name}.toml`]: configurationOf(
            member,
            authority.credentialsPath(name),
            present,
          ),
        })
      }
      return revised.result
    },
    refuseServerLogin(name) {
      const owner = host.shared.servers.find((server) =>
        loginsOf(server).some((login) => login.name === name),
      )
      if (owner !== undefined)
        throw usage(
          `${name} is a login of the server ${owner.name}`,
          `It ends with its server: meseta server rm ${owner.name} --yes`,
        )
    },
  }
}

function open(directory: string): Authority {
  const authority = Authority.open(directory)
  if (authority !== undefined) return authority
  throw new CommandError(
    'NOT_FOUND',
    `there is no authority in ${directory}`,
    'Run this on a server, as the user who set it up. For a cluster set up by hand, give its directory with --dir, or create one with: meseta security init',
  )
}

/** @throws CommandError USAGE */
export function checkName(name: string): void {
  const problem = nameProblem(name)
  if (problem !== undefined) throw usage(`${JSON.stringify(name)}: ${problem}`)
}

export function checkLine({ directory }: Authority): string {
  return `Then check that all have applied it: meseta security status --dir ${directory}`
}
