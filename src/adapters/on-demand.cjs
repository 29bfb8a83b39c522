/**
 * Packages that take longer to load than most commands run. This file is CommonJS, and the build keeps it so:
 * a user's bundler follows `require`, but would miss a package that `createRequire` loads.
 */
exports.loadPino = () => require('pino')
exports.loadPinoPretty = () => require('pino-pretty')
exports.loadNats = () => require('nats')
exports.loadOpenTelemetry = () => require('opentelemetry-api-1.9')
exports.loadHonoServer = () => require('@hono/node-server')
exports.loadAsn1 = () => require('@peculiar/asn1-schema')
exports.loadX509 = () => require('@peculiar/asn1-x509')
