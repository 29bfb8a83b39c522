"""An executor that prints the input of each task. printing-executor.mjs is its twin."""

import meseta

meseta.serve_tasks(lambda task: print(task.input, flush=True))
