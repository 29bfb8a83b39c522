/**
 * Programs on the SDK, each with a leased login. They print a line for each success:
 *
 *     framework       it got an offer
 *     entity          a request was answered
 *     watch           a watcher with a connection of its own saw an update
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { connectEntities } from 'meseta/entities'
import { connectScheduler } from 'meseta/framework'
import { Till } from './till.mjs'

const report = (line) => process.stdout.write(`${line}\n`)
const connect = async () => (await connectEntities(Till, { service: 'till' })).get('main')

if (process.argv[2] === 'framework') await declineOffers()
else await Promise.all([book(), watch()])

async function declineOffers() {
  const { ended } = await connectScheduler({
    framework: { name: 'probe', user: 'nobody', failover_timeout: 60 },
    callbacks: {
      offers(offers, driver) {
        report('framework')
        driver.decline(offers, { refuse_seconds: 1 })
      },
    },
  })
  await ended
}

async function book() {
  const till = await connect()
  for (; ; await sleep(500)) {
    // A failure shows as a gap between successes.
    await till.send({ type: 'BOOK' }, { timeoutMs: 5000 }).then(
      () => report('entity'),
      () => {},
    )
  }
}

async function watch() {
  for await (const _ of (await connect()).watch()) report('watch')
}
