/** Files in sandboxes: lists, pieces, and downloads. The browser never contacts an agent itself. */

import { readFileBytesMax } from '../../../protocol/operator/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { linkQuery } from '../../../src/security/http/index.ts'
import type { FileRow } from '../../../src/ui/view-models/index.ts'
import { sandboxFiles } from '../agent/files.ts'
import type { GatewayContext } from '../context.ts'
import { download, untrustedContent } from '../files/handlers.ts'
import type { Query } from '../http/query.ts'
import { json } from '../http/responses.ts'
import { msOf } from './rows.ts'

/** Maximum size of one piece, bytes. */
const pieceMax = 8 * readFileBytesMax

const folderBits = 0o040000
const linkBits = 0o120000
const typeBits = 0o170000

/** `?agent=ID&path=/frameworks/...`: the files of a folder. */
export async function listFiles(
  query: Query,
  request: Request,
  context: GatewayContext,
): Promise<Response> {
  const { agent, path } = fileOf(query)
  const file_infos = await sandboxFiles(agent, context).list(path)
  const rows = file_infos.map(
    ({ path, size = 0, mtime, mode = 0, uid }): FileRow => ({
      name: path.slice(path.lastIndexOf('/') + 1),
      path,
      isFolder: (mode & typeBits) === folderBits,
      isLink: (mode & typeBits) === linkBits,
      size,
      download: downloadLink({ agent, path }, request),
      ...defined({ changed: msOf(mtime), owner: uid }),
    }),
  )
  return json(rows)
}

/**
 * `&offset=&length=`: bytes of a file. A negative offset counts from the end. A header contains the
 * size.
 */
export async function readPiece(
  query: Query,
  request: Request,
  context: GatewayContext,
): Promise<Response> {
  const file = fileOf(query)
  const wanted = Math.min(pieceMax, Math.max(0, query.integer('length') || pieceMax))
  let offset = query.integer('offset') ?? 0
  const { read } = sandboxFiles(file.agent, context)
  let { size } = await read(file.path, 0, 0)
  if (offset < 0) offset = Math.max(0, size + offset)
  const pieces: Uint8Array[] = []
  let length = 0
  while (length < wanted) {
    const piece = await read(
      file.path,
      offset + length,
      Math.min(wanted - length, readFileBytesMax),
    )
    size = piece.size
    if (piece.data.length === 0) break
    pieces.push(piece.data)
    length += piece.data.length
  }
  return new Response(Buffer.concat(pieces), {
    headers: {
      ...untrustedContent,
      'content-length': String(length),
      'meseta-offset': String(offset),
      'meseta-size': String(size),
      'meseta-download': downloadLink(file, request),
    },
  })
}

/** Relative to the pages. */
function downloadLink({ agent, path }: File, request: Request): string {
  return `ui/download?${linkQuery(request, 'download', new URLSearchParams({ agent, path }))}`
}

/** The whole file in its current state, as a download. */
export function downloadFile(query: Query, context: GatewayContext): Promise<Response> {
  const { agent, path } = fileOf(query)
  return download(sandboxFiles(agent, context), path)
}

interface File {
  readonly agent: string
  readonly path: string
}

function fileOf(query: Query): File {
  return { agent: query.text('agent') ?? '', path: query.text('path') ?? '' }
}
