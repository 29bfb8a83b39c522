/** PostgreSQL and a web service of one team, a job of another, and their clients behind a proxy. */
import { createInterface } from 'node:readline'
import type { Host } from '../support/hosts/index.ts'
import type { Kind, Records, Start } from './audit.ts'
import type { Cluster } from './cluster.ts'
import type { People } from './people.ts'

const password = 'open-sesame'
const psql = `env PGPASSWORD=${password} $(ls /usr/lib/postgresql/*/bin/psql | tail -1) -h 127.0.0.1 -U postgres -Atq -v ON_ERROR_STOP=1`

/** A restore of the database does not end on a host that has this file. */
export const slowRestore = '/var/tmp/slow-restore'

/** The database is that of docs/run/databases.md. */
const shop = `
[service.database]
command = '''
version=$(cat data/PG_VERSION data/ready/PG_VERSION 2>/dev/null)
bin=$(dirname "$(ls -v /usr/lib/postgresql/\${version:-*}/bin/postgres | tail -1)")
if [ ! -s data/PG_VERSION ]; then    # that file arrives last, so an interrupted setup continues
  if [ ! -d data/ready ]; then
    rm -rf data/new
    "$bin/initdb" -D data/new -U postgres -A scram-sha-256 --pwfile=keys/postgres -E UTF8 --no-locale || exit 1
    [ "$MESETA_RESTORING" ] || echo 'host all all all scram-sha-256' >>data/new/pg_hba.conf
    sync data/new/pg_hba.conf && mv data/new data/ready
  fi
  chmod 700 data && mv -n data/ready/[!P]* data/ready/PG_VERSION data && rmdir data/ready
fi
rm -f data/postmaster.pid
"$bin/postgres" -D data -p "$PORT" -c listen_addresses='*' -c unix_socket_directories= & server=$!
trap 'kill -INT $server' TERM INT
while kill -0 $server 2>/dev/null; do wait $server && status=0 || status=$?; done
exit $status
'''
secrets = { "keys/postgres" = "postgres-password" }
mem = "256MB"
ports = ["postgresql"]
storage = "500MB"
route = { kind = "tcp", listen = 5432 }
update = { healthy_after = "1s" }

[service.database.backup]
dump = 'PGPASSWORD=$(cat keys/postgres) pg_dumpall -h 127.0.0.1 -p "$PORT" -U postgres'
empty = true
restore = '''
while [ -e ${slowRestore} ]; do sleep 1; done
export PGPASSWORD="$(cat keys/postgres)" PGHOST=127.0.0.1 PGPORT="$PORT" PGUSER=postgres
until pg_isready; do sleep 1; done
sed -E '1,/^ALTER ROLE postgres WITH/{/ ROLE (IF EXISTS )?postgres(;| WITH)/d}' | psql -q -v ON_ERROR_STOP=1
echo 'host all all all scram-sha-256' >>data/pg_hba.conf && psql -c 'select pg_reload_conf()'
'''

[service.web]
command = ["/opt/node", "-e", "require('http').createServer((_, to) => to.end('hello')).listen(process.env.PORT)"]
count = 2
mem = "128MB"
ports = ["http"]
route = 8080
# The cuts need an instance on another host, and spreading is only a preference.
place = { max_per = { host = 1 } }
update = { healthy_after = "1s" }
`

/** How their command lines begin. */
const services = {
  database: { command: '/usr/lib/postgresql', count: 1 },
  web: { command: '/opt/node -e', count: 2 },
}
type Service = keyof typeof services
const anyService = `${services.database.command}|${services.web.command}`

/** The job has no retries, so any second start is a fault. */
const lab = (client: Host) => `
[job.tick]
command = '''
echo "$MESETA_RUN $MESETA_DUE" >>/var/tmp/starts && sync /var/tmp/starts /var/tmp
curl -s -m 5 http://${client.address}:9000/ -H "start: $MESETA_RUN $MESETA_DUE"
'''
schedule = "every 3s"
overlap = "allow"
retries = 0
`

export class Workloads {
  /** When the clients saw each success, by `performance.now()`. */
  readonly successes: Record<Kind, number[]> = { database: [], web: [], job: [] }
  readonly #acknowledged: number[] = []
  /** The runs that have called in. On a full disk, they leave no other trace. */
  readonly #calls: string[] = []
  readonly #cluster: Cluster
  readonly #people: People
  readonly #client: Host

