/** How `meseta spark` finds Spark, and starts executors and drivers. A script stands in for Java. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { dirname, join } from 'node:path'
import { type Channel, listenForDriver } from '../../../../src/engines/spark/channel.ts'
import { heapThatFits } from '../../../../src/engines/spark/defaults.ts'
import { driverJob } from '../../../../src/engines/spark/driver-job.ts'
import { restoredForDriver } from '../../../../src/engines/spark/driver-variables.ts'
import { executorTask } from '../../../../src/engines/spark/executor-task.ts'
import {
  clusterManagerFor,
  environmentOf,
  findSpark,
} from '../../../../src/engines/spark/installation.ts'
import { sparkArguments } from '../../../../src/engines/spark/options.ts'
import { meseta } from '../../../support/meseta.ts'
import { optionsOf, template } from '../../../support/spark.ts'
import { assert, suite } from '../../../support/suite.ts'
import { temporaryDirectory } from '../../../support/temp.ts'

const test = suite('launching Spark')
const { coreJar } = template.spark

function folderWith(files: Record<string, string>): string {
  const folder = temporaryDirectory('spark')
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), content, { mode: 0o755 })
  }
  return folder
}

/** Runs an executor's command in a sandbox. */
function runExecutor(sandbox: string, settings: Partial<typeof template.settings>) {
  const given = { ...template, settings: { ...template.settings, ...settings } }
  const [, ...words] = executorTask(given, 'app', '7').command?.arguments ?? []
  const env = { PATH: '/nowhere', MESOS_SANDBOX: sandbox, MESETA_IP: '10.0.0.1' }
  return spawnSync('/bin/sh', words, { env, encoding: 'utf8' })
}

test('an executor finds a fetched Spark, and options reach Java as they are', () => {
  const sandbox = folderWith({
    [`my spark/jars/${coreJar}`]: '',
    'java/bin/java': '#!/bin/sh\nprintf "%s\\n" "$@"',
  })
  const javaOptions = ['-Dx=$(id) *', '-Xlog:gc:{{APP_ID}}-{{EXECUTOR_ID}}']
  const { stdout } = runExecutor(sandbox, { javaHome: join(sandbox, 'java'), javaOptions })
  const words = stdout.trim().split('\n')
  assert.is(words[1], `${sandbox}/my spark/conf:${sandbox}/my spark/jars/*`)
  assert.ok(words.includes('-Dx=$(id) *') && words.includes('-Xlog:gc:app-7'), stdout)
  assert.equal(words.slice(-2), ['--hostname', '10.0.0.1'])
})

test('an executor says what its agent lacks', () => {
  const sandbox = folderWith({ 'spark/jars/spark-core_2.13-0.0.2.jar': '', 'bin/java': '' })
  assert.match(runExecutor(sandbox, {}).stderr, /lacks Java/)
  const { stderr } = runExecutor(sandbox, { javaHome: sandbox })
  assert.match(stderr, `lacks Spark: there is no jars/${coreJar}`)
})

test("an executor's variables are secrets", () => {
  const { command } = executorTask(template, 'app', '1')
  assert.equal(
    command?.environment?.variables?.map(({ name, type }) => [name, type]),
    [['_SPARK_AUTH_SECRET', 'SECRET']],
  )
  assert.not.match(String(command?.arguments), /hunter2/)
})

test('Spark is found through a link on the PATH, or in the packages of Python', async () => {
  const folder = folderWith({
    [`spark/jars/${coreJar}`]: '',
    'spark/bin/spark-submit': '',
    'venv/python3': '#!/bin/sh\necho "$0/../../spark"; echo "$0"',
    'links/other': '',
  })
  symlinkSync(join(folder, 'spark/bin/spark-submit'), join(folder, 'links/spark-submit'))
  const home = join(folder, 'spark')
  assert.equal(await findSpark({ PATH: join(folder, 'links') }), {
    home,
    coreJar,
    pythonFolder: '',
  })
  const pythonFolder = join(folder, 'venv')
  assert.equal(await findSpark({ PATH: pythonFolder }), { home, coreJar, pythonFolder })
  assert.match(
    await findSpark({ SPARK_HOME: folder }).catch(String),
    /SPARK_HOME is .* has no jars/,
  )
})

