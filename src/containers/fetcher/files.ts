/** Reads and writes open files from their start, and leaves them open. */
import { createHash } from 'node:crypto'
import type { FileHandle } from 'node:fs/promises'

const chunkBytes = 1024 * 1024

export async function* readAll(file: FileHandle): AsyncIterable<Uint8Array> {
  for (let position = 0; ;) {
    const { buffer, bytesRead } = await file.read({
      buffer: Buffer.allocUnsafe(chunkBytes),
      position,
    })
    if (bytesRead === 0) return
    position += bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}

/** Replaces the content of the file. */
export async function writeAll(file: FileHandle, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  await file.truncate()
  let position = 0
  for await (const chunk of chunks) {
    for (let offset = 0; offset < chunk.length;) {
      const { bytesWritten } = await file.write(chunk, offset, chunk.length - offset, position)
      offset += bytesWritten
      position += bytesWritten
    }
  }
}

/** In hex. */
export async function sha256Of(file: FileHandle): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of readAll(file)) hash.update(chunk)
  return hash.digest('hex')
}
