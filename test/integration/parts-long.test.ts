/** An instance with an image, its storage, an init task and a sidecar, with real containers. */
import { chmodSync, chownSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { dockerArchive } from '../support/image.ts'
import { Running } from '../support/meseta.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('parts in containers')
const withImages = test.skipIf(imagesProblem())

const directory = temporaryDirectory('parts')
const cluster = clusterFor(test, { agents: 1 })
const begin = (...args) =>
  new Running(args, { MESETA_NATS_URL: cluster().natsUrl, MESETA_REQUEST_TIMEOUT_MS: '60000' })

async function meseta(...args) {
  const { code, stdout, stderr } = await begin(...args).ended
  assert.is(code, 0, stderr)
  return stdout
}

/** Its data belongs to its user, behind a link that leads elsewhere on the host. */
function databaseImage() {
  const layer = temporaryDirectory('layer')
  const data = join(layer, 'opt/db')
  mkdirSync(data, { recursive: true })
  writeFileSync(join(data, 'rows'), 'from the image\n')
  for (const path of [data, join(data, 'rows')]) chownSync(path, 999, 999)
  for (const path of [layer, join(layer, 'opt')]) chmodSync(path, 0o755)
  chmodSync(data, 0o700)
  symlinkSync('/opt', join(layer, 'srv'))
  return dockerArchive({ User: '999:999', Env: ['PATH=/bin'] }, layer)
}

withImages(
  'storage starts as in the image, and all parts use it',
  { timeoutMs: 400_000 },
  async () => {
    const scheduler = begin(
      'start',
      'scheduler',
      '--work-dir',
      join(directory, 'scheduler'),
      '--lease-ms',
      '30000',
    )
    try {
      await scheduler.says(/became the leading scheduler/)
      const inImage = { image: databaseImage(), image_user: true }
      const db = {
        ...inImage,
        command: 'echo "$(cat /srv/db/rows; ls -lnd /srv/db/)" > /log/out; exec sleep 600',
        storage: { '/srv/db': 10 },
        shared: '/log',
        init: { add: { ...inImage, command: 'echo version $MESETA_VERSION >> /srv/db/rows' } },
        sidecar: {
          out: {
            command: 'until [ -s shared/out ]; do sleep 0.1; done; cat shared/out; exec sleep 600',
          },
        },
        update: { healthy_after: 0 },
      }
      writeFileSync(join(directory, 'db.json'), JSON.stringify({ service: { db } }))
      await meseta('service', 'update', join(directory, 'db.json'))
      await meseta('service', 'restart', 'db')
      const output = await until(
        async () => (await meseta('service', 'logs', 'db', '--part', 'out')) || undefined,
        { what: 'the output of the sidecar', timeoutMs: 120_000, intervalMs: 500 },
      )
      assert.match(output, /^from the image\nversion 1\nversion 2\ndrwx------ \d+ 999 999 /)
      assert.is(
        await meseta('task', 'exec', '--part', 'out', 'db-0', '--', 'cat', 'shared/out'),
        output,
      )
      await meseta('service', 'rm', 'db')

      const late = {
        command: 'touch data/main; exec sleep 600',
        user: 'nobody',
        storage: 10,
        health: { command: 'test -e data/main', interval: 1 },
        init: {
          first: { command: 'touch data/first' },
          last: { command: 'cp data/main data/last', after_main: true },
        },
        update: { healthy_after: 0 },
      }
      writeFileSync(join(directory, 'late.json'), JSON.stringify({ service: { late } }))
      await meseta('service', 'update', join(directory, 'late.json'))
      const { stderr } = await begin('service', 'exec', 'late', '--', 'true').ended
      assert.match(stderr, 'cannot enter the directories above')
      chmodSync(cluster().directory, 0o711)
      assert.is(await meseta('service', 'exec', 'late', '--', 'ls', 'data/'), 'first\nlast\nmain\n')
      await meseta('service', 'rm', 'late')
    } finally {
      scheduler.child.kill('SIGTERM')
      await scheduler.ended
    }
  },
)

test.run()
