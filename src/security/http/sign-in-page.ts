/** The sign-in page. */
import { createHash } from 'node:crypto'
import { sessionKeyItem } from './session-key.ts'

const style = `
:root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif }
body { display: grid; place-items: center; min-height: 90vh; margin: 0 }
form { display: grid; gap: 1rem; width: min(20rem, 90vw) }
h1 { font-size: 1.25rem; margin: 0 }
label { display: grid; gap: .25rem }
input, button { font: inherit; padding: .5rem; border-radius: .25rem; border: 1px solid GrayText }
button { background: #2f66dd; color: #fff; border-color: #2f66dd; cursor: pointer }
p { margin: 0 }
p:empty { position: absolute }
`

/**
 * Makes the key of the session. It never arrives in an address, where another page could choose it.
 * It is stored only after the gateway has accepted the login, because other tabs may still use the
 * previous key. The address that `meseta up` prints has a token after its `#`.
 */
const script = `
const form = document.forms[0]
const query = new URLSearchParams(location.search)
const say = (text) => {
  form.querySelector('[role=alert]').textContent = text
}
const enter = () => location.replace('../#' + (query.get('at') ?? '/'))
const enterIfSignedIn = () => localStorage.getItem('${sessionKeyItem}') !== null && enter()

async function signIn() {
  const key = btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(32))))
  const body = new URLSearchParams([...new FormData(form), ['key', key]])
  const answer = await fetch('', { method: 'POST', body, redirect: 'manual' }).catch(() => {})
  if (answer === undefined) return say('The gateway does not answer.')
  if (answer.type !== 'opaqueredirect') return say(await answer.text())
  localStorage.setItem('${sessionKeyItem}', key)
  enter()
}

form.addEventListener('submit', async (event) => {
  event.preventDefault()
  const button = form.querySelector('button')
  button.disabled = true
  say('')
  await signIn().catch(() => say('Allow this site to store data, and try again.'))
  button.disabled = false
})
addEventListener('storage', ({ key }) => key === '${sessionKeyItem}' && enterIfSignedIn())
if (query.has('ended')) {
  say('Your session has ended. Sign in again.')
  enterIfSignedIn()
}
const token = new URLSearchParams(location.hash.slice(1)).get('token')
if (token !== null) {
  history.replaceState(null, '', location.pathname + location.search)
  form.elements.secret.value = token
  if ('opened' in form.dataset) form.requestSubmit()
}
`

const sourceOf = (text: string): string =>
  `'sha256-${createHash('sha256').update(text).digest('base64')}'`

const policy = [
  "default-src 'none'",
  `style-src ${sourceOf(style)}`,
  `script-src ${sourceOf(script)}`,
  "connect-src 'self'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "base-uri 'none'",
].join('; ')

/** @param isOpenedByUser a link on another site must not sign her in with that site's token */
export function signInPage(isOpenedByUser: boolean): Response {
  const html = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<title>Sign in – meseta</title>
<meta name="viewport" content="width=device-width,initial-scale=1">
<style>${style}</style>
</head>
<body>
<form method="post"${isOpenedByUser ? ' data-opened' : ''}>
<h1>Sign in to meseta</h1>
<p role="alert"></p>
<label>Name, if you have no token
<input name="principal" autocomplete="username" autocapitalize="none"></label>
<label>Token or password
<input name="secret" type="password" autocomplete="current-password" required autofocus></label>
<button>Sign in</button>
<noscript>These pages need JavaScript.</noscript>
</form>
<script>${script}</script>
</body>
</html>
`
  const body = new TextEncoder().encode(html)
  return new Response(body, {
    headers: {
      'content-type': 'text/html; charset=utf-8',
      'content-length': String(body.length),
      'content-security-policy': policy,
      // Without a referrer, browsers send forms with the origin "null".
      'referrer-policy': 'same-origin',
      'cache-control': 'no-store',
    },
  })
}
