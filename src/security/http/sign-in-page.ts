/** The sign-in page, which works without scripts. */
import { createHash } from 'node:crypto'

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

const policy = [
  "default-src 'none'",
  `style-src 'sha256-${createHash('sha256').update(style).digest('base64')}'`,
  "form-action 'self'",
  "frame-ancestors 'none'",
  "base-uri 'none'",
].join('; ')

/** @param problem why the last attempt failed */
export function signInPage(status: number, problem?: string): Response {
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
<form method="post">
<h1>Sign in to meseta</h1>
${alert}<label>Name, if you have no token
<input name="principal" autocomplete="username" autocapitalize="none"></label>
<label>Token or password
<input name="secret" type="password" autocomplete="current-password" required autofocus></label>
<button>Sign in</button>
</form>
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
