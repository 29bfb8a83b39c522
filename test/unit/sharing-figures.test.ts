/** The workload and the arithmetic of the benchmark `sharing`. */
import { drawShares } from '../../benchmarks/support/sharing/chart.ts'
import {
  allocatedCpus,
  jobSeconds,
  sum,
  type Trial,
  workingCpus,
} from '../../benchmarks/support/sharing/figures.ts'
import { full, jobsOf, roles } from '../../benchmarks/support/sharing/workload.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('sharing figures')

const trial: Trial = {
  jobs: [
    { name: 'dask-1', role: 'dask', begin: 0, end: 10 },
    { name: 'dask-2', role: 'dask', begin: 5, end: 20 },
    { name: 'mpi-1', role: 'mpi', begin: 10, end: 20 },
  ],
  units: [
    { begin: 4, end: 8 },
    { begin: 8, end: 20 },
  ],
  samples: [
    { begin: -1, end: 10, cpus: { dask: 2 } },
    { begin: 10, end: Number.POSITIVE_INFINITY, cpus: { dask: 2, mpi: 4 } },
  ],
}

test('the workload has 1,800 cpu-seconds of arrays, 640 of Spark, 600 of Dask and 480 of MPI', () => {
  const jobs = jobsOf(full, 1)
  const work = roles.map((role) =>
    sum(jobs.map((job) => (job.role === role ? job.rounds * job.units * job.seconds : 0))),
  )
  assert.equal(work, [1800, 640, 600, 480])
})

test('the arrivals depend on the seed alone', () => {
  assert.equal(jobsOf(full, 1), jobsOf(full, 1))
  assert.not.equal(jobsOf(full, 1), jobsOf(full, 2))
})

test('means count only the part of a unit or a sample that lies in their time', () => {
  assert.is(jobSeconds(trial, 'dask'), 25)
  assert.is(workingCpus(trial, { begin: 0, end: 8 }), 0.5)
  assert.is(allocatedCpus(trial, { begin: 0, end: 20 }), 4)
  assert.is(allocatedCpus(trial, { begin: 0, end: 20 }, 'mpi'), 2)
})

test('the chart has an area for each role in both clusters, the fixed one first', () => {
  const svg = drawShares(trial, trial)
  assert.is(svg.match(/<path fill=/g)?.length, 2 * roles.length)
  assert.match(svg, /Fixed partitions.*Shared/s)
  assert.not.match(svg, /NaN|Infinity/)
})

test.run()