  constructor(cluster: Cluster, people: People, client: Host) {
    this.#people = people
    this.#cluster = cluster
    this.#client = client
  }

  async start(): Promise<void> {
    await this.#people.meseta('ann', 'secret set postgres-password', password)
    await this.#client.write('/root/shop.toml', shop)
    await this.#client.write('/root/lab.toml', lab(this.#client))
    await this.#people.meseta('ann', 'apply -f shop.toml')
    await this.#people.meseta('bob', 'apply -f lab.toml')
    await this.#client.allow(9000)
    await this.startProxy()
    const clients = this.#client.start(['/opt/node', '/opt/meseta/test/bad-year/clients.mjs', psql])
    createInterface(clients.child.stdout).on('line', (line) => {
      const [kind, number] = line.split(' ')
      this.successes[kind as Kind].push(performance.now())
      if (kind === 'database') this.#acknowledged.push(Number(number))
      if (kind === 'job') this.#calls.push(line)
    })
  }

  /** With a new login. */
  async startProxy(): Promise<void> {
    const token = await this.#cluster.meseta('security issue proxy proxy --join')
    const start = 'systemctl enable meseta@proxy && systemctl restart meseta@proxy'
    await this.#client.run(`meseta join - && ${start}`, token)
  }

  /** By its process, because a copy of a host has the same host name. */
  async databaseHost(): Promise<Host> {
    const { agents } = this.#cluster
    const found = await Promise.all(agents.map((host) => host.try('pgrep -f ^/usr/lib/postgresql')))
    const hosts = agents.filter((_, index) => found[index]!.code === 0)
    if (hosts.length !== 1) throw new Error(`the database runs on ${hosts.length} hosts`)
    return hosts[0]!
  }

  /** Rejects with what is missing, unless each service has exactly its instances. */
  async checkServices(): Promise<void> {
    type Row = Record<'name' | 'count' | 'running' | 'available', unknown>
    for (const service of await this.#cluster.json<Row[]>('service ls')) {
      if (service.available === service.count && service.running === service.count) continue
      throw new Error(JSON.stringify(service))
    }
  }

  /** A host for each process of a service, also if the cluster has given that host up. */
  async hostsOf(service: Service): Promise<Host[]> {
    const lists = [...this.#cluster.agents, ...this.#cluster.returned].map(async (host) => {
      const table = await host.run('ps -eww -o pid,ppid,args')
      return serversIn(table, services[service].command).map(() => host)
    })
    return (await Promise.all(lists)).flat()
  }

  /** A sentence for each service that has more processes than instances. */
  async surplus(): Promise<string[]> {
    const found: string[] = []
    for (const service of Object.keys(services) as Service[]) {
      const hosts = (await this.hostsOf(service)).map(({ name }) => name)
      if (hosts.length > services[service].count)
        found.push(`${service} runs ${hosts.length} times, on ${hosts.join(', ')}`)
    }
    return found
  }

  /** The servers of both services, as their hosts see them. */
  async processes(): Promise<string> {
    const lists = this.#cluster.agents.map(async (agent) => [
      agent.name,
      ...serversIn(await agent.run('ps -eww -o pid,ppid,args')),
    ])
    return (await Promise.all(lists)).flat().join(' ')
  }

  async records(): Promise<Records> {
    // First, because the writes go on.
    const acknowledged = [...this.#acknowledged]
    const stored = await this.#client.run(`${psql} -c 'select n from writes'`)
    const files = this.#cluster.agents.map((agent) => agent.try('cat /var/tmp/starts'))
    const text = (await Promise.all(files)).map(({ stdout }) => stdout).join('\n')
    const starts = startsIn(text)
    const calls = startsIn(this.#calls.join('\n'))
    return { acknowledged, stored: stored.trim().split('\n').map(Number), starts, calls }
  }
}

/** Without their children: a new one of PostgreSQL has the server's command line until it sets its title. */
function serversIn(table: string, command = anyService): string[] {
  const found = [...table.matchAll(new RegExp(`^ *(\\d+) +(\\d+) (?:${command})`, 'gm'))]
  const pids = found.map(([, pid]) => pid)
  return found.filter(([, , parent]) => !pids.includes(parent)).map(([, pid = '']) => pid)
}

function startsIn(text: string): Start[] {
  return [...text.matchAll(/(\d+) (\S+Z)$/gm)].map(([, run = '', due = '']) => ({ run, due }))
}
