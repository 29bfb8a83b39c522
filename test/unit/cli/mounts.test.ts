/** `--mount`, as docker's users write it. */
import { imageVolumes, withShortMounts } from '../../../src/submit/tasks/mounts.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('run: mounts')

test('folders and persistent volumes become what --volume says', () => {
  const mount = ['type=bind,src=/srv/data,dst=/data,readonly', 'source=db,target=data']
  const { volume } = withShortMounts({ mount, volume: ['a:b'] })
  assert.equal(volume, ['a:b', '/srv/data:/data:ro', 'db:data'])
})

test('an image is read-only unless told otherwise', () => {
  const mount = ['type=image,source=docker://alpine,target=tools']
  const image = { type: 'DOCKER', docker: { name: 'docker://alpine' } }
  const same = (name: string) => name
  assert.equal(imageVolumes(mount, same), [{ image, container_path: 'tools', mode: 'RO' }])
  assert.is(imageVolumes([`${mount[0]},readonly=false`], same)[0]?.mode, 'RW')
})

test('mistakes are named', () => {
  const wrong = {
    'type=tmpfs,source=a,target=b': /type must be one of bind/,
    'source=a': /needs source and target/,
    'source=a,target=b,size=1': /'size' must be one of/,
    'source=a,target=b,ro=maybe': /readonly must be true or false/,
  }
  for (const [text, reason] of Object.entries(wrong))
    assert.throws(() => withShortMounts({ mount: [text], volume: [] }), reason)
})

test.run()
