import { keyringId } from '../../protocol/access/secret-keys.ts'
import { whileKeysStay } from '../../src/backup/secret-keys.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the keys of a backup')

function saveWhileKeysBecome(next: string[]) {
  let known = ['old']
  const cluster = {
    nodes: [{ node: 's', actors: [{ id: keyringId }] }],
    ask: async () => ({ known }),
  }
  const read = async () => {
    known = next
  }
  return whileKeysStay(cluster, read).then(
    () => 'saved',
    ({ code }) => code,
  )
}

test('a backup fails if a key is dropped meanwhile, but not if one is added', async () => {
  assert.is(await saveWhileKeysBecome(['old', 'new']), 'saved')
  assert.is(await saveWhileKeysBecome(['new']), 'CONFLICT')
})

test.run()
