/** Reads the body of a request without the copy that `Request.bytes` makes. */

/** The server may give a request its own reader under this key. */
export const READ_BYTES = Symbol('read bytes')

export type RequestWithBytes = Request & { readonly [READ_BYTES]?: () => Promise<Uint8Array> }

/** Only for the one reader of a body: its clones get nothing, and `bodyUsed` may stay false. */
export function takeBytes(request: RequestWithBytes): Promise<Uint8Array> {
  return request[READ_BYTES]?.() ?? copiedBytes(request)
}

export async function copiedBytes(request: Request): Promise<Uint8Array> {
  return new Uint8Array(await request.arrayBuffer())
}
