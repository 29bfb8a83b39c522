/** Databases that other tasks could use without a password: in Compose files, and in the manual. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { convert } from '../../support/compose.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('open databases')

const open = 'x-meseta: { reachable_from: all }'

async function warningOf(service: string, top = open): Promise<string> {
  const { warnings, errors } = await convert(`${top}\nservices: { db: { ${service} } }`)
  assert.equal(errors, [])
  return warnings.filter((each) => /password/.test(each)).join()
}

const onHost = 'image: "postgres:17", network_mode: host, environment: { POSTGRES_PASSWORD: x'

test('a Compose file that leaves a database open says who can use it, and how to close it', async () => {
  for (const [service, warning] of [
    [`${onHost} }`, /services.db trusts 127.0.0.1, so every task on its host.*--auth-host=scram/],
    [`${onHost}, POSTGRES_INITDB_ARGS: --auth-local=md5 }`, /trusts 127.0.0.1/],
    [
      'image: postgres, environment: [POSTGRES_HOST_AUTH_METHOD=trust]',
      /every task of the cluster/,
    ],
    ['image: "docker.io/library/redis:7-alpine"', /asks for no password.*--requirepass/],
    [
      'image: redis, command: redis-server --appendonly yes, environment: [REDIS_PASSWORD=x]',
      /asks for no/,
    ],
    ['image: mariadb, environment: [MARIADB_ALLOW_EMPTY_ROOT_PASSWORD=1]', /MYSQL_ROOT_PASSWORD/],
    ['image: redis, command: [redis-server, --requirepass, "", --save, ""]', /--requirepass/],
    [`image: redis, command: 'sh -c "redis-server --requirepass $$P"', environment: [P=]`, /asks/],
    ['image: redis, command: --bind 127.0.0.1, network_mode: host', /trusts 127.0.0.1/],
    ['image: bitnami/postgresql, environment: [ALLOW_EMPTY_PASSWORD=yes]', /in place of ALLOW/],
    ['image: mysql, command: --skip-grant-tables', /remove --skip/],
    ['image: "elasticsearch:7.17.4"', /its security/],
    ['image: clickhouse, environment: [CLICKHOUSE_SKIP_USER_SETUP=1]', /task of the cluster/],
    ['image: "mongo:8"', /MONGO_INITDB_ROOT_USERNAME/],
    ['image: clickhouse/clickhouse-server, network_mode: host', /CLICKHOUSE_PASSWORD/],
    ['image: elasticsearch, environment: [xpack.security.enabled=false]', /its security/],
  ])
    assert.match(await warningOf(service), warning, service)
})

test('a database without a password gets the warning only if its project opens it', async () => {
  assert.is(await warningOf('image: redis, expose: [6379]', ''), '')
  assert.is(await warningOf('image: redis, x-meseta: { reachable_from: [lab] }'), '')
  assert.match(await warningOf(`image: redis, ${open}`, ''), 'every task of the cluster')
  assert.match(await warningOf('image: redis, network_mode: host', ''), 'every task of the cluster')
  for (const port of ['6379:6379', '6379'])
    assert.match(await warningOf(`image: redis, ports: ["${port}"]`, ''), 'its published port')
})

test('a closed database, and a client in its image, get no warning', async () => {
  for (const service of [
    'image: postgres, environment: [POSTGRES_PASSWORD=x]',
    `${onHost}, POSTGRES_INITDB_ARGS: --auth-host=scram-sha-256 }`,
    `${onHost}, POSTGRES_INITDB_ARGS: -E UTF8 -A md5 }`,
    `${onHost} }, command: psql -h db`,
    'image: redis, command: --requirepass x',
    'image: redis, command: redis-server /etc/redis.conf',
    'image: redis, command: redis-cli -h db ping',
    'image: redis, network_mode: none',
    'image: redis, command: --bind 127.0.0.1',
    'image: "elasticsearch:8.15.0"',
    'image: bitnami/redis, environment: [REDIS_PASSWORD=x]',
    'image: mysql, environment: [MYSQL_ROOT_PASSWORD=x]',
    'image: mongo, environment: [MONGO_INITDB_ROOT_PASSWORD_FILE=/run/secrets/x]',
  ])
    assert.is(await warningOf(service), '', service)
})

test('each Redis and PostgreSQL that the manual runs as a service asks for a password', () => {
  const docs = join(import.meta.dirname, '../../../docs')
  const documents = readdirSync(docs, { recursive: true })
    .filter((path) => path.endsWith('.md'))
    .flatMap((path) => readFileSync(join(docs, path), 'utf8').match(/^```toml\n.*?^```/gms) ?? [])
    .filter((text) => text.includes('[service.'))
  const redis = documents.filter((text) => /redis-server|docker:\/\/redis/.test(text))
  const postgresql = documents.filter((text) => /initdb|docker:\/\/postgres/.test(text))
  assert.ok(redis.length > 0 && postgresql.length > 0)
  for (const text of redis) assert.match(text, 'requirepass')
  for (const text of postgresql)
    assert.match(text, /(?:-A |--auth-host=)scram-sha-256|POSTGRES_PASSWORD.*\bto = 5432/s)
})

test.run()
