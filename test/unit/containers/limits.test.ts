/** The numbers that a container is kept to, in the files of both versions of control groups. */
import {
  type LimitsConfig,
  limits,
  limitsConfigOf,
} from '../../../actors/containers/isolators/limits.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('limits')
const scalar = (name: string, value: number, more: object = {}) =>
  ({ name, type: 'SCALAR', scalar: { value }, ...more }) as const
const all = { cpu: true, cap: true, memory: true, processes: 50 }
const old = {
  version: 1,
  folders: { freezer: '/f', cpu: '/c', memory: '/m', pids: '/p' },
  countsSwap: true,
} as const
const unified = { version: 2, folders: { unified: '/u' }, countsSwap: true } as const
const files = (part: LimitsConfig | undefined) => Object.fromEntries(part?.files ?? [])

test('version 1: shares, quota, and the requested memory', () => {
  const part = limitsConfigOf({ ...all, tree: old }, [scalar('cpus', 0.5), scalar('mem', 64)], 'id')
  assert.equal(files(part), {
    '/c/id/cpu.shares': '512',
    '/c/id/cpu.cfs_period_us': '100000',
    '/c/id/cpu.cfs_quota_us': '50000',
    '/m/id/memory.soft_limit_in_bytes': String(64 * 2 ** 20),
    '/m/id/memory.limit_in_bytes': String(64 * 2 ** 20),
    '/m/id/memory.memsw.limit_in_bytes': String(64 * 2 ** 20),
    '/p/id/pids.max': '50',
  })
  assert.equal(part?.enter, ['/f/id', '/c/id', '/m/id', '/p/id'])
})

test('version 2: limits apply to the group around that of the processes', () => {
  const part = limitsConfigOf(
    { ...all, tree: unified },
    [scalar('cpus', 0.5), scalar('mem', 64)],
    'id',
  )
  assert.equal(files(part), {
    '/u/id/cpu.weight': '50',
    '/u/id/cpu.max': '50000 100000',
    '/u/id/memory.low': String(64 * 2 ** 20),
    '/u/id/memory.max': String(64 * 2 ** 20),
    '/u/id/memory.oom.group': '1',
    '/u/id/memory.swap.max': '0',
    '/u/id/pids.max': '50',
  })
  assert.equal([part?.groups, part?.enter], [['/u/id', '/u/id/task'], ['/u/id/task']])
})

test('a kernel that does not count swap gets no limit for it', () => {
  const [first, second] = [old, unified].map((tree) =>
    limitsConfigOf({ ...all, tree: { ...tree, countsSwap: false } }, [scalar('mem', 64)], 'id'),
  )
  const aboutSwap = (part) => part.files.filter(([path]) => /swap|memsw/.test(path))
  assert.equal(aboutSwap(first), [['/m/id/memory.swappiness', '0']])
  assert.equal([aboutSwap(second), second.measured], [[], '/u/id/task'])
})

test('a small task gets at least 32 MB and a millisecond, and one on revocable cpus a low weight', () => {
  const little = files(limitsConfigOf({ ...all, tree: old }, [scalar('mem', 1)], 'id'))
  assert.is(little['/m/id/memory.limit_in_bytes'], String(32 * 2 ** 20))
  assert.is(little['/c/id/cpu.cfs_quota_us'], '1000')
  const lent = limitsConfigOf({ ...all, tree: old }, [scalar('cpus', 4, { revocable: {} })], 'id')
  assert.is(files(lent)['/c/id/cpu.shares'], '40')
})

test('explicit limits win, and without any there is nothing to do', () => {
  const nothing = { cpu: false, cap: false, memory: false, processes: 0, tree: old }
  const given = [scalar('cpus', 0.5), scalar('mem', 64)]
  assert.is(limitsConfigOf(nothing, given, 'id'), undefined)
  const asked = { mem: { value: 128 }, cpus: { value: 'Infinity' } } as const
  assert.equal(files(limitsConfigOf(nothing, given, 'id', asked)), {
    '/c/id/cpu.shares': '512',
    '/m/id/memory.soft_limit_in_bytes': String(64 * 2 ** 20),
    '/m/id/memory.limit_in_bytes': String(128 * 2 ** 20),
    '/m/id/memory.memsw.limit_in_bytes': String(128 * 2 ** 20),
  })
})

test('the memory limit of a running container rises, but never falls', () => {
  const withMemory = (mb: number) =>
    limitsConfigOf(
      { ...all, tree: old },
      [scalar('cpus', 1), scalar('mem', mb)],
      'id',
    ) as LimitsConfig
  const after = (...sizes: number[]) =>
    sizes.map(withMemory).reduce((part, next) => limits.change?.(part, next) ?? next)
  const hard = (part: LimitsConfig) => Number(files(part)['/m/id/memory.limit_in_bytes']) / 2 ** 20
  const soft = (part: LimitsConfig) =>
    Number(files(part)['/m/id/memory.soft_limit_in_bytes']) / 2 ** 20
  const ended = after(64, 1088, 128)
  assert.equal([hard(ended), soft(ended), ended.memory?.limitMb], [1088, 128, 1088])
  assert.is(files(ended)['/m/id/memory.memsw.limit_in_bytes'], String(1088 * 2 ** 20))
  assert.is(hard(after(64, 1088, 128, 192)), 1088)
  assert.is(hard(after(64, 1088, 128, 2048)), 2048)
})

test.run()
