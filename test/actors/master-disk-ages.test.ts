/** What the ages of agents' disks cost the registry. */
import { DiskAged } from '../../protocol/agent/index.ts'
import { MASTER, masterWorld } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: disk ages')

test('repeating the known age of a disk writes nothing', async () => {
  const m = await masterWorld()
  const agent = await m.agent('a1')
  const written: unknown[] = []
  m.node.intercept(({ type, body }) => {
    if (type === 'APPLY_REGISTRY') written.push(body)
    return 'deliver'
  })
  for (const disk_age of [3, 3, 2, 4]) {
    await agent.probe.send(MASTER, DiskAged, { disk_age })
    await m.world.settle()
  }
  assert.is(written.length, 2, JSON.stringify(written))
  await m.stop()
})

test.run()
