/** What the command takes for a secret. */
import {
  looksSecret,
  maskSecrets,
  mentionsSecret,
  withoutUrlLogin,
} from '../../src/base/input/looks-secret.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('secrets that nobody has declared')

const wordsIn = (text: string) => text.trim().split(/\s+/)

test('a name is secret in every usual spelling', () => {
  const names = wordsIn(`
    HF_TOKEN hf_token hfToken hf-token hf.token HFTOKEN TOKEN2 GITHUB_TOKENS CLIENT_SECRET SECRETS
    PGPASSWORD dbPassword DB_PASSWORDS DB_PASSWD DB_PASS DBPASS PASS SSHPASS MYSQL_PWD DB_PW
    API_KEY apiKey APIKey x-api-key APIKEY KEY API_KEYS AWS_ACCESS_KEY_ID SECRETKEY PRIVATEKEY
    GITHUB_PAT REDISCLI_AUTH npm_config__authToken DOCKER_AUTH_CONFIG AZURE_CREDENTIALS CI_JOB_JWT
    GPG_PASSPHRASE AUTHORIZATION SLACK_WEBHOOK_URL SMTP_PSW RABBITMQ_ERLANG_COOKIE
    APP_SESSION SESSION_ID sessionId JSESSIONID PHPSESSID COOKIES DB_PSWD STRIPE_SK AUTH_HEADER`)
  for (const name of names) assert.ok(looksSecret(name, 'hunter2'), name)
  assert.ok(looksSecret('DB_PASS', '1234'))
  for (const name of ['BW_SESSION', 'OP_SESSION_my'])
    assert.ok(looksSecret(name, 'aB3+'.repeat(11)))
})

test('switches, numbers and the places of secrets are not secret', () => {
  const pairs = wordsIn(`
    TOKEN_FILE=t tokenFile=t KEY_PATH=k SECRETS_DIR=s PGPASSFILE=p MAX_TOKENS=4096 USE_AUTH=true
    TOKENIZERS_PARALLELISM=false GOOGLE_APPLICATION_CREDENTIALS=/home/ann/c.json GIT_ASKPASS=ask
    GIT_AUTHOR_NAME=Ann KEYBOARD=de MONKEY=x CACHE_BYPASS=all PATH=/bin:/usr/bin
    XDG_SESSION_TYPE=wayland DESKTOP_SESSION=gnome OS_AUTH_URL=https://login.example/v3
    AUTH_METHOD=oidc OAUTH_HOST=login.example COOKIE_DOMAIN=.shop.example OAUTH_CLIENT_ID=shop
    XDG_SESSION_ID=c2 GDMSESSION=ubuntu SESSION_MANAGER=local/h1:@/tmp/.ICE-unix/1 SESSION_DRIVER=redis
    TERM_SESSION_ID=3f2a9c1e-7b4d-4e8a-9c1e-7b4d4e8a9c1e ORACLE_SID=orcl LANGUAGE=sk:en`)
  for (const pair of pairs) assert.not(looksSecret(...(pair.split('=') as [string, string])), pair)
  assert.not(looksSecret('BASH_FUNC_module%%', '() { local key=name; eval "$key"; }'))
})

test('a name that may be that of a secret passes only with a value that cannot be one', () => {
  for (const [name, harmless, secret] of [
    ['TOKEN_URL', 'https://login.example/oauth2/v2.0/token', 'https://login.example/t/hunter2'],
    ['TOKEN_URL', 'https://login.example', 'https://login.example/token?k=hunter2'],
    ['SORT_KEY', 'created_at', 'hunter2'],
    ['PARTITION_KEY', 'userId', 'aBcDeFgHiJkLmNoP'],
    ['PUBLIC_KEY', 'ssh-ed25519 AAAAC3Nz ann@h1', 'hunter2'],
    ['JWT_PUBLIC_KEY', '-----BEGIN PUBLIC KEY-----\nMFkw\n-----END PUBLIC KEY-----\n', 'MFkw'],
    ['AUTH_HOST', 'login.example', 'ann:hunter2@login.example'],
    ['MYSQL_OPTS', '-p shop', '-phunter2'],
    ['DOCKER_OPTS', '-u app:app', '-u ann:hunter2'],
    ['ORACLE_LOGIN', 'ann@db/shop', 'ann/hunter2@db/shop'],
  ] as const) {
    assert.not(looksSecret(name, harmless), `${name}=${harmless}`)
    assert.ok(looksSecret(name, secret), `${name}=${secret}`)
  }
})

