/**
 * For clients `Mesos-Stream-Id` is a UUID. It contains the cluster's own name of the stream, so
 * that calls may go through any gateway. The UUID has version 8, which leaves its bits to the
 * application.
 */

/** Converts the cluster's `EPOCH-NUMBER` to a UUID. */
export function toUuid(streamId: string): string {
  const [epoch = '0', number = '0'] = streamId.split('-')
  const first = BigInt(epoch).toString(16).padStart(12, '0')
  const last = BigInt(number).toString(16).padStart(15, '0')
  return `${first.slice(0, 8)}-${first.slice(8)}-8000-8${last.slice(0, 3)}-${last.slice(3)}`
}

/** The stream in a UUID; undefined if `toUuid` did not create it. */
export function fromUuid(uuid: string): string | undefined {
  const parts = /^([\da-f]{8})-([\da-f]{4})-8000-8([\da-f]{3})-([\da-f]{12})$/i.exec(uuid)
  if (parts === null) return undefined
  const [, first, second, third, fourth] = parts
  return `${decimal(`0x${first}${second}`)}-${decimal(`0x${third}${fourth}`)}`
}

/** Only numbers beyond 2^53 need a BigInt, which is slow. */
function decimal(hexadecimal: string): string {
  const number = Number(hexadecimal)
  return String(Number.isSafeInteger(number) ? number : BigInt(hexadecimal))
}
