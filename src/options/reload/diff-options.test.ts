import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atOnce } from '../../platform/work-turns.ts';
import { setBaselineOptions } from '../baseline-options.ts';
import { defaultOptions } from '../default-options.ts';
import { ReloadRefusedError } from '../option-errors.ts';
import { processConfigString } from '../process-config.ts';
import { memoryIo } from '../test-support/memory-io.ts';
import type { Options } from '../types.ts';
import { diffOptionsInPieces } from './diff-options.ts';

function optionsOf(text: string): Options {
  const options = defaultOptions();
  processConfigString(text, memoryIo({}), options);
  setBaselineOptions(options);
  return options;
}

function changes(before: string, after: string): string[] {
  return atOnce(diffOptionsInPieces(optionsOf(before), optionsOf(after))).map(
    (change) => change.name,
  );
}

const pin = (digit: string): string => digit.repeat(64);
const pinned = (...digits: string[]): string =>
  `tls { pinned_certs: [${digits.map((digit) => `"${pin(digit)}"`).join(', ')}] }`;

test('certificates of gateways may be exchanged and pinned, not who they make somebody', () => {
  const gateway = (tls: string, remote = ''): string =>
    `gateway { name: A, port: 1, ${tls}, gateways: [ { name: B, url: "nats://b:1", ${remote} } ] }`;
  const before = gateway('tls { verify: true }');
  assert.deepEqual(changes(before, gateway(pinned('a'), pinned('b'))), ['Gateway']);
  for (const tls of [
    'verify_and_map: true',
    'timeout: 9',
    'verify_cert_and_check_known_urls: true',
  ]) {
    assert.throws(() => changes(before, gateway(`tls { ${tls} }`)), ReloadRefusedError, tls);
  }
});

test('what may be applied is listed in a fixed order', () => {
  assert.deepEqual(changes('', ''), []);
  assert.deepEqual(changes('', 'max_payload: 64KB\ndebug: true\nping_interval: "5s"'), [
    'Debug',
    'PingInterval',
    'MaxPayload',
  ]);
  assert.deepEqual(changes('authorization { user: a, password: b }', ''), ['Username', 'Password']);
  assert.deepEqual(changes('', 'log_format: json\njsonp: true\nmappings { a: b }'), [
    'LogFormat',
    'Mappings',
    'Jsonp',
  ]);
});

test('the order of users means nothing', () => {
  const users = (...names: string[]) =>
    `authorization { users: [ ${names.map((name) => `{ user: ${name}, password: x }`).join(', ')} ] }`;
  assert.deepEqual(changes(users('a', 'b'), users('b', 'a')), []);
  assert.deepEqual(changes(users('a'), users('a', 'b')), ['Users']);
});

test('a change that needs a restart is refused with the words of nats-server', () => {
  const cases: [before: string, after: string, message: string][] = [
    ['port: 4222', 'port: 4223', 'config reload not supported for Port: old=4222, new=4223'],
    ['host: a', 'host: b', 'config reload not supported for Host: old=a, new=b'],
    ['', 'server_name: x', 'config reload not supported for ServerName: old=, new=x'],
    ['', 'http_port: 8222', 'config reload not supported for HTTPPort: old=0, new=8222'],
    ['', 'max_sub_tokens: 5', 'config reload not supported for MaxSubTokens: old=0, new=5'],
    ['', 'max_subs: 5', 'config reload not supported for MaxSubs: old=0, new=5'],
    [
      '',
      'lame_duck_duration: "31s"',
      'config reload not supported for LameDuckDuration: old=2m0s, new=31s',
    ],
    [
      '',
      'no_header_support: true',
      'config reload not supported for NoHeaderSupport: old=false, new=true',
    ],
    ['', 'allow_non_tls: true', 'config reload not supported for AllowNonTLS: old=false, new=true'],
    [
      'cluster { port: 1 }',
      'cluster { port: 2 }',
      'config reload not supported for cluster port: old=1, new=2',
    ],
    ['', 'write_timeout: retry', 'config reload not supported for WriteTimeout: old=, new=retry'],
    ['', 'jetstream { domain: x }', 'config reload not supported for JetStreamDomain: old=, new=x'],
    [
      '',
      'leafnodes { listen: "127.0.0.1:7422" }',
      'config reload not supported for LeafNode: field "Host": old=, new=127.0.0.1',
    ],
    [
      `leafnodes { ${pinned('a')} }`,
      `leafnodes { ${pinned('b', 'a')} }`,
      `config reload not supported for LeafNode: field "TLSPinnedCerts": old=map[${pin('a')}:{}], new=map[${pin('a')}:{} ${pin('b')}:{}]`,
    ],
    [
      'leafnodes { tls { verify: true } }',
      'leafnodes { tls { verify_and_map: true } }',
      'config reload not supported for LeafNode: field "TLSMap": old=false, new=true',
    ],
    [
      '',
      'client_advertise: "a:b:c"',
      'invalid ClientAdvertise value of a:b:c, err=address a:b:c: too many colons in address',
    ],
    [
      '',
      'authorization { user: a, password: b, proxy_required: true }',
      'config reload not supported for ProxyRequired: old=false, new=true',
    ],
    ['', 'system_account: A', 'config reload not supported for SystemAccount: old=, new=A'],
  ];
  for (const [before, after, message] of cases) {
    assert.throws(
      () => changes(before, after),
      (error) => error instanceof ReloadRefusedError && error.message === message,
      `${before} → ${after}`,
    );
  }
});

test('no_auth_user may only be taken away together with its user', () => {
  const user = 'authorization { users: [ { user: a, password: x }, { user: b, password: y } ] }';
  const other = 'authorization { users: [ { user: b, password: y } ] }';
  assert.throws(() => changes(`${user}\nno_auth_user: a`, user), ReloadRefusedError);
  assert.throws(() => changes(user, `${user}\nno_auth_user: a`), ReloadRefusedError);
  assert.deepEqual(changes(`${user}\nno_auth_user: a`, other), ['Users', 'NoAuthUser']);
});

test('a refusal of a block shows no secrets', () => {
  const gateway = (name: string) =>
    `gateway { name: ${name}, port: -1, authorization { user: u, password: geheim } }`;
  assert.throws(
    () => changes(gateway('a'), gateway('b')),
    (error) => error instanceof Error && !error.message.includes('geheim'),
  );
});
