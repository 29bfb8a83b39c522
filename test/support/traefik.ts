/** The real Traefik, with the entry points of docs/run/traefik.md on a loopback address of its own. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { freePort } from '../../src/host/up/occupied.ts'
import { ownLoopback } from './routes.ts'
import { temporaryDirectory } from './temp.ts'

export function hasTraefik(): boolean {
  return spawnSync('sh', ['-c', 'command -v traefik']).status === 0
}

export interface Traefik {
  /** The address of an entry point. */
  at(entryPoint: string): readonly [host: string, port: number]
  /** The errors in its log. */
  errors(): string[]
  stop(): Promise<void>
}

/** @param entryPoints besides `web` and `websecure` */
export async function startTraefik(
  endpoint: string,
  entryPoints: readonly string[] = [],
): Promise<Traefik> {
  const names = ['web', 'websecure', ...entryPoints]
  const ports = new Set<number>()
  while (ports.size < names.length) ports.add(await freePort(0))
  const portOf = (name: string) => [...ports][names.indexOf(name)]!
  const flags = [
    ...['--global.checkNewVersion=false', '--global.sendAnonymousUsage=false'],
    ...[`--providers.http.endpoint=${endpoint}`, '--providers.http.pollInterval=100ms'],
    ...['--providers.http.pollTimeout=60s', '--providers.providersThrottleDuration=10ms'],
    '--log.noColor',
    ...names.map((name) => {
      const protocol = name.startsWith('udp') ? 'udp' : 'tcp'
      return `--entryPoints.${name}.address=${ownLoopback}:${portOf(name)}/${protocol}`
    }),
  ]
  // It would prefer a file of its configuration in the working or home directory.
  const home = temporaryDirectory('traefik')
  const child = spawn('traefik', flags, { cwd: home, env: { PATH: process.env.PATH, HOME: home } })
  const ended = once(child, 'close')
  process.once('exit', () => child.kill('SIGKILL'))
  let log = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data) => {
      log += data
    })
  return {
    at: (entryPoint) => [ownLoopback, portOf(entryPoint)],
    errors: () => log.split('\n').filter((line) => line.includes(' ERR ')),
    async stop() {
      child.kill('SIGKILL')
      await ended
    },
  }
}
