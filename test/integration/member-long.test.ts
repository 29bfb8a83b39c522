/** The member of a team at work, with the command and in a browser. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Page } from 'playwright-core'
import { link } from '../../src/ui/address.ts'
import { browserFor, browserMissing, findChromium, moveTo } from '../support/browser.ts'
import { mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { meseta, Running, RunningUp } from '../support/meseta.ts'
import { pageKinds, type Visit, visitEveryPage } from '../support/pages-tour.ts'
import { freePorts, patientCommands, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the member of a team')
const slow = { timeoutMs: 180_000 }
const chromium = await findChromium()

let up: RunningUp
let gateway: Running
let address = ''

const configOf = (login: string) => ({
  MESETA_CONFIG: join(up.directory, 'security', 'credentials', `${login}.toml`),
})

async function as(login: string, line: string, code = 0): Promise<string> {
  const ended = await meseta(line.split(' '), configOf(login))
  assert.is(ended.code, code, `${line}: ${ended.stderr}`)
  return ended.stdout + ended.stderr
}

/** What a terminal shows. Without `exec`, dash would stay the foreground job, as it does for a script. */
function typed(login: string, line: string, input: string): Promise<string> {
  const words = ['exec', process.execPath, ...mesetaCommand(), line]
  const env = { ...userEnvironment(), ...configOf(login) }
  return new Promise((resolve) => {
    const args = ['-qec', words.join(' '), '/dev/null']
    execFile('script', args, { env }, (_, shown) => resolve(shown)).stdin?.write(input)
  })
}

test.before(async () => {
  const size = ['--agents', '1', '--resources', 'cpus:2;mem:1024;disk:1000']
  up = await new RunningUp(['--secure', ...size]).ready()
  const authority = `--dir ${join(up.directory, 'security')}`
  await as('admin', 'team add lab --limit mem:128')
  await as('admin', `team member add lab bob ${authority}`)
  await as('admin', `security issue member bob ${authority}`)
  await as('admin', `security issue node pages ${authority}`)
  const credentials = ['bob', 'ops'].map((principal) => ({ principal, secret: principal }))
  const logins = join(up.directory, 'logins.json')
  writeFileSync(logins, JSON.stringify({ credentials }))
  const options = ['--listen', '127.0.0.1:0', '--http-credentials', logins]
  gateway = new Running(['start', '--log-format', 'json', 'gateway', ...options], configOf('pages'))
  const url = /http:\/\/127\.0\.0\.1:\d+/
  await gateway.says(url)
  address = url.exec(gateway.stderr + gateway.stdout)?.[0] ?? ''
}, slow)

test.after(async () => {
  for (const each of [gateway, up]) {
    each?.child.kill('SIGINT')
    await each?.ended
  }
})

test('she sees the status and the usage without the metrics', slow, async () => {
  assert.match(await as('bob', 'status'), /agents +1 active/)
  assert.match(await as('bob', 'top --once'), 'No tasks are running. Run one with: meseta job run')
})

test('she reserves within her quota, and can remove what she has made', slow, async () => {
  assert.match(
    await as('bob', 'reservation create agent-1 mem:129 --role lab', 1),
    'The limit of the role lab leaves mem:128, but this needs mem:129.',
  )
  await as('bob', 'reservation create agent-1 mem:64;disk:100 --role lab')
  await as('bob', 'volume create data 50 --agent agent-1 --role lab')
  await as('bob', 'volume rm data')
  await as('bob', 'reservation rm agent-1/lab')
  assert.match(await as('bob', 'reservation ls'), 'There are no reservations')
})

test('her plan names what exceeds her quota', slow, async () => {
  const file = join(up.directory, 'work.json')
  const plan = (work: object) => {
    writeFileSync(file, JSON.stringify(work))
    return as('bob', `plan -f ${file}`)
  }
  const [a, many] = [2, 3].map((count) => ({ command: 'true', mem: 64, count }))
  const warnings = await plan({ service: { a, b: a, many } })
  assert.match(warnings, /role lab: wants 256 ?MB of mem with the services above/)
  assert.match(warnings, /role lab: wants 192 ?MB of mem, and the limit is 128/)
  assert.is(warnings.match(/quota/g)?.length, 2)
  assert.not.match(await plan({ job: { many } }), 'quota')
})

test('with -o json, her plan gives warnings and refusals with their codes', slow, async () => {
  const file = join(up.directory, 'work.json')
  const plan = async (fields: object) => {
    writeFileSync(file, JSON.stringify({ service: { web: { command: 'true', ...fields } } }))
    const { code, stdout } = await meseta(['plan', '-f', file, '-o', 'json'], configOf('bob'))
    return { code, printed: JSON.parse(stdout) }
  }
  const [warning] = (await plan({ secrets: { PW: 'pw' } })).printed[0].findings
  assert.equal([warning.code, warning.secret], ['SECRET_MISSING', 'lab/pw'])
  const { code, printed } = await plan({ user: 'root' })
  assert.equal([code, printed.error.code], [5, 'DENIED'])
  const [refusal] = printed.error.details.refusals
  assert.equal([refusal.code, refusal.name, refusal.field], ['NOT_PERMITTED', 'lab/web', 'user'])
})

