/** The table `[daemon]` of a host's settings. */
import { existsSync } from 'node:fs'
import Type from 'typebox'
import { type Environment, readConfigFile } from '../../settings/config-file.ts'
import { resolveSettings, section } from '../../settings/settings.ts'
import { usualHangTimeoutMs } from '../processes/liveness.ts'
import type { Host } from './host.ts'

export const daemonSettings = {
  hang_timeout_ms: Type.Optional(
    Type.Integer({
      description: `restart a process that does not answer for this long, in milliseconds; 0: never (default: ${usualHangTimeoutMs})`,
      minimum: 0,
      placeholder: 'MS',
    }),
  ),
}

/** From the host's own file, which a command with `--dir`, or `init --foreground`, has not read for the daemon. */
export function hangTimeoutOf({ config }: Host, env: Environment): number {
  const file = existsSync(config) ? readConfigFile(config, env) : undefined
  const table = section('daemon', Type.Object(daemonSettings))
  const { hang_timeout_ms } = resolveSettings(table, { flags: new Map(), env, file })
  return hang_timeout_ms ?? usualHangTimeoutMs
}
