import { dryRun } from '../../src/submit/applying.ts'
import { work } from '../../src/workloads/spec.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('updates of a service whose image may have changed')

/** The service runs the digest `old`, and its image now has the digest `newest`. */
async function warningsOf(web: object, newest: string | undefined, planned: object = {}) {
  const documents = work.read({ service: { web } }).value
  const change = { kind: 'service', name: 'web', change: 'replace', fields: ['env'], ...planned }
  const send = async ({ get_newest_images: asked }) => ({
    apply_work: { changes: [change], warnings: [] },
    get_newest_images: { images: asked?.images.map((name) => ({ name, digest: 'old', newest })) },
  })
  const [{ warnings = [] }] = await dryRun(
    { subjects: {}, scheduler: { send } },
    { documents, files: [] },
  )
  return warnings.join()
}

const image = '/srv/app.tar'

test('an update warns if it keeps the image of a replaced archive', async () => {
  assert.match(
    await warningsOf({ image }, 'new'),
    /although \/srv\/app.tar has changed.*service pull web/,
  )
  assert.is(await warningsOf({ image }, 'old'), '')
})

test('it warns of a downloaded archive, unless that comes from a new place', async () => {
  const web = { image: './app.tar', fetch: ['https://files.example/app.tar'] }
  assert.match(await warningsOf(web, undefined), /even if .*app.tar has changed.*service pull web/)
  assert.is(await warningsOf(web, undefined, { fields: ['fetch'] }), '')
})

test('it warns of a tag that stays the same, without asking its registry', async () => {
  const web = { image: 'docker://app:dev' }
  assert.match(
    await warningsOf(web, 'old'),
    /even if docker:..app:dev has changed.*service pull web/,
  )
  assert.is(await warningsOf(web, 'old', { fields: ['image'] }), '')
})

test('a chosen policy, a digest, and instances that stay get no warning', async () => {
  assert.is(await warningsOf({ image, pull_policy: 'missing' }, 'new'), '')
  assert.is(await warningsOf({ image: `docker://app@sha256:${'0'.repeat(64)}` }, 'new'), '')
  assert.is(await warningsOf({ image }, 'new', { change: 'change' }), '')
})

test.run()
