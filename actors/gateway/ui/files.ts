/** Files in sandboxes: lists, pieces, and downloads. The browser never contacts an agent itself. */
import { readFileBytesMax } from '../../../protocol/operator/index.ts'
import { onBehalfOf } from '../../../protocol/speaker.ts'
import type { FileInfo } from '../../../protocol/v1/state.ts'
import { readList } from '../../../src/paging/reading.ts'
import { linkQuery } from '../../../src/security/http/index.ts'
import type { GatewayContext } from '../context.ts'
import type { Query } from '../http/query.ts'
import { json } from '../http/responses.ts'
import { msOf, withoutUndefined } from './rows.ts'

/** Maximum size of one piece, bytes. */
const pieceMax = 8 * readFileBytesMax

/** Untrusted content, which a browser must never treat as a page. */
const foreign = {
  'content-type': 'application/octet-stream',
  'content-security-policy': "default-src 'none'; sandbox",
  // Sent in pieces, because a file may exceed the memory.
  'cache-control': 'no-store, no-transform',
}

interface FileRow {
  readonly name: string
  readonly path: string
  readonly isFolder: boolean
  readonly isLink: boolean
  readonly size: number
  readonly download: string
  readonly changed?: number
  readonly owner?: string
}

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
  const subject = context.subjects.agentCall(agent)
  const answer = await readList((paging) =>
    context.cluster.call(
      subject,
      onBehalfOf({ type: 'LIST_FILES', list_files: { path }, ...paging }, context.principal),
    ),
  )
  const { file_infos = [] } = answer.list_files as { file_infos?: readonly FileInfo[] }
  const rows = file_infos.map(
    ({ path, size = 0, mtime, mode = 0, uid }): FileRow => ({
      name: path.slice(path.lastIndexOf('/') + 1),
      path,
      isFolder: (mode & typeBits) === folderBits,
      isLink: (mode & typeBits) === linkBits,
      size,
      download: downloadLink({ agent, path }, request),
      ...withoutUndefined({ changed: msOf(mtime), owner: uid }),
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
  let { size } = await readAt(file, 0, 0, context)
  if (offset < 0) offset = Math.max(0, size + offset)
  const pieces: Uint8Array[] = []
  let length = 0
  while (length < wanted) {
    const piece = await readAt(file, offset + length, wanted - length, context)
    size = piece.size
    if (piece.data.length === 0) break
    pieces.push(piece.data)
    length += piece.data.length
  }
  return new Response(Buffer.concat(pieces), {
    headers: {
      ...foreign,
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
export async function download(query: Query, context: GatewayContext): Promise<Response> {
  const file = fileOf(query)
  const { size } = await readAt(file, 0, 0, context)
  let offset = 0
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const { data } = await readAt(file, offset, size - offset, context)
      offset += data.length
      if (data.length > 0) controller.enqueue(data)
      // If the file shrinks meanwhile, the connection is cut, which the browser reports.
      else if (offset < size) controller.error(new Error(`${file.path} has become shorter`))
      if (offset >= size) controller.close()
    },
  })
  return new Response(size === 0 ? null : body, {
    headers: {
      ...foreign,
      'content-length': String(size),
      'content-disposition': `attachment; filename*=UTF-8''${headerName(file.path)}`,
    },
  })
}

/** RFC 8187, because file names may contain any character. */
function headerName(path: string): string {
  const name = Buffer.from(path.slice(path.lastIndexOf('/') + 1)).toString() || 'file'
  return encodeURIComponent(name).replace(
    /['()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  )
}

interface File {
  readonly agent: string
  readonly path: string
}

function fileOf(query: Query): File {
  return { agent: query.text('agent') ?? '', path: query.text('path') ?? '' }
}

async function readAt(
  { agent, path }: File,
  offset: number,
  length: number,
  { cluster, subjects, principal }: GatewayContext,
): Promise<{ size: number; data: Uint8Array }> {
  const read_file = { path, offset, length: Math.min(length, readFileBytesMax) }
  const call = onBehalfOf({ type: 'READ_FILE', read_file }, principal)
  const answer = await cluster.call(subjects.agentCall(agent), call)
  return answer.read_file as { size: number; data: Uint8Array }
}