test('commands that are not for members name those that are', slow, async () => {
  assert.match(await as('bob', 'run -- true', 5), /member.*meseta job run --wait/s)
  assert.match(await as('bob', 'events', 5), /member.*web UI/s)
})

test("a name means her own runs, and a teammate's only with a warning", slow, async () => {
  await as('admin', `team member add lab ann --dir ${join(up.directory, 'security')}`)
  await as('admin', `security issue member ann --dir ${join(up.directory, 'security')}`)
  await until(() => as('ann', 'job ls'), { what: 'her login' })
  await as('bob', 'job run --mem 32 --wait fit -- echo of-bob')
  assert.match(await as('ann', 'job logs fit'), /of-bob\n.*was submitted by bob/s)
  assert.match(await as('ann', 'job run --cpus 99 fit -- echo of-ann'), 'belongs to bob')
  assert.match(
    await as('bob', 'job wait fit'),
    /ann has submitted lab\/fit too.*run 1 of \S+ finished/s,
  )
  await as('bob', 'job stop fit', 3)
  assert.match(await typed('bob', 'job stop fit 2', 'n\n'), /the work of ann\?.*not confirmed/s)
  assert.match(
    await as('bob', 'job rm --owner bob --yes'),
    'others have submitted them too: lab/fit',
  )
  assert.match(await as('bob', 'job rm fit --yes'), /has .*the work of ann/)
})

