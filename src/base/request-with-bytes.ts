/** Every request has this method, but the types of Node 20 lack it. */
export type RequestWithBytes = Request & { bytes(): Promise<Uint8Array> }
