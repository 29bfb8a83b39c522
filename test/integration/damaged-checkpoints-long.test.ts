/** An agent whose checkpoints are damaged. systemd does not restart a node that exits with 78. */
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('damaged checkpoints')
const broker = natsServerFor(test)

test('the agent exits with 78, and says what to do', { timeoutMs: 240_000 }, async () => {
  const directory = temporaryDirectory('damaged')
  const start = () =>
    new Running(['start', 'agent', '--work-dir', directory], { MESETA_NATS_URL: broker().url })
  const first = start()
  await first.says(/ is up/)
  first.child.kill('SIGTERM')
  await first.ended
  const meta = join(directory, 'meta')
  const manifests = readdirSync(meta).filter((name) => name.startsWith('MANIFEST'))
  assert.not.equal(manifests, [])
  for (const name of manifests) rmSync(join(meta, name))

  const { code, stderr } = await start().ended
  assert.match(stderr, /NEEDS_OPERATOR: .*is corrupt.*empty work directory/s)
  assert.is(code, 78)
})

test.run()
