/** applications/airflow/compose.yaml: shared folders, a setup that runs once, PostgreSQL, Redis and Celery. */
import { assert, suite } from '../support/suite.ts'
import { addAirflowImages } from './applications/airflow-images.ts'
import { Application } from './support/application.ts'
import { soon } from './support/cluster.ts'

const test = suite('Airflow from a Compose file')
const airflow = new Application(test, 'airflow', addAirflowImages)

const servers = ['apiserver', 'scheduler', 'dag-processor', 'triggerer', 'worker']
const services = ['postgres', 'redis', ...servers.map((name) => `airflow-${name}`)]

const plugin = `
def total(numbers):
    return sum(numbers)
`

const dag = `
import os, socket
from airflow.sdk import dag, task

@dag
def sums():
    @task
    def squares():
        return [number * number for number in range(40)]

    @task
    def report(numbers):
        from arithmetic import total
        print(f"sum {total(numbers)} by {os.getuid()} on {socket.gethostname()}.")

    report(squares())

sums()
`

let token = ''

async function request(path: string, method = 'GET', body?: object) {
  const headers = `-H 'Authorization: Bearer ${token}' -H 'Content-Type: application/json'`
  const curl = `curl -sS --fail-with-body -X ${method} ${headers} ${body ? '-d @-' : ''}`
  return JSON.parse(await airflow.run(`${curl} 127.0.0.1:8080/${path}`, JSON.stringify(body)))
}

async function logIn(): Promise<void> {
  const login = { username: 'airflow', password: 'airflow' }
  token = (await soon('a login', () => request('auth/token', 'POST', login))).access_token
}

/** The Redis in Airflow's own file has no password. */
const otherWarning = /warning(?!.*services\.redis asks for no password)/
const run = 'api/v2/dags/sums/dagRuns/first'

airflow.test('all services become healthy after the setup, at their first attempt', async () => {
  await airflow.run('mkdir dags logs plugins config')
  assert.not.match(await airflow.run('meseta apply -f compose.yaml'), otherWarning)
  await airflow.healthy(...services)
  for (const name of services) assert.equal((await airflow.info(name)).failures, [], name)
  await logIn()
})

airflow.test('a DAG that is put into ./dags runs to its end', async () => {
  await airflow.run('cat >plugins/arithmetic.py', plugin)
  await airflow.run('cat >dags/sums.py', dag)
  await soon('the DAG', () => request('api/v2/dags/sums', 'PATCH', { is_paused: false }))
  await request('api/v2/dags/sums/dagRuns', 'POST', { dag_run_id: 'first', logical_date: null })
  const outcome = await soon('the run to end', async () => {
    const { state } = await request(run)
    return ['success', 'failed'].includes(state) && state
  })
  assert.is(outcome, 'success')
})

airflow.test('the API server reads the log of the worker from ./logs', async () => {
  const worker = await airflow.run('meseta task exec airflow/airflow-worker -- uname -n')
  const line = `sum 20540 by 1000 on ${worker.trim()}.`
  const file = 'logs/dag_id=sums/run_id=first/task_id=report/attempt=1.log'
  const log = JSON.stringify(await request(`${run}/taskInstances/report/logs/1`))
  assert.match(log, line)
  assert.match(log, `/opt/airflow/${file}`)
  assert.match(await airflow.run(`cat ${file}`), line)
})

airflow.test('a second apply changes nothing, though the folders have filled', async () => {
  const tasks = () => airflow.run('meseta task ls --all -o name | sort')
  const before = await tasks()
  const said = await airflow.run('meseta apply -f compose.yaml')
  for (const unwanted of [otherWarning, /changes/]) assert.not.match(said, unwanted)
  await airflow.healthy(...services)
  assert.is(await tasks(), before)
  assert.match(await airflow.run('cat logs/setup.log'), /^set up by \S+\n$/)
})

airflow.test('a removal with --volumes deletes the database, and leaves the folders', async () => {
  const files = () => airflow.run('find /var/lib/meseta/up/*/volumes -name PG_VERSION')
  assert.is.not(await files(), '')
  await airflow.run('meseta remove -f compose.yaml --volumes --yes')
  await soon('the database to be deleted', async () => (await files()) === '')
  assert.is(await airflow.run('cat dags/sums.py'), dag)
})

test.run()
