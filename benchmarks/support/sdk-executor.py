"""An executor for benchmarks/executors.ts, whose tasks do nothing."""

import meseta

meseta.serve_tasks(lambda task: None)
