/** The rows for the web UI: from opening an address in Chromium until it shows its content. */
import type { Page } from 'playwright-core'
import { browserFlags, browserMissing, findChromium } from '../../../test/support/browser.ts'
import type { FilledCluster } from './cluster.ts'
import { type Row, type Sequence, timeLimits } from './row.ts'

const addresses = [
  '/',
  '/services',
  '/services/service-0',
  '/jobs',
  '/jobs/job-0',
  '/jobs/sweep',
  '/queue',
  '/tasks',
  '/tasks?tab=finished&sort=name',
  '/tasks/FRAMEWORK/REAL_TASK',
  '/agents',
  '/agents/map',
  '/agents/AGENT',
  '/frameworks',
  '/frameworks/FRAMEWORK',
  '/entities',
  '/entities/orders',
  '/entities/orders/order/o-0',
  '/offers',
  '/roles',
  '/maintenance',
  '/log',
  '/actors',
  '/actors?tab=log',
  '/events',
  '/metrics',
]
/** These are applied to a list that is already open. */
const filters = ['/services?q=99', '/jobs?q=99', '/tasks?q=99', '/agents?q=99']

export function pageRows({ web, ids }: FilledCluster, closing: AsyncDisposableStack): Sequence[] {
  let opened: ReturnType<typeof openTab> | undefined
  const tab = () => {
    opened ??= openTab(closing)
    return opened
  }
  const values = new Map(Object.entries(ids))
  const resolve = (address: string) =>
    address.replace(/[A-Z_]+/g, (key) => encodeURIComponent(values.get(key) ?? key))
  const show = async (address: string) => {
    const { page } = await tab()
    await page.goto(`${web}/#${resolve(address)}`)
    await untilShown(page, resolve(address))
  }
  const rowOf = (name: string, address: string, prepare: Row['prepare'] & {}): Sequence => [
    {
      name: `${name} ${address}`,
      kind: 'read',
      prepare,
      run: () => show(address),
      clientCpuMs: async () => (await tab()).cpuMs(),
    },
  ]
  const leave = async () => (await tab()).page.goto('about:blank')
  const rows = [
    ...addresses.map((address) => rowOf('page', address, leave)),
    ...filters.map((address) => rowOf('filter', address, () => show(address.split('?')[0]!))),
  ]
  return rows
}

/** A page without content has only a heading that says why, such as that it is still loading. */
function untilShown(page: Page, address: string): Promise<void> {
  return page.locator(`[data-address="${address}"]:not(:has(> .empty > h1))`).waitFor()
}

async function openTab(
  closing: AsyncDisposableStack,
): Promise<{ page: Page; cpuMs(): Promise<number> }> {
  const chromium = await findChromium()
  if (chromium === undefined) throw new Error(browserMissing)
  const { driver, executablePath } = chromium
  const page = await closing
    .use(await driver.launch({ executablePath, args: browserFlags }))
    .newPage()
  page.setDefaultTimeout(timeLimits.read)
  const session = await page.context().newCDPSession(page)
  await session.send('Performance.enable', { timeDomain: 'threadTicks' })
  const cpuMs = async () => {
    const { metrics } = await session.send('Performance.getMetrics')
    return (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? 0) * 1000
  }
  return { page, cpuMs }
}
