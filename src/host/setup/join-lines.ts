/** The commands with which further hosts join. */
import { preemptionFlags, preemptionNames } from '../../../protocol/master/preemption.ts'
import {
  type HostRole,
  newJoinToken,
  withoutOldTokens,
} from '../../security/servers/join-tokens.ts'
import { addressText } from '../../security/servers/server.ts'
import { certificateOf } from '../../security/servers/shared-authority.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { changeShared } from '../files/changes.ts'
import type { Host } from '../files/host.ts'
import { configured } from '../files/programs.ts'

export const defaultLifeMs = 24 * 3_600_000

/** Creates a token for each role, and returns the commands that use them. */
export async function createJoinLines(
  host: Host,
  roles: readonly HostRole[],
  lifeMs: number | undefined,
  { note }: Terminal,
  { proxy = false } = {},
): Promise<string[]> {
  host.requireServer()
  const now = host.now()
  const tokens = roles.map((role) =>
    newJoinToken(role, certificateOf(host.shared), lifeMs, now, host.ports),
  )
  const { shared } = await changeShared(
    host,
    (draft) => {
      const added = tokens.map(({ record }) => ({ ...record, ...(proxy && { proxy }) }))
      const others = draft.join_tokens.filter(({ id }) => !added.some((each) => each.id === id))
      draft.join_tokens = [...withoutOldTokens(others, now), ...added]
    },
    note,
  )
  // A new master must preempt like this one, because it may become the leader.
  const flags = preemptionFlags(
    Object.fromEntries(preemptionNames.map((name) => [name, configured(host, 'master', name)])),
  ).flat()
  const servers = shared.servers.map(addressText).join()
  return tokens.map(({ text, record }) =>
    [
      'meseta join',
      text,
      servers,
      ...(record.role === 'server' ? flags : []),
      ...(proxy ? ['--proxy'] : []),
    ].join(' '),
  )
}
