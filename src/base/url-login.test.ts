import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGoUrl, redactUrl } from './go-url.ts';
import * as fc from './test-support/fast-check.ts';
import { loginProblem, withoutLogin } from './url-login.ts';

const one = (escaped: string) =>
  `the user or password in the URL has a character that must be written as ${escaped}`;

test('a character that a URL cannot have in a password is named by its escape', () => {
  const escapes = {
    '#': '%23',
    '/': '%2F',
    '?': '%3F',
    '%': '%25',
    '^': '%5E',
    '|': '%7C',
    ' ': '%20',
    é: '%C3%A9',
  };
  for (const [char, escaped] of Object.entries(escapes)) {
    assert.equal(loginProblem(`nats://edge:blue${char}zz@host:1`), one(escaped));
    assert.equal(loginProblem(`edge:blue${char}zz@host:1`), one(escaped));
  }
  assert.match(loginProblem('nats://a:{b}@h') ?? '', /has characters that .* as %7B, %7D$/);
  for (const fine of ['nats://h:1', 'nats://u:p%23q@h:1', "nats://u:a@b!$&'()*+,;=@h", 'x']) {
    assert.equal(loginProblem(fine), undefined);
  }
});

test('what is written as the message says is read as it was meant', async () => {
  await fc.assert(
    fc.property(fc.string({ minLength: 1, unit: 'grapheme' }), (password) => {
      const url = `nats://u:${encodeURIComponent(password)}@h:1`;
      assert.equal(loginProblem(url), undefined);
      assert.equal(parseGoUrl(url).password, password);
      const shown = withoutLogin(`nats://u:${password}@h:1`);
      assert.equal(shown, 'nats://[REDACTED]@h:1');
    }),
  );
});

test('a URL is shown without its password, and without a user that may be a token', () => {
  const shown = (text: string) => redactUrl(parseGoUrl(text));
  assert.equal(shown('nats://me:s3cret@h:1/x'), 'nats://me:xxxxx@h:1/x');
  assert.equal(shown('nats://s3cret@h:1'), 'nats://xxxxx@h:1');
  assert.equal(shown('nats://h:1/a@b'), 'nats://h:1/a@b');
});
