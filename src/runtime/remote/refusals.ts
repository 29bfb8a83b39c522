/** The error for a request that the broker refused for lack of permission. */
import type { AskError } from '../actor/envelope.ts'

export interface Refusal {
  readonly operation: 'publish' | 'subscribe'
  readonly subject: string
}

/** The same words everywhere: in answers, errors and logs. */
export function denied({ operation, subject }: Refusal): AskError {
  const what = operation === 'publish' ? `publish on ${subject}` : `subscribe to ${subject}`
  return { code: 'DENIED', message: `the broker does not let this user ${what}` }
}
