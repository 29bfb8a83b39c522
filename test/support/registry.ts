/** Image registries on loopback. */
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { temporaryDirectory } from './temp.ts'

export interface Registry {
  /** With the tag 1. */
  readonly name: string
  readonly digest: string
  readonly requests: readonly string[]
  /** Answers every further request with 503. */
  fail(): void
  close(): void
}

/**
 * @param archive the output of `docker save`
 * @param login `NAME:PASSWORD`, if it needs one
 */
export async function registryWith(archive: string, login?: string): Promise<Registry> {
  const folder = join(temporaryDirectory('registry'), 'layout')
  execFileSync('skopeo', ['copy', '--quiet', `docker-archive:${archive}`, `oci:${folder}:image`])
  const blob = (digest: string) => join(folder, 'blobs', digest.replace(':', '/'))
  const [{ digest, mediaType }] = JSON.parse(
    readFileSync(join(folder, 'index.json'), 'utf8'),
  ).manifests
  const requests: string[] = []
  let isDown = false
  const server = createServer(({ url = '', headers }, response) => {
    requests.push(url)
    const [, kind, wanted = ''] = /^\/v2\/app\/(manifests|blobs)\/(.+)$/.exec(url) ?? []
    const path = blob(kind === 'manifests' && wanted === '1' ? digest : wanted)
    if (isDown) response.writeHead(503).end()
    else if (login !== undefined && headers.authorization !== `Basic ${btoa(login)}`) {
      response.writeHead(401, { 'www-authenticate': 'Basic realm="private"' })
      response.end('{"errors":[{"code":"UNAUTHORIZED","message":"authentication required"}]}')
    } else if (url === '/v2/') response.end('{}')
    else if (kind === undefined || !existsSync(path)) {
      response.writeHead(404, { 'content-type': 'application/json' })
      response.end('{"errors":[{"code":"MANIFEST_UNKNOWN","message":"manifest unknown"}]}')
    } else {
      const type = kind === 'manifests' ? mediaType : 'application/octet-stream'
      response.writeHead(200, { 'content-type': type, 'docker-content-digest': digest })
      response.end(readFileSync(path))
    }
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  return {
    name: `docker://127.0.0.1:${port}/app:1`,
    digest,
    requests,
    fail() {
      isDown = true
    },
    close() {
      server.closeAllConnections()
      server.close()
    },
  }
}

/** Serves the folder of a `StaticRegistry`, whose images may change meanwhile. */
export async function serveRegistry(folder: string, login?: string) {
  const blobs: string[] = []
  const manifests: string[] = []
  const server = createServer(({ url = '', headers }, response) => {
    const path = join(folder, url.replace(/^\/v2\/$/, '/v2/index.html').slice('/v2'.length))
    if (login !== undefined && headers.authorization !== `Basic ${btoa(login)}`) {
      response.writeHead(401, { 'www-authenticate': 'Basic realm="private"' })
      response.end('{"errors":[{"code":"UNAUTHORIZED","message":"authentication required"}]}')
    } else if (!existsSync(path)) response.writeHead(404).end()
    else {
      const data = readFileSync(path)
      if (url.includes('/blobs/')) blobs.push(url.split('/').at(-1)!)
      if (url.includes('/manifests/')) manifests.push(url.split('/').at(-1)!)
      const type = url.includes('/manifests/') ? JSON.parse(`${data}`).mediaType : 'text/plain'
      response.writeHead(200, { 'content-type': type }).end(data)
    }
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const close = () => {
    server.close()
    server.closeAllConnections()
  }
  /** `blobs` and `manifests` have the name of each one that it has sent. */
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, blobs, manifests, close }
}
