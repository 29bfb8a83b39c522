import { thermalCounters } from '../../../actors/containers/launchers/masked-paths.ts'
import { memoryDisk } from '../../../src/adapters/memory/memory-disk.ts'
import { virtualClock } from '../../../src/adapters/memory/virtual-clock.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('masked paths')
const cpus = '/sys/devices/system/cpu'

test('the thermal counters of all processors are masked, on hosts that have them', async () => {
  const disk = memoryDisk({ clock: virtualClock() })
  for (const name of ['cpu0', 'cpu11', 'cpufreq']) await disk.makeDirectory(`${cpus}/${name}`)
  assert.equal(await thermalCounters(disk), [])
  await disk.makeDirectory(`${cpus}/cpu0/thermal_throttle`)
  assert.equal((await thermalCounters(disk)).sort(), [
    `${cpus}/cpu0/thermal_throttle`,
    `${cpus}/cpu11/thermal_throttle`,
  ])
})

test.run()
