import { plainCluster, Topic } from '../scenario.ts'

export const topic = new Topic('Addresses')

topic.scenario(
  '`MESETA_NATS_URL` names a broker',
  'the framework subscribes there and runs its tasks',
  async (sdk) => {
    const program = await sdk.framework(await plainCluster())
    await program.launch({ id: 'one', command: 'true' })
    await program.status('one', 'TASK_FINISHED')
  },
)
