/** What pages of other websites can load from a gateway through a real browser. */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Browser } from 'playwright-core'
import { browserFlags, browserMissing, findChromium } from '../support/browser.ts'
import { clusterFor } from '../support/cluster.ts'
import { startGateway, type TestGateway } from '../support/gateway.ts'
import { Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('gateway, other websites')
const slow = { timeoutMs: 120_000 }
const chromium = await findChromium()

/** One pixel. */
const gif = 'R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7'

if (chromium === undefined) {
  test.skip(browserMissing)
} else {
  const site = createServer((_, response) => response.setHeader('content-type', 'text/html').end())
  let sitePort = 0
  let browser: Browser
  let gateway: TestGateway
  let run: Running
  let download = ''

  test.after(async () => {
    await browser.close()
    site.close()
    run.child.kill('SIGINT')
    await run.ended
    await gateway.stop()
  })
  const cluster = clusterFor(test)

  test.before(async () => {
    await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve))
    sitePort = (site.address() as AddressInfo).port
    const origin = `http://board.test:${sitePort}`
    const allowed = ['--allowed-hosts', 'gate.test', '--allowed-origins', origin]
    gateway = await startGateway(cluster(), allowed)
    const script = `echo 'show(1)' >a.js; echo ${gif} | base64 -d >a.gif; echo ready; exec sleep 1000`
    run = new Running(['run', '--cpus', '0.1', '--', 'sh', '-c', script], {
      MESETA_NATS_URL: cluster().natsUrl,
    })
    await run.says(/^ready/m)
    const read = async (path: string) => JSON.parse((await gateway.get(path)).body)
    const agent = `/agents/${(await read('/slaves')).slaves[0].id}`
    const { directory } = (await read(`${agent}/state`)).frameworks[0].executors[0]
    download = `${agent}/files/download?path=${directory}`
    const names = ['--no-proxy-server', '--host-resolver-rules=MAP *.test 127.0.0.1']
    const { driver, executablePath } = chromium
    browser = await driver.launch({ executablePath, args: [...browserFlags, ...names] })
  })

  /** Whether a page of the host gets the content at the address through an element. */
  async function loads(host: string, tag: 'script' | 'img', address: string, policy = '') {
    const page = await browser.newPage()
    await page.goto(`http://${host}:${sitePort}/`)
    const loaded = await page.evaluate(`new Promise((resolve) => {
      window.show = () => resolve(true)
      const element = document.createElement('${tag}')
      element.referrerPolicy = '${policy}'
      element.onload = () => resolve(element.naturalWidth > 0)
      element.onerror = () => resolve(false)
      element.src = ${JSON.stringify(address)}
      document.body.append(element)
    })`)
    await page.close()
    return loaded
  }

  // Browsers send Sec-Fetch headers to the address, but not to the name.
  for (const host of ['127.0.0.1', 'gate.test']) {
    const at = (path: string) => `http://${host}:${gateway.port}${path}`

    test(`another site gets nothing from ${host}, with or without Referer`, slow, async () => {
      for (const policy of ['', 'no-referrer']) {
        assert.is(await loads('other.test', 'script', at('/state?jsonp=show'), policy), false)
        assert.is(await loads('other.test', 'script', at(`${download}/a.js`), policy), false)
        assert.is(await loads('other.test', 'img', at(`${download}/a.gif`), policy), false)
      }
    })

    test(`pages of ${host} itself and of allowed origins can use JSONP`, slow, async () => {
      for (const page of [host, 'board.test'])
        assert.is(await loads(page, 'script', at('/state?jsonp=show')), true, page)
      assert.is(await loads('board.test', 'img', at(`${download}/a.gif`)), true)
    })
  }

  test('a link on another site leads to the web pages', slow, async () => {
    const page = await browser.newPage()
    await page.goto(`http://other.test:${sitePort}/`)
    await page.setContent(`<a href="http://127.0.0.1:${gateway.port}/">cluster</a>`)
    await page.getByRole('link').click()
    await page.getByRole('heading', { name: 'Overview' }).waitFor()
  })

  test('programs can use JSONP', slow, async () => {
    const answer = await fetch(`http://127.0.0.1:${gateway.port}/slaves?jsonp=show`)
    assert.match(await answer.text(), /^show\(\{/)
  })
}

test.run()
