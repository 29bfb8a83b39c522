/** What the daemon knows of its processes. The login of an agent cannot learn that from the cluster. */
import { age } from '../../terminal/times.ts'
import { askDaemon } from '../files/control.ts'
import type { Host } from '../files/host.ts'
import { hasUnit } from '../files/unit.ts'
import type { Finding } from './finding.ts'

/** A daemon that hangs must not keep the other checks from running. */
const answerMs = 10_000

/** No findings without a daemon that this user may ask. */
export async function checkDaemon(host: Host): Promise<Finding[]> {
  const status = await askDaemon(host, 'status', answerMs).catch(() => undefined)
  if (status === undefined) return []
  const { waiting, restarts } = status
  const next = `See why in ${hasUnit(host) ? 'journalctl -u meseta' : host.path('daemon.log')}.`
  const restarted = restarts.map(({ name, count, reason, age_ms }): Finding => {
    const times = count === 1 ? '' : `${count} times, last `
    const what = `${name} was restarted ${times}${age(0, age_ms)} ago: it ${reason}`
    return { check: 'daemon', level: 'warn', what, next }
  })
  if (waiting === undefined) return restarted
  const what = `this host is not ready: ${waiting.reason}`
  return [{ check: 'daemon', level: waiting.isLasting ? 'bad' : 'warn', what, next }, ...restarted]
}
