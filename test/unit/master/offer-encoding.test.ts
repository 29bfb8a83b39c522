import {
  encodeAgentPart,
  encodeOffers,
  offerDocument,
} from '../../../actors/master/books/encoding.ts'
import { encodeJsonOffers } from '../../../actors/master/books/encoding-json.ts'
import type { Framework, MasterState, Offer } from '../../../actors/master/books/state.ts'
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { validateEvent } from '../../../protocol/scheduler/index.ts'
import type { FrameworkCapabilityType, Resource } from '../../../protocol/v1/index.ts'
import { scalar } from '../../support/master-world.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('offer encoding')

const reserved: Resource = {
  ...scalar('cpus', 2),
  reservations: [{ type: 'STATIC', role: 'web' }],
}

function offer(resources: Resource[], capabilities: FrameworkCapabilityType[]): Offer {
  const info = {
    id: { value: 'S0' },
    hostname: 'a1',
    attributes: [{ name: 'rack', type: 'TEXT' as const, text: { value: 'r1' } }],
  }
  const framework = { id: 'F0', streamId: '1-1', capabilities: new Set(capabilities) }
  const executors = new Map([['F0', new Map([['e', { executor_id: { value: 'e' } }]])]])
  const agent = { id: 'S0', info, encoded: encodeAgentPart(info, undefined), executors }
  return {
    id: 'M-O1',
    serial: 1,
    framework: framework as unknown as Framework,
    agent: agent as unknown as Offer['agent'],
    share: { framework_id: 'F0', role: 'web', agent_id: 'S0', resources },
    createdMs: 0,
  }
}

const state = { epoch: 3, offers: { prefix: 'M-O', nextSerial: 1 } } as MasterState
const batchOf = (offers: Offer[]) => ({
  framework: offers[0]!.framework,
  agents: offers.map(({ agent }) => agent),
  shares: offers.map(({ share }) => share),
})

const kinds: FrameworkCapabilityType[][] = [
  [],
  ['MULTI_ROLE'],
  ['RESERVATION_REFINEMENT'],
  ['MULTI_ROLE', 'RESERVATION_REFINEMENT'],
]
for (const capabilities of kinds) {
  test(`spliced offers equal their documents, for ${capabilities.join(' and ') || 'plain ones'}`, () => {
    // The same list for two kinds of framework must not be taken from the other's cache.
    const resources = [reserved, scalar('mem', 64)]
    const offers = [offer(resources, capabilities), offer(resources, ['MULTI_ROLE'])]
    for (const one of offers) {
      const bytes = encodeOffers(state, batchOf([one]))
      const decoded = decode(bytes)
      assert.ok(decoded.ok)
      if (!decoded.ok) return
      assert.equal(decoded.value.value, {
        type: 'OFFERS',
        epoch: 3,
        stream_id: '1-1',
        offers: { offers: [offerDocument(one)] },
      })
      assert.ok(validateEvent(decoded.value.value).ok)
    }
  })
}

test('offers in JSON are the text of their documents, also after their agent has changed', () => {
  const resources = [reserved, scalar('mem', 64)]
  for (const capabilities of kinds) {
    const one = offer(resources, capabilities)
    const offers = [one, { ...one, id: 'M-O2', serial: 2, share: { ...one.share, role: 'web/a' } }]
    const check = () => {
      const event = {
        type: 'OFFERS',
        epoch: 3,
        stream_id: '1-1',
        offers: { offers: offers.map(offerDocument) },
      }
      assert.equal(encodeJsonOffers(state, batchOf(offers)), encode(event, 'json'))
    }
    check()
    const info = { ...one.agent.info, hostname: '"bücher"' }
    const unavailability = { start: { nanoseconds: 1.8e18 } }
    Object.assign(one.agent, {
      info,
      unavailability,
      encoded: encodeAgentPart(info, unavailability),
      executors: new Map(),
    })
    check()
  }
})

test('events follow a framework that subscribes again or changes its capabilities', () => {
  const one = offer([reserved], [])
  const event = () => decode(encodeOffers(state, batchOf([one]))).value.value
  assert.is(event().stream_id, '1-1')
  Object.assign(one.framework, { streamId: '1-2' })
  assert.is(event().stream_id, '1-2')
  Object.assign(one.framework, { info: {}, capabilities: new Set(['MULTI_ROLE']) })
  assert.equal(event().offers.offers[0].allocation_info, { role: 'web' })
})

test('roles of resources are written as the framework understands them', () => {
  const [plain] = offerDocument(offer([reserved], [])).resources ?? []
  assert.equal(
    [plain?.role, plain?.allocation_info, plain?.reservations],
    ['web', undefined, undefined],
  )
  const [modern] =
    offerDocument(offer([reserved], ['MULTI_ROLE', 'RESERVATION_REFINEMENT'])).resources ?? []
  assert.equal([modern?.role, modern?.allocation_info], [undefined, { role: 'web' }])
  assert.equal(modern?.reservations, reserved.reservations)
})

test.run()
