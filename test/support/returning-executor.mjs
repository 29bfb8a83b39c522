/**
 * An executor that speaks HTTP and subscribes again whenever its stream ends. Its tasks run for
 * ever. It prints the type of each event into the file that its argument names.
 */
import { randomBytes } from 'node:crypto'
import { appendFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'

const { MESOS_AGENT_ENDPOINT, MESOS_EXECUTOR_ID, MESOS_FRAMEWORK_ID } = process.env
const ids = {
  framework_id: { value: MESOS_FRAMEWORK_ID },
  executor_id: { value: MESOS_EXECUTOR_ID },
}

function call(document) {
  return fetch(`http://${MESOS_AGENT_ENDPOINT}/api/v1/executor`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ ...ids, ...document }),
  })
}

function update({ task_id }, state) {
  const uuid = randomBytes(16).toString('base64')
  const status = { task_id, state, source: 'SOURCE_EXECUTOR', uuid }
  return call({ type: 'UPDATE', update: { status } })
}

async function subscribe() {
  const answer = await call({ type: 'SUBSCRIBE', subscribe: {} })
  if (answer.status === 503) return answer.body.cancel()
  // As in Mesos' library, any other refusal is final.
  if (!answer.ok) process.exit(1)
  for await (const chunk of answer.body) {
    for (const [text] of Buffer.from(chunk)
      .toString()
      .matchAll(/\{.*\}/g)) {
      const { type, launch, kill } = JSON.parse(text)
      appendFileSync(process.argv[2], `${type}\n`)
      if (type === 'SHUTDOWN') process.exit(0)
      if (launch) await update(launch.task, 'TASK_RUNNING')
      if (kill) await update(kill, 'TASK_KILLED')
    }
  }
}

for (;;) {
  await subscribe().catch(() => {})
  await setTimeout(100)
}
