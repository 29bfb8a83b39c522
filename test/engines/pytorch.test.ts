/** docs/run/pytorch.md: a member of a team trains in her shared home, and another team preempts her. */
import type { Started } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster } from './support/cluster.ts'

const test = suite('PyTorch')
const cluster = new Cluster(test, {
  agents: 2,
  cpus: 1.5,
  secure: true,
  master: { preemption: 'guarantees', preemption_grace_ms: 2000 },
})
const home = '/srv/shared/ann'
const steps = 500

/** What `watch_groups.py` prints. */
interface Group {
  readonly job: string
  readonly cpu_secs: number
  readonly duration_secs: number
}
let watchers: Started[] = []

/** Runs a line as Ann, in her home, with her environment of Python. */
function asAnn(line: string): Promise<string> {
  const script = `cd && export PATH="$HOME/env/bin:$PATH" && ${line}`
  return cluster.server.run(['runuser', '-u', 'ann', '--', 'bash', '-c', script])
}

/** The output of both ranks, once the job has finished. */
async function outputOf(job: string): Promise<string> {
  await asAnn(`meseta job wait ${job} --timeout 15m`)
  return asAnn(`meseta job logs ${job} 1 0 && meseta job logs ${job} 1 1`)
}

const weightsIn = (output: string) => output.match(/^weights \w{64}$/gm) ?? []

cluster.test('a member runs in her home as herself, once her team may use that user', async () => {
  await cluster.server.makeCommandsPatient()
  const addUser = `useradd --uid 4242 --home-dir ${home} --no-create-home ann`
  await Promise.all(cluster.hosts.all.map((host) => host.run(addUser)))
  await cluster.server.run(`install -d -m 700 -o ann ${home}`)
  await cluster.meseta('team add lab')
  await asAnn(await cluster.meseta('team member add lab ann'))
  await asAnn(`ln -s ${program('pytorch')} env && cp /opt/meseta/examples/engines/pytorch/* .`)

  const run = 'meseta job run --wait --retries 0 --workdir . --inherit-env'
  const closed = await asAnn(`${run} closed -- pwd; meseta job logs closed --stderr`)
  assert.match(closed, /the user team-lab cannot enter the workdir on h[23]/)

  await cluster.meseta('team set lab --users ann')
  const own = 'DATA=set MESETA_NATS_CREDENTIALS=$(find ~/.config -name "*.creds")'
  await asAnn(`${own} ${run} --user ann open -- 'env >variables'`)
  const variables = await asAnn('cat variables')
  assert.match(variables, /^DATA=set$/m)
  assert.not.match(variables, /creds/)
})

cluster.test('a preempted training resumes, and ends with the same weights', async () => {
  const watch = ['python3', '/opt/meseta/test/engines/clients/watch_groups.py']
  watchers = cluster.agents.map((host) => host.start(watch))
  await Promise.all(watchers.map((each) => each.says(/watching/)))
  await cluster.meseta('team add shop')
  await cluster.meseta('service run --cpus 0.5 shop/web -- sleep infinity')
  await cluster.healthy('shop/web')

  await asAnn(`./submit.sh calm ${steps}`)
  const calm = weightsIn(await outputOf('calm'))
  assert.equal(calm, [calm[0], calm[0]])
  cluster.say(`undisturbed: ${calm[0]}`)

  // Nobody reads this pipe, so the second checkpoint never completes, however fast the machine is.
  const blocked = asAnn(`until [ -e rough/checkpoint.pt ] && mkfifo rough/checkpoint.pt.new
    do sleep 0.05; done`)
  await asAnn(`./submit.sh rough ${steps}`)
  await blocked
  await cluster.meseta('team set shop --guarantee cpus:2')
  await cluster.meseta('service scale shop/web 4')
  await cluster.healthy('shop/web')
  assert.match(await asAnn('meseta job info rough'), /preempted/)

  await asAnn('rm rough/checkpoint.pt.new')
  await cluster.meseta('service scale shop/web 1')
  await cluster.meseta('team set shop --guarantee none')
  const rough = await outputOf('rough')
  assert.is(rough.match(/^rank [01] starts at step [1-4]00; preemptions: 1$/gm)?.length, 2, rough)
  assert.equal(weightsIn(rough), calm)
})

cluster.test('meseta usage agrees with the control groups within 5 %', async () => {
  const groups: Group[] = []
  for (const watcher of watchers) {
    watcher.child.stdin.end()
    groups.push(...JSON.parse((await watcher.ended).stdout))
  }
  for (const [job, tasks] of Object.entries({ calm: 2, rough: 4 })) {
    const own = groups.filter((each) => each.job === `lab/${job}`)
    assert.is(own.length, tasks, JSON.stringify(groups))
    const [row] = JSON.parse(await asAnn(`meseta usage --job ${job} -o json`))
    // Each task has asked for one CPU and one GB.
    const fields = {
      cpu_used_hours: 'cpu_secs',
      cpu_hours: 'duration_secs',
      mem_gb_hours: 'duration_secs',
    } as const
    for (const [field, counter] of Object.entries(fields)) {
      const told = row[field] * 3600
      const counted = own.reduce((sum, each) => sum + each[counter], 0)
      const figures = `${field} of ${job}: ${told.toFixed(2)} s; control groups: ${counted.toFixed(2)} s`
      cluster.say(figures)
      assert.ok(Math.abs(told / counted - 1) <= 0.05, figures)
    }
  }
})

test.run()