test('a value is secret under any name, and is masked', () => {
  const values = [
    'postgres://ann:hunter2@db/shop',
    'redis://:hunter2@cache',
    'HTTPS://ann:a/b#c@hunter2@host/',
    'https://hunter2hunter2hunter2@host/repo.git',
    'ann:hunter2@proxy:3128',
    'jdbc:postgresql://db/shop?user=ann&password=hunter2',
    'https://host/a.tgz?X-Amz-Signature=hunter2',
    'Server=db;Uid=ann;Pwd=hunter2;',
    'host=db password=hunter2',
    '-Xmx1g -Djavax.net.ssl.keyStorePassword=hunter2',
    '--verbose --api-key hunter2',
    "--opts=DB_PASSWORD='a hunter2'",
    '{"clientSecret": "hunter2"}',
    'Authorization: Bearer hunter2',
    '-----BEGIN OPENSSH PRIVATE KEY-----\nhunter2',
    `ghp_${'hunter2'.repeat(5)}`,
    'NATS://hunter2@broker',
    '-s -u ann:hunter2',
    '-uann:hunter2',
    '--user=ann:hunter2',
    '--proxy-user "Ann:hunter2"',
    'curl -su ann:hunter2',
    'docker run tools curl -u ann:hunter2',
    'mysql -phunter2',
    "/usr/bin/mysqldump -h db -p'a hunter2' shop",
    '-uroot -phunter2',
    'sshpass -p hunter2 ssh h1',
    'redis-cli -h cache -a hunter2',
    'docker login -u ann -p hunter2',
    'ann/hunter2@db',
    'ann/hunter2@//db:1521/shop',
    'ann/hunter2@db.shop.example:1521/shop',
    'sqlplus -s ann/hunter2@db/shop',
    'jdbc:oracle:thin:ann/hunter2@db:1521:shop',
    'https://host/a;jsessionid=hunter2',
    `sk_live_${'hunter2'.repeat(4)}`,
  ]
  for (const value of values) {
    assert.ok(looksSecret('SETTING', value), value)
    assert.not.match(maskSecrets(value), 'hunter2')
  }
})

test('addresses and options without a secret pass', () => {
  const values = wordsIn(`
    ssh://git@host/repo git@host:repo http://host:8080/@scope/name http://[::1]:80/@a app:1@sha256:ab
    docker://host:5000/app:1@sha256:ab --password=$PASSWORD --token-file=/t -Dcredentials.provider=a.B`)
  for (const value of values) assert.not(looksSecret('SETTING', value), value)
})

test('commands, paths and versions that resemble a login pass', () => {
  for (const value of [
    'mkdir -pv a',
    'mysql -u ann -p shop',
    'mysql -p$PASSWORD',
    'mysql shop && mkdir -pv a',
    'find /var/lib/mysql -print',
    'docker run -u 1000:1000 a',
    'docker run --rm --user=app:app a',
    'docker run -u app --name mysql -p3306:3306 a',
    '--user=www-data:www-data',
    'rsync -u h1:data .',
    'date -u +%H:%M',
    'ssh -p2222 ann@h1',
    ...wordsIn(`
      /home/ann@corp/bin home/ann@corp/bin ./a/b@c node_modules/@types img/logo@2x.png mail/ann@shop.example
      @scope/name@next actions/checkout@v4 org/model@main opt/python@3.11 library/a@sha256:12
      hdfs/h1@SHOP.EXAMPLE`),
  ])
    assert.not(looksSecret('SETTING', value), value)
})

test('a message has a URL without its login, whatever the password contains', () => {
  for (const login of ['ann:a', 'token', 'ann:a@b', 'ann:a/b', 'ann:a#b?c'])
    assert.is(withoutUrlLogin(`git+https://${login}@host/a`), 'git+https://host/a')
})

test('a file of settings counts as secret by any mention of one', () => {
  const property = (name: string) => `<name>${name}</name>\n  <value>a.B</value>`
  for (const name of ['fs.s3a.secret.key', 'db.pwd', 'fs.azure.account.key.shop', 'gpg.passphrase'])
    assert.ok(mentionsSecret(property(name)), name)
  for (const name of ['fs.s3a.aws.credentials.provider', 'hadoop.security.authentication'])
    assert.not(mentionsSecret(property(name)), name)
})

test.run()
