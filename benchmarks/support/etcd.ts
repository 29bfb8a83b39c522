/**
 * A real etcd with three processes on this machine, for comparison: the same disk, the same
 * loopback, and an fsync for each member. The client is h2load, because gRPC in Node would limit the rate.
 */
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'

export interface EtcdCluster {
  putsPerSecond(load: { inFlight: number; bytes: number }, ms: number): Promise<number>
  stop(): Promise<void>
}

const startTimeoutMs = 20_000

interface Status {
  readonly leader?: string
  readonly header: { readonly member_id: string; readonly revision: string }
}

export function hasEtcd(): boolean {
  return ['etcd', 'h2load'].every((program) => spawnSync(program, ['--version']).status === 0)
}

/** Starts the members below a directory. */
export async function startEtcd(directory: string): Promise<EtcdCluster> {
  const names = ['etcd-0', 'etcd-1', 'etcd-2']
  const ports = await freePorts(2 * names.length)
  const url = (index: number) => `http://127.0.0.1:${ports[index]}`
  const peers = names.map((name, index) => `${name}=${url(names.length + index)}`).join(',')
  const members = names.map((name, index) => {
    const client = url(index)
    const peer = url(names.length + index)
    return spawn(
      'etcd',
      [
        ...['--name', name, '--data-dir', join(directory, name)],
        ...['--listen-client-urls', client, '--advertise-client-urls', client],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
        ...['--initial-cluster', peers, '--initial-cluster-state', 'new'],
        ...['--logger', 'zap', '--log-level', 'error'],
        // Only puts are measured, and there may be very many.
        ...['--quota-backend-bytes', String(8 * 2 ** 30)],
      ],
      { stdio: 'ignore' },
    )
  })
  try {
    const leader = await leaderOf(names.map((_, index) => url(index)))
    const request = join(directory, 'etcd-request')
    return {
      async putsPerSecond({ inFlight, bytes }, ms) {
        writeFileSync(request, putRequest(bytes))
        return ((await countPuts(leader, request, inFlight, ms)) * 1000) / ms
      },
      stop: () => stopAll(members),
    }
  } catch (error) {
    await stopAll(members)
    throw error
  }
}

/** A PutRequest behind gRPC's prefix, which has a flag for compression and the length. */
function putRequest(bytes: number): Buffer {
  const writer = new BinaryWriter().tag(1, WireType.LengthDelimited).string('benchmark')
  const message = writer.tag(2, WireType.LengthDelimited).bytes(randomBytes(bytes)).finish()
  const frame = Buffer.concat([Buffer.alloc(5), message])
  frame.writeUInt32BE(message.length, 1)
  return frame
}

async function countPuts(url: string, file: string, inFlight: number, ms: number): Promise<number> {
  const revision = async () => Number((await statusOf(url)).header.revision)
  const before = await revision()
  const { stdout } = await promisify(execFile)('h2load', [
    ...[`--max-concurrent-streams=${inFlight}`, `--duration=${ms}ms`, `--data=${file}`],
    ...['--header=content-type: application/grpc', `${url}/etcdserverpb.KV/Put`],
  ])
  const answered = Number(/(\d+) succeeded/.exec(stdout)?.[1])
  // gRPC also answers errors with the status 200, which h2load counts as a success.
  if ((await revision()) - before >= answered) return answered
  throw new Error(`etcd did not store all puts:\n${stdout}`)
}

async function statusOf(url: string): Promise<Status> {
  const answer = await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}' })
  return (await answer.json()) as Status
}

/** Followers forward requests to the leader, which answers direct ones sooner. */
async function leaderOf(urls: readonly string[]): Promise<string> {
  const deadline = performance.now() + startTimeoutMs
  for (;;) {
    for (const url of urls) {
      // The member may not listen yet.
      const status = await statusOf(url).catch(() => undefined)
      if (status?.leader && status.leader === status.header.member_id) return url
    }
    if (performance.now() > deadline) throw new Error('etcd has no leader')
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
}

async function stopAll(members: readonly ChildProcess[]): Promise<void> {
  for (const member of members) {
    if (member.exitCode !== null || member.signalCode !== null) continue
    const ended = new Promise((resolve) => member.once('exit', resolve))
    member.kill('SIGKILL')
    await ended
  }
}

/** Currently free ports. */
async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer())
  const ports = await Promise.all(
    servers.map(
      (server) =>
        new Promise<number>((resolve) => {
          server.listen(0, '127.0.0.1', () => {
            const address = server.address()
            resolve(typeof address === 'object' && address !== null ? address.port : 0)
          })
        }),
    ),
  )
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))))
  return ports
}
