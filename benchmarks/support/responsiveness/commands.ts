/**
 * The rows for commands, each timed from the start of its process to the end.
 *
 * It leaves out those that run until they are stopped, those that need hosts from `meseta init` or
 * logins, those that copy data, and the engines.
 */
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { environmentFor } from '../../../src/bench/processes.ts'
import { installedFile } from '../../../src/installed.ts'
import { type FilledCluster, forEver, numbered, service } from './cluster.ts'
import { type Row, type Sequence, timeLimits } from './row.ts'

const reads = [
  'version',
  '--help',
  'status',
  'leader',
  'wait',
  'queue',
  'top --once --agent real',
  'usage',
  'usage --by job',
  'audit',
  'service ls',
  'service ls -o json',
  'service info service-0',
  'service history service-0',
  'service storage service-0',
  'service routes',
  'service export service-0',
  'service logs real/shell',
  'service exec real/shell true',
  'job ls',
  'job ls --state waiting',
  'job info job-0',
  'job info sweep',
  'job status job-2',
  'job wait job-2',
  'job tasks sweep',
  'job export job-0',
  'plan -f one.json',
  'task ls',
  'task ls --all',
  'task ls --agent fleet-0',
  'task info TASK',
  'task logs REAL_TASK',
  'task exec REAL_TASK true',
  'container ls --agent real',
  'agent ls',
  'agent info fleet-0',
  'maintenance status',
  'framework ls',
  'framework info FRAMEWORK',
  'framework why FRAMEWORK',
  'offer ls',
  'offer grants',
  'role ls',
  'role info limited',
  'quota ls',
  'weight ls',
  'reservation ls',
  'volume ls',
  'storage ls',
  'secret ls',
  'team ls',
  'acl get',
  'node ls',
  'node log master',
  'actor tree',
  'log status',
  'log members',
  'store ls --node state',
  'store get key-0 --node state',
  'entity ls',
  'entity ls order',
  'entity count order',
  'entity get order o-0',
  'entity stuck',
  'run --plan -- true',
]

const changes = [
  ['run --role real --attribute kind:real -- true'],
  ['container run --agent real -- true'],
  ['apply -f one.json', 'remove -f one.json --yes'],
  ['service run web -- sleep infinity', 'service scale web 2', 'service rm web --yes'],
  ['service update changed.json', 'service revert service-1'],
  ['service restart service-2'],
  ['service rebalance service-3'],
  ['job run --wait once -- sleep 0', 'job start once', 'job rm once --yes'],
  ['job pause job-3', 'job resume job-3'],
  ['job stop job-10', 'job retry job-10'],
  ['job update sweep --parallelism 100000'],
  ['job stop sweep --index 0'],
  ['task kill TASK'],
  ['secret set password', 'secret rm password'],
  ['storage create media --size 10MB', 'storage rm media --yes'],
  ['quota set eng --limit cpus:40', 'quota rm eng'],
  ['weight set eng=2', 'weight rm eng'],
  [
    'team add shop --limit cpus:8',
    'team info shop',
    'team set shop --weight 2',
    'team rm shop --yes',
  ],
  ['offer grant eng 1h', 'offer revoke eng'],
  [
    'reservation create fleet-1 disk:100 --role eng',
    'volume create db 10 --agent fleet-1 --role eng',
    'volume rm db --yes',
    'reservation rm fleet-1/eng',
  ],
  ['agent deactivate fleet-2', 'agent activate fleet-2'],
  ['agent drain fleet-3'],
  ['agent gone fleet-4 --yes'],
  ['maintenance schedule fleet-5 --in 2h', 'maintenance cancel fleet-5'],
  ['store set greeting hello --node state', 'store rm greeting --node state'],
  ['entity create order new', 'entity ask order new NOTE {"text":"hi"}', 'entity rm order new'],
]

/**
 * `all.json` has the services as they are, and `more.json` as many new jobs. With a size of 10,000,
 * `data.bin` has 60 MB, TENFOLD is 100000, and MOST is 10-99990.
 */
const bulk = [
  ['top --once'],
  ['doctor'],
  ['service export'],
  ['job export'],
  ['plan -f all.json'],
  ['registry save registry.backup'],
  ['store save state.backup --node state'],
  ['backup save cluster.backup --unencrypted', 'backup show cluster.backup'],
  ['debug debug.tar.gz'],
  ['job run --send data.bin --cpus 0.1 sender -- true'],
  [
    'job run --count TENFOLD --role limited large -- true',
    'job stop limited/large --index MOST',
    'job retry limited/large',
  ],
  ['apply -f more.json', 'remove -f more.json --yes'],
  ['job stop sweep'],
  ['job rm --state ended --yes'],
]

export function commandRows({ bench, size, ids }: FilledCluster): Record<Row['kind'], Sequence[]> {
  const cwd = bench.directory()
  const files = {
    'one.json': { service: { one: service } },
    'changed.json': { service: { 'service-1': { ...service, mem: 64 } } },
    'all.json': { service: numbered('service', size, () => service) },
    'more.json': { job: numbered('more', size, () => forEver) },
  }
  for (const [name, work] of Object.entries(files))
    writeFileSync(join(cwd, name), JSON.stringify(work))
  writeFileSync(join(cwd, 'data.bin'), randomBytes(6000 * size))
  const env = { ...environmentFor(bench.url), MESETA_CLUSTER: bench.cluster }
  const node = (kind: Row['kind'], ...args: string[]) =>
    new Promise<void>((resolve, reject) => {
      const options = { cwd, env, timeout: timeLimits[kind], maxBuffer: Number.POSITIVE_INFINITY }
      const child = execFile(process.execPath, args, options, (error, stdout, stderr) => {
        if (error === null) resolve()
        else reject(new Error(`${error.signal ?? `exit code ${error.code}`}: ${stderr || stdout}`))
      })
      // For `secret set`. The others may end without reading it.
      child.stdin?.on('error', () => {}).end('a value')
    })
  const values = new Map(
    Object.entries({ ...ids, TENFOLD: `${10 * size}`, MOST: `10-${10 * size - 10}` }),
  )
  const rowOf = (kind: Row['kind'], line: string): Row => {
    const words = line.split(' ').map((word) => values.get(word) ?? word)
    return {
      name: `meseta ${line}`,
      kind,
      run: () => node(kind, installedFile('src/cli/main'), ...words),
    }
  }
  const reference: Row = { name: 'node -e 0', kind: 'read', run: () => node('read', '-e', '0') }
  return {
    read: [[reference], ...reads.map((line) => [rowOf('read', line)])],
    change: changes.map((lines) => lines.map((line) => rowOf('change', line))),
    bulk: bulk.map((lines) => lines.map((line) => rowOf('bulk', line))),
  }
}
