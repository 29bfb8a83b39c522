/** Services whose image declares a VOLUME. */
import { refuseUnkeptVolumes } from '../../src/submit/image-volumes.ts'
import { work } from '../../src/workloads/spec.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the volumes of images')

const image = 'docker://registry.invalid/db:1'

/** Empty if the service is accepted. Only an agent can read the image. */
function refusalOf(
  db: object,
  { change = 'create', config = { Volumes: { '/var/db/': {} } } } = {},
) {
  const send = async () => ({ read_image: config ? { config } : { problem: 'no such image' } })
  const documents = work.read({ service: { db } })
  assert.ok(documents.ok)
  const changes = [{ kind: 'service', name: 'db', change, fields: [] }]
  return refuseUnkeptVolumes({ subjects: {}, scheduler: { send } }, documents.value, changes).then(
    () => '',
    (error) => error.message,
  )
}

test('a service without storage is refused, with both lines', async () => {
  const refusal = await refusalOf({ image })
  assert.match(refusal, 'storage = { "/var/db" = "1GB" }')
  assert.match(refusal, 'tmpfs = ["/var/db"]')
  for (const db of [
    { image: '/only/on/agents.tar' },
    { image, volumes: ['/srv/logs:/var/log'], tmpfs: ['/tmp'] },
    { command: 'serve', sidecar: { db: { image } } },
  ])
    assert.match(await refusalOf(db), /keeps data in \/var\/db,/)
  assert.match(await refusalOf({ image }, { change: 'replace' }), /First save/)
})

test('storage, a tmpfs or a directory of the host settles it', async () => {
  for (const fields of [
    { storage: { '/var/db': '1GB' } },
    { tmpfs: ['/var/db'] },
    { volumes: ['/srv/db:/var/db/data'] },
  ])
    assert.is(await refusalOf({ image, ...fields }), '')
})

test('instances that stay, and an image that cannot be read, are not refused', async () => {
  assert.is(await refusalOf({ image }, { change: 'change' }), '')
  assert.is(await refusalOf({ image }, { config: null }), '')
})

test.run()
