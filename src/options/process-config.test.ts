import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultOptions } from './default-options.ts';
import { second } from './duration.ts';
import { ConfigFileError } from './option-errors.ts';
import { processConfigFile, processConfigString } from './process-config.ts';
import { memoryIo } from './test-support/memory-io.ts';
import type { Options } from './types.ts';

function read(text: string, env = {}): Options {
  const options = defaultOptions();
  processConfigFile('/etc/nats.conf', memoryIo({ '/etc/nats.conf': text }, env), options);
  return options;
}

function refusal(text: string, env = {}): ConfigFileError {
  try {
    read(text, env);
  } catch (error) {
    if (error instanceof ConfigFileError) return error;
    throw error;
  }
  return assert.fail(`accepted: ${text}`);
}

test('an unknown key is refused with its place and the nearest known key', () => {
  const error = refusal('port: 4222\nmax_paylod: 5\n');
  const line = '/etc/nats.conf:2:1: unknown field "max_paylod"';
  assert.equal(error.message, `${line} (did you mean "max_payload"?)\n`);
  assert.deepEqual(error.errors[0]?.place, { file: '/etc/nats.conf', line: 2, column: 1 });
});

test('suggestions inside a block are keys of that block', () => {
  const error = refusal('authorization {\n  passwort: x\n}');
  assert.match(error.message, /unknown field "passwort" \(did you mean "password"\?\)/);
});

test('all errors of a file are reported together, after its warnings', () => {
  const error = refusal('port: x\nping_interval: 5\nfoo: 1\nauthorization { user: 7 }');
  const lines = error.message.trimEnd().split('\n');
  assert.deepEqual(lines.slice(0, 4), [
    '/etc/nats.conf:2:1: invalid use of field "ping_interval": ping_interval should be converted to a duration',
    '/etc/nats.conf:1:0: "port" takes a whole number, not a string',
    '/etc/nats.conf:3:1: unknown field "foo"',
    '/etc/nats.conf:4:17: "user" takes a string, not a number: write it in quotes',
  ]);
  assert.equal(error.warnings.length, 1);
});

test('a value of the wrong kind is described by what the option takes, without showing it', () => {
  const cases: [text: string, message: string][] = [
    [
      'authorization { user: a, password: 482913 }',
      '1:25: "password" takes a string, not a number: write it in quotes',
    ],
    [
      'jetstream { durability: true }',
      '1:12: "durability" takes "synced" or "replicated", not true or false',
    ],
    ['jetstream { balance: true }', '1:12: "balance" takes "manual" or "auto", not true or false'],
    ['port: "4222"', '1:0: "port" takes a whole number, not a string: write it without quotes'],
    ['debug: "yes"', '1:0: "debug" takes true or false, not a string: write it without quotes'],
    [
      'max_payload: "1MB"',
      '1:0: "max_payload" takes a number of bytes such as 64KB, not a string: write it without quotes',
    ],
    [
      'max_payload: 1.5',
      '1:0: "max_payload" takes a number of bytes such as 64KB, not a number with a fraction',
    ],
    [
      'cluster { routes: "nats://a:b@h:1" }',
      '1:10: "routes" takes a list of strings, not a string',
    ],
    [
      'leafnodes { remotes: [ { url: 5 } ] }',
      '1:25: "url" takes a string or a list of strings, not a number: write it in quotes',
    ],
    [
      'authorization { users: [ { user: 7, password: x } ] }',
      '1:27: "user" takes a string, not a number: write it in quotes',
    ],
    [
      'ping_interval: true',
      '1:0: "ping_interval" takes a duration such as "30s", not true or false',
    ],
    [
      'ping_interval: soon',
      '1:0: error parsing ping_interval: time: invalid duration "soon" ("ping_interval" takes a duration such as "30s")',
    ],
  ];
  for (const [text, message] of cases) {
    assert.equal(refusal(text).message, `/etc/nats.conf:${message}\n`, text);
  }
});

test('what the language stumbles over comes with what to do about it', () => {
  const cases = [
    ['server_name: my server', 'a value with spaces needs quotes'],
    ['port:\nhost: a', 'give the key a value, or remove it'],
    [
      'store_dir: "C:\\data"',
      'write a backslash twice inside double quotes, or once inside single quotes',
    ],
    ['server_name: 2024-a', 'a string that begins like a number needs quotes'],
    ['server_name: "a', 'a quote or bracket is not closed'],
    ['port: 1\ndebug', 'the last key has no value'],
    ['port: 1\n```', 'line 2 is a Markdown fence'],
  ] as const;
  for (const [text, advice] of cases) {
    const { message } = refusal(text);
    assert.ok(message.includes(`: ${advice}`), message);
    assert.match(message, /\/etc\/nats\.conf:\d+:\d+\)/);
  }
});

