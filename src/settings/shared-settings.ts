/**
 * Settings that several commands share. They are at the top level of the file, outside any table.
 */
import Type from 'typebox'
import { defaultCluster } from '../../protocol/subjects.ts'
import { usage } from '../base/command-error.ts'
import * as option from './option.ts'

/** Where to find the broker. */
export const defaultNatsUrl = 'nats://127.0.0.1:4222'

/** How to reach a cluster. */
export const connectionSettings = {
  nats_url: option.text(
    'addresses of NATS servers, separated by commas; your "meseta up" comes before the default',
    'URL',
    {
      default: defaultNatsUrl,
      flag: 'nats',
    },
  ),
  nats_credentials: option.text(
    'credentials file for NATS, or a directory with one file for each node; empty: none',
    'FILE',
  ),
  nats_ca: Type.Optional(
    option.text("certificate of the authority that signed the brokers' certificates", 'FILE'),
  ),
  nats_cert: Type.Optional(option.text('client certificate, for brokers that require one', 'FILE')),
  nats_key: Type.Optional(
    option.text('key of the client certificate; default: in the same file', 'FILE'),
  ),
  cluster: option.text('name of the cluster', 'NAME', { default: defaultCluster }),
  request_timeout_ms: option.integer('time-out for answers, in milliseconds', 5000, {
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
  watch: option.flag('refresh the output until interrupted', { short: 'w' }),
  interval_ms: option.integer('refresh interval of --watch, in milliseconds', 2000, {
    minimum: 100,
    placeholder: 'MS',
    onlyWith: 'watch',
  }),
}

/** For irreversible commands. */
export const yesSetting = {
  yes: option.flag('confirm an irreversible action', { short: 'y' }),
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
  config: option.text(
    'configuration file (default: ./meseta.toml, else ~/.config/meseta/config.toml, else /etc/meseta/config.toml)',
    'FILE',
  ),
}
