/**
 * A real browser for tests: the Chromium in `CHROMIUM_BIN` or on PATH, driven by playwright-core.
 * `node src/setup.mjs --all` installs both. Anything that would alarm a user fails the test too: an
 * error in the console, an exception, or a request to another host.
 */
import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import type { Browser, BrowserContextOptions, BrowserType, Page } from 'playwright-core'
import type { Suite } from './suite.ts'

const names = ['chromium', 'chromium-browser', 'google-chrome']

export interface Chromium {
  readonly executablePath: string
  readonly driver: BrowserType
}

/** Undefined if Chromium or playwright-core is missing. */
export async function findChromium(): Promise<Chromium | undefined> {
  const { CHROMIUM_BIN, PATH = '' } = process.env
  const found = PATH.split(delimiter)
    .flatMap((folder) => names.map((name) => join(folder, name)))
    .find(isProgram)
  const executablePath = CHROMIUM_BIN || found
  const playwright = await import('playwright-core').catch(() => undefined)
  if (executablePath === undefined || playwright === undefined) return undefined
  return { executablePath, driver: playwright.chromium }
}

/** Why the tests of the pages were skipped. */
export const browserMissing =
  'there is no browser to test with: node src/setup.mjs --all installs it'

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

/** Otherwise it contacts its maker's hosts for updates. Small containers have no large /dev/shm. */
export const browserFlags = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-dev-shm-usage',
  '--disable-gpu',
  '--disable-quic',
  '--disable-sync',
  '--no-first-run',
]

export interface TestPage {
  readonly page: Page
  /** Errors that would alarm a user. */
  readonly faults: string[]
}

/**
 * Starts a browser before the suite's tests. Each call opens a new window.
 * @param closesAfterEach a window that stays open keeps redrawing, and slows the later tests
 */
export function browserFor(
  test: Suite,
  { executablePath, driver }: Chromium,
  { closesAfterEach = false } = {},
): (address: string, options?: BrowserContextOptions) => Promise<TestPage> {
  let browser: Browser | undefined
  test.before(async () => {
    browser = await driver.launch({ executablePath, args: browserFlags })
  })
  test.after(() => browser?.close())
  if (closesAfterEach)
    test.after.each(() => Promise.all(browser!.contexts().map((each) => each.close())))
  return async (address, options = {}) => {
    const context = await browser!.newContext({ reducedMotion: 'reduce', ...options })
    // Compiled functions that tests run in the page contain calls of it.
    await context.addInitScript('globalThis.__name = (value) => value')
    // Questions and notices go after five seconds, which a browser on a busy machine may miss.
    await context.addInitScript(`{
      const set = setTimeout
      globalThis.setTimeout = (run, ms, ...rest) => set(run, ms === 5000 ? 120000 : ms, ...rest)
    }`)
    const page = await context.newPage()
    // Chromium shares the machine with other tests.
    page.setDefaultTimeout(90_000)
    const faults: string[] = []
    const { host } = new URL(address)
    page.on('console', (message) => {
      if (message.type() === 'error') faults.push(`console: ${message.text()}`)
    })
    page.on('pageerror', (error) => faults.push(String(error.stack)))
    page.on('request', (request) => {
      const url = new URL(request.url())
      if (url.protocol !== 'data:' && url.host !== host) faults.push(`request to ${url}`)
    })
    await page.goto(address)
    return { page, faults }
  }
}

/** Goes to another page without a reload, as a link does, and waits for its content. */
export async function moveTo(page: Page, address: string): Promise<void> {
  await page.evaluate(`location.hash = ${JSON.stringify(address)}`)
  await page.locator(`main [data-address=${JSON.stringify(address)}]`).waitFor()
}
