/** A visit to every web page. The pages come from the app, so a new one cannot be forgotten. */
import { readFileSync } from 'node:fs'
import type { Page, Request } from 'playwright-core'
import { views } from '../../actors/gateway/ui/view-cache.ts'
import { moveTo } from './browser.ts'
import { layoutProblems } from './pages-layout.ts'
import { until } from './wait.ts'

/** The kinds of pages, as the app lists them. Node cannot load its JSX. */
export const pageKinds: readonly string[] = readFileSync(
  new URL('../../src/ui/pages/index.tsx', import.meta.url),
  'utf8',
)
  .match(/(?<=^ {2}'?)[\w-]+(?='?: )/gm)!
  .sort()

/** The address of one of each, in the cluster under test. */
export type Examples = Readonly<
  Record<
    'agent' | 'framework' | 'task' | 'sandbox' | 'service' | 'job' | 'entities' | 'entity',
    string
  >
>

export interface Visit {
  readonly address: string
  readonly kind: string
  readonly text: string
  /** Controls that a user cannot reach. */
  readonly problems: readonly string[]
}

export async function visitEveryPage(page: Page, examples: Examples): Promise<Visit[]> {
  const addresses = [
    ...Object.keys(views).map((route) => `/${route}`),
    ...['/agents/map', '/actors?tab=log', '/entities?tab=search&q=o'],
    ...Object.values(examples),
    ...['output', 'files', 'exec'].map((tab) => `${examples.task}/${tab}`),
  ]
  const loaded = loadWatcher(page)
  const visits: Visit[] = []
  for (const address of addresses) {
    await moveTo(page, address)
    await loaded()
    const content = page.locator('main [data-page]')
    visits.push({
      address,
      kind: (await content.getAttribute('data-page')) ?? '',
      text: await content.innerText(),
      problems: (await layoutProblems(page)).map((problem) => `${address} ${problem}`),
    })
  }
  return visits
}

/** Waits for what a page loads after its first content, such as files and statecharts. */
function loadWatcher(page: Page): () => Promise<void> {
  const pending = new Set<Request>()
  // Streams and shells never end.
  page.on('request', (request) => /\/ui\/(live|shell)/.test(request.url()) || pending.add(request))
  page.on('requestfinished', (request) => pending.delete(request))
  page.on('requestfailed', (request) => pending.delete(request))
  const isDrawn = `new Promise(requestAnimationFrame).then(() => !(
    document.querySelector('.statechart:not(:has(svg))') ||
    document.querySelector('h1').textContent.startsWith('Connecting')
  ))`
  return async () => {
    await until(async () => (await page.evaluate(isDrawn)) && pending.size === 0, {
      what: `the rest of ${page.url()}`,
      timeoutMs: 90_000,
    })
  }
}
