/** Kills the resolver of names when it hangs. It belongs to the agent, which then starts another. */
import type { Daemon } from '../../../src/host/daemon/context.ts'
import type { ResolverPort } from '../../../src/host/daemon/resolver.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import { periodic } from '../periodic.ts'

const lookEveryMs = 4000

export function watchResolver({ host, log, liveness, ports }: Daemon): ChildSpec {
  return periodic('resolver', lookEveryMs, () => {
    const resolver = ports.resolver()
    return async (signal) => {
      const pid = await findResolver(resolver)
      if (pid === undefined || signal.aborted) return lookEveryMs
      const gone = new AbortController()
      const probe = async () =>
        (await findResolver(resolver)) === pid ? probeResolver(resolver) : gone.abort()
      const reason = await liveness.watch(
        'resolver',
        pid,
        probe,
        AbortSignal.any([signal, gone.signal]),
      )
      if (reason === undefined || (await findResolver(resolver)) !== pid) return lookEveryMs
      try {
        host.ports.programs.kill(pid, 'SIGKILL')
        log.write('warn', `resolver ${reason}, so it is killed`)
      } catch {
        // It has just ended.
      }
      return lookEveryMs
    }
  })
}

/** A resolver that hangs before its first status holds the lock, so no other can start. */
async function findResolver(resolver: ResolverPort): Promise<number | undefined> {
  const status = await resolver.status()
  return status?.isRunning ? status.pid : resolver.lockHolder()
}

async function probeResolver(resolver: ResolverPort): Promise<void> {
  const { isRunning, problem, range, holdsRange } = (await resolver.status()) ?? {}
  // It knows why it cannot serve, and another would fare no better.
  if (isRunning && problem !== undefined) return
  // On a full disk, a resolver may serve the range in the status of its predecessor.
  if (range === undefined || !holdsRange) throw new Error('it has no address yet')
  await resolver.ask(range)
}
