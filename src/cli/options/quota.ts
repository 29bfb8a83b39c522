/** Changes the quota of a role, as `--limit` and `--guarantee` say. What they do not name stays. */
import { GetQuota, UpdateQuota } from '../../../protocol/operator/index.ts'
import type { QuotaConfig } from '../../../protocol/v1/quota.ts'
import { CommandError, codeOf, usage } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { scalarsText } from '../../terminal/amounts.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { type Amounts, parseAmounts, warnOfUnknownResources } from './amounts.ts'

export interface QuotaChange {
  readonly limit?: string | undefined
  readonly guarantee?: string | undefined
  readonly force: boolean
}

/**
 * Resolves with the whole quota afterwards.
 * @throws CommandError USAGE, NOT_AVAILABLE
 */
export async function changeQuota(
  client: ClusterClient,
  role: string,
  { limit, guarantee, force }: QuotaChange,
  terminal: Terminal,
): Promise<QuotaConfig> {
  const { configs } = (await client.master(GetQuota)).get_quota.status
  const present = configs.find((each) => each.role === role)
  const config = {
    role,
    guarantees: changedAmounts(present?.guarantees, guarantee, '--guarantee'),
    limits: changedAmounts(present?.limits, limit, '--limit'),
  }
  await client
    .master(UpdateQuota, { update_quota: { force, quota_configs: [config] } })
    .catch((error) => {
      if (codeOf(error) !== 'NOT_AVAILABLE') throw error
      throw new CommandError('NOT_AVAILABLE', error.message, 'To set it anyway, add --force.')
    })
  await warnOfUnknownResources(client, config, terminal)
  return config
}

const lifting = /(?:^|[,;])\s*([^\s,;:]+)\s*:\s*none\s*(?=$|[,;])/gi

/**
 * `cpus:4` sets one amount, `cpus:none` removes one, and `none` removes all.
 * @throws CommandError USAGE
 */
export function changedAmounts(
  present: Amounts = {},
  given: string | undefined,
  flag: string,
): Amounts {
  if (given === undefined) return present
  if (given.trim().toLowerCase() === 'none') return {}
  const lifted = [...given.matchAll(lifting)].map(([, name = '']) => name)
  const rest = given.replaceAll(lifting, '').replace(/^[,;]/, '')
  const named = lifted.length > 0 && rest.trim() === '' ? {} : parseAmounts(rest, flag)
  const twice = lifted.find((name) => Object.hasOwn(named, name))
  if (twice !== undefined) throw usage(`${flag}: duplicate ${twice}`)
  const kept = Object.entries(present).filter(([name]) => !lifted.includes(name))
  return { ...Object.fromEntries(kept), ...named }
}

/** As in `eng is guaranteed 2 cpus and is limited to 4 cpus`. */
export function quotaText({ role, guarantees = {}, limits = {} }: QuotaConfig): string {
  const parts = [
    Object.keys(guarantees).length > 0 && `is guaranteed ${scalarsText(guarantees)}`,
    Object.keys(limits).length > 0 && `is limited to ${scalarsText(limits)}`,
  ]
  return `${role} ${parts.filter(Boolean).join(' and ') || 'has no quota'}`
}
