/** Asks Marathon's REST API of a cluster in memory, as its users' scripts do. */
import type { GatewayContext } from '../../actors/gateway/context.ts'
import { routeOf } from '../../actors/gateway/http/paths.ts'
import { CallRefused } from '../../actors/gateway/http/responses.ts'
import { GroupDeployments } from '../../actors/gateway/marathon/group-deployments.ts'
import { handleMarathon } from '../../actors/gateway/marathon/handler.ts'
import { TrafficMetrics } from '../../actors/gateway/metrics/traffic.ts'
import { decode } from '../../protocol/encoding/codec.ts'
import { failure } from '../../protocol/errors.ts'
import type { ClusterEvent } from '../../protocol/master/events.ts'
import { subjects } from '../../protocol/subjects.ts'
import { stream } from '../../src/adapters/index.ts'
import { SchedulerCalls } from '../../src/cluster/scheduler-calls.ts'
import type { WorkWorld } from './work-world.ts'

interface Answered {
  readonly status: number
  readonly headers: Headers
  // biome-ignore lint/suspicious/noExplicitAny: answers, looked into by tests
  readonly body: any
}

/** What curl does: `ask('PUT apps/web', {instances: 2})`. */
export function client(w: WorkWorld) {
  const request = async (subject: string, document: object) => {
    const answer = await w.request(subject, document)
    if (answer === undefined) throw new CallRefused(failure('NO_RESPONDERS', { subject }))
    if (answer.error !== undefined) throw new CallRefused(answer.error)
    return answer
  }
  const names = subjects('meseta')
  const losses = new Set<() => void>()
  const listen = (listener: (event: ClusterEvent) => void, missed: () => void) => {
    losses.add(missed)
    const heard = ({ data }: { data: Uint8Array }) => {
      const decoded = decode(data)
      if (decoded.ok) listener(decoded.value.value as ClusterEvent)
    }
    const connecting = w.world.broker.transport('operator').connect({ name: 'events' })
    const listening = connecting.then((connection) => {
      connection.subscribe(names.events('task'), heard)
      return connection
    })
    return () => void listening.then((connection) => connection.close())
  }
  const { clock } = w.world
  const scheduler = new SchedulerCalls(clock, stream(1, 'ids'), 0)
  const context = {
    options: { body_bytes_max: 1_000_000 },
    subjects: names,
    cluster: { call: request, clock, scheduler, traffic: new TrafficMetrics() },
    mirror: { read: async () => undefined, listen, outdated() {} },
    reads: { outdated() {} },
    groupDeployments: new GroupDeployments(),
    address: () => ({ hostname: 'gate', port: 5050 }),
  } as unknown as GatewayContext
  const open = (line: string, body?: unknown): Promise<Response> => {
    const [method = '', path = ''] = line.split(' ')
    const url = new URL(`http://gate:5050/v2/${path}`)
    const text = typeof body === 'string' ? body : JSON.stringify(body)
    const request = new Request(url, { method, ...(text !== undefined && { body: text }) })
    return handleMarathon(request, routeOf(url.pathname), context)
  }
  const ask = async (line: string, body?: unknown): Promise<Answered> => {
    const response = await open(line, body)
    return { status: response.status, headers: response.headers, body: await response.json() }
  }
  const lose = () => {
    for (const missed of losses) missed()
  }
  return Object.assign(ask, { open, lose })
}

/** Until no deployment is left, as scripts wait. */
export async function deployed(w: WorkWorld, ask: ReturnType<typeof client>): Promise<void> {
  await w.until(async () => (await ask('GET deployments')).body.length === 0)
}

export const web = {
  id: '/shop/web',
  cmd: 'sleep infinity',
  instances: 2,
  cpus: 0.1,
  mem: 32,
  env: { COLOUR: 'blue' },
  labels: { 'traefik.enable': 'true', TEAM: 'shop', note: '' },
  constraints: [['hostname', 'UNIQUE']],
  portDefinitions: [{ port: 10_001, name: 'http', protocol: 'tcp', labels: { scrape: 'yes' } }],
  upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0.5 },
}
