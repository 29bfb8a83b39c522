/** An executor that prints the input of each task. `printing-executor.py` is its twin. */
import { serveTasks } from 'meseta/framework'

await serveTasks(({ input }) => console.log(input))
