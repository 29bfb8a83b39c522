import { Routes } from '../../actors/daemon/server/dead-routes.ts'
import { parseTcpTable } from '../../src/adapters/system/tcp-connections.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('dead routes between brokers')

const peers = ['two', 'three'].map((address, index) => ({
  address,
  port: 4322,
  ips: [`10.0.0.${index + 2}`],
}))
const dialled = (remoteIp, retransmits) => ({
  localPort: 50_000,
  remoteIp,
  remotePort: 4324,
  retransmits,
})
const accepted = (remoteIp, retransmits) => ({
  localPort: 4324,
  remoteIp,
  remotePort: 50_001,
  retransmits,
})

test("the kernel's tables give the established connections of a port, in both families", () => {
  const rest = '1000 0 1 0 20 4 30 10 -1'
  const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100000A:C350 0200000A:10E4 01 00000120:00000000 01:00000258 0000000B   998        0 ${rest}
   1: 0100000A:C351 0200000A:10E4 04 00000120:00000000 01:00000258 00000007   998        0 ${rest}
   2: 0100000A:C352 0200000A:10E3 01 00000000:00000000 00:00000000 00000000   998        0 ${rest}
   0: 0000000000000000FFFF00000100000A:10E4 0000000000000000FFFF00000300000A:C351 01 00000000:00000000 04:00000100 00000000   998       12 ${rest}
   1: 000000FD000000000000000001000000:10E4 000000FD000000000000000004000000:C351 01 00000000:00000000 00:00000000 00000000   998        0 ${rest}
`
  assert.equal(parseTcpTable(table, [4324]), [
    dialled('10.0.0.2', 11),
    accepted('10.0.0.3', 12),
    accepted('fd00::4', 0),
  ])
})

test('a route closes once, after its fourth retransmission, whichever side has dialled', () => {
  for (const connection of [dialled, accepted]) {
    const routes = new Routes(4324)
    const after = (retransmits) =>
      routes.newlySilent(peers, [connection('10.0.0.2', retransmits), accepted('10.0.0.3', 0)], 0)
    assert.equal([3, 4, 5].map(after), [[], [peers[0]], []])
  }
})

test('a connection from an unlisted address counts only when it has outlasted the handshake', () => {
  const routes = new Routes(4324)
  const connections = [dialled('10.0.0.2', 0), accepted('192.168.0.3', 5)]
  const at = (nowMs) => routes.newlySilent(peers, connections, nowMs)
  assert.equal([0, 10_000, 15_000].map(at), [[], [], [peers[1]]])
})

test.run()
