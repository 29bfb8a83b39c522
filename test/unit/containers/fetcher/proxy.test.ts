/** Which proxy a download uses. */
import { proxyFor, proxyVariables } from '../../../../src/containers/fetcher/proxy.ts'
import { assert, suite } from '../../../support/suite.ts'

const test = suite('proxies of downloads')

test('each scheme has its own proxy, lower case wins, and all_proxy is the default', () => {
  const http = new URL('http://files/a')
  const https = new URL('https://files/a')
  const env = { http_proxy: 'one:3128', HTTP_PROXY: 'http://two' }
  assert.equal([proxyFor(http, env), proxyFor(https, env)], ['http://one:3128', undefined])
  assert.is(proxyFor(https, { ...env, ALL_PROXY: 'http://three' }), 'http://three')
  assert.equal(proxyVariables(env), { http_proxy: 'one:3128', HTTP_PROXY: 'one:3128' })
})

test('no_proxy names domains, addresses, networks and ports', () => {
  const no_proxy =
    'Example.com, .lan,*.test files:8080,10.0.0.0/8,192.0.2.1,::1,fd00::/8,1.2.3.4/99'
  const isDirect = (host: string) =>
    proxyFor(new URL(`http://${host}/`), { http_proxy: 'proxy', no_proxy }) === undefined
  const direct = ['example.com', 'a.example.com.', 'a.lan', 'a.test', 'files:8080', '10.2.3.4']
  for (const host of [...direct, '192.0.2.1:81', '[::1]', '[fd00::7]'])
    assert.ok(isDirect(host), host)
  for (const host of ['myexample.com', 'files', '11.0.0.1', '192.0.2.10', '[fe80::1]', '1.2.3.4'])
    assert.not(isDirect(host), host)
  assert.is(proxyFor(new URL('http://a/'), { http_proxy: 'proxy', NO_PROXY: '*' }), undefined)
})

test.run()
