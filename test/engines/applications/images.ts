/** What the images of the applications share. Those of servers start as their namesakes on Docker Hub do. */
import { execFileSync } from 'node:child_process'
import { layerOf, postgresql, type StaticRegistry } from '../../support/debian-images.ts'

export const path = `/usr/sbin:/usr/bin:/bin:${postgresql.bin}`

const users = { root: 0, 'www-data': 33, postgres: 999, airflow: 50000, nobody: 65534 }
const lines = (line: (name: string, id: number) => string) =>
  Object.entries(users)
    .map(([name, id]) => `${line(name, id)}\n`)
    .join('')

/** Runs a script in the folder of a layer, as a Dockerfile's RUN would, and returns the folder. */
export function edited(layer: string, script: string, ...args: string[]): string {
  execFileSync('bash', ['-ec', script, 'bash', ...args], { cwd: layer })
  return layer
}

/** Shells, some utilities, and the users of all images. */
export function baseLayer(): string {
  const utilities = 'cat chmod chown curl env grep id ls mkdir setpriv tini touch uname'.split(' ')
  const layer = layerOf(
    ['/bin/sh', '/bin/bash', ...utilities.map((name) => `/usr/bin/${name}`)],
    [],
    {
      '/etc/passwd': lines((name, id) => `${name}:x:${id}:${id}::/:/bin/sh`),
      '/etc/group': lines((name, id) => `${name}:x:${id}:`),
    },
  )
  return edited(layer, 'mkdir -m 1777 tmp; mkdir -p run var; ln -s /run var/run')
}

const startPostgres = `#!/bin/bash
set -e
if [ "$(id -u)" = 0 ]; then
  mkdir -p /run/postgresql
  chown postgres "$PGDATA" /run/postgresql
  exec setpriv --reuid postgres --regid postgres --clear-groups "$0" "$@"
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  initdb --no-locale --no-sync -E UTF8 -A trust -U "$POSTGRES_USER" --pwfile <(echo "$POSTGRES_PASSWORD")
  echo "CREATE DATABASE $POSTGRES_DB" | postgres --single postgres
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
fi
exec "$@" -h '*'
`

/** Returns its digest. */
export function addPostgres(registry: StaticRegistry, base: string): string {
  const data = '/var/lib/postgresql/data'
  const layer = layerOf(postgresql.programs, postgresql.files, { '/entrypoint': startPostgres })
  const config = {
    Entrypoint: ['/entrypoint'],
    Cmd: ['postgres'],
    Env: [`PATH=${path}`, `PGDATA=${data}`],
    ExposedPorts: { '5432/tcp': {} },
    Volumes: { [data]: {} },
    StopSignal: 'SIGINT',
  }
  return registry.add('library/postgres:15', config, [base, edited(layer, `mkdir -p .${data}`)])
}

export function addRedis(registry: StaticRegistry, base: string): void {
  const layer = layerOf(['/usr/bin/redis-server', '/usr/bin/redis-cli'])
  const config = {
    Cmd: ['redis-server', '--protected-mode', 'no'],
    Env: [`PATH=${path}`],
    ExposedPorts: { '6379/tcp': {} },
    Volumes: { '/data': {} },
    WorkingDir: '/data',
  }
  registry.add('library/redis:7', config, [base, edited(layer, 'mkdir data')])
}

const nginxConf = `user www-data;
pid /run/nginx.pid;
error_log stderr;
events {}
http {
    access_log off;
    include mime.types;
    include conf.d/*.conf;
}`

export function addNginx(registry: StaticRegistry, base: string): void {
  const layer = layerOf(['/usr/sbin/nginx'], ['/etc/nginx/mime.types', '/etc/nginx/fastcgi.conf'], {
    '/etc/nginx/nginx.conf': nginxConf,
    '/etc/nginx/conf.d/default.conf': 'server { listen 80; return 500; }',
  })
  const config = {
    Cmd: ['nginx', '-g', 'daemon off;'],
    Env: [`PATH=${path}`],
    ExposedPorts: { '80/tcp': {} },
    StopSignal: 'SIGQUIT',
  }
  registry.add('library/nginx:1.22', config, [base, edited(layer, 'mkdir -p var/lib/nginx')])
}
