import type { Socket } from 'node:net'

/** Breaks a TCP connection, so that its peer does not take a failure for the end of the data. */
export function reset(socket: Socket): void {
  // During a shutdown `uv_tcp_close_reset` fails, and Node then never closes the descriptor.
  if (socket.destroyed || (socket.writableEnded && socket.writableLength === 0)) socket.destroy()
  else socket.resetAndDestroy()
}
