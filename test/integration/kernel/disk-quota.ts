/** Disk limits by XFS. cgroup-v2-long.test.ts runs this in a kernel that has such quotas. */
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { quota } from '../../../actors/containers/isolators/quota.ts'
import { systemClock, systemPorts } from '../../../src/adapters/index.ts'
import { memoryBroker } from '../../../src/adapters/memory/memory-broker.ts'
import { ContainerLab } from '../../support/container-lab.ts'
import { assert, suite } from '../../support/suite.ts'
import { until } from '../../support/wait.ts'

const test = suite('disk quotas')
const scalar = (name: string, value: number) =>
  ({ name, type: 'SCALAR', scalar: { value } }) as const
const resources = [scalar('cpus', 0.1), scalar('mem', 32), scalar('disk', 4)]
test('a task cannot write more than its disk, whatever earlier tasks left', async () => {
  const options = { isolation: 'disk/xfs', xfs_project_range: '[7000-7000]' }
  const lab = await ContainerLab.start(options)
  for (const id of ['first', 'second']) {
    const task = await lab.run(id, 'cat /dev/zero > file; exec sleep 600', { resources })
    await task.running()
    const usage = await until(
      async () => {
        const { disk_used_bytes: used = 0, disk_limit_bytes: limit } = await lab.usage(task)
        return used > 3e6 && { used, limit: limit ?? 0 }
      },
      { what: 'a full disk' },
    )
    assert.is(usage.limit, 4 * 2 ** 20)
    assert.ok(usage.used <= usage.limit, String(usage.used))
    task.kill()
    await task.ended()
    const { size } = statSync(join(task.sandbox, 'file'))
    assert.ok(size > 3e6 && size <= 4 * 2 ** 20, String(size))
    assert.equal(readdirSync(join(lab.directory, 'projects')), [])
  }
  await lab.stop()
})

test('a container that gets more disk can write more', async () => {
  const lab = await ContainerLab.start({ isolation: 'disk/xfs' })
  const task = await lab.run('t', 'exec sleep 600', { resources })
  await task.running()
  const write = () => writeFileSync(join(task.sandbox, 'file'), Buffer.alloc(6e6))
  assert.throws(write, /ENOSPC/)
  const [[, part]] = JSON.parse(readFileSync(`${task.sandbox}.plan`, 'utf8'))
  const ports = systemPorts({ transport: memoryBroker({ clock: systemClock }).transport('t') })
  const run = { sandbox: task.sandbox, control: task.sandbox }
  await quota.update?.({ ...part, limitMb: 8 }, run, ports)
  write()
  ports.processes.close()
  task.kill()
  await task.ended()
  await lab.stop()
})

test.run()
