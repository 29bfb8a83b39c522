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
`

/**
 * Makes the key of the session. It never arrives in an address, where another page could choose it.
 * The address that `meseta up` prints has a token after its `#`.
 */
const script = `
document.forms[0].addEventListener('submit', ({ target }) => {
  const bytes = crypto.getRandomValues(new Uint8Array(32))
  target.elements.key.value = btoa(String.fromCharCode(...bytes))
  localStorage.setItem('${sessionKeyItem}', target.elements.key.value)
})
const token = new URLSearchParams(location.hash.slice(1)).get('token')
if (token !== null) {
  history.replaceState(null, '', location.pathname + location.search)
  document.forms[0].elements.secret.value = token
  if ('opened' in document.forms[0].dataset) document.forms[0].requestSubmit()
}
`

const sourceOf = (text: string): string =>
  `'sha256-${createHash('sha256').update(text).digest('base64')}'`

const policy = [
  "default-src 'none'",
  `style-src ${sourceOf(style)}`,
  `script-src ${sourceOf(script)}`,
  "form-action 'self'",
  "frame-ancestors 'none'",
  "base-uri 'none'",
].join('; ')

/**
 * @param problem why the last attempt failed
 * @param isOpenedByUser a link on another site must not sign her in with that site's token
 */
export function signInPage(status: number, problem?: string, isOpenedByUser = false): Response {
  const alert = problem === undefined ? '' : `<p role="alert">${problem}</p>\n`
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
${alert}<label>Name, if you have no token
<input name="principal" autocomplete="username" autocapitalize="none"></label>
<label>Token or password
<input name="secret" type="password" autocomplete="current-password" required autofocus></label>
<input name="key" type="hidden">
<button>Sign in</button>
<noscript>These pages need JavaScript.</noscript>
</form>
<script>${script}</script>
</body>
</html>
`
  const body = new TextEncoder().encode(html)
  return new Response(body, {
    status,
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
