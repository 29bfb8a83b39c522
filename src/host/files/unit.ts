/** The systemd unit that runs the daemon of a host. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { type Host, systemHostDirectory } from './host.ts'

export const unit = 'meseta.service'

export function systemctl(...args: string[]) {
  return spawnSync('systemctl', args, { encoding: 'utf8' })
}

/** The directory is the test of sd_booted(3). */
export function hasUnit({ directory }: Host): boolean {
  const isBooted = existsSync('/run/systemd/system')
  return isBooted && directory === systemHostDirectory && systemctl('cat', unit).status === 0
}
