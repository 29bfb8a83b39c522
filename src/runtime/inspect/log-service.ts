/**
 * Gives operators access to a node's own log: its last lines, new ones as they are written, and the
 * level of future ones.
 */
import { decode, encode, type Format } from '../../../protocol/encoding/codec.ts'
import { errorReply, failure } from '../../../protocol/errors.ts'
import { ReadLog } from '../../../protocol/node.ts'
import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import type { Owner } from '../actor/cell.ts'
import type { Log, Subscription, TimerHandle } from '../ports.ts'
import type { Journal, JournaledLog, LogLine } from './log-journal.ts'

/** Maximum number of readers that wait for a line. Further ones are answered at once. */
const waitingMax = 100

/** Starts answering, if the log of the node keeps its lines. */
export function openLogService(node: Owner): Subscription[] {
  const { journal } = node.ports.log as Log & Partial<JournaledLog>
  if (journal === undefined) return []
  const { clock } = node.ports
  const standard = journal.level
  let back: TimerHandle
  let waiting = 0
  let closed = false

  const setLevel = (level: Journal['level'], forMs: number | undefined) => {
    clock.clearTimeout(back)
    journal.level = level
    if (forMs === undefined) return
    back = clock.setTimeout(() => {
      journal.level = standard
    }, forMs)
  }

  const subscription = node.connections
    .lane()
    .subscribe(node.subjects.nodeLog(node.name), ({ data, reply }) => {
      if (reply === undefined) return
      const send = (answer: object, format: Format) =>
        node.connections.lane().publish(reply, encode(answer, format))
      const decoded = decode(data)
      // An empty request, as tools send it.
      const { value, format } = decoded.ok ? decoded.value : { value: {}, format: 'json' as const }
      const problem = ReadLog.check(value)
      if (problem !== undefined)
        return send(errorReply(failure('INVALID_MESSAGE', { problem })), format)
      const asked = value as Payload<typeof ReadLog>
      const { after = 0, lines = 100, wait_ms = 0, level } = asked
      if (level !== undefined) setLevel(level, asked.level_for_ms)
      const answer = () => {
        const found = fitting(journal.after(after, lines), node.connections.lane().maxPayload)
        const whole: Reply<typeof ReadLog> = { node: node.name, level: journal.level, lines: found }
        send(whole, format)
      }
      if (wait_ms === 0 || waiting >= waitingMax || journal.after(after, 1).length > 0)
        return answer()
      waiting++
      const done = () => {
        waiting--
        clock.clearTimeout(timer)
        forget()
        if (!closed) answer()
      }
      const timer = clock.setTimeout(done, wait_ms)
      const forget = journal.next(() => {
        clock.clearTimeout(timer)
        clock.defer(done)
      })
    })
  return [
    subscription,
    {
      close() {
        closed = true
        clock.clearTimeout(back)
      },
    },
  ]
}

/** As many of the last lines as fit into one message. */
function fitting(lines: readonly LogLine[], bytesMax: number): LogLine[] {
  let left = bytesMax / 2
  const first = lines.findLastIndex(({ message, fields }) => {
    // In the worst case each character takes three bytes.
    left -= 3 * (message.length + fields.length) + 100
    return left < 0
  })
  return lines.slice(first + 1)
}
