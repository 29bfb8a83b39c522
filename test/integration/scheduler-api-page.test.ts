import { readFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { connect } from 'nats'
import { clusterFor } from '../support/cluster.ts'
import type { Document } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('the page of the scheduler API')
const resources = 'cpus:4;mem:1024;disk:1000;ports:[31000-31099]'
const cluster = clusterFor(test, {
  agents: 1,
  resources,
  secured: false,
  masterFlags: { 'heartbeat-interval-ms': 15_000 },
})

const page = readFileSync(
  new URL('../../docs/reference/scheduler-messages.md', import.meta.url),
  'utf8',
)
const steps = [...page.matchAll(/^```json (call|answer|event|leader)\n(.*?)^```/gms)].map(
  ([, kind, text = '']) => ({ kind, text }),
)

/** Values that the page says will differ. */
const varying = new Set(['timestamp', 'executor_pid', 'epoch', 'sequence', 'usage'])

/** The message with the page's values where they may differ. Learns what each `<name>` stands for. */
function inWordsOf(shown: Document, real: Document, names: Map<string, string>): Document {
  if (typeof shown === 'string' && /^<.*>$/.test(shown) && typeof real === 'string') {
    if (!names.has(shown)) names.set(shown, real)
    return names.get(shown) === real ? shown : real
  }
  if (typeof real !== 'object') return real
  if (Array.isArray(real)) return real.map((item, at) => inWordsOf(shown?.[at], item, names))
  const { missing_features: _, declared_features: __, ...onEveryHost } = real
  const fields = Object.entries(onEveryHost).map(([key, value]) => [
    key,
    varying.has(key) && typeof value === typeof shown?.[key]
      ? shown[key]
      : inWordsOf(shown?.[key], value, names),
  ])
  return Object.fromEntries(fields)
}

test('a plain NATS client has the whole conversation, field for field', {
  timeoutMs: 240_000,
}, async () => {
  const nats = await connect({ servers: cluster().natsUrl })
  const inbox: Record<string, Document[]> = { answer: [], event: [], leader: [] }
  const listen = (subject: string, kind: string) =>
    nats.subscribe(subject, { callback: (_, message) => inbox[kind]?.push(message.json()) })
  listen('meseta.framework.shop.event', 'event')
  listen('meseta.events.leader.*', 'leader')
  const names = new Map<string, string>()
  const seen = new Set<string>()
  // A slow machine adds heartbeats, repeated statuses, and offers of what the task has freed.
  const take = (kind: string, { type }: Document) => {
    const all = inbox[kind] ?? []
    const isNext = (each: Document) => each.type === type && !seen.has(each.update?.status.uuid)
    const [found] = all.some(isNext) ? all.splice(all.findIndex(isNext), 1) : []
    if (found?.update?.status.uuid) seen.add(found.update.status.uuid)
    return found
  }
  try {
    for (const [index, { kind = '', text }] of steps.entries()) {
      if (kind === 'call') {
        const call = text
          .replace(/<[^>]*>/g, (name) => names.get(name) ?? name)
          .replace('"nobody"', JSON.stringify(userInfo().username))
        const options = { timeout: 60_000 }
        const answer = (await nats.request('meseta.framework.shop.call', call, options)).json()
        if (steps[index + 1]?.kind === 'answer') inbox.answer?.push(answer)
        else assert.equal(answer, {}, text)
        continue
      }
      if (kind === 'leader') {
        const [master = ''] = cluster().masters
        await cluster().kill(master)
        inbox.leader = []
        await cluster().start(master)
      }
      const shown = JSON.parse(text)
      const real = await until(() => take(kind, shown), { what: text, timeoutMs: 90_000 })
      assert.equal(inWordsOf(shown, real, names), shown)
    }
    const calls = steps
      .filter(({ kind }) => kind === 'call')
      .map(({ text }) => JSON.parse(text).type)
    const all = 'SUBSCRIBE SUPPRESS ACCEPT ACKNOWLEDGE RECONCILE REVIVE DECLINE KILL TEARDOWN'
    assert.is([...new Set(calls)].join(' '), all)
  } finally {
    await nats.close()
  }
})

test.run()
