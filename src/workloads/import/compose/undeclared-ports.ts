/**
 * Under Compose, every port of a container is open to the others, so files often declare none. From
 * another host, a name leads only to the ports of the document. This module finds the likely ones;
 * one too many does no harm.
 */
import { type Port, parsePorts } from './ports.ts'

/** By the last part of an image's name, so that the usual cases need no registry. */
const wellKnown: ReadonlyArray<readonly [images: RegExp, ports: string]> = [
  [/^(?:postgres|postgresql|postgis|pgvector|timescaledb)$/, '5432'],
  [/^(?:mysql|mysql-server|mariadb|percona)$/, '3306'],
  [/^(?:redis|redismod|redis-stack|redis-stack-server|valkey|keydb)$/, '6379'],
  [/^(?:mongo|mongodb)$/, '27017'],
  [/^(?:azure-sql-edge)$/, '1433'],
  [/^memcached$/, '11211'],
  [/^rabbitmq$/, '5672 15672'],
  [/^nats$/, '4222 8222'],
  [/^(?:elasticsearch|opensearch)$/, '9200 9300'],
  [/^(?:nginx|httpd|caddy)$/, '80'],
  [/^prometheus$/, '9090'],
  [/^grafana$/, '3000'],
]

function portsIn(texts: Iterable<string | undefined>): Port[] {
  return [...texts].flatMap((text) => parsePorts(text ?? '') ?? [])
}

function captured(text: string, pattern: RegExp): Array<string | undefined> {
  return [...text.matchAll(pattern)].map(([, first]) => first)
}

/** The last part of an image's name, without its tag. */
export function programOf(image: string): string {
  return /([^/:@]+)(?::[^/@]*)?(?:@.*)?$/.exec(image)?.[1] ?? ''
}

export function wellKnownPorts(image: string): Port[] {
  const name = programOf(image)
  return portsIn(wellKnown.find(([images]) => images.test(name))?.[1].split(' ') ?? [])
}

export function dockerfilePorts(text: string): Port[] {
  return portsIn(captured(text, /^\s*EXPOSE\s+(.*)/gim).flatMap((line = '') => line.split(/\s+/)))
}

/** What a service says, in its document and its files. */
export interface Wording {
  readonly env: Readonly<Record<string, string>>
  readonly command: string
  readonly files: readonly string[]
}

/** The variable that names the host for a port, as `DB_HOST` does for `DB_PORT`. */
function hostFor(variable: string, env: Wording['env']): string | undefined {
  return ['HOST', 'HOSTNAME', 'SERVER']
    .map((word) => env[variable.replace(/PORT$/, word)])
    .find((value) => value !== undefined)
}

function portVariables(env: Wording['env']): string[] {
  return Object.keys(env).filter((variable) => variable.endsWith('PORT'))
}

/** The ports that a service is told to listen on, or on which it checks its health. */
export function listeningPorts({ env, command }: Wording): Port[] {
  const text = [command, ...Object.values(env)].join('\n')
  const isOwn = (variable: string) => /^(?:0\.0\.0\.0|::)$/.test(hostFor(variable, env) ?? '::')
  return portsIn([
    ...portVariables(env)
      .filter(isOwn)
      .map((variable) => env[variable]),
    ...captured(text, /(?:0\.0\.0\.0|\[::\]|\/\/[+*]|(?<=^|[\s=])):(\d+)\b/gm),
    ...captured(command, /(?:--port[ =]|\bport=|(?:localhost|127\.0\.0\.1):)(\d+)\b/g),
  ])
}

/** Smaller numbers after a name are mostly versions, as in `postgres:16`. */
const isLikely = ({ number }: Port) => number >= 80 || [21, 22, 25, 53].includes(number)

/** Whether the wording has one of these host names, and the ports that it uses with them. */
export function mentionsOf(
  names: readonly string[],
  { env, command, files }: Wording,
): { readonly isNamed: boolean; readonly ports: Port[] } {
  const name = `(?:${names.map(RegExp.escape).join('|')})`
  const find = (text: string, before: string, after: string) =>
    captured(text, new RegExp(`${before}(?<![\\w.-])${name}(?![\\w.-])${after}`, 'gi'))
  const own = [command, ...Object.values(env)].join('\n')
  const all = [own, ...files].join('\n')
  const ports = portsIn([
    ...find(all, '', String.raw`:(\d+)(?![\w-]|\.\d)`),
    // As in `host=db port=5432`, `-h db -p 5432` and `host: 'db', port: 5432`.
    ...find(all, '', String.raw`['",;\s]+(?:-p|-*port)['"\s]*[ =:]['"\s]*(\d+)\b`),
    ...find(all, '(http|https)://', '(?!:)').map((scheme) => (scheme === 'https' ? '443' : '80')),
    ...portVariables(env)
      .filter((variable) => names.includes(hostFor(variable, env) ?? ''))
      .map((variable) => env[variable]),
  ]).filter(isLikely)
  return { isNamed: ports.length > 0 || find(own, '', '').length > 0, ports }
}
