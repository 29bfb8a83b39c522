/** The kernel's view of TCP connections, from the tables that its `Documentation/networking/proc_net_tcp.rst` describes. */
import { readFile } from 'node:fs/promises'
import { SocketAddress } from 'node:net'
import { endianness } from 'node:os'

export interface TcpConnection {
  readonly localPort: number
  readonly remoteIp: string
  readonly remotePort: number
  /** How often a packet or a probe was repeated since the other side last acknowledged one. */
  readonly retransmits: number
}

const established = '01'

/** The established connections that have one of these ports at either end. Empty without `/proc`. */
export async function tcpConnections(ports: readonly number[]): Promise<TcpConnection[]> {
  const read = (name: string) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')
  return parseTcpTable((await read('tcp')) + (await read('tcp6')), ports)
}

export function parseTcpTable(table: string, ports: readonly number[]): TcpConnection[] {
  const marks = ports.map((port) => `:${port.toString(16).toUpperCase().padStart(4, '0')} `)
  return table
    .split('\n')
    .filter((line) => marks.some((mark) => line.includes(mark)))
    .map((line) => line.trim().split(/[ :]+/))
    .flatMap(([, , localPort, ip = '', remotePort, state, , , , , retransmits, , probes]) => {
      if (state !== established) return []
      return {
        localPort: Number(`0x${localPort}`),
        remoteIp: ipOf(ip),
        remotePort: Number(`0x${remotePort}`),
        retransmits: Math.max(Number(`0x${retransmits}`), Number(probes)),
      }
    })
}

/** The kernel prints an address as 32-bit numbers in its own byte order. */
function ipOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex')
  if (endianness() === 'LE') bytes.swap32()
  if (bytes.length === 4) return bytes.join('.')
  const address = bytes.toString('hex').replaceAll(/.{4}(?!$)/g, '$&:')
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=.*\.)/, '')
}
