/** The kernel's names of resource limits, in the order of their numbers and of /proc/PID/limits. */
export const rlimitNames: readonly string[] = [
  ...['cpu', 'fsize', 'data', 'stack', 'core', 'rss', 'nproc', 'nofile', 'memlock', 'as', 'locks'],
  ...['sigpending', 'msgqueue', 'nice', 'rtprio', 'rttime'],
]
