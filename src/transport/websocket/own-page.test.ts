import assert from 'node:assert/strict';
import { test } from 'node:test';
import { foreignPageProblem } from './own-page.ts';

const cases: [host: string, origin: string, secure: boolean, refusal: RegExp | undefined][] = [
  ['127.0.0.1:8222', 'http://127.0.0.1:8222', false, undefined],
  ['192.0.2.7', 'http://192.0.2.7', false, undefined],
  ['[::1]:8222', 'https://[::1]:8222', true, undefined],
  ['LocalHost:9000', 'http://localhost:9000', false, undefined],
  ['nats.example', 'http://nats.example', false, undefined],
  ['nats.example', 'https://nats.example', false, undefined],
  ['nats.example', 'http://nats.example', true, /origin/],
  ['localhost', 'https://localhost', false, /origin/],
  ['127.0.0.1:8222', 'http://127.0.0.1:3000', false, /origin/],
  ['127.0.0.1:8222', 'http://127.0.0.1:82220', false, /origin/],
  ['127.0.0.1:8222', 'http://localhost:8222', false, /origin/],
  ['127.0.0.1:8222', 'null', false, /origin/],
  ['127.0.0.1:8222', '', false, /origin/],
  ['other.example:8222', 'http://other.example:8222', false, /host/],
  ['127.0.0.1.other.example', 'http://127.0.0.1.other.example', false, /host/],
  ['localhost.other.example', 'http://localhost.other.example', false, /host/],
  ['x.nats.example', 'http://x.nats.example', false, /host/],
  ['localhost:1@other.example', 'http://localhost:1@other.example', false, /host/],
  ['', 'http://', false, /host/],
];

test('only a page on an address, on localhost or on a given name is the own one', () => {
  for (const [host, origin, secure, refusal] of cases) {
    const problem = foreignPageProblem({ host, origin, secure }, ['nats.example', '']);
    assert.match(problem ?? 'own', refusal ?? /^own$/, `${host} ${origin}`);
  }
});
