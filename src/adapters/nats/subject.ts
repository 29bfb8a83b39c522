/**
 * The checks that every transport makes. After an invalid subject a broker may close the connection, and
 * it takes a space for the end of the subject.
 */
import { TransportError } from '../../runtime/ports.ts'

/**
 * Maximum length of a subject in bytes. A server accepts control lines of 4,096 bytes, and a
 * publish has two subjects and a number.
 */
export const subjectBytesMax = 1_024

const token = '[^\\s\\x00-\\x1f\\x7f.*>]+'
const literalPattern = new RegExp(`^${token}(?:\\.${token})*$`)
const wildcardPattern = new RegExp(`^(?:(?:${token}|\\*)\\.)*(?:${token}|\\*|>)$`)

/**
 * Refuses empty tokens, white space, wildcards, subjects of more than 1,024 bytes, and too much data.
 * @throws TransportError `SUBJECT_INVALID`, `PAYLOAD_TOO_LARGE`
 */
export function checkPublication(
  subject: string,
  data: Uint8Array,
  reply: string | undefined,
  maxPayload: number,
): void {
  checkSubject(subject)
  if (reply !== undefined) checkSubject(reply)
  if (data.length <= maxPayload) return
  const message = `${data.length} bytes for ${subject} exceed the broker's limit of ${maxPayload}`
  throw new TransportError('PAYLOAD_TOO_LARGE', message)
}

/** The last two that passed. A master alternates between a framework's subject and those of events. */
const valid = { last: 'a', before: 'a' }

function checkSubject(subject: string): void {
  if (subject === valid.last) return
  if (subject !== valid.before) {
    if (!literalPattern.test(subject))
      throw invalid(subject, 'must be tokens joined by dots, without white space and wildcards')
    checkLength(subject)
  }
  valid.before = valid.last
  valid.last = subject
}

/**
 * As for a publication, but a token may be `*`, and the last one `>`.
 * @throws TransportError `SUBJECT_INVALID`
 */
export function checkSubscription(pattern: string, queue: string | undefined): void {
  if (!wildcardPattern.test(pattern)) {
    throw invalid(
      pattern,
      'must be tokens joined by dots, each a name or "*", the last perhaps ">"',
    )
  }
  checkLength(pattern)
  if (queue === undefined) return
  if (!literalPattern.test(queue)) throw invalid(queue, 'is not a valid queue group name')
  checkLength(queue)
}

function checkLength(subject: string): void {
  // A UTF-16 unit takes at most 3 bytes, so short subjects need not be measured.
  if (subject.length * 3 <= subjectBytesMax) return
  const bytes = Buffer.byteLength(subject)
  if (bytes > subjectBytesMax) {
    throw invalid(`${subject.slice(0, 64)}...`, `has ${bytes} bytes, more than ${subjectBytesMax}`)
  }
}

function invalid(subject: string, why: string): TransportError {
  return new TransportError('SUBJECT_INVALID', `subject ${JSON.stringify(subject)} ${why}`)
}
