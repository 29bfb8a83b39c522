/** An executor without an SDK. It ends each task with the data `42`. */
import { connect } from 'nats'

const { env } = process
const nats = await connect({ servers: env.MESETA_NATS_URL ?? '' })
const ids = {
  framework_id: { value: env.MESOS_FRAMEWORK_ID },
  executor_id: { value: env.MESOS_EXECUTOR_ID },
}
const call = (body: object) =>
  nats.publish(env.MESETA_EXECUTOR_CALL ?? '', JSON.stringify({ ...ids, ...body }))

const events = nats.subscribe(env.MESETA_EXECUTOR_EVENT ?? '')
call({ type: 'SUBSCRIBE', subscribe: {} })
for await (const message of events) {
  const { type, launch } = JSON.parse(message.string())
  if (type === 'SHUTDOWN') process.exit()
  if (type !== 'LAUNCH') continue
  const uuid = btoa(crypto.randomUUID().slice(0, 16))
  const end = { state: 'TASK_FINISHED', data: btoa('42'), source: 'SOURCE_EXECUTOR', uuid }
  call({ type: 'UPDATE', update: { status: { task_id: launch.task.task_id, ...end } } })
}
