/** The host's policy.json, on a disk that has only the given files. */
import { bestForHost, ownPlatform } from '../../../../src/containers/images/platform.ts'
import { admit, isAdmitted, scopesOfName } from '../../../../src/containers/images/policy.ts'
import { diskWith } from '../../../support/fixed-disk.ts'
import { assert, suite } from '../../../support/suite.ts'

const test = suite('image policy')
const file = '/etc/containers/policy.json'
const accept = [{ type: 'insecureAcceptAnything' }]
const reject = [{ type: 'reject' }]

function allows(policy: object | string, path: string): Promise<boolean> {
  const text = typeof policy === 'string' ? policy : JSON.stringify(policy)
  return isAdmitted({ path, store: '/store' }, 'sha256:1', diskWith({ [file]: text }))
}

test('all spellings of a name have the same scopes', () => {
  const full = 'docker.io/library/redis'
  const scopes = [`${full}@d`, `${full}:latest`, full, 'docker.io/library', 'docker.io', '*.io']
  for (const name of ['redis', 'library/redis:latest', 'index.docker.io/redis', full])
    assert.equal(scopesOfName(`docker://${name}`, 'd'), scopes)
})

test('the most specific scope decides', async () => {
  const docker = { '*.example': accept, 'a.example/app:old': reject, 'b.example/lab': reject }
  const verdicts = {
    'a.example:5000/app': true,
    'a.example/app:new': true,
    'a.example/app:old': false,
    'b.example/lab/app': false,
    'b.example/labs': true,
    redis: false,
  }
  for (const [name, verdict] of Object.entries(verdicts))
    assert.is(
      await allows({ default: reject, transports: { docker } }, `docker://${name}`),
      verdict,
      name,
    )
})

test('an archive is no way around the policy', async () => {
  const transports = { 'docker-archive': { '': accept } }
  assert.is(await allows({ default: reject }, '/srv/app.tar'), false)
  assert.is(await allows({ default: reject, transports }, '/srv/app.tar'), true)
})

test('a damaged policy allows nothing', async () => {
  for (const policy of ['', '{', 'null', { default: [] }, { default: accept, transport: {} }])
    assert.is(await allows(policy, 'docker://redis'), false)
})

test('a verified signature counts for its digest, until the key changes', async () => {
  const policy = JSON.stringify({ default: [{ type: 'signedBy', keyPath: '/key' }] })
  const files = { [file]: policy, '/key': 'old' }
  const request = { path: 'docker://redis', store: '/store' }
  const { missingProof = '' } = await admit(request, 'one', diskWith(files))
  const verified = { ...files, [missingProof]: '' }
  assert.is(await isAdmitted(request, 'one', diskWith(verified)), true)
  assert.is(await isAdmitted(request, 'two', diskWith(verified)), false)
  assert.is(await isAdmitted(request, 'one', diskWith({ ...verified, '/key': 'new' })), false)
})

test('an index gives the variant that every processor can run', () => {
  const entries = [{ platform: { ...ownPlatform, variant: 'v9' } }, { platform: ownPlatform }]
  assert.is(bestForHost(entries), entries[1])
})

test.run()
