/** Registers the OpenTelemetry SDK. The standard `OTEL_` variables name the service, its collector and its sampler. */
import { UndiciInstrumentation } from '@opentelemetry/instrumentation-undici'
import { envDetector, hostDetector } from '@opentelemetry/resources'
import { NodeSDK } from '@opentelemetry/sdk-node'

new NodeSDK({
  // Makes spans for `fetch`, and sends `traceparent` to the payment provider.
  instrumentations: [new UndiciInstrumentation()],
  // These read only the environment and the host's name. The detectors for clouds would probe their metadata servers.
  resourceDetectors: [envDetector, hostDetector],
  // The SDK would otherwise export metrics and logs too.
  metricReaders: [],
  logRecordProcessors: [],
}).start()
