import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { resolveContext } from './context-file.ts';

const home = mkdtempSync(join(tmpdir(), 'tnatsd-contexts-'));
after(() => rmSync(home, { recursive: true }));
mkdirSync(join(home, 'nats/context'), { recursive: true });
const write = (path: string, text: string): void => writeFileSync(join(home, 'nats', path), text);
const resolved = (given: string, env = {}) =>
  resolveContext(given, { XDG_CONFIG_HOME: home, ...env });

test('without a context, only the variables count', async () => {
  assert.deepEqual(await resolved(''), { settings: {}, origin: 'the default address' });
  assert.deepEqual(await resolved('', { NATS_URL: 'h', NATS_USER: 't', NATS_CREDS: '' }), {
    settings: { url: 'h', token: 't' },
    origin: 'NATS_URL and NATS_USER',
  });
});

test('each variable replaces its field of a context, but not a URL that was given', async () => {
  write('context/app.json', '{"url":"a","user":"u","password":"p","ca":"c"}');
  assert.deepEqual(await resolved('app', { NATS_URL: 'b', NATS_PASSWORD: 'q' }), {
    settings: { url: 'b', user: 'u', password: 'q', ca: 'c' },
    origin: 'context "app" and NATS_URL and NATS_PASSWORD',
  });
  assert.deepEqual(await resolved('nats://u:p@c', { NATS_URL: 'b' }), {
    settings: { url: 'nats://u:p@c' },
    origin: 'context "nats://c"',
  });
});

test('an error in a context file has its position, and shows no password', async () => {
  const cases = {
    '{\n  "url": "a"\n  "password": "hidden"\n}':
      /bad\.json:3:3: invalid character '"' after object/,
    '{"password": hidden}': /bad\.json:1:14: invalid character/,
    '{"password": "hidden",\n': /bad\.json:1:23: the JSON ends too early/,
    '{}\n}': /bad\.json:1:3: there is more text/,
    '\n[]': /bad\.json:2:1: a context must be a JSON object/,
    '{\n "url": ["a"]}': /bad\.json:2:2: "url" takes a string/,
    '': /bad\.json:1:1: /,
  };
  for (const [text, expected] of Object.entries(cases)) {
    write('context/bad.json', text);
    await assert.rejects(resolved('bad'), ({ message }: Error) => {
      assert.match(message, expected);
      return !message.includes('hidden');
    });
  }
});
