/** The differences that the manual lists, and how a test recognizes each. */
import type { Owner } from './cases.ts'

/** A value is undefined where the container lacks the fact. */
export interface Difference {
  readonly owner: Owner
  readonly service: string
  readonly fact: string
  readonly docker: string | undefined
  readonly meseta: string | undefined
}

type Rule = (difference: Difference) => boolean

/** Only Docker's container has it. */
const lacks =
  (pattern: RegExp): Rule =>
  ({ fact, meseta }) =>
    pattern.test(fact) && meseta === undefined
/** Meseta's container has another value. The pattern is for `FACT = VALUE`. */
const has =
  (pattern: RegExp): Rule =>
  ({ fact, meseta }) =>
    meseta !== undefined && pattern.test(`${fact} = ${meseta}`)
const any =
  (...rules: Rule[]): Rule =>
  (difference) =>
    rules.some((rule) => rule(difference))
/** The pattern is for `OWNER/SERVICE`. */
const only =
  (pattern: RegExp, ...rules: Rule[]): Rule =>
  (difference) =>
    pattern.test(`${difference.owner}/${difference.service}`) && any(...rules)(difference)

/** Where today's Docker differs from Debian's 20.10: see daemon/pkg/oci and profiles/seccomp in Moby's source. */
export const isAsInLaterDocker = any(
  has(/^masked (\/proc\/interrupts|\/sys\/devices\/(virtual\/powercap|.*\/thermal_throttle)) /),
  has(/^call (pkey_\w+|process_vm_\w+|name_to_handle_at) /),
  only(/\/(?!privileged|unconfined|profile)/, lacks(/^call (io_uring_|socket\(AF_(ALG|VSOCK))/)),
  only(/privileged/, has(/^(bounding|permitted|effective) (BPF|CHECKPOINT_RESTORE|PERFMON) /)),
  has(/^namespace cgroup = its own/),
)

/** By the first column of the table. */
export const listed: Readonly<Record<string, Rule>> = {
  MKNOD: any(
    only(/\/(?!cap-add$|device-read|privileged)/, lacks(/^\w+ MKNOD$/)),
    only(/\/device$/, lacks(/^\w+ new device /)),
  ),
  'system calls': only(
    /\/(?!privileged|unconfined|profile)/,
    lacks(/^call (vmsplice|io_pgetevents|futex_waitv|quotactl_fd)$/),
  ),
  '`/dev/shm`': only(/\/(?!tmpfs$)/, has(/^size \/dev\/shm /)),
  swap: only(/limits$/, has(/^limit swap = (67108864|0)$/)),
  '`oom_score_adj`': has(/^\/proc\/self\/oom_score_adj = 1000$/),
  'a device as a volume': only(/device-volume/, has(/^read device \/mnt\/disk /)),
  'modes of devices': any(
    only(/device-read/, has(/^device \/dev\/given = 604[04]0 /)),
    has(/^owner \/dev\/null /),
  ),
  'read-only mounts': only(
    /read-only|network$|volumes-from|folder/,
    has(/^mount \/(etc\/[\w.]+|mnt\/data|mnt\/file) nodev /),
  ),
  'flags of other mounts': any(
    lacks(/^mount \/(|mnt\/data|sys\/fs\/cgroup\/\*) master$/),
    lacks(/^mount \/proc\/(bus|fs|irq|sys|sysrq-trigger) no(suid|dev|exec)$/),
  ),
  secrets: only(
    /secret$/,
    lacks(/^mount \/run\/secrets\/key ro/),
    has(/^writable \/run\/secrets\/key /),
  ),
  'host name': only(
    /network$|dns$/,
    has(/^hostname = the host's/),
    lacks(/^variable HOSTNAME|\/etc\/hostname/),
  ),
  '`/etc/resolv.conf`': any(
    lacks(/^nameserver 127.0.0.11/),
    only(/network$/, has(/^mount \/etc\/resolv.conf ro /), lacks(/^writable \/etc\/resolv.conf/)),
  ),
  'further files and variables': any(
    has(
      /^(variable MES(ETA|OS)_|mount \/mnt\/mesos\/sandbox exists|link \/dev\/core |writable \/sys\/fs\/cgroup )/,
    ),
    only(/main|sidecar/, has(/^mount (\/mnt\/mesos\/sandbox)?\/shared exists/)),
    only(/process/, has(/^mount \/dev\/init /), lacks(/^mount \S+\/docker-init /)),
  ),
  'a team': only(
    /^team/,
    has(/^(Uid|Gid) = [1-9]|^group \d{6}|^NoNewPrivs = 1|^variable (HOME|LOGNAME|SHELL|USER) /),
    has(/^mount \/etc\/(passwd|group) |^owner (\/mnt\/data|\/run\/secrets\/key) /),
    has(/^limit (pids = 4096|memory = 134217728|swap = (134217728|0))$/),
    only(/read-only/, has(/^size \/mnt\/memory = 134217728/)),
    lacks(/^(bounding|permitted|effective|group|writable) |^call chroot/),
  ),
  'root in a team': only(/^trusted\/(?!cap-)/, has(/^(bounding|permitted|effective) NET_ADMIN /)),
}
