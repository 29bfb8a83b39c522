/**
 * Warns of databases that admit clients without a password. Docker keeps other projects away from them,
 * and here every task can connect. The rules follow the entrypoints of the official images.
 */
import type { Member } from './members.ts'
import { programOf } from './undeclared-ports.ts'
import type { Findings } from './value.ts'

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
const has = ({ env }: Settings, ...names: string[]) =>
  names.some((name) => env[name] || env[`${name}_FILE`])
/** The file may hold a password. */
const hasConfigFile = ({ command }: Settings) =>
  /\.(?:conf|ya?ml)\b|--(?:config|aclfile)\b/.test(command)

/** The first one that applies counts. */
const rules: readonly Rule[] = [
  {
    programs: postgresql,
    isOpen: ({ env }) => env.POSTGRES_HOST_AUTH_METHOD === 'trust',
    remedy: 'set POSTGRES_PASSWORD in place of POSTGRES_HOST_AUTH_METHOD before its first start',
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
    programs: /^(?:mysql|mariadb|percona)$/,
    isOpen: (settings) =>
      has(settings, 'MYSQL_ALLOW_EMPTY_PASSWORD', 'MARIADB_ALLOW_EMPTY_ROOT_PASSWORD') &&
      !has(settings, 'MYSQL_ROOT_PASSWORD', 'MYSQL_RANDOM_ROOT_PASSWORD') &&
      !has(settings, 'MARIADB_ROOT_PASSWORD', 'MARIADB_RANDOM_ROOT_PASSWORD'),
    remedy: 'set MYSQL_ROOT_PASSWORD before its first start',
  },
  {
    programs: /^(?:redis|valkey)$/,
    isOpen: (settings) =>
      !hasConfigFile(settings) &&
      !/--(?:requirepass|user)\b/.test(
        [settings.command, ...Object.values(settings.env)].join(' '),
      ) &&
      // Bitnami's images have the same names.
      !(has(settings, 'REDIS_PASSWORD', 'VALKEY_PASSWORD') && settings.image.includes('bitnami')),
    remedy: 'add --requirepass to its command',
  },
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
    trustsLoopback: true,
    isOpen: (settings) => !has(settings, 'CLICKHOUSE_PASSWORD'),
    remedy: 'set CLICKHOUSE_PASSWORD',
  },
  {
    programs: /^(?:elasticsearch|opensearch)$/,
    isOpen: ({ env }) =>
      env['xpack.security.enabled'] === 'false' ||
      [env.DISABLE_SECURITY_PLUGIN, env['plugins.security.disabled']].includes('true'),
    remedy: 'leave its security on',
  },
]

export function checkDatabases(members: readonly Member[], findings: Findings): void {
  for (const { value, image, env, task, net, joins } of members) {
    const network = members.find(({ key }) => key === joins)?.net ?? net
    const command = [task.command ?? [], task.args ?? []].flat(2).join(' ')
    if (network === 'none' || !isServer(command)) continue
    const rule = rules.find(
      ({ programs, trustsLoopback, isOpen }) =>
        programs.test(programOf(image)) &&
        (network === 'host' || !trustsLoopback) &&
        isOpen({ image, env, command }),
    )
    if (rule === undefined) continue
    const problem = rule.trustsLoopback
      ? 'trusts 127.0.0.1, so every task on its host can use it without a password'
      : 'has no password, so every task of the cluster can use it'
    findings.warn(value.at, `${problem}: ${rule.remedy}`)
  }
}

/** The images also run clients, such as psql for a migration. */
function isServer(command: string): boolean {
  return /^(?:$|-)|(?:^|[\s/])(?:(?:redis|valkey)-server|mongod|mysqld|mariadbd)\b|^postgres\b/.test(
    command,
  )
}
