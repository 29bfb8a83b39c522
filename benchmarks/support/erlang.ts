/**
 * Erlang/OTP on this machine, for comparison: the loads of `erlang_actors.erl`. Each node has one scheduler, as one of
 * Meseta has one thread. Only the second of two nodes listens, on a free port of loopback, and there is no epmd.
 */
import { type ChildProcessWithoutNullStreams, execFile, spawn, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { ActorsCase } from '../../src/bench/actors.ts'
import { freePort } from '../../src/host/up/occupied.ts'

const modules = ['erlang_actors', 'no_epmd']

/** All rates are per second. */
export interface Erlang {
  exchange(given: ActorsCase, durationMs: number): Promise<number>
  /** Starts and stops processes, or pairs of linked ones. Resolves with the rate of each round. */
  lives(load: 'starts' | 'exits', count: number, rounds: number): Promise<number[]>
  /** Removes its files. Its nodes have ended with each measurement. */
  close(): void
}

interface ErlangNode {
  readonly process: ChildProcessWithoutNullStreams
  /** Resolves with what it has printed. Rejects if it has failed. */
  readonly ended: Promise<string>
}

export function hasErlang(): boolean {
  return spawnSync('erl', ['-version']).status === 0
}

/** @param root of the repository */
export async function openErlang(root: string): Promise<Erlang> {
  const home = mkdtempSync(join(tmpdir(), 'meseta-erlang-'))
  const close = () => rmSync(home, { recursive: true, force: true })
  // The cookie lets a user run code on a node, so it is not among the arguments.
  writeFileSync(join(home, '.erlang.cookie'), randomUUID(), { mode: 0o400 })
  const env = { PATH: process.env.PATH, HOME: home, ERL_CRASH_DUMP_SECONDS: '0' }
  const sources = modules.map((name) => join(root, 'benchmarks', 'support', `${name}.erl`))
  await promisify(execFile)('erlc', sources, { cwd: home, env }).catch((error) => {
    close()
    throw error
  })

  const start = (load: ReadonlyArray<string | number>, flags: readonly string[] = []) => {
    const run = ['-run', 'erlang_actors', 'main', ...load.map(String)]
    return watch(spawn('erl', ['+S', '1', '-noshell', ...flags, ...run], { cwd: home, env }))
  }
  return {
    async exchange({ nodes, bytes, in_flight }, durationMs) {
      const load =
        in_flight === undefined
          ? ['messages', nodes, bytes, durationMs]
          : ['requests', nodes, bytes, durationMs, in_flight]
      if (nodes === 1) return (await ratesOf(start(load)))[0]!
      const port = await freePort(0)
      const peer = start(['peer'], distribution('peer', port))
      try {
        await Promise.race([peer.ended, new Promise((up) => peer.process.stdout.once('data', up))])
        const flags = [...distribution('here', port), '-dist_listen', 'false']
        return (await ratesOf(start(load, flags)))[0]!
      } finally {
        peer.process.stdin.end()
        await peer.ended
      }
    },
    lives: (load, count, rounds) => ratesOf(start([load, count, rounds])),
    close,
  }
}

function distribution(name: string, port: number): string[] {
  return [
    ...['-name', `${name}@127.0.0.1`, '-start_epmd', 'false', '-epmd_module', 'no_epmd'],
    ...['-peer_port', String(port)],
    ...['-kernel', 'inet_dist_use_interface', '{127,0,0,1}'],
  ]
}

function watch(child: ChildProcessWithoutNullStreams): ErlangNode {
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output += data))
  const ended = new Promise<string>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (code) =>
      code === 0 ? resolve(output) : reject(new Error(`Erlang failed:\n${output}`)),
    )
  })
  return { process: child, ended }
}

async function ratesOf({ ended }: ErlangNode): Promise<number[]> {
  const output = await ended
  const rates = output.trim().split('\n').map(Number)
  if (rates.every((rate) => rate > 0)) return rates
  throw new Error(`Erlang measured nothing:\n${output}`)
}
