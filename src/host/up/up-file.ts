/** The file in which `meseta up` describes its processes. */

/** Contents of `up.json`, for programs that inspect or disturb the processes. */
export interface UpFile {
  readonly pid: number
  readonly nats: string
  readonly cluster: string
  readonly work_dir: string
  /**
   * Process ids by name: `nats-server` (`nats-server-1`, ... if there are several), `master-1`,
   * `agent-1`, ..., without processes that are down. `gateway` serves the web pages. `scheduler`,
   * for services and jobs, may come later, and `proxy` with the first route. Nodes that share a process
   * have the same id.
   */
  readonly pids: Readonly<Record<string, number>>
}
