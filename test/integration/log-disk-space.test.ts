/** The files of a log on a real disk. */
import { randomBytes } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { log } from '../../actors/log/index.ts'
import { Append, Elect, Read, Truncate } from '../../protocol/log/index.ts'
import { systemClock, systemPorts } from '../../src/adapters/index.ts'
import { memoryBroker } from '../../src/adapters/memory/memory-broker.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import { connectActors } from '../../src/framework/asking.ts'
import { pid, startNode } from '../../src/runtime/index.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the disk space of a log')
const patient = { timeoutMs: 60_000 }

test('truncating frees the space of the entries, and keeps the others', patient, async () => {
  const path = temporaryDirectory('log')
  const sizeOf = (name: string) => statSync(join(path, name), { throwIfNoEntry: false })?.size ?? 0
  const usedMiB = () => readdirSync(path).reduce((sum, name) => sum + sizeOf(name), 0) / mebibyte
  const broker = memoryBroker({ clock: systemClock })
  const portsOf = (name: string) =>
    systemPorts({ transport: broker.transport(name), log: { level: 'error' } })
  const children = [log({ path, node: 'a', replicas: ['a'] })]
  let node = await startNode({ name: 'a', children, ports: portsOf('a') })
  const client = await connectActors({ ports: portsOf('client') })
  try {
    const writer = pid('log-writer', 'a')
    const elect = () => until(() => client.ask(writer, Elect, {}, patient), patient)
    const { epoch } = await elect()
    const data = randomBytes(mebibyte)
    let last = 0
    for (let count = 0; count < 24; count++)
      last = (await client.ask(writer, Append, { epoch, data }, patient)).position
    assert.ok(usedMiB() > 16)
    await client.ask(writer, Truncate, { epoch, to: last }, patient)
    await until(() => usedMiB() < 8, { what: 'the space to be freed', ...patient })

    await node.stop()
    node = await startNode({ name: 'a', children, ports: portsOf('a') })
    await elect()
    const { entries } = await client.ask(pid('log', 'a'), Read, { from: last, to: last }, patient)
    assert.ok(data.equals(entries[0]!.data))
  } finally {
    await client.close()
    await node.stop()
  }
})

test.run()
