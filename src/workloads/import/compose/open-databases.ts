/**
 * Warns of databases that admit clients without a password, and that the file opens beyond its project.
 * The rules follow the entrypoints of the official images.
 */
import type { Member } from './members.ts'
import { reachableFromOf } from './networks.ts'
import type { Project } from './project.ts'
import { programOf } from './undeclared-ports.ts'

/** What the file tells a server. */
interface Settings {
  readonly image: string
  readonly env: Member['env']
  readonly command: string
}

interface Rule {
  readonly programs: RegExp
  /** It trusts only 127.0.0.1, which is its own unless it has the network of its host. */
  readonly trustsLoopback?: true
  isOpen(settings: Settings): boolean
  readonly remedy: string
}

const postgresql = /^(?:postgres|postgis|pgvector|timescaledb)$/
const mysql = /^(?:mysql|mariadb|percona)$/
const redis = /^(?:redis|redis-stack|redis-stack-server|valkey)$/
const requirepass = 'give it one with --requirepass'
const isBitnami = ({ image }: Settings) => image.includes('bitnami')
const bindsLoopback = ({ command }: Settings) =>
  /--bind 127\.0\.0\.1(?: -?::1)?(?: --|$)/.test(command)
const has = ({ env }: Settings, ...names: string[]) =>
  names.some((name) => env[name] || env[`${name}_FILE`])
/** The file may hold a password. */
const hasConfigFile = ({ command }: Settings) =>
  /\.(?:conf|ya?ml)\b|--(?:config|aclfile)\b/.test(command)

/** An empty password turns the login off, as after a forgotten `.env`. */
function isOpenRedis(settings: Settings): boolean {
  const { command, env } = settings
  const filled = command.replaceAll(/\$\{?(\w+)\}?/g, (variable, name) => env[name] ?? variable)
  const isClosed = /--requirepass +(?!""|''|--)\S|--user\b|--port 0\b/
  const texts = [filled, ...Object.values(env)]
  return (
    !isBitnami(settings) && !hasConfigFile(settings) && !texts.some((each) => isClosed.test(each))
  )
}

/** The first one that applies counts. */
const rules: readonly Rule[] = [
  {
    programs: postgresql,
    isOpen: ({ env }) => env.POSTGRES_HOST_AUTH_METHOD === 'trust',
    remedy: 'remove POSTGRES_HOST_AUTH_METHOD before its first start',
  },
  {
    programs: postgresql,
    trustsLoopback: true,
    isOpen: ({ env, command }) =>
      !/(?:^|\s)(?:-A\s*|--auth(?:-host)?[=\s]+)["']?(?:scram|md5|password|reject)/.test(
        env.POSTGRES_INITDB_ARGS ?? '',
      ) && !command.includes('hba_file'),
    remedy: 'set POSTGRES_INITDB_ARGS to --auth-host=scram-sha-256 before its first start',
  },
  {
    programs: /./,
    isOpen: (settings) =>
      isBitnami(settings) &&
      has(settings, 'ALLOW_EMPTY_PASSWORD') &&
      !Object.entries(settings.env).some(
        ([name, value]) => /(?<!EMPTY)_PASSWORD/.test(name) && value,
      ),
    remedy: 'set its password in place of ALLOW_EMPTY_PASSWORD',
  },
  {
    programs: mysql,
    isOpen: ({ command }) => command.includes('--skip-grant-tables'),
    remedy: 'remove --skip-grant-tables',
  },
  {
    programs: mysql,
    isOpen: (settings) =>
      has(settings, 'MYSQL_ALLOW_EMPTY_PASSWORD', 'MARIADB_ALLOW_EMPTY_ROOT_PASSWORD') &&
      !has(settings, 'MYSQL_ROOT_PASSWORD', 'MYSQL_RANDOM_ROOT_PASSWORD') &&
      !has(settings, 'MARIADB_ROOT_PASSWORD', 'MARIADB_RANDOM_ROOT_PASSWORD'),
    remedy: 'set MYSQL_ROOT_PASSWORD before its first start',
  },
  {
    programs: redis,
    isOpen: (settings) => isOpenRedis(settings) && !bindsLoopback(settings),
    remedy: requirepass,
  },
  { programs: redis, trustsLoopback: true, isOpen: isOpenRedis, remedy: requirepass },
  {
    programs: /^mongo$/,
    isOpen: (settings) =>
      !has(settings, 'MONGO_INITDB_ROOT_PASSWORD') &&
      !hasConfigFile(settings) &&
      !/--(?:auth|keyFile)\b/.test(settings.command),
    remedy: 'set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD before its first start',
  },
  {
    programs: /^clickhouse(?:-server)?$/,
    isOpen: ({ env }) => env.CLICKHOUSE_SKIP_USER_SETUP === '1',
    remedy: 'set CLICKHOUSE_PASSWORD in place of CLICKHOUSE_SKIP_USER_SETUP',
  },
  {
    programs: /^clickhouse(?:-server)?$/,
    trustsLoopback: true,
    isOpen: (settings) => !has(settings, 'CLICKHOUSE_PASSWORD'),
    remedy: 'set CLICKHOUSE_PASSWORD',
  },
  {
    programs: /^(?:elasticsearch|opensearch)$/,
    isOpen: ({ env, image }) =>
      // Before version 8, it is off by default.
      (env['xpack.security.enabled'] ?? String(!/elasticsearch:[5-7]\./.test(image))) === 'false' ||
      [env.DISABLE_SECURITY_PLUGIN, env['plugins.security.disabled']].includes('true'),
    remedy: 'turn its security on',
  },
]

export function checkDatabases(members: readonly Member[], project: Project): void {
  for (const member of members) {
    const { value, image, env, task, joins } = member
    const owner = members.find(({ key }) => key === joins) ?? member
    const command = [task.command ?? [], task.args ?? []]
      .flat(2)
      .map((word) => word || '""')
      .join(' ')
    if (owner.net === 'none' || !isServer(command)) continue
    const rule = rules.find(
      ({ programs, trustsLoopback, isOpen }) =>
        programs.test(programOf(image)) &&
        (owner.net === 'host' || !trustsLoopback) &&
        isOpen({ image, env, command }),
    )
    const clients = rule && clientsOf(owner, project)
    if (rule === undefined || clients === undefined) continue
    const problem = rule.trustsLoopback
      ? 'trusts 127.0.0.1, so every task on its host can use it without a password'
      : `asks for no password, so ${clients} can use it`
    project.findings.warn(value.at, `${problem}: ${rule.remedy}`)
  }
}

/** Undefined if it is closed to other projects. */
function clientsOf({ value, net, ports, routes }: Member, project: Project): string | undefined {
  const own = value.get('x-meseta')
  const written = own?.isTable ? own.get('reachable_from')?.plain() : undefined
  const admitted = written ?? project.findings.attempt(() => reachableFromOf(project))
  if (net === 'host' || String(admitted) === 'all') return 'every task of the cluster'
  const isPublished = routes.length > 0 || ports.some(({ isOpen }) => isOpen)
  return isPublished ? 'everybody who reaches its published port' : undefined
}

/** The images also run clients, such as psql for a migration. */
function isServer(command: string): boolean {
  return /^(?:$|-)|(?:^|[\s/])(?:(?:redis|valkey)-server|mongod|mysqld|mariadbd)\b|^postgres\b/.test(
    command,
  )
}
