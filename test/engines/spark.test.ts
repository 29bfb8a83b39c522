/** What a user of Spark gets from `meseta up`. CI runs its first test; spark-hosts.test.ts has the costly cases. */
import { hostsProblem } from '../support/hosts/index.ts'
import { upOnHost } from '../support/hosts/up.ts'
import { assert, suite } from '../support/suite.ts'
import { soon } from './support/cluster.ts'
import { Spark, says, sparkProcesses, sparkPrograms } from './support/spark.ts'

const test = suite('Spark')
const withHosts = test.skipIf(hostsProblem())
const limit = { timeoutMs: 1_200_000 }
const spark = new Spark()
const host = upOnHost(test, '--agents 2')

const listed = async (line: string) => (await host().run(`meseta ${line} -o name`)).trim()

withHosts(
  'a PySpark program gets, gives back and replaces executors until Ctrl-C',
  limit,
  async () => {
    const submit = spark.start(
      host(),
      'submit',
      ...['--role', 'lab', '--conf', 'spark.dynamicAllocation.executorIdleTimeout=1s'],
      ...['--conf', 'spark.executorEnv.STORAGE_KEY=hunter2'],
      ...['--conf', 'spark.python.authenticate.socketTimeout=300s'],
      ...[`${sparkPrograms}/words.py`, '--role', '$(id) *', '--role'],
    )
    await says(submit, /words: \['--role', '\$\(id\) \*', '--role'\]/)
    assert.match(await host().run('meseta framework ls'), /spark words\.py.*lab/)
    await soon('the idle executor to end', async () => (await listed('task ls')) === '')

    await host().run('touch /tmp/go-on')
    await says(submit, /counts: \[\('\$\(id\) \*', 1\), \('--role', 2\)\]/)
    await says(submit, /meseta: executor \d+ on agent-\d is lost/)

    const executor = await soon('an executor', async () => {
      const [pid] = (await host().run('pgrep --full CoarseGrainedExecutorBacken[d]')).split('\n')
      return /_SPARK_AUTH_SECRET=(\w{64})/.exec(await host().run(`cat /proc/${pid}/environ`))
    })
    const visible = await host().run(
      'ps -efww; meseta task ls --all -o json; cat /proc/*/cmdline; true',
    )
    assert.not.ok(visible.includes(executor![1]!), "Spark's secret is visible")
    assert.not.match(await host().run('meseta task ls --all -o json'), /hunter2/)

    submit.kill('SIGINT')
    assert.is((await submit.ended).code, 130)
    await soon('the framework to end', async () => (await listed('framework ls')) === '')
    await soon('the processes to end', async () => (await sparkProcesses(host())) === '')
  },
)

test.leaveRestToRelease()

withHosts(
  'a jar runs on a fixed executor, and its exit code is that of the command',
  limit,
  async () => {
    await spark.buildSteps(host())
    const submit = spark.start(
      host(),
      'submit',
      '--num-executors',
      '1',
      ...['--conf', 'spark.yarn.queue=lab', 'steps.jar'],
    )
    submit.child.stdin.end('sum\nexit 3\n')
    const { code, stdout, stderr } = await submit.ended
    assert.equal({ code, stdout }, { code: 3, stdout: 'sum: 10\n' }, stderr)
    assert.match(stderr, /spark\.yarn\.queue has no effect/)
    assert.not.match(stderr, /compiling/)
  },
)

withHosts('if executors cannot start, the command ends with their last lines', limit, async () => {
  const options = ['--conf', 'spark.executor.extraJavaOptions=-javaagent:missing.jar']
  const submit = spark.start(host(), 'submit', ...options, 'steps.jar')
  submit.child.stdin.end('sum\n')
  const { code, stderr } = await submit.ended
  assert.match(stderr, /error: START_FAILED: executors do not start.*missing\.jar/s, stderr)
  assert.is(code, 1)
})

test.run()
