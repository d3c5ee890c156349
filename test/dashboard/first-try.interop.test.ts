import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { startTestServer } from '../../src/testing.ts';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';
import { openTab } from './browser.ts';

/** The built program, without a configuration file. */
async function run(t: TestContext, ...flags: string[]) {
  const [port, http] = [await freePort(), await freePort()];
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-first-'));
  const args = ['-a', '127.0.0.1', '-p', `${port}`, '-js', '-sd', folder, '-m', `${http}`];
  const child = spawn(process.execPath, [join(builtRoot, 'bin/tnatsd.cjs'), ...args, ...flags]);
  const ended = once(child, 'close');
  t.after(async () => {
    child.kill();
    await ended;
    rmSync(folder, { recursive: true });
  });
  let log = '';
  child.stderr.on('data', (text) => (log += text));
  await until(
    () => log,
    (text) => text.includes('Server is ready'),
  );
  return { port, http, url: `http://127.0.0.1:${http}/ui` };
}

test('with -ui, a stored message is three clicks away, and no form is asked for', async (t) => {
  const { port, url } = await run(t, '-ui');
  const client = await connect({ port });
  t.after(() => client.close());
  const jsm = await jetstreamManager(client);
  await jsm.streams.add({ name: 'GREET', subjects: ['greet.*'] });
  await jsm.jetstream().publish('greet.joe', 'hello');
  const tab = await openTab(t, url);
  for (const name of ['Data', 'GREET', 'greet.joe']) await tab.press(name);
  await tab.sees('hello', 'dialog');
  await tab.page.goBack();
  await tab.sees(/^$/, 'dialog[open]');
  await tab.press('Messages');
  await tab.page.reload();
  await tab.submit('Subscribe', { 'Subscribe to': 'greet.*' });
  await tab.submit('Publish', { 'Publish to': 'greet.ann', Payload: 'hi' });
  await tab.sees(/1 received .*greet.ann hi/);
  await tab.press('Log out');
  await tab.press('Data');
  await tab.press('Log in');
  await tab.press('MQTT');
  await tab.sees(/MQTT devices .*No devices were found. Retained topics No entries were found./);
});

test('with -ui and a password, the page asks for it once, and stores no password', async (t) => {
  const tab = await openTab(t, (await run(t, '-ui', '--user', 'ann', '--pass', 'secret')).url);
  await tab.press('Data');
  await tab.submit('Log in', { User: 'ann', Password: 'wrong' });
  await tab.sees('Authorization Violation');
  await tab.logIn('data', 'ann');
  await tab.sees('No streams were found.');
  const { page } = tab;
  const stored = `indexedDB.databases().then((all) => JSON.stringify([all, localStorage, sessionStorage, document.cookie, history.state]))`;
  await page.addInitScript('window.handed = JSON.stringify(sessionStorage)');
  for (let i = 0; i < 2; i++) {
    await page.reload();
    await tab.sees('No streams were found.');
    await tab.sees(/ann in .* Log out/, 'header');
    assert.equal(await page.evaluate(stored), '[[],{},{},"",null]');
    const handed = await page.evaluate<string>('handed');
    assert.match(handed, /[\da-f]{64}/);
    assert.doesNotMatch(handed + page.url(), /secret/);
  }
  // A copy of the ticket is worth nothing after a logout.
  await page.evaluate(`dispatchEvent(new Event('pagehide'))`);
  const ended = page.waitForEvent('websocket').then((socket) => until(() => socket.isClosed()));
  await tab.press('Log out');
  await ended;
  await page.reload();
  const reloadedMs = performance.now();
  await tab.sees(/Your login has ended.* Log in with/);
  assert.ok(performance.now() - reloadedMs < 9000, 'it does not wait for the timeout of 10 s');
});

test('without the flag, the page names it', async (t) => {
  const tab = await openTab(t, (await run(t)).url);
  await tab.press('Messages');
  await tab.sees('Start it with both the -ui and -m flags');
  await tab.audit();
});

test('a page of another origin, or under a name that was not given, gets no connection', async (t) => {
  const own = await startTestServer({
    http: -1,
    dashboardLogin: true,
    dashboardHosts: ['own.test'],
  });
  const other = await startTestServer({ http: -1 });
  t.after(() => Promise.all([own.close(), other.close()]));
  const base = own.server.monitoringUrl;
  const knock = `new Promise((resolve) => Object.assign(new WebSocket('${base.replace('http', 'ws')}/ui/socket'),
    { onmessage: () => resolve('in'), onerror: () => resolve('out') }))`;
  for (const [origin, outcome] of [
    [other.server.monitoringUrl, 'out'],
    [base, 'in'],
  ]) {
    const { page } = await openTab(t, `${origin}/`);
    assert.equal(await page.evaluate(knock), outcome);
  }
  const pageAt = (name: string): string => `${base.replace('127.0.0.1', name)}/ui`;
  const tab = await openTab(t, pageAt('own.test'), {}, pageAt('rebound.test'));
  await tab.press('Messages');
  await tab.sees(/Subscribe to/);
  const refused = await tab.page.goto(pageAt('rebound.test'));
  assert.equal(refused?.status(), 403);
  assert.match(await refused.text(), /add the name to dashboard_hosts/);
  assert.equal(await tab.page.evaluate(knock.replace('127.0.0.1', 'rebound.test')), 'out');
});
