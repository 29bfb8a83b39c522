import {
  CommitVariables,
  ExpungeVariable,
  FetchVariable,
  FetchVariables,
  ListVariables,
  SnapshotVariables,
  StoreVariable,
  stateMessages,
} from '../../../protocol/state/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('protocol: states')

test('every message that a state accepts is exported by meseta/protocol', () => {
  const single = [FetchVariable, StoreVariable, ExpungeVariable, ListVariables]
  assert.equal([...single, FetchVariables, CommitVariables, SnapshotVariables], [...stateMessages])
})

test.run()
