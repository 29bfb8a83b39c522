/** Starts the pages. */
import { render, useRef, useState } from 'hono/jsx/dom'
import { useEffect } from './effect.ts'
import { Find } from './find.tsx'
import { PageFrame } from './frame.tsx'
import { KeyHelp, useKeys } from './keys.tsx'
import { useLive } from './live.ts'
import { useLocation } from './location.ts'
import { Page, Waiting } from './pages/index.tsx'
import { signInAddress, useSession, watchSession } from './session.ts'
import type { View } from './view-models/index.ts'
import './style/index.css'
import { applyTheme } from './theme.ts'
import { showExactTime } from './times.tsx'

function App() {
  return useSession().isOver ? <SignedOut /> : <Cluster />
}

/** Stays on the screen only if the gateway does not serve the sign-in page. */
function SignedOut() {
  return (
    <main class="signed-out">
      <h1>You are not signed in</h1>
      <p class="muted">This browser has no access to the cluster until you sign in.</p>
      <a class="button" href={signInAddress()}>
        Sign in
      </a>
    </main>
  )
}

function Cluster() {
  const location = useLocation()
  const live = useLive(location.address)
  const [open, setOpen] = useState<'find' | 'keys'>()
  const find = () => setOpen('find')
  useKeys({ location, find, help: () => setOpen('keys') })
  const page = location.path.join('/')
  // The previous page stays until the next one is ready, unless it is of another kind.
  const view = isOf(live.view, live.viewOf, location.address) ? live.view : undefined
  useTitle(page, view, live.frame?.cluster)
  return (
    <>
      <PageFrame location={location} live={live} find={find}>
        {view ? (
          <div data-address={live.viewOf} data-page={view.page}>
            <Page view={view} location={location} frame={live.frame} />
          </div>
        ) : (
          <Waiting />
        )}
      </PageFrame>
      {open === 'find' && <Find close={() => setOpen(undefined)} />}
      {open === 'keys' && <KeyHelp close={() => setOpen(undefined)} />}
    </>
  )
}

/**
 * Whether a view can be shown for an address until its answer arrives: the same page with other
 * filters.
 */
function isOf(view: View | undefined, viewOf: string | undefined, address: string): boolean {
  if (view === undefined || viewOf === undefined) return false
  return viewOf === address || pathOf(viewOf) === pathOf(address)
}

function pathOf(address: string): string {
  // The tabs of a task share one document.
  const [path = ''] = address.split('?')
  return path.startsWith('/tasks/') ? path.split('/').slice(0, 4).join('/') : path
}

/** A new page announces its name, in the window title and to screen readers. */
function useTitle(page: string, view: View | undefined, cluster: string | undefined): void {
  const announced = useRef(page)
  const isThere = view !== undefined
  useEffect(() => {
    const heading = document.querySelector('h1')
    if (!isThere || heading === null) return
    document.title = `${heading.textContent} · meseta${cluster ? ` ${cluster}` : ''}`
    if (announced.current === page) return
    announced.current = page
    scrollTo(0, 0)
    heading.focus({ preventScroll: true })
  }, [page, isThere, cluster])
}

applyTheme()
watchSession()
addEventListener('pointerover', showExactTime)
addEventListener('DOMContentLoaded', () => render(<App />, document.body))
