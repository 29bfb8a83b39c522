/** Tells a shutdown of the host from a stop of the agent alone. systemd sends the same signal for both. */
import type { Ports } from '../../../src/runtime/index.ts'

/** `systemctl` has only one exit code for all states other than `running`. */
const script = '[ "$(systemctl is-system-running)" = stopping ]'

export async function isHostShuttingDown({ disk, processes }: Ports): Promise<boolean> {
  if ((await disk.stat('/run/systemd/system')) === undefined) return false
  const { exited } = await processes.spawn({
    command: '/bin/sh',
    args: ['-c', script],
    cwd: '/',
    env: { PATH: '/usr/bin:/bin' },
    detached: false,
  })
  return (await exited).code === 0
}
