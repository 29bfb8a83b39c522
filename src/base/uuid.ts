/** UUIDs as 16 bytes, as on the wire, and as hexadecimal digits for map keys and logs. */

/** @example hex(new Uint8Array([1, 171])) // '01ab' */
export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('hex')
}

/** The bytes of a UUID in text form, such as `cx.newId()` returns. */
export function uuidBytes(uuid: string): Uint8Array {
  return new Uint8Array(Buffer.from(uuid.replaceAll('-', ''), 'hex'))
}
