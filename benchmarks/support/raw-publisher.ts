/**
 * A process that publishes payloads of one size as fast as the broker accepts them, until it is
 * killed.
 */
import { connect } from 'nats'

const [url = '', subject = '', bytes = '0'] = process.argv.slice(2)
const payload = new Uint8Array(Number(bytes))
/**
 * Number of bytes published between two confirmations of the broker, enough to keep the connection
 * busy.
 */
const batch = Math.max(1, Math.ceil(2 ** 20 / (payload.length + 64)))

const nats = await connect({ servers: url, noAsyncTraces: true })
// Ends with its parent, for whatever reason.
process.on('disconnect', () => process.exit())
let confirmed = Promise.resolve()
for (;;) {
  for (let i = 0; i < batch; i++) nats.publish(subject, payload)
  // One batch is in flight while the next one is created.
  await confirmed
  confirmed = nats.flush()
}
