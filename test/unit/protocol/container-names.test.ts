import {
  containerIdOf,
  containerName,
  containerPath,
} from '../../../protocol/agent/container-names.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('names of containers')

const nested = { value: 'shell', parent: { value: 'helper', parent: { value: 'backup' } } }

test('a nested container is named by its path, outermost first', () => {
  assert.equal(containerPath(nested), ['backup', 'helper', 'shell'])
  assert.is(containerName(nested), 'backup.helper.shell')
})

test('a name converts back to the id', () => {
  assert.equal(containerIdOf('backup'), { value: 'backup' })
  assert.equal(containerIdOf(containerName(nested)), nested)
})

test.run()
