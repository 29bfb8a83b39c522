import type { LinuxInfo } from '../../protocol/v1/container.ts'
import { type Document, launch, masterWorld, scalar, task } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: options of a container')

const mesos = { image: { type: 'DOCKER', docker: { name: 'busybox' } } }
const named = (...values: string[]) => ({ values })

/** The error of a task with each of the options, or undefined. */
async function errorsOf(
  options: readonly LinuxInfo[],
  rules: object,
): Promise<Array<string | undefined>> {
  const acls = JSON.stringify({ teams: { shop: ['ann'] }, ...rules })
  const m = await masterWorld({ authenticate: true, acls })
  await m.agent('a')
  const info = { id: { value: 'ann' }, user: 'web', role: 'shop' }
  const framework = await m.framework(info, { login: 'ann' })
  const offer = await framework.offer()
  const tasks = options.map((linux_info, index) => ({
    ...task(`t${index}`, offer, [scalar('cpus', 0.1)]),
    container: { type: 'MESOS', mesos, linux_info },
  }))
  await framework.accept(offer, [launch(...tasks)])
  await m.world.settle()
  await m.stop()
  const errors = framework.updates.filter(({ state }: Document) => state === 'TASK_ERROR')
  return options.map(
    (_, index) => errors.find(({ task_id }: Document) => task_id.value === `t${index}`)?.message,
  )
}

const device = (host_path: string) => ({ devices: [{ host_path }] })
const paths = (...values: string[]) => ({
  mount_host_paths: [{ principals: named('ann'), paths: named(...values) }],
})
const asRoot = { run_tasks: [{ principals: named('ann'), users: named('web', 'root') }] }

test("a team's framework gets a device only by a rule for its path", async () => {
  const options = ['/dev/fuse', '/dev/sda', '/dev/fuse/../sda'].map(device)
  const [allowed, ...others] = await errorsOf(options, paths('/dev/fuse'))
  assert.is(allowed, undefined)
  for (const error of others)
    assert.match(error ?? '', /ann may not mount_host_paths \/dev\/sda: .* administrator/)
})

test('a privileged task needs both root and all paths of the host', async () => {
  const errorWith = async (rules: object) => (await errorsOf([{ privileged: true }], rules))[0]
  assert.match((await errorWith(paths('/'))) ?? '', /may not run_tasks root: .* administrator/)
  assert.match((await errorWith(asRoot)) ?? '', /may not mount_host_paths \/: .* administrator/)
  assert.is(await errorWith({ ...asRoot, ...paths('/') }), undefined)
})

test.run()
