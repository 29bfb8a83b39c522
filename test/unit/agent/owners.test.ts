import { Owners } from '../../../actors/agent/operator/owners.ts'
import { memoryHost } from '../../../src/adapters/memory/memory-host.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('owners of files')
const stat = { kind: 'file', size: 0, mtimeMs: 0, mode: 0o100644, links: 1 } as const

test('owners are shown by name, or by number if there is no account', async () => {
  const owners = new Owners(memoryHost())
  assert.equal(await owners.of({ ...stat, uid: 65534, gid: 0 }), { uid: 'nobody', gid: 'root' })
  assert.equal(await owners.of({ ...stat, uid: 7, gid: 8 }), { uid: '7', gid: '8' })
})

test('the machine is asked for each name once, and for a limited number of them', async () => {
  let questions = 0
  const count = async () => {
    questions++
    return undefined
  }
  const owners = new Owners({ ...memoryHost(), user: count, groupName: count })
  for (const uid of Array.from({ length: 1000 }, (_, index) => index % 500)) {
    assert.equal(await owners.of({ ...stat, uid, gid: 0 }), { uid: String(uid), gid: '0' })
  }
  assert.is(questions, 100)
})

test.run()
