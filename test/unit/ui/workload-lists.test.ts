import { jobsView, servicesView } from '../../../actors/gateway/ui/views/workload-lists.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the pages of services and jobs')

for (const [kind, view] of Object.entries({ services: servicesView, jobs: jobsView })) {
  /** What the page asks and shows with the filter "Web", if the scheduler gives this answer. */
  const show = async (names: string[], total?: number) => {
    const asked: unknown[] = []
    const send = async ({ containing, limit }) => {
      asked.push({ containing, limit })
      return { [`get_${kind}`]: { [kind]: names.map((name) => ({ name })), total } }
    }
    const context = { cluster: { scheduler: { send } } }
    const shown = await view({ context, query: new URLSearchParams('q=Web') })
    return { asked: asked[0], names: shown.rows.map(({ name }) => name), total: shown.total }
  }

  test(`the page asks only for the ${kind} that it shows, and counts all`, async () => {
    const asked = { containing: 'web', limit: 501 }
    assert.equal(await show(['web'], 10_000), { asked, names: ['web'], total: 10_000 })
  })

  test(`the page filters the ${kind} itself if the scheduler lists all`, async () => {
    const { names, total } = await show(['db', 'web'])
    assert.equal([names, total], [['web'], 2])
  })
}

test.run()
