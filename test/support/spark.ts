/** An executor as a driver of Spark describes it. */
import type { ExecutorTemplate } from '../../src/engines/spark/executor-task.ts'

export const template: ExecutorTemplate = {
  spark: { home: '/nowhere/spark', coreJar: 'spark-core_2.13-0.0.1.jar', pythonFolder: '' },
  settings: {
    ...{ cores: 1, slots: 1, heap: 1024, mem: 1408, gpus: 0 },
    driverUrl: 'spark://CoarseGrainedScheduler@10.0.0.9:4000',
    ...{ javaHome: '/nowhere/java', javaOptions: [], sparkHome: '' },
    ...{ classPath: '', libraryPath: '', localDirs: '' },
    env: { _SPARK_AUTH_SECRET: 'hunter2' },
  },
}
