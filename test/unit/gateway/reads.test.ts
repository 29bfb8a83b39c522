/** How the gateway reads of the master: long lists, many readers, calls that have to wait. */

import { askMaster } from '../../../actors/gateway/cluster/ask-master.ts'
import type { Cluster } from '../../../actors/gateway/cluster/client.ts'
import { ReadCache } from '../../../actors/gateway/cluster/read-cache.ts'
import { Retries } from '../../../actors/gateway/cluster/retries.ts'
import { CallRefused } from '../../../actors/gateway/http/responses.ts'
import { GetRoles } from '../../../protocol/operator/index.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { virtualClock } from '../../../src/adapters/memory/virtual-clock.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('gateway, reading')

const refuse = (code: string) => new CallRefused({ code, message: code })
const framework = (id: string) => ({
  framework_info: { user: 'root', name: id, id: { value: id } },
})

test('frameworks that do not fit into one answer come in pages, with their offers', async () => {
  const offers = ['F2', 'F1', 'F2'].map((id, n) => ({
    id: { value: `O${n}` },
    framework_id: { value: id },
  }))
  const cluster = {
    async call(_subject: string, call: { type: string; page_size?: number; page_token?: string }) {
      if (call.page_size === undefined) throw refuse('TOO_LARGE')
      if (call.type === 'GET_OFFERS') return { type: call.type, get_offers: { offers } }
      const [own, next_page_token] = call.page_token === undefined ? ['F1', '1'] : ['F2', undefined]
      const get_frameworks = { frameworks: [framework(own)], completed_frameworks: [] }
      return { type: call.type, get_frameworks, next_page_token }
    },
  } as unknown as Cluster
  const context = { cluster, subjects: subjects('meseta') }
  const answer = await askMaster({ type: 'GET_FRAMEWORKS' }, context)
  assert.equal(answer, {
    type: 'GET_FRAMEWORKS',
    get_frameworks: {
      frameworks: [
        { ...framework('F1'), offers: [offers[1]] },
        { ...framework('F2'), offers: [offers[0], offers[2]] },
      ],
      completed_frameworks: [],
    },
  })
})

test('simultaneous readers share an answer; a refusal is not kept', async () => {
  const clock = virtualClock()
  let calls = 0
  const reads = new ReadCache(
    async () => {
      if (++calls === 1) throw refuse('NO_LEADER')
      return { type: 'GET_ROLES', calls }
    },
    () => clock.monotonic(),
  )
  await reads.read(GetRoles).then(
    () => assert.unreachable(),
    (error) => assert.is(error.code, 'NO_LEADER'),
  )
  for (let reader = 0; reader < 1000; reader++) await reads.read(GetRoles)
  assert.is(calls, 2)
  reads.outdated()
  await reads.read(GetRoles)
  assert.is(calls, 3)
})

test('readers of the current state share the next call, and do not wait for a lost one', async () => {
  const clock = virtualClock()
  const reads = new ReadCache(assert.unreachable, () => clock.monotonic())
  const answers: Array<() => void> = []
  const read = async (key = 'state') => {
    const ask = () =>
      new Promise<Uint8Array>((resolve) => {
        const call = answers.push(() => resolve(Uint8Array.of(call)))
      })
    return (await reads.current(key, ask))[0]
  }
  const [first, ...crowd] = Array.from({ length: 300 }, () => read())
  answers[0]!()
  assert.is(await first, 1)
  answers[1]!()
  assert.equal([...new Set(await Promise.all(crowd))], [2])
  void [read(), read('tasks')]
  await clock.advance(1000)
  void read()
  assert.is(answers.length, 5)
})

test('a rate-limited call is retried until it is accepted', async () => {
  const clock = virtualClock()
  let calls = 0
  await new Retries(clock).send(async () => {
    if (++calls < 4) throw refuse('RATE_LIMITED')
  })
  assert.is(calls, 1)
  await clock.advance(10_000)
  assert.is(calls, 4)
  const other = new Retries(clock).send(async () => Promise.reject(refuse('NO_LEADER')))
  assert.is(await other.catch(({ code }) => code), 'NO_LEADER')
})

test.run()
