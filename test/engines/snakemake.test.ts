/** examples/engines/snakemake, as docs/run/slurm.md uses it: two members, and a host without their folders. */
import type { JobState } from '../../protocol/work/index.ts'
import type { Host } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster, soon } from './support/cluster.ts'

const test = suite('Snakemake')
const cluster = new Cluster(test, { agents: 2, secure: true })
const prefix = program('snakemake')
const uids = { ann: 2001, bob: 2002 }
type Member = keyof typeof uids
const members = ['ann', 'bob'] as const

/** Where the members log in. It runs no tasks. */
let login: Host

const folderOf = (who: Member) => `/srv/shared/${who}`
const as = (who: Member, line: string) => [
  ...['runuser', '-u', who, '--', 'bash', '-c'],
  `cd ${folderOf(who)}; export PATH=${prefix}/bin:$PATH; ${line}`,
]

/** Snakemake leads a process group, as on a terminal. The file `pid` has its id. */
const snakemake = (who: Member) =>
  login.start(
    as(
      who,
      'echo $$ >pid; exec setsid env --default-signal=INT snakemake --profile /opt/meseta/examples/engines/snakemake',
    ),
  )

const atWork = async (who: Member) =>
  (await cluster.json<JobState[]>(`job ls --owner ${who} --state running,waiting`)).length

async function totalOf(who: Member, workflow: ReturnType<typeof snakemake>): Promise<string> {
  const { code, stderr } = await workflow.ended
  assert.is(code, 0, stderr)
  return login.run(as(who, 'cat total'))
}

cluster.test('two members run one workflow at once, and each gets her own result', async () => {
  const [bad] = cluster.agents as [Host]
  login = (await cluster.hosts.add(1))[0]!
  await cluster.meseta('team add lab --member-users')
  for (const who of members) {
    for (const host of cluster.hosts.all) await host.run(`useradd -m -u ${uids[who]} ${who}`)
    await login.run(`install -d -m 700 -o ${who} -g ${who} ${folderOf(who)}`)
    await login.run(
      as(who, await cluster.meseta(`team member add lab ${who} | grep -o 'meseta join .*'`)),
    )
    const numbers = who === 'ann' ? '1 2' : '2 3'
    await login.run(
      as(who, `cp /opt/meseta/test/engines/snakemake/Snakefile .; echo ${numbers} >numbers.txt`),
    )
  }
  await bad.run('mount -t tmpfs none /srv/shared')
  // Jobs go to the fullest host, so this service draws them to the bad one.
  await cluster.meseta(`service run idle --cpus 1 --attribute test_host:${bad.name} -- sleep 1d`)
  await cluster.healthy('idle')
  const ofAnn = snakemake('ann')
  const ofBob = snakemake('bob')
  assert.equal([await totalOf('ann', ofAnn), await totalOf('bob', ofBob)], ['ann 5\n', 'bob 13\n'])
  const jobs = await cluster.json<JobState[]>('job ls')
  assert.equal(
    jobs.map(({ last }) => last?.state),
    Array(6).fill('finished'),
  )
  assert.ok(
    jobs.some(({ last }) => last?.failures),
    'no task has met the bad host',
  )
})

cluster.test("Ctrl-C ends her jobs, and not her teammate's", async () => {
  for (const who of members) await login.run(as(who, 'rm total began; touch hold'))
  const ofAnn = snakemake('ann')
  const ofBob = snakemake('bob')
  for (const who of members) await soon(`the step of ${who}`, () => login.run(as(who, 'ls began')))
  await login.run(as('ann', 'kill -INT -- -$(cat pid)'))
  await ofAnn.ended
  await soon("Ann's job to end", async () => (await atWork('ann')) === 0)
  assert.is(await atWork('bob'), 1)
  await login.run(as('bob', 'rm hold'))
  assert.is(await totalOf('bob', ofBob), 'bob 13\n')
  assert.is((await login.try(as('ann', 'test -e total'))).code, 1)
})

cluster.test('her shell runs as her account, and ends with its job', async () => {
  const place = `--attribute test_host:${cluster.agents[1]!.name} --workdir .`
  const shell = `script -qec 'meseta run -it ${place} -- bash --norc' /dev/null`
  const { code, stdout } = await login.try(
    as('ann', shell),
    'echo "$(id -un) in $PWD on $(tty)"; exit 7\n',
  )
  assert.match(stdout, `ann in ${folderOf('ann')} on /dev/pts/`)
  assert.is(code, 7)
  assert.is(await atWork('ann'), 0)
})

test.run()
