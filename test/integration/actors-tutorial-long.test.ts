import { followActorsTutorial, makeTutorialCluster } from '../support/actors-tutorial.ts'
import { Hosts, hostsProblem } from '../support/hosts/index.ts'
import { suite } from '../support/suite.ts'

const test = suite('the tutorial for actors')
const onHosts = hostsProblem() === undefined ? test : test.skip

onHosts('every command works, and prints what the page shows', { timeoutMs: 600_000 }, async () => {
  const hosts = new Hosts()
  try {
    const all = await hosts.add(3)
    await Promise.all(all.map((host) => host.makeCommandsPatient()))
    await makeTutorialCluster(all)
    await followActorsTutorial(all)
  } finally {
    await hosts.close()
  }
})

test.run()