test('Spark before 4.2 is refused on Java 24 or later', async () => {
  const outcome = (release: string, java: string) => {
    const JAVA_HOME = folderWith({ 'bin/java': `#!/bin/sh\necho 'openjdk version "${java}"' >&2` })
    const spark = { ...template.spark, coreJar: `spark-core_2.13-${release}.jar` }
    return clusterManagerFor(spark, { JAVA_HOME }, [JAVA_HOME], () => {}).then(() => 'runs', String)
  }
  assert.match(await outcome('4.1.2', '25.0.3'), 'Spark 4.1 does not support Java 25')
  assert.match(await outcome('3.5.10', '24'), 'Spark 3.5 does not support Java 24')
  assert.is(await outcome('3.5.10', '1.8.0_402'), 'runs')
  assert.is(await outcome('4.1.2', '21.0.1'), 'runs')
  assert.is(await outcome('4.2.0', '25.0.3'), 'runs')
  assert.is(await outcome('4.10.0', '25.0.3'), 'runs')
})

test('the variables of spark-env.sh count', async () => {
  const home = folderWith({ 'bin/load-spark-env.sh': 'echo noise; export A="b=c\nd"' })
  const env = await environmentOf({ ...template.spark, home }, { PATH: process.env.PATH })
  assert.equal([env.A, env.SPARK_HOME], ['b=c\nd', home])
})

test('the default heap fits the largest agent', () => {
  const agent = (value: number) => ({
    total_resources: [{ name: 'mem', type: 'SCALAR' as const, scalar: { value } }],
  })
  const heaps = [[512, 16_000], [512, 1000], [512]].map((all) => heapThatFits(all.map(agent)))
  assert.equal(heaps, [1024, 616, 480])
})

test('Spark gets its own options, and the number of executors as a setting', () => {
  const options = optionsOf({ role: 'lab', conf: ['a=b, c'], num_executors: '3', verbose: true })
  const conf = ['--conf', 'a=b, c', '--conf', 'spark.executor.instances=3']
  assert.equal(sparkArguments(options), [...conf, '--verbose'])
})

test('mistakes are reported before the cluster is asked', async () => {
  const mistakes = {
    '--master yarn': /'--master'\n.*Leave out --master/,
    '--keytab my.keytab': /does not support Kerberos/,
    '--name missing': /there is no file .*app\.py/,
    '--executor-memory 1.5g': /must be like 512m or 4g/,
    '--num-executors two': /must be a whole number/,
    '--conf spark.a': /must be KEY=VALUE/,
    '--files a.txt,b.txt#c.txt': /renames files only on YARN: 'b.txt#c.txt'/,
    '--no-wait': /needs --deploy-mode cluster/,
  }
  for (const [line, message] of Object.entries(mistakes)) {
    const { code, stderr } = await meseta(['spark', 'submit', ...line.split(' '), 'app.py'])
    assert.match(stderr, message)
    assert.is(code, 2, line)
  }
})

const surroundings = {
  spark: undefined,
  meseta: ['/node', '/main.js'],
  natsUrl: 'tls://10.0.0.9:4222',
  heap: 1024,
} as const

function valueAfter(command: unknown, flag: string): string | undefined {
  return (command as string[])[(command as string[]).indexOf(flag) + 1]
}

test('a driver in the cluster gets local files in its sandbox, and fetches the others itself', () => {
  const jars = '/lib/a.jar,local:/srv/b.jar,hdfs://name/c.jar,file:///lib/d.jar'
  const options = optionsOf({ jars, archives: '/env.tgz#env', conf: ['spark.driver.memory=8g'] })
  const { document, files } = driverJob(options, ['/my app.py', '--jars', 'x'], surroundings)
  assert.equal(files, ['/lib/a.jar', '/lib/d.jar', '/env.tgz', '/my app.py'])
  assert.is(
    valueAfter(document.command, '--jars'),
    './a.jar,local:/srv/b.jar,hdfs://name/c.jar,./d.jar',
  )
  assert.is(valueAfter(document.command, '--archives'), './env.tgz#env')
  assert.equal(document.command?.slice(-3), ['./my app.py', '--jars', 'x'])
  assert.equal([document.cpus, document.mem, document.retries], [1, 8192 + 820, 0])
  assert.equal(document.headroom, { cpus: 1, mem: 1408, gpus: 0, count: 1 })
})

