/** The way of a user without rights to folders below a closed one. */
import { mkdirSync, realpathSync, symlinkSync } from 'node:fs'
import { join, relative } from 'node:path'
import { waysTo } from '../../../actors/containers/closed-folders.ts'
import { systemClock, systemPorts } from '../../../src/adapters/index.ts'
import { memoryBroker } from '../../../src/adapters/memory/memory-broker.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('closed folders')
const { disk } = systemPorts({ transport: memoryBroker({ clock: systemClock }).transport('a') })

/** The steps within a closed folder that has these folders. */
async function stepsIn(make: (home: string) => void, ...wanted: string[]): Promise<string[]> {
  const home = join(realpathSync(temporaryDirectory()), 'home')
  mkdirSync(home, 0o700)
  make(home)
  const folders = wanted.map((each) => join(home, each))
  const steps = await waysTo(folders, disk)
  return steps.filter((step) => step.startsWith(`${home}/`)).map((step) => relative(home, step))
}

const open = (path: string) => mkdirSync(path, { recursive: true, mode: 0o755 })

test('each step below a closed folder is named, so that its neighbours stay hidden', async () => {
  const steps = await stepsIn((home) => open(`${home}/projects/meseta`), 'projects/meseta')
  assert.equal(steps, ['projects', 'projects/meseta'])
})

test('a folder stays whole if another lies within it', async () => {
  const steps = await stepsIn((home) => open(`${home}/clone/work/a`), 'clone/work/a', 'clone')
  assert.equal(steps, ['clone'])
})

test('the way also leads to the target of a link', async () => {
  const make = (home: string) => {
    open(`${home}/disk/work`)
    symlinkSync('disk/work', `${home}/work`)
  }
  assert.equal(await stepsIn(make, 'work'), ['work', 'disk', 'disk/work'])
})

test('an open way needs nothing', async () => {
  assert.equal(await waysTo(['/usr/bin'], disk), [])
})

test('a step that several folders have in common is examined once', async () => {
  const examined: string[] = []
  const stat: typeof disk.stat = (path) => {
    examined.push(path)
    return disk.stat(path)
  }
  await waysTo(['/usr/lib', '/usr/lib/missing', '/usr/bin'], { ...disk, stat })
  assert.equal(examined.toSorted(), ['/usr', '/usr/bin', '/usr/lib', '/usr/lib/missing'])
})

test.run()
