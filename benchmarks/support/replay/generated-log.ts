/** Writes a log in the Standard Workload Format, for a replay without a real one. */
import { stream } from '../../../src/adapters/memory/seeded-random.ts'

const NODES = 4
const PROCESSORS = 32
const USERS = 4
/** Most jobs are small, and a few are gangs. */
const sizes = [1, 1, 1, 2, 2, 4, 4, 8, 8, 16]
const SECONDS_MAX = 300
/** The jobs then ask for about 80 % of the CPUs. */
const MEAN_GAP_SECONDS = 16

export function generateLog(count: number, seed: number): string {
  const random = stream(seed, 'log')
  const lines = ['; Version: 2.2', `; MaxNodes: ${NODES}`, `; MaxProcs: ${PROCESSORS}`]
  for (let job = 1, submitted = 0; job <= count; job++) {
    const processors = sizes[random.int(sizes.length)]
    const seconds = Math.round(10 * (SECONDS_MAX / 10) ** random.next())
    const timeLimit = random.int(4) === 0 ? -1 : seconds * (2 + random.int(3))
    const ran = `${job} ${submitted} -1 ${seconds} ${processors} -1 -1`
    lines.push(`${ran} ${processors} ${timeLimit} -1 1 ${1 + random.int(USERS)} -1 -1 -1 -1 -1 -1`)
    submitted += Math.round(-MEAN_GAP_SECONDS * Math.log(1 - random.next()))
  }
  return `${lines.join('\n')}\n`
}
