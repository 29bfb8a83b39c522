import { memoryLimitation } from '../../../actors/containers/memory-kills.ts'
import { diskWith } from '../../support/fixed-disk.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the cause of a kill for memory')
const mb = (count: number): string => `${count * 2 ** 20}\n`

async function cause(version: 1 | 2, files: Record<string, string>): Promise<string | undefined> {
  const group = { folder: '/outer/own', version, limitMb: 64 }
  return (await memoryLimitation(group, { disk: diskWith(files) }))?.message
}

const killed = {
  '/outer/own/memory.events': 'oom 0\noom_kill 1\n',
  '/outer/own/memory.events.local': 'oom 0\n',
}

test("version 2: the task's limit counts only if its own group has run out", async () => {
  for (const own of ['own', 'own/task']) {
    const files = { ...killed, [`/outer/${own}/memory.events.local`]: 'oom 1\n' }
    assert.match(await cause(2, files), /^Memory limit exceeded: limit 64 MB/)
  }
  assert.match(await cause(2, killed), 'the host ran out of memory')
  const outer = { '/outer/memory.max': mb(900), '/outer/memory.events.local': 'oom 1\n' }
  assert.match(await cause(2, { ...killed, ...outer }), '/outer reached its 900 MB')
})

test('version 2: a kill in a nested group does not end the container', async () => {
  assert.is(
    await cause(2, { ...killed, '/outer/own/memory.events': 'oom 1\noom_kill 1\n' }),
    undefined,
  )
})

test('version 1: the peak decides', async () => {
  const withPeak = (peak: number) =>
    cause(1, {
      '/outer/own/memory.oom_control': 'oom_kill 1\n',
      '/outer/own/memory.max_usage_in_bytes': mb(peak),
    })
  assert.match(await withPeak(64), /^Memory limit exceeded/)
  assert.match(await withPeak(20), 'the host ran out of memory. The task used at most 20 MB')
})

test.run()
