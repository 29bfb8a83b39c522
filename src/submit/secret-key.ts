import { setTimeout as pause } from 'node:timers/promises'
import { type KeyReplaced, replaceKeySubject } from '../../protocol/access/secret-keys.ts'
import { CommandError } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreCodes } from '../cluster/refusals.ts'

const askMs = 300

/**
 * Has the scheduler encrypt all secrets with a new key, and drop the old ones.
 * @param id the same id replaces the key only once
 * @throws CommandError NO_SCHEDULER, TIMEOUT
 */
export async function replaceSecretKey(
  client: ClusterClient,
  id: string,
  signal: AbortSignal,
): Promise<KeyReplaced> {
  const subject = replaceKeySubject(client.subjects.cluster)
  let hasAnswered = false
  while (!signal.aborted) {
    const answer = (await client
      .request(subject, { id })
      .catch(ignoreCodes('NO_RESPONDERS', 'TIMEOUT'))) as KeyReplaced | undefined
    if (answer?.done) return answer
    hasAnswered ||= answer !== undefined
    await pause(askMs)
  }
  const next = 'A majority of the schedulers must run.'
  throw hasAnswered
    ? new CommandError('TIMEOUT', 'the key of the secrets is not replaced yet', next)
    : new CommandError('NO_SCHEDULER', 'no scheduler can replace the key of the secrets', next)
}
