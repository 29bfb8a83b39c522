/** `meseta security token`: logins for the HTTP APIs and the web pages of gateways. */
import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { loginTags } from '../../../../protocol/access/teams.ts'
import { commandError, usage } from '../../../base/command-error.ts'
import { didYouMean } from '../../../base/input/suggestions.ts'
import {
  checkName,
  defaultDirectory,
  directorySetting,
  placeOf,
  serverWith,
} from '../../../host/authority/place.ts'
import { authorityOf } from '../../../host/doctor/authority.ts'
import { Host } from '../../../host/files/host.ts'
import { Authority } from '../../../security/broker/authority.ts'
import type { Credential } from '../../../security/http/credentials.ts'
import {
  newToken,
  readTokens,
  removeToken,
  setToken,
  tokenFileOf,
} from '../../../security/http/token-file.ts'
import { valueIn } from '../../../settings/config-file.ts'
import * as option from '../../../settings/option.ts'
import type { Sources } from '../../../settings/settings.ts'
import { parseDuration } from '../../../terminal/times.ts'
import { command } from '../../options/command.ts'

const defaultFile = 'meseta-security/http.json'

export const tokenCommand = command({
  name: 'token',
  operands: '<name>',
  summary: 'Create a token for the HTTP APIs and the web pages.',
  about:
    "A member's token has the rights of her teams. For any other name, an option must say what the token may do. " +
    'Prints the token, and writes its digest to a file for "meseta start gateway --http-credentials". This replaces any token ' +
    'with the same name. Gateways detect changes of the file. On a server, the token works at the gateways of all servers.',
  examples: [
    ['meseta security token ann', 'for the member ann'],
    ['meseta security token ops --operator', 'for an operator'],
    ['meseta security token prometheus --metrics', 'for metrics and targets'],
    ['meseta security token ops --revoke', 'remove the token of ops'],
  ],
  own: {
    ...directorySetting,
    file: option.text('the file that gateways use as --http-credentials', 'FILE', {
      default: defaultFile,
    }),
    operator: option.flag('allow all that an operator may, such as running commands as root'),
    read_only: option.flag('allow only reading, without the values of variables'),
    metrics: option.flag('allow only reading metrics, and the targets for Prometheus'),
    routes: option.flag('allow only reading the routes of services, for Traefik'),
    member: option.flag("allow what the name's teams may, although it has no member's login"),
    ttl: option.text('period of validity, as in 90d (default: until revoked)', 'DURATION'),
    revoke: option.flag('remove the token', {
      overrides: ['operator', 'read_only', 'metrics', 'routes', 'member', 'ttl'],
    }),
  },
  async run({ options, operands, terminal, sources }) {
    const [name = ''] = operands
    if (!options.revoke) checkName(name)
    const token = newToken()
    const lifeMs = options.ttl === '' ? undefined : parseDuration(options.ttl, '--ttl')
    const terms = {
      principal: name,
      ...(lifeMs !== undefined && { expires: new Date(Date.now() + lifeMs).toISOString() }),
    }
    let isMember = false
    const edit = (path: string, authority: Authority | undefined) => {
      if (options.revoke) {
        if (!removeToken(path, name)) throw commandError('NOT_FOUND', { kind: 'login', id: name })
        return
      }
      const rights = rightsOf(name, options, path, authority)
      isMember = rights.tags?.includes(loginTags.member) === true
      setToken(path, token, { ...terms, ...rights })
    }
    const place = options.file === defaultFile ? placeOf(options.dir, terminal) : undefined
    const isNamed =
      options.dir !== defaultDirectory ||
      ['--dir', '--file'].some((each) => sources.flags.has(each))
    const path = place ? tokenFileOf(place) : resolve(options.file)
    const lacksKeys = place !== undefined && !place.isShared && !Authority.open(place.directory)
    // Not refused, because a gateway that was set up by hand may read this file.
    const isAway = lacksKeys && !isNamed && hasJoined(sources)
    if (isAway)
      terminal.note(
        `warning: the cluster's tokens do not change, because its keys are not here. This affects only ${path}. Run this on a server, as the user who set it up.`,
      )
    if (place?.isShared) await place.change((each) => edit(tokenFileOf(each), each))
    else edit(path, Authority.open(resolve(options.dir)))
    terminal.out(
      options.revoke ? `${name} is revoked${isAway ? ` in ${path}` : ''}\n` : `${token}\n`,
    )
    if (isMember && sources.flags.has('--operator'))
      terminal.note(`warning: ${name} is a member, so the token has only the rights of her teams.`)
    if (!options.revoke && !place?.isShared)
      terminal.note(`Gateways use it with: meseta start gateway --http-credentials ${path}`)
  },
})

/** Whether the configuration comes from `meseta init` or `meseta join`. */
function hasJoined({ file, env }: Sources): boolean {
  const login = file && valueIn(file, undefined, 'nats_credentials')?.value
  if (file === undefined || typeof login !== 'string' || login === '') return false
  const authority = authorityOf(login)
  if (authority !== undefined) return serverWith(authority.directory) !== undefined
  const homes = [dirname(file.path), new Host('', env).directory]
  // Other users of a server find its configuration, but cannot see its login.
  return !existsSync(login) || homes.some((home) => login.startsWith(`${home}/`))
}

type Asked = Readonly<Record<'operator' | 'read_only' | 'metrics' | 'routes' | 'member', boolean>>

/**
 * The narrowest that is asked for. The token of a member gives no more than her login.
 * @throws CommandError USAGE if nobody has named any rights
 */
function rightsOf(
  name: string,
  asked: Asked,
  path: string,
  authority: Authority | undefined,
): Pick<Credential, 'read_only' | 'tags'> {
  const known = memberTagsOf(name, path, authority)
  const ofMember = asked.member && known.length === 0 ? [loginTags.member] : known
  const scopes = [loginTags.metrics, loginTags.routes].filter((scope) => asked[scope])
  // Gateways that do not know a scope then at least refuse all changes.
  const read_only = asked.read_only || scopes.length > 0
  if (ofMember.length === 0 && !read_only && !asked.operator) throw unnamedRights(name, authority)
  const tags = [...ofMember, ...scopes]
  return { ...(read_only && { read_only }), ...(tags.length > 0 && { tags }) }
}

function memberTagsOf(name: string, path: string, authority: Authority | undefined): string[] {
  const login = authority?.find(name)
  if (login !== undefined && login.role !== 'member') return []
  const former = readTokens(path).find(({ principal }) => principal === name)?.tags ?? []
  const all = [...former, ...(login ? (login.tags ?? [loginTags.member]) : [])]
  return [loginTags.member, loginTags.team].filter((tag) => all.includes(tag))
}

function unnamedRights(name: string, authority: Authority | undefined): Error {
  const members = (authority?.holders ?? []).filter(({ role }) => role === 'member')
  const guess = didYouMean(
    name,
    members.map((each) => each.name),
  )
  const choices =
    'Say what the token may do: --operator (everything), --read-only, --metrics, --routes, or --member (what its teams may).'
  return usage(`${name} is not a member's login`, guess ? `${guess}\n${choices}` : choices)
}