test('she runs a command with her input, as a job that ends with it', slow, async () => {
  // The team's user must reach the pipes of its session.
  chmodSync(up.directory, 0o711)
  const words = [
    'run',
    '-i',
    '--mem',
    '32',
    '--',
    'sh',
    '-c',
    'read word; echo "got $word"; exit 7',
  ]
  const running = new Running(words, configOf('bob'), Buffer.from('this\n'))
  const { code, stdout, stderr } = await running.ended
  assert.equal([code, stdout], [7, 'got this\n'], stderr)
  assert.is(await as('bob', 'job ls -o name'), '')
})

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const open = browserFor(test, chromium)

  /** The links to pages, and the buttons that change the cluster. */
  async function offeredTo(login: string) {
    const extraHTTPHeaders = { authorization: `Bearer ${login}` }
    const { page, faults } = await open(address, { extraHTTPHeaders })
    page.on('response', (each) => each.ok() || faults.push(`${each.status()} ${each.url()}`))
    await page.getByRole('link', { name: '1 task failed in the last hour' }).waitFor()
    const navigation = page.getByRole('navigation', { name: 'Pages' })
    const words = [await navigation.textContent()]
    for (const [path, heading] of [
      ['', 'Overview'],
      ['agents/agent-1', 'agent-1'],
      ['maintenance', 'Maintenance'],
      ['roles', 'Roles'],
      ['offers', 'Offers'],
      ['frameworks/services', 'services'],
      ['services', 'Services'],
      ['jobs', 'Jobs'],
      ['queue', 'Queue'],
      ['log', 'Log'],
      ['events', 'Events'],
    ] as const) {
      await page.goto(`${address}/#/${path}`)
      await page.getByRole('heading', { name: heading, level: 1 }).waitFor()
      words.push(await page.getByRole('main').textContent())
    }
    assert.equal(faults, [])
    return words.join('\n')
  }

  test('her pages show her failures, and only what she may do', slow, async () => {
    await as('bob', 'job run --retries 0 --wait broken -- false', 1)
    const member = await offeredTo('bob')
    const operator = await offeredTo('ops')
    assert.match(member, /task lab~broken\S* failed/)
    const forOperators = ['Drain', 'Mark gone', 'Deactivate', 'Schedule …', 'Change …', 'Tear down']
    for (const words of [...forOperators, 'Metrics', 'Actors']) {
      assert.match(operator, words)
      assert.not.match(member, words)
    }
    assert.not.match(member, /The first values appear|may not/)
  })

  async function signIn(page: Page, name: string): Promise<void> {
    await page.getByLabel('Name').fill(name)
    await page.getByLabel('Token or password').fill(name)
    await page.getByRole('button', { name: 'Sign in' }).click()
    await page.getByRole('button', { name: `Sign out ${name}` }).waitFor()
  }

  test('one sign-in serves new tabs, reloads, downloads and the terminal', slow, async () => {
    const command = 'echo hello; ln -s "$PWD/../../../elsewhere" key; exec sleep 1000'
    const file = join(up.directory, 'web.json')
    writeFileSync(file, JSON.stringify({ service: { web: { command, mem: 32, cpus: 0.1 } } }))
    await as('admin', `apply -f ${file}`)
    const { page: first } = await open(`${address}/#/services/web`)
    await signIn(first, 'ops')
    const page = await first.context().newPage()
    page.setDefaultTimeout(90_000)
    await page.goto(first.url())
    await page.locator('a[href$="/output"]').first().click()
    await page.reload()
    await page.getByRole('log').getByText('hello').waitFor()
    const downloadBy = async (link: ReturnType<Page['locator']>) => {
      const [download] = await Promise.all([page.waitForEvent('download'), link.click()])
      return text(await download.createReadStream())
    }
    assert.match(await downloadBy(page.getByRole('link', { name: 'Download' })), 'hello')

    const tab = (name: string) => page.getByRole('link', { name, exact: true }).click()
    await tab('Files')
    const row = page
      .getByRole('row')
      .filter({ has: page.getByRole('link', { name: 'stdout', exact: true }) })
    assert.match(await downloadBy(row.getByRole('link', { name: 'Download' })), 'hello')
    await tab('key')
    await page.getByText('key is withheld').waitFor()
    assert.not.match((await page.getByRole('main').textContent()) ?? '', /0 B|Nothing yet/)

    await page.locator('nav.tabs a').filter({ hasText: 'Exec' }).click()
    await page.locator('.xterm-rows').getByText(/[$#]/).first().waitFor()
    await page.keyboard.type('echo $((6 * 7))x; exit\n')
    await page.getByText('42x').waitFor()
    await page.getByText('Ended with exit code 0.').waitFor()

    await first.getByRole('button', { name: 'Sign out ops' }).click()
    await page.getByRole('heading', { name: 'Sign in to meseta' }).waitFor()
  })

  test('a site on another port of the host gets no use of a login', slow, async () => {
    const received: IncomingHttpHeaders[] = []
    const site = createServer(({ headers }, response) => {
      received.push(headers)
      response.setHeader('content-type', 'text/html').end()
    })
    await once(site.listen(0, '127.0.0.1'), 'listening')
    try {
      const { page } = await open(address)
      await signIn(page, 'ops')
      await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}/`)

      const [{ cookie = '' } = {}] = received
      assert.match(cookie, 'meseta-session-')
      assert.is(await page.evaluate('localStorage.length'), 0)
      for (const path of ['/ui/session', '/ui/live?at=/', '/state', '/v2/events']) {
        const headers = { cookie, origin: address, 'sec-fetch-site': 'same-origin' }
        assert.is((await fetch(address + path, { headers })).status, 401, path)
      }
      const loads = (path: string) =>
        page.evaluate(`new Promise((resolve) => {
          const script = document.createElement('script')
          window.show = script.onload = () => resolve(true)
          script.onerror = () => resolve(false)
          script.src = '${address}${path}'
          document.body.append(script)
        })`)
      for (const path of ['/state?jsonp=show', '/state?JSONP=show', '/ui/app.js'])
        assert.is(await loads(path), false, path)
      const headers = { authorization: 'Bearer ops' }
      const asScript = await fetch(`${address}/state?JSONP=show`, { headers })
      assert.equal([asScript.status, asScript.headers.get('x-frame-options')], [403, 'DENY'])
    } finally {
      site.close()
      site.closeAllConnections()
    }
  })
}

const tour = suite('the member of a team, with her token on a server of "meseta init"')

if (chromium === undefined) tour.skip(browserMissing)
else if (process.getuid?.() !== 0) tour.skip('only root can run a task as the user of a team')
else {
  const open = browserFor(tour, chromium)
  const server = new Server('one', await freePorts())
  /** A text file that every host has. */
  const sample = '/etc/shells'
  const framework = new AbortController()
  let page: Page
  let faults: string[]
  let visits: Visit[]
  let teammatesTask: string
  let strangersTask: string

  async function member(team: string, name: string) {
    const home = temporaryDirectory(name)
    const invitation = await server.run(`team member add ${team} ${name}`)
    assert.is((await meseta([...invitation.split(' ').slice(1), '--dir', home])).code, 0)
    const token = readFileSync(join(home, `${name}.token`), 'utf8').trim()
    await server.answers(token, 200)
    const run = async (line: string) => {
      const env = { MESETA_CONFIG: join(home, 'config.toml'), ...patientCommands }
      const { code, stdout, stderr } = await meseta(line.split(' '), env)
      assert.is(code, 0, `${line}\n${stdout}${stderr}`)
    }
    const request = (path: string, init: RequestInit = {}) => {
      const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
      return fetch(server.gateway + path, { ...init, headers })
    }
    /** Runs a job that leaves a file, and returns the address of its task. */
    const leaveFile = async (job: string) => {
      await run(`job run --mem 32 --wait ${job} -- cp ${sample} ${job}.txt`)
      const { tasks } = await (await request('/tasks')).json()
      const { framework_id, id } = tasks.find((each) => each.id.includes(job))
      return link('tasks', framework_id, id)
    }
    return { home, token, run, request, leaveFile }
  }

  tour.before(async () => {
    await server.start('init')
    for (const team of ['shop', 'lab']) await server.run(`team add ${team}`)
    const ann = await member('shop', 'ann')
    teammatesTask = await (await member('shop', 'carl')).leaveFile('report')
    strangersTask = await (await member('lab', 'bob')).leaveFile('confidential')

    const module = join(ann.home, 'delivery.mjs')
    copyFileSync(join(import.meta.dirname, '..', 'data', 'delivery.mjs'), module)
    const delivery = {
      module,
      storage: '100MB',
      state_replicas: 1,
      update: { healthy_after: '1s' },
    }
    writeFileSync(join(ann.home, 'work.json'), JSON.stringify({ service: { delivery } }))
    await ann.run(`apply -f ${join(ann.home, 'work.json')}`)
    await ann.run('entity ask order o-17 ORDER --service delivery --timeout-ms 120000')

    const framework_info = {
      name: 'idle',
      user: 'team-shop',
      principal: 'ann',
      roles: ['shop'],
      capabilities: [{ type: 'MULTI_ROLE' }],
    }
    const subscribe = { framework_info, suppressed_roles: ['shop'] }
    const body = JSON.stringify({ type: 'SUBSCRIBE', subscribe })
    const events = await ann.request('/api/v1/scheduler', {
      method: 'POST',
      body,
      signal: framework.signal,
    })
    assert.is(events.status, 200, events.ok ? '' : await events.text())
    events.body?.pipeTo(new WritableStream()).catch(() => {})

    ;({ page, faults } = await open(`${server.gateway}/ui/sign-in?at=/frameworks`))
    await page.getByLabel('Token or password').fill(ann.token)
    await page.getByRole('button', { name: 'Sign in' }).click()
  })
  tour.after(() => {
    framework.abort()
    return server.stop()
  })

  const named = (name: string) => page.getByRole('link', { name, exact: true })
  const textOf = (kind: string) => visits.findLast((each) => each.kind === kind)?.text

  tour('every page works for her, or says that she may not see it', slow, async () => {
    const ownFramework = await named('idle').getAttribute('href')
    await moveTo(page, '/agents')
    const agent = page.locator('tbody a').first()
    visits = await visitEveryPage(page, {
      agent: (await agent.getAttribute('href'))!.slice(1),
      framework: ownFramework!.slice(1),
      task: teammatesTask,
      sandbox: `/sandboxes/-@${await agent.textContent()}/${teammatesTask.split('/').at(-1)}/output`,
      service: '/services/shop%2Fdelivery',
      job: '/jobs/shop%2Freport',
      entities: '/entities/shop%2Fdelivery',
      entity: '/entities/shop%2Fdelivery/order/o-17',
    })
    const unseen = pageKinds.filter((kind) => textOf(kind) === undefined)
    assert.equal(unseen, ['actors', 'entity-services', 'lines', 'metrics'])
    for (const { address, text, problems } of visits) {
      assert.equal(problems, [])
      assert.not.match(text, /confidential|may not \w+_|cluster does not answer/, address)
    }
    assert.match(textOf('entities'), 'o-17')
    assert.match(textOf('entity'), '"cents": "900"')
    assert.equal(faults, [])
  })

  tour("she reads and downloads a teammate's file", slow, async () => {
    await moveTo(page, `${teammatesTask}/files`)
    await named('report.txt').click()
    await page.getByRole('log').getByText('/bin/sh').first().waitFor()
    const button = page.getByRole('link', { name: 'Download' })
    const [download] = await Promise.all([page.waitForEvent('download'), button.click()])
    assert.is(await text(await download.createReadStream()), readFileSync(sample, 'utf8'))
  })

  tour("a link to another team's task does not claim that it is gone", slow, async () => {
    await moveTo(page, strangersTask)
    assert.is(await page.locator('h1').textContent(), 'This task is gone, or you may not see it')
  })

  tour('she rescinds the offers of her framework, which has none', slow, async () => {
    await moveTo(page, '/frameworks')
    await named('idle').click()
    await page.getByRole('button', { name: 'Rescind offers' }).click()
    await page.getByRole('button', { name: /^Yes/ }).click({ delay: 600 })
    await page.getByRole('button', { name: 'Done' }).waitFor()
  })
}

test.run()
tour.run()