test("a driver in the cluster logs in with a stored secret, and never gets the caller's login", () => {
  const login = { nats_credentials: '/admin.creds', nats_ca: '/ca.pem', nats_cert: '/admin.pem' }
  const { document, files } = driverJob(optionsOf(login), ['local:/app.jar'], surroundings)
  assert.equal(files, ['/ca.pem'])
  assert.not.match(JSON.stringify(document), /admin/)
  assert.is(
    document.secrets?.[valueAfter(document.command, '--nats-credentials')!],
    'spark-credentials',
  )
})

test('with the login of its task, a driver needs no secret, and runs as the user of its team', () => {
  const own = { ...surroundings, hasTaskLogin: true, isInTeam: true }
  const { document } = driverJob(
    optionsOf({ nats_credentials: '/ann.creds' }),
    ['local:/a.jar'],
    own,
  )
  assert.equal([document.login, document.user], [['framework'], undefined])
  assert.not.match(JSON.stringify(document), /creds|credentials|"--nats"/)
})

test("a login in the address of a broker stays out of the driver's job", () => {
  for (const natsUrl of ['nats://ann:hunter2@one', 'nats://one,hunter2@two']) {
    const options = optionsOf({ nats_url: natsUrl })
    const { document } = driverJob(options, ['local:/app.jar'], { ...surroundings, natsUrl })
    assert.not.match(JSON.stringify(document), /hunter2|"--nats"/)
    assert.equal({ ...document.secrets }, { MESETA_NATS_URL: 'spark-nats-url' })
    const own = optionsOf({ driver_nats: natsUrl })
    assert.throws(() => driverJob(own, ['app.py'], surroundings), /must not contain a login/)
  }
})

test('the variables of a driver reach Spark, but do not configure the command that starts it', () => {
  const driver_env = ['NODE_OPTIONS=-r x', 'MESETA_ROLE=other', 'LD_PRELOAD=x.so', 'JAVA_HOME=/j']
  const options = optionsOf({ driver_env, driver_secret: ['MESETA_NATS_URL=url'] })
  const { env, secrets } = driverJob(options, ['local:/app.jar'], surroundings).document
  const ofTask = { MESETA_NATS_URL: 'own', ...env, ...secrets }
  const names = ['NODE_OPTIONS', 'MESETA_ROLE', 'LD_PRELOAD', 'JAVA_HOME', 'MESETA_NATS_URL']
  assert.equal(
    names.map((name) => ofTask[name]),
    [undefined, undefined, undefined, '/j', 'own'],
  )
  const { SPARK_SUBMITTER: _, ...restored } = restoredForDriver(ofTask)
  assert.equal(restored, {
    NODE_OPTIONS: '-r x',
    MESETA_ROLE: 'other',
    LD_PRELOAD: 'x.so',
    JAVA_HOME: '/j',
    MESETA_NATS_URL: 'url',
  })
})

test('only a program that knows the token is taken for the driver', async () => {
  let accept: (channel: Channel) => void = () => {}
  const accepted = new Promise<Channel>((resolve) => {
    accept = resolve
  })
  const listener = await listenForDriver((channel) => accept(channel))
  const [port, token = ''] = listener.variables.MESETA_SPARK_CHANNEL!.split(':')
  const say = (first: string, name: string) => {
    const socket = connect(Number(port), '127.0.0.1').on('error', () => {})
    socket.end(`${first}\n{"type":"start","name":"${name}"}\n{"type":"stop"}\n{"ty`)
    return once(socket.resume(), 'close').catch(() => {})
  }
  try {
    await say('0'.repeat(token.length), 'stranger')
    await say(token, 'driver')
    const { start, messages } = await accepted
    const heard = []
    for await (const { type } of messages) heard.push(type)
    assert.equal([start.name, heard], ['driver', ['stop']])
  } finally {
    listener.close()
  }
})

test.run()
