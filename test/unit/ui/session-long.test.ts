/** Signing in and out, in a real browser. */
import type { Page, Route } from 'playwright-core'
import { browserFor, browserMissing, findChromium, moveTo } from '../../support/browser.ts'
import { type Gate, servePagesWithLogins } from '../../support/pages-logins.ts'
import type { PagesWorld } from '../../support/pages-world.ts'
import { assert, suite } from '../../support/suite.ts'
import { until } from '../../support/wait.ts'

const test = suite('the session of the web pages')
const slow = { timeoutMs: 120_000 }
const chromium = await findChromium()

const credentials = [
  { principal: 'ops', secret: 'of-ops' },
  { principal: 'screen', secret: 'of-screen', read_only: true },
  { principal: 'former', secret: 'of-former', tags: ['member'] },
]

async function submit(page: Page, token: string): Promise<void> {
  await page.getByLabel('Token or password').fill(token)
  await page.getByRole('button', { name: 'Sign in' }).click()
}

const signOutButton = (page: Page, name = 'ops') =>
  page.getByRole('button', { name: `Sign out ${name}` })
const heading = (page: Page, name: string) => page.getByRole('heading', { name, level: 1 })
const alert = (page: Page, text: string) => page.getByRole('alert').getByText(text)

/** Opens a shell whose output never comes. `reads` are its requests for output. */
async function openShell(page: Page): Promise<{ reads: Route[]; questions: string[] }> {
  const reads: Route[] = []
  await page.route('**/ui/shell?*', (route) =>
    route.request().postDataJSON().type === 'READ_SESSION' ? reads.push(route) : route.continue(),
  )
  await moveTo(page, '/tasks?state=running')
  await page.locator('tbody a').first().click()
  await page.getByRole('link', { name: 'Exec' }).click()
  await until(() => reads.length > 0, { what: 'the shell' })
  const questions: string[] = []
  page.on('dialog', (dialog) => {
    // The user cancels the first question.
    return questions.push(dialog.type()) === 1 ? dialog.dismiss() : dialog.accept()
  })
  return { reads, questions }
}

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium, { closesAfterEach: true })
  let gate: Gate
  let world: PagesWorld
  let page: Page

  const signIn = async (token = 'of-ops') => {
    const at = encodeURIComponent('/jobs/lab%2Fbackup')
    ;({ page } = await open(`http://127.0.0.1:${world.port}/ui/sign-in?at=${at}`))
    await submit(page, token)
  }

  test.before.each(async () => {
    gate = { credentials, hasLeader: true }
    world = await servePagesWithLogins(gate)
  })
  test.after.each(() => world.close())

  test('a pasted token signs in, and signing out works while offline', slow, async () => {
    await signIn('of-ops ')
    await signOutButton(page).waitFor()
    assert.match(page.url(), /\/#\/jobs\/lab%2Fbackup$/)
    await page.context().setOffline(true)
    await signOutButton(page).click()
    await heading(page, 'You are not signed in').waitFor()
    await page.context().setOffline(false)
    await page.reload({ waitUntil: 'commit' })
    await heading(page, 'Sign in to meseta').waitFor()
    assert.is(await page.getByRole('alert').textContent(), '')
  })

  test('an open shell causes one question, before the user signs out', slow, async () => {
    await signIn()
    await signOutButton(page).waitFor()
    const { questions } = await openShell(page)
    await signOutButton(page).click()
    await moveTo(page, '/queue')
    assert.equal(questions, ['confirm'])
    await signOutButton(page).click()
    await heading(page, 'Sign in to meseta').waitFor()
    assert.equal(questions, ['confirm', 'confirm'])
  })

  test('a revoked user is told so, and is asked nothing about her shell', slow, async () => {
    await signIn()
    await signOutButton(page).waitFor()
    const { reads, questions } = await openShell(page)
    gate.credentials = []
    await alert(page, 'Lost the connection').or(alert(page, 'Your session has ended')).waitFor()
    await reads[0]?.continue()
    await alert(page, 'Your session has ended').waitFor()
    assert.equal(questions, [])
  })

  test('without a leading master, the page says so and offers to sign out', slow, async () => {
    gate.hasLeader = false
    await signIn()
    await alert(page, 'No leading master').waitFor()
    await signOutButton(page).waitFor()
    gate.hasLeader = true
    await moveTo(page, '/queue')
    assert.is(await page.getByRole('alert').count(), 0)
    assert.ok(await signOutButton(page).isVisible())
  })

  test('a member without a team learns why she sees nothing', slow, async () => {
    // The form of the address that `meseta up` prints.
    ;({ page } = await open(`http://127.0.0.1:${world.port}/ui/sign-in#token=of-former`))
    await alert(page, 'former is not in a team').waitFor()
    await signOutButton(page, 'former').waitFor()
  })

  test('a tab ignores a wrong token in another, and follows its new user', slow, async () => {
    await signIn()
    await signOutButton(page).waitFor()
    const second = await page.context().newPage()
    await second.goto(`http://127.0.0.1:${world.port}/ui/sign-in`)
    await submit(second, 'mistyped')
    await alert(second, 'The token is wrong').waitFor()
    await moveTo(page, '/jobs/backup')
    assert.ok(await page.getByRole('button', { name: 'Start' }).isVisible())
    assert.is(await page.getByText('read-only').count(), 0)

    await submit(second, 'of-screen')
    await signOutButton(page, 'screen').waitFor()
    await page.getByRole('banner').getByText('read-only').waitFor()
    await heading(page, 'backup').waitFor()
    assert.is(await page.getByRole('button', { name: 'Start' }).count(), 0)

    await signOutButton(second, 'screen').click()
    await alert(page, 'Your session has ended').waitFor()
  })
}

test.run()
