/** Entities in a server's own process never run in the `AsyncLocalStorage` of another request. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { fromPromise, setup } from 'xstate'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('entities and the context of their callers')
const tenant = new AsyncLocalStorage<string>()

test('actions and promises see no store, even if the first request has loaded and opened them', async () => {
  const { cxOf, entitiesOf, entity, openEntities } = await tenant.run(
    'first',
    () => import('../../actors/entities/index.ts'),
  )
  const inActions = new Set()
  const inPromises = new Set()
  const write = fromPromise(async ({ input }) => {
    inPromises.add(tenant.getStore())
    tenant.enterWith(input)
  })
  const machine = setup({ actors: { write } }).createMachine({
    entry: () => inActions.add(tenant.getStore()),
    initial: 'writing',
    states: {
      writing: { invoke: { src: 'write', input: ({ self }) => cxOf(self).id, onDone: 'done' } },
      done: { entry: () => inActions.add(tenant.getStore()) },
    },
  })
  const Import = entity(machine, { label: 'import' })
  const folder = temporaryDirectory()
  const local = await tenant.run('first', () => openEntities([Import], { folder }))
  const imports = entitiesOf(local, Import)
  const serve = async (id: string) => {
    await imports.get(id).create()
    await imports.get(id).waitFor('done')
    return tenant.getStore()
  }
  const ids = Array.from({ length: 20 }, (_, number) => `tenant-${number}`)
  const afterwards = await Promise.all(ids.map((id) => tenant.run(id, serve, id))).finally(
    local.close,
  )
  assert.equal([[...inActions], [...inPromises], afterwards], [[undefined], [undefined], ids])
})

test.run()