test('whole numbers may be written as floats', () => {
  assert.equal(read('max_payload: 1.048576e+06').maxPayload, 1_048_576);
  assert.equal(read('port: 4333.0').port, 4333);
});

test('a number in a variable is to be quoted there: in quotes a variable is none', () => {
  const text = 'authorization { user: a, password: $PASS }';
  assert.throws(
    () => read(text, { PASS: '482913' }),
    /"password" takes a string, not a number: the value of \$PASS needs quotes of its own/,
  );
  assert.equal(read(text, { PASS: '"482913"' }).password, '482913');
});

test('what may be a password is in no message, also where the language stumbles over it', () => {
  const secrets = ['$ecret99', '99999999999999999999', '2024-02-30T00:00:00Z', '$PASS'];
  for (const secret of secrets) {
    const text = `authorization { user: a, password: ${secret} }`;
    const { message } = refusal(text, { PASS: '88888888888888888888' });
    assert.match(message, /needs quotes \(\/etc\/nats\.conf:1:\d+\)$/);
    assert.doesNotMatch(message, /ecret99|9999|8888|2024/);
  }
});

test('a bare bcrypt hash is a text, whoever made it', () => {
  for (const kind of ['2a', '2b', '2y', '2x']) {
    const hash = `$${kind}$04$abcdefghijklmnopqrstuuW1zVtDJqRkFZyQ0cI0bnmL8kYQpXvBa`;
    assert.equal(read(`authorization { token: ${hash} }`).authorization, hash);
  }
});

test('the password of a URL says which character must be escaped, and stays hidden', () => {
  const blocks = [
    (url: string) => `leafnodes { remotes: [ { url: "${url}" } ] }`,
    (url: string) => `leafnodes { remotes: [ { urls: ["${url}"] } ] }`,
    (url: string) => `cluster { name: c, port: -1, routes: ["${url}"] }`,
    (url: string) => `gateway { name: A, port: -1, gateways: [ { name: B, urls: ["${url}"] } ] }`,
  ];
  for (const block of blocks) {
    for (const char of '#/?%^|<>{}[] é') {
      for (const password of [`blue${char}zz`, `12${char}zz`]) {
        const { message } = refusal(block(`nats://edge:${password}@127.0.0.1:4222`));
        const escaped = encodeURIComponent(char);
        assert.ok(
          message.endsWith(`has a character that must be written as ${escaped}\n`),
          message,
        );
        assert.match(message, /^\/etc\/nats\.conf:1:\d+: .*\[REDACTED\]@127\.0\.0\.1:4222/);
        assert.doesNotMatch(message, /blue|zz|edge/);
      }
    }
  }
});

test('a file is read the same with a byte order mark and in UTF-16', () => {
  const text = '{ "server_name": "é", "max_payload": 1000 }\r\n';
  for (const bytes of [`\ufeff${text}`, Buffer.from(`\ufeff${text}`, 'utf16le')]) {
    const options = defaultOptions();
    const io = { ...memoryIo({}), readFile: () => Buffer.from(bytes as string) };
    processConfigFile('a.conf', io, options);
    assert.deepEqual([options.serverName, options.maxPayload], ['é', 1000]);
  }
});

test('warnings alone do not refuse a file', () => {
  const options = defaultOptions();
  const result = processConfigString('ping_interval: 5', memoryIo({}), options);
  assert.equal(options.pingIntervalNs, 5n * second);
  assert.equal(result.warnings.length, 1);
  assert.match(result.warningText, /^:1:0: invalid use of field "ping_interval"/);
});

test('an empty file is accepted with a warning', () => {
  const options = defaultOptions();
  const io = memoryIo({ 'a.conf': '# nothing\n' });
  const { warningText } = processConfigFile('a.conf', io, options);
  assert.equal(warningText, 'a.conf: config has no values or is empty\n');
});

test('a file that is not there is refused with the words of Go', () => {
  const run = () => processConfigFile('/no.conf', memoryIo({}), defaultOptions());
  assert.throws(run, /open \/no\.conf: no such file or directory/);
});

test('keys are read in any case, and a variable is no unknown key', () => {
  const options = read('secret: $SECRET\nPORT: 4333\nAuthorization { Token: $secret }', {
    SECRET: 's3cr3t',
  });
  assert.equal(options.port, 4333);
  assert.equal(options.authorization, 's3cr3t');
});

