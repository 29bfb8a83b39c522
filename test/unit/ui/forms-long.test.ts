/** The forms and buttons of the web pages, in a real browser: what they send, refuse and say. */
import type { Page } from 'playwright-core'
import { refused } from '../../../actors/gateway/http/responses.ts'
import { browserFor, browserMissing, findChromium, moveTo } from '../../support/browser.ts'
import { type PagesWorld, servePages } from '../../support/pages-world.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('forms of the web pages')
const slow = { timeoutMs: 120_000 }
const chromium = await findChromium()

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium)
  let world: PagesWorld
  let page: Page
  /** Change the world's answers to the gateway, by the type of the call. */
  const edits: Record<string, (answer, call) => unknown> = {}
  /** For each of the next calls of the browser, whether the master refuses it. */
  let refusals: boolean[] = []

  test.before(async () => {
    world = await servePages({
      agents: 8,
      tasks: 0,
      around(answer, { cluster, reads }) {
        const edited = (answer, call) => {
          edits[call.type]?.(answer[call.type.toLowerCase()], call)
          return answer
        }
        const { call } = cluster
        const { read } = reads
        cluster.call = async (subject, sent) => edited(await call(subject, sent), sent)
        reads.read = async (message) => edited(await read(message), { type: message.name })
        return async (request) => {
          if (!request.url.endsWith('/api/v1')) return answer(request)
          if ((await request.clone().json()).type === 'GET_MAINTENANCE_SCHEDULE')
            return Response.json({ get_maintenance_schedule: { schedule: {} } })
          if (!refusals.shift()) return answer(request)
          return new Response('Not now.\nNothing was changed.', { status: 409 })
        }
      },
    })
    edits.GET_ROLES = ({ roles }) => {
      roles[0].quota.limits.cpus.value = 1.25
    }
    ;({ page } = await open(`http://127.0.0.1:${world.port}/#/nowhere`, { timezoneId: 'UTC' }))
  }, slow)
  test.after(() => world.close())

  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true })
  const refusal = () => page.getByRole('alert').textContent()
  const limitOfCpus = () => page.getByRole('group', { name: 'Limit' }).getByLabel('CPUs')
  /** The changes that the cluster has taken since the last look. */
  const changes = () =>
    world.calls
      .splice(0)
      .filter(({ type }) => /^(UPDATE|SCALE|REMOVE)_/.test(String(type)))
      .map((call) => call[String(call.type).toLowerCase()])

  /** Answers the question of the focused button, late enough not to count as a double click. */
  async function confirm(question: string | RegExp): Promise<void> {
    await button(question).waitFor()
    await page.evaluate(() => {
      const now = performance.now.bind(performance)
      performance.now = () => now() + 1000
    })
    await page.keyboard.press('Enter')
  }

  async function enter(field: string, text: string): Promise<void> {
    await page.locator('form').getByLabel(field, { exact: true }).fill(text)
    await page.keyboard.press('Enter')
  }

  const quotaOfEng = (cpus: number) => ({
    role: 'eng',
    guarantees: { cpus: { value: 20 } },
    limits: { cpus: { value: cpus }, mem: { value: 200_000 } },
  })

  test('a limit reads as it was set', slow, async () => {
    await moveTo(page, '/roles')
    const row = page.getByRole('table', { name: 'Roles' }).locator('tbody tr').first()
    assert.match(await row.textContent(), '40 of 1.25')
  })

  test('with a weight of 0, the limit beside it is not saved either', slow, async () => {
    await button('Change …').first().click()
    await limitOfCpus().fill('90')
    await enter('Weight', '0')
    assert.match(await refusal(), 'The weight must be a number above 0.')
    assert.equal(changes(), [])
  })

  test('if the master refuses the weight, the quota is put back', slow, async () => {
    refusals = [false, true]
    await enter('Weight', '3')
    await confirm('Yes, change eng')
    assert.match(await refusal(), 'Nothing was changed.')
    assert.equal(changes(), [
      { quota_configs: [quotaOfEng(90)] },
      { quota_configs: [quotaOfEng(1.25)], force: true },
    ])
  })

  test('if the quota cannot be put back, the form says that it was saved', slow, async () => {
    refusals = [false, true, true]
    await enter('Weight', '4')
    await confirm('Yes, change eng')
    assert.match(await refusal(), 'The quota was saved, but the weight was not: Not now.')
    assert.equal(changes(), [{ quota_configs: [quotaOfEng(90)] }])
  })

  test('a role that is not in use gets a quota', slow, async () => {
    await button('Add a role …').click()
    await page.getByRole('heading', { name: 'Add a role' }).waitFor()
    await limitOfCpus().fill('2.5')
    await enter('Name', 'ml')
    assert.match(await refusal(), 'ml is already listed.')
    await enter('Name', 'lab')
    await confirm('Yes, add lab')
    await page.locator('form').waitFor({ state: 'detached' })
    const config = { role: 'lab', guarantees: {}, limits: { cpus: { value: 2.5 } } }
    assert.equal(changes(), [{ quota_configs: [config] }])
  })

  test('maintenance is refused for a mistyped host, and without a start', slow, async () => {
    await moveTo(page, '/maintenance')
    await button('Schedule …').click()
    await enter('Hosts', 'a1-0 a1-o')
    assert.match(await refusal(), 'No agent runs on a host called a1-o.')
    await page.getByLabel('Hosts').fill('A1-0')
    await enter('Starts in (hours)', '')
    assert.match(await refusal(), 'Enter the hours until it starts.')
    assert.equal(changes(), [])
  })

  test('the question about maintenance names its start', slow, async () => {
    await enter('Starts in (hours)', '0')
    await button('Yes, ask frameworks to give back 1 machine now').waitFor()
    await enter('Starts in (hours)', '48')
    const question = /^Yes, ask frameworks to give back 1 machine by (\d+) \w+ \d\d:\d\d$/
    const [, day] = question.exec(await button(question).textContent())
    await confirm(question)
    await page.locator('form').waitFor({ state: 'detached' })
    const [{ schedule }] = changes()
    const startMs = schedule.windows[0].unavailability.start.nanoseconds / 1e6
    assert.is(Math.round((startMs - Date.now()) / 3_600_000), 48)
    assert.is(new Date(startMs).getUTCDate(), Number(day))
  })

  test('Enter in the field of Scale asks, and asks again after a change', slow, async () => {
    await moveTo(page, '/services/web')
    await enter('Instances', '1.5')
    assert.match(await refusal(), 'Enter a whole number')
    await enter('Instances', '5')
    await button('Yes, run 5 instances').waitFor()
    await page.getByRole('spinbutton', { name: 'Instances' }).fill('50')
    await button('Scale').waitFor()
    await page.keyboard.press('Enter')
    await confirm('Yes, run 50 instances')
    await button('Done').waitFor()
    assert.equal(changes(), [{ name: 'web', count: 50 }])
  })

  test('after Remove, the page says that the service was removed', slow, async () => {
    edits.REMOVE_SERVICE = () => {
      edits.GET_SERVICE = () => {
        throw refused('NOT_FOUND', { kind: 'service', id: 'web' })
      }
    }
    await button('Remove …').click()
    await confirm('Yes, end 4 instances and delete web')
    await page.getByRole('heading', { name: 'The service web was removed' }).waitFor()
    await moveTo(page, '/services/other')
    assert.is(await page.locator('h1').textContent(), 'There is no such service')
  })

  test('only a job with a schedule has Pause', slow, async () => {
    await moveTo(page, '/jobs/backup')
    assert.is(await button('Pause').count(), 1)
    edits.GET_JOB = (answer) => {
      answer.job = { ...answer.job, trigger: undefined, next: undefined, waiting: 1 }
    }
    await moveTo(page, '/jobs/once')
    await page.getByText('Runs on request').waitFor()
    assert.is(await button('Pause').count(), 0)
  })

  test('the overview leads to all problems, and to the entities of a node', slow, async () => {
    edits.GET_HEALTH_REPORTS = ({ reports }) => {
      for (let index = 0; index < 12; index++) {
        const state = {
          name: `shop-${index}`,
          problems: { 'entities-failing': 2, 'entities-given-up': 6 },
        }
        reports.push({ node: `${state.name}/state`, kind: 'state', age_ms: 0, logs: [], state })
      }
    }
    await moveTo(page, '/')
    await button(/^Show \d+ more$/).click()
    const last = page.getByRole('link', { name: 'the node shop-11 has 2 entities with repeated' })
    assert.is(await last.getAttribute('href'), '#/entities/shop-11')
    await page.getByRole('link', { name: 'the node shop-11 has given up 6 messages' }).waitFor()
  })
}

test.run()
