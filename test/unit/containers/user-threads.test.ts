import { threadsOfUser } from '../../../actors/containers/host/processes.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the threads of a user')

test('tasks that start together share one count, and later ones get a new one', async () => {
  const all = [
    { uid: 7, threads: 2 },
    { uid: 70, threads: 3 },
    { uid: 7, threads: 4 },
  ]
  let counts = 0
  const disk = {
    async list() {
      counts++
      return ['self', ...all.keys().map(String)]
    },
    async readFile(path: string) {
      const { uid, threads } = all[Number(path.split('/')[2])]!
      return Buffer.from(`Name:\tsh\nUid:\t${uid}\t0\t0\t0\nThreads:\t${threads}\n`)
    },
  }
  const ports = { disk } as unknown as Ports
  assert.equal(await Promise.all([7, 70, 8].map((uid) => threadsOfUser(uid, ports))), [6, 3, 0])
  assert.is(counts, 1)
  all.pop()
  assert.is(await threadsOfUser(7, ports), 2)
})

test.run()