test('the sample file of gnatsd 0.8 is read unchanged', () => {
  const options = read(`
    listen: localhost:4242 # host/port to listen for client connections
    http: localhost:8222 # HTTP monitoring port
    authorization {
      user:     derek
      # ./util/mkpassword -p T0pS3cr3t
      password: $2a$11$W2zko751KUvVy59mUTWmpOdWjpEm5qhcCZRd05GjI/sSOT.xtiHyG
      timeout:  1
    }
    cluster {
      listen: localhost:4244
      authorization {
        user: route_user
        password: $2a$11$xH8dkGrty1cBNtZjhPeWJewu/YPbSU.rXJWmS6SFilOBXzmZoMk9m
        timeout: 0.5
      }
      routes = [
        nats-route://user1:pass1@127.0.0.1:4245
        nats-route://user2:pass2@127.0.0.1:4246
      ]
    }
    debug:   false
    trace:   true
    logtime: false
    log_file: "/tmp/nats-server.log"
    pid_file: "/tmp/nats-server.pid"
    max_connections: 100
    max_control_line: 512
    max_payload: 65536
    max_pending_size: 10000000
  `);
  assert.equal(options.host, 'localhost');
  assert.equal(options.port, 4242);
  assert.equal(options.httpPort, 8222);
  assert.equal(options.username, 'derek');
  assert.match(options.password, /^\$2a\$11\$W2zko/);
  assert.equal(options.authTimeoutSeconds, 1);
  assert.equal(options.cluster.port, 4244);
  assert.equal(options.cluster.authTimeoutSeconds, 0.5);
  assert.deepEqual(
    options.routes.map((route) => [route.user, route.host]),
    [
      ['user1', '127.0.0.1:4245'],
      ['user2', '127.0.0.1:4246'],
    ],
  );
  assert.equal(options.trace, true);
  assert.equal(options.logtime, false);
  assert.equal(options.maxConn, 100);
  assert.equal(options.maxControlLine, 512);
  assert.equal(options.maxPayload, 65536);
  assert.equal(options.maxPending, 10_000_000);
});

test('our own keys: log_format and jsonp', () => {
  const options = read('log_format: json\njsonp: true');
  assert.equal(options.logFormat, 'json');
  assert.equal(options.jsonp, true);
  assert.match(refusal('log_format: xml').message, /:1:0: log_format must be 'text' or 'json'/);
});

test('users keep their permissions in every form', () => {
  const { users } = read(`authorization {
    default_permissions { publish: "public.>" }
    users: [
      { user: a, permissions { publish: [x, y], subscribe { allow: "q workers", deny: z } } }
      { user: b, permissions { allow_responses { max: 5, expires: "1m" } } }
      { user: c, clients: [websocket, STANDARD] }
    ]
  }`);
  assert.deepEqual(users[0]?.permissions, {
    publish: { allow: ['x', 'y'], deny: undefined },
    subscribe: { allow: ['q workers'], deny: ['z'] },
    response: undefined,
  });
  assert.deepEqual(users[1]?.permissions, {
    publish: { allow: [], deny: undefined },
    subscribe: undefined,
    response: { maxMsgs: 5, expiresNs: 60n * second },
  });
  assert.deepEqual(users[2]?.permissions?.publish?.allow, ['public.>']);
  assert.deepEqual(users[2]?.allowedConnectionTypes, ['WEBSOCKET', 'STANDARD']);
});

test('accounts keep users, exports, imports, limits and mappings', () => {
  const options = read(`
    mappings { "orders.*": "o.$1" }
    accounts {
      A {
        users: [ { user: a, password: x } ]
        exports: [ { service: q, accounts: [B], response: stream }, { stream: "s.>" } ]
        limits { max_conn: 10 }
        jetstream { max_mem: 1GB }
        msg_trace { dest: t, sampling: "30%" }
      }
      B { imports: [ { service { account: A, subject: q }, to: r }, { stream { account: A, subject: "s.x" }, prefix: p } ] }
    }`);
  const [a, b] = options.accounts;
  assert.deepEqual(options.mappings, [
    { source: 'orders.*', destinations: [{ subject: 'o.$1', weight: 100, cluster: '' }] },
  ]);
  assert.equal(options.users[0]?.account, 'A');
  assert.equal(a?.serviceExports[0]?.responseType, 'stream');
  assert.deepEqual(a?.serviceExports[0]?.accounts, ['B']);
  assert.equal(a?.limits.maxConnections, 10);
  assert.equal(a?.jetstream?.maxMemory, 1n << 30n);
  assert.deepEqual([a?.traceDest, a?.traceSampling], ['t', 30]);
  assert.deepEqual(b?.serviceImports, [{ account: 'A', subject: 'q', to: 'r', share: false }]);
  assert.equal(b?.streamImports[0]?.prefix, 'p');
});

test('names from outside never reach a prototype', () => {
  const options = read('server_metadata { __proto__: x }\ndefault_js_domain { __proto__: y }');
  assert.deepEqual(Object.keys(options.metadata), ['__proto__']);
  assert.equal(Object.getPrototypeOf(options.metadata), Object.prototype);
  assert.equal(({} as { x?: string }).x, undefined);
});
