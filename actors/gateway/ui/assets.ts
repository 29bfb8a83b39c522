/**
 * The files of the web pages: one document, one script, one style sheet, the terminal, and the
 * layout of statecharts, all served by this gateway.
 */

import { createHash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { builtFile } from '../../../src/installed.ts'
import { type Disk, DiskError } from '../../../src/runtime/ports.ts'
import { entryOf } from '../entry-of.ts'
import { acceptsGzip } from '../http/compression.ts'
import { text } from '../http/responses.ts'

/** Everything must come from here, and no other page may frame it or receive its forms. */
const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self' data:",
  "frame-ancestors 'none'",
  "base-uri 'none'",
  "form-action 'none'",
].join('; ')

/** The script comes first, so that the chosen theme is set before anything is drawn. */
const page = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<title>meseta</title>
<meta name="viewport" content="width=device-width,initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="ui/icon.svg">
<link rel="stylesheet" href="ui/app.css">
<script src="ui/app.js"></script>
</head>
<body><noscript>These pages need JavaScript. In a terminal: meseta status</noscript></body>
</html>
`

const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 20 20"><path fill="#2f66dd" d="M6 4h8l1.5 4h-11zM4 9.5h12l3 7H1z"/></svg>`

const types: Readonly<Record<string, string>> = {
  'app.css': 'text/css; charset=utf-8',
  'app.js': 'text/javascript; charset=utf-8',
  'elk-worker.js': 'text/javascript; charset=utf-8',
  'elk.license': 'text/plain; charset=utf-8',
  'icon.svg': 'image/svg+xml',
  'index.html': 'text/html; charset=utf-8',
  'xterm.css': 'text/css; charset=utf-8',
  'xterm.js': 'text/javascript; charset=utf-8',
}

interface Asset {
  readonly body: Uint8Array
  readonly zipped: Uint8Array
  readonly tag: string
}

export class Assets {
  readonly #disk: Disk
  readonly #known = new Map<string, Promise<Asset>>()

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** Undefined if there is no such file. */
  async answer(name: string, headers: Headers): Promise<Response | undefined> {
    const type = Object.hasOwn(types, name) ? types[name] : undefined
    if (type === undefined) return undefined
    try {
      return respond(await this.#load(name), type, headers)
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'NOT_FOUND') throw error
      this.#known.delete(name)
      return text(503, 'The pages have not been built. Build them with: npm run build')
    }
  }

  #load(name: string): Promise<Asset> {
    return entryOf(this.#known, name, async () => {
      const body = await this.#read(name)
      const tag = `"${createHash('sha256').update(body).digest('base64url').slice(0, 16)}"`
      return { body, zipped: gzipSync(body), tag }
    })
  }

  async #read(name: string): Promise<Uint8Array> {
    if (name === 'index.html') return Buffer.from(page)
    if (name === 'icon.svg') return Buffer.from(icon)
    return this.#disk.readFile(builtFile(`src/ui/${name}`))
  }
}

function respond({ body, zipped, tag }: Asset, type: string, headers: Headers): Response {
  const common = {
    'content-type': type,
    'content-security-policy': contentSecurityPolicy,
    'referrer-policy': 'no-referrer',
    // Browsers ask each time, but the file is sent only after an update.
    'cache-control': 'no-cache',
    vary: 'accept-encoding',
    etag: tag,
  }
  if (headers.get('if-none-match') === tag)
    return new Response(null, { status: 304, headers: common })
  const isZipped = acceptsGzip(headers)
  const bytes = isZipped ? zipped : body
  return new Response(bytes as Uint8Array<ArrayBuffer>, {
    headers: {
      ...common,
      'content-length': String(bytes.length),
      ...(isZipped && { 'content-encoding': 'gzip' }),
    },
  })
}
