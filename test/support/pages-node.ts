/** A made-up node for pages-world.ts: one master with its actors, its log lines and its report on the replicas. */
import { CallRefused } from '../../actors/gateway/http/responses.ts'
import { subjects } from '../../protocol/subjects.ts'

const node = 'master-1'

/** `calls`: answers by subject. `name` is put before every text. */
export function nodeAnswers(name: string, nowMs: number) {
  const { nodeActors, nodeLog } = subjects('prod')
  const actor = {
    id: `${name}master`,
    label: `${name}master`,
    phase: 'active',
    mailbox: 2,
    busy: 0.1,
    rate: 4,
    restarts: 0,
    age_seconds: 60,
  }
  const line = {
    number: 1,
    time: nowMs,
    level: 'warn',
    message: `${name}message`,
    fields: JSON.stringify({ host: `${name}host` }),
  }
  const lost = { type: 'PING', from: '', to: `${name}actor`, why: `${name}why` }
  const calls: Readonly<Record<string, object>> = {
    [nodeActors(node)]: {
      actors: [actor],
      truncated: 0,
      backlog: 2,
      dead_letters: { count: 1, last: [lost] },
    },
    ...Object.fromEntries(['master-2', 'master-3'].map((other) => [nodeActors(other), {}])),
    [nodeLog(node)]: { node, level: 'info', lines: [line] },
    // These two nodes do not announce themselves, so only their addresses lead to them.
    [nodeActors('crowded')]: {
      actors: Array.from({ length: 400 }, (_, index) => ({
        ...actor,
        id: `w-${index}`,
        label: 'worker',
        ...(index === 377 && { busy: 0, restarts: 1 }),
      })),
      truncated: 0,
      backlog: 0,
      dead_letters: { count: 0, last: [] },
    },
    get [nodeActors('stopped')](): object {
      throw new CallRefused({ code: 'NO_RESPONDERS', message: 'nobody listens' })
    },
  }
  const replicas = [node, 'master-2', 'master-3'].map((each, at) => ({
    node: each,
    begin: 0,
    learned: 7,
    status: `${at === 2 ? name : ''}VOTING`,
  }))
  const report = { node, kind: 'master', host: node, age_ms: 0, logs: [{ log: 'log', replicas }] }
  /** A turn of the gateway's actor, in which it asks who is there. */
  const cx = {
    hear: (_: object) => {},
    newId: () => 'inbox',
    subscribe(_: string, hear: (message: object) => void) {
      this.hear = hear
    },
    unsubscribe() {},
    publish() {
      const metadata = { cluster: 'prod', node }
      this.hear({ data: new TextEncoder().encode(JSON.stringify({ metadata })) })
    },
    after: (_: string, __: number, then: () => void) => then(),
  }
  const run = (step: (context: typeof cx, settle: (value: unknown) => void) => void) =>
    new Promise((settle) => step(cx, settle))
  return { calls, run, report }
}
