/**
 * Settings that several commands share. They are at the top level of the file, outside any table.
 */
import Type from 'typebox'
import { defaultCluster } from '../../protocol/subjects.ts'
import { usage } from '../base/command-error.ts'

/** Where to find the broker. */
export const defaultNatsUrl = 'nats://127.0.0.1:4222'

/** How to reach a cluster. */
export const connectionSettings = {
  nats_url: Type.String({
    description: 'addresses of NATS servers, separated by commas',
    default: defaultNatsUrl,
    flag: 'nats',
    placeholder: 'URL',
  }),
  nats_credentials: Type.String({
    description:
      'credentials file for NATS, or a directory with one file for each node; empty: none',
    default: '',
    placeholder: 'FILE',
  }),
  nats_ca: Type.Optional(
    Type.String({
      description: "certificate of the authority that signed the brokers' certificates",
      default: '',
      placeholder: 'FILE',
    }),
  ),
  nats_cert: Type.Optional(
    Type.String({
      description: 'client certificate, for brokers that require one',
      default: '',
      placeholder: 'FILE',
    }),
  ),
  nats_key: Type.Optional(
    Type.String({
      description: 'key of the client certificate; default: in the same file',
      default: '',
      placeholder: 'FILE',
    }),
  ),
  cluster: Type.String({
    description: 'name of the cluster',
    default: defaultCluster,
    placeholder: 'NAME',
  }),
  request_timeout_ms: Type.Integer({
    description: 'time-out for answers, in milliseconds',
    default: 5000,
    minimum: 1,
    placeholder: 'MS',
  }),
}

/** How to print results. */
export const outputSettings = {
  output: Type.Enum(['table', 'wide', 'json', 'name'], {
    description: 'output format: table, wide (more columns), json, name (ids only)',
    default: 'table',
    short: 'o',
  }),
}

/** For commands whose output changes. */
export const watchSettings = {
  watch: Type.Boolean({
    description: 'refresh the output until interrupted',
    default: false,
    short: 'w',
  }),
  interval_ms: Type.Integer({
    description: 'refresh interval of --watch, in milliseconds',
    default: 2000,
    minimum: 100,
    placeholder: 'MS',
  }),
}

/** For irreversible commands. */
export const yesSetting = {
  yes: Type.Boolean({
    description: 'confirm an irreversible action',
    default: false,
    short: 'y',
  }),
}

/**
 * Continues only with `--yes`.
 * @param consequence what would happen, for the sentence
 * @throws CommandError USAGE
 */
export function confirmed({ yes }: { readonly yes: boolean }, consequence: string): void {
  if (!yes) throw usage(`--yes: is required, because ${consequence}`)
}

/** How a node logs. */
export const logSettings = {
  log_level: Type.Enum(['trace', 'debug', 'info', 'warn', 'error', 'fatal'], {
    description: 'minimum level of logged lines',
    default: 'info',
  }),
  log_format: Type.Enum(['auto', 'json', 'pretty'], {
    description: 'format of log lines: json or text; auto: text on a terminal',
    default: 'auto',
  }),
}

/** Where settings come from. This setting itself cannot be in the file. */
export const configSetting = {
  config: Type.String({
    description:
      'configuration file (default: ./meseta.toml, else ~/.config/meseta/config.toml, else /etc/meseta/config.toml)',
    default: '',
    placeholder: 'FILE',
  }),
}
