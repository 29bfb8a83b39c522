/**
 * node transfers.mjs OPTIONS_AS_JSON: callers that each send their next transfer when the last one is acknowledged.
 *
 * Prints a line of JSON with the counts every second. When its input ends, the callers finish their transfers. It then
 * waits for the mail, prints the accounts whose counts differ from the acknowledged transfers, and exits.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { connectEntities } from 'meseta/entities'
import { Account, Transfer } from './bank.mjs'

const { callers, accounts, noteBytes = 0, prefix = '', service } = JSON.parse(process.argv[2])
const MAIL_MS = 120_000
const timeoutMs = 300_000

const print = (line) => console.log(JSON.stringify(line))
const bank = await connectEntities(Account, service === undefined ? {} : { service })
const expected = Array.from({ length: accounts }, () => ({ sent: 0, received: 0 }))
const note = '.'.repeat(noteBytes)
const counts = { begun: 0, acknowledged: 0 }
let isOver = false
process.stdin.resume().on('end', () => {
  isOver = true
})

async function transfer(number) {
  const from = number % accounts
  const to = (number * 7 + Math.floor(number / accounts)) % accounts
  await bank.get(prefix + from).ask(Transfer, { to: prefix + to, note }, { timeoutMs })
  expected[from].sent++
  expected[to].received++
  counts.acknowledged++
}

async function call() {
  while (!isOver) await transfer(counts.begun++)
}

async function wrongAccounts() {
  const found = await Promise.all(expected.map((_, id) => bank.get(prefix + id).state()))
  return expected.flatMap((wanted, id) => {
    const { sent = 0, received = 0 } = found[id] ?? {}
    return sent === wanted.sent && received === wanted.received
      ? []
      : { id, wanted, sent, received }
  })
}

const reporting = setInterval(() => print({ ms: Date.now(), ...counts }), 1000)
await Promise.all(Array.from({ length: callers }, call))
clearInterval(reporting)
const untilMs = performance.now() + MAIL_MS
let wrong = await wrongAccounts()
for (; wrong.length > 0 && performance.now() < untilMs; await pause(1000))
  wrong = await wrongAccounts()
print({ ms: Date.now(), ...counts, wrong })
await bank.close()
