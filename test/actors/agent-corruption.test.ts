/** An agent whose disk does not hold what was written. */
import { stream } from '../../src/adapters/index.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: corruption')

type Damage = 'flipBit' | 'readStale'

/** An agent with a task, and what it says when it is started again on a store that was damaged. */
async function damaged(damage: Damage, seed: number) {
  const lab = await AgentLab.start()
  await lab.run([commandTask('t1', 'sleep 1')])
  const { storage } = lab.world.ports('a')
  await lab.world.crash(lab.agent)
  assert.ok(storage[damage]('/a/meta', stream(seed, damage)))
  const { length } = lab.master.heard
  const refusal = await lab.boot().then(
    async () => {
      await lab.world.advance(10_000)
      return lab.world.troubles('a').map(({ fields }) => `${fields.stack}`)
    },
    (error: Error) => [error.message],
  )
  assert.is(lab.master.heard.length, length)
  return { lab, refusal }
}

for (const [damage, what] of [
  ['flipBit', 'whichever bit of its store was flipped'],
  ['readStale', 'whatever it reads as it was before it was replaced'],
] as const) {
  test(`${what}, the agent reports it and does not register`, async () => {
    for (let seed = 0; seed < 10; seed++) {
      const { lab, refusal } = await damaged(damage, seed)
      assert.ok(
        refusal.some((text) => text.includes('store /a/meta is corrupt')),
        `seed ${seed}: ${refusal}`,
      )
      await lab.world.advance(10_000)
      await lab.world.stop()
    }
  })
}

test('an agent with a partly missing store reports it, refuses to start and leaves the store unchanged', async () => {
  const lab = await AgentLab.start()
  await lab.run([commandTask('t1', 'sleep infinity')])
  await lab.world.crash(lab.agent)
  const { storage } = lab.world.ports('a')
  const { size } = storage.contents('/a/meta')
  storage.damage('/a/meta')
  for (let starts = 0; starts < 2; starts++) {
    await lab.boot().then(
      () => assert.unreachable('it must not start'),
      ({ code, message }: { code: string; message: string }) => {
        assert.is(code, 'STORAGE_FAILED')
        assert.match(message, /store \/a\/meta is corrupt/)
      },
    )
  }
  assert.is(storage.contents('/a/meta').size, size)
  assert.equal(lab.alive, ['sleep infinity'])
  await lab.world.stop()
})

test('an agent that read the old contents continues after another start', async () => {
  const { lab } = await damaged('readStale', 1)
  const { length } = lab.master.heard
  await lab.boot()
  await lab.world.advance(5000)
  assert.ok(lab.master.heard.length > length)
  await lab.world.stop()
})

test.run()
