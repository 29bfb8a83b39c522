import { setTimeout as pause } from 'node:timers/promises'
import { type KeyReplaced, replaceKeySubject } from '../../protocol/secret-keys.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'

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
  let hasAnswered = false
  while (!signal.aborted) {
    try {
      const subject = replaceKeySubject(client.subjects.cluster)
      const answer = (await client.request(subject, { id })) as KeyReplaced
      if (answer.done) return answer
      hasAnswered = true
    } catch (error) {
      if (!['NO_RESPONDERS', 'TIMEOUT'].includes(codeOf(error))) throw error
    }
    await pause(askMs)
  }
  const next = 'All schedulers need release 0.4.0 or later, and a majority must run.'
  throw hasAnswered
    ? new CommandError('TIMEOUT', 'the key of the secrets is not replaced yet', next)
    : new CommandError('NO_SCHEDULER', 'no scheduler can replace the key of the secrets', next)
}
