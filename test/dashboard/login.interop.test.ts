/** The login behind nginx with TLS, with the token of an OpenID Connect provider, and across reloads. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type CreateServerOptions, startTestServer } from '../../src/testing.ts';
import { blocksOf, withCertificates } from '../documents/blocks.ts';
import { freePort } from '../free-port.ts';
import { runProxy } from '../http/proxy-programs.ts';
import { Issuer } from '../oidc/issuer.ts';
import { RealProvider, rsaKey } from '../oidc/real-provider.ts';
import { until } from '../patience.ts';
import { openTab, type Tab } from './browser.ts';

const password = 'authorization { user: ann, password: secret, timeout: 60 }';

async function start(t: TestContext, config: string, more: CreateServerOptions = {}) {
  const started = await startTestServer({ http: -1, dashboardLogin: true, config, ...more });
  t.after(started.close);
  return started.server.monitoringUrl;
}

async function logInWithToken(tab: Tab, token: string): Promise<void> {
  await tab.page.getByLabel('Log in with').selectOption('Token');
  await tab.submit('Log in', { Token: token });
}

test("behind nginx with TLS, configured as in the manual, the login works for the server's names", async (t) => {
  const own = await start(t, password, { jetstream: true, dashboardHosts: ['nats.test'] });
  const port = await freePort();
  const local = withCertificates(blocksOf('docs/DASHBOARD.md', 'nginx')[0]!.text)
    .replace('443', `127.0.0.1:${port}`)
    .replace('http://127.0.0.1:8222', own);
  await runProxy(t, 'nginx', local, port);
  const open = (name: string) =>
    openTab(t, `https://${name}:${port}/ui`, { ignoreHTTPSErrors: true });

  const tab = await open('nats.test');
  const socket = tab.page.waitForEvent('websocket');
  await tab.logIn('data?kind=object+store', 'ann');
  assert.equal((await socket).url(), `wss://nats.test:${port}/ui/socket`);
  await tab.ask('New object store');
  await tab.answer('Create', { Name: 'files' });
  await tab.press('files');
  await tab.ask('Upload');
  await tab.chooseFile('a.bin', Buffer.alloc(2 * 2 ** 20));
  await tab.answer('Upload');
  await tab.page.reload();
  await tab.sees('a.bin 2 MiB');
  await tab.press('Log out');
  await tab.page.reload();
  await tab.sees('Log in with');

  const stranger = await open('other.test');
  await stranger.sees(
    /^This host name is not allowed\. .* add the name to dashboard_hosts/,
    'body',
  );
});

test('a token of oidc-provider logs in with the permissions of its rule, also after a reload', async (t) => {
  const provider = await RealProvider.create(t);
  await provider.start(rsaKey('first'));
  const rule = '{ permissions { publish: ["mine.>"], subscribe: ["mine.>", "_INBOX.>"] } }';
  const url = await start(
    t,
    `oidc { issuer: "${provider.url}", audience: nats, rules: [${rule}] }`,
  );
  const tab = await openTab(t, `${url}/ui`);
  await tab.go('messages');
  await logInWithToken(tab, await provider.token('other'));
  await tab.sees('The server refused this login');
  await logInWithToken(tab, await provider.token());
  await tab.sees('Log out', 'header');
  await tab.page.reload();
  await tab.submit('Subscribe', { 'Subscribe to': 'mine.*' });
  await tab.submit('Publish', { 'Publish to': 'mine.a', Payload: 'hello' });
  await tab.sees(/1 received .* mine.a hello .* Sent, but not confirmed by a stream/);
  await tab.submit('Publish', { 'Publish to': 'theirs' });
  await tab.sees('Permissions Violation for Publish to "theirs"');
});

test('the login ends when its token expires, and a reload does not bring it back', async (t) => {
  const issuer = await Issuer.start(t);
  const tab = await openTab(t, `${await start(t, issuer.config('{}', 'clock_skew: "1s"'))}/ui`);
  await tab.go('messages');
  await tab.sees('Log in with');
  await logInWithToken(tab, issuer.token({ exp: Math.floor(Date.now() / 1000) + 8 }));
  await tab.sees('Subscribe to');
  await tab.sees(/You were logged out.* Log in with/);
  await tab.page.reload();
  await tab.sees('Log in with');
});

test('the header logs in on any view, and a wrong password is explained', async (t) => {
  const tab = await openTab(t, `${await start(t, password, { jetstream: true })}/ui`);
  await tab.press('Streams');
  await tab.sees(/New stream .*There are no streams here/);
  await tab.press('Log in', tab.page.locator('header'));
  await tab.answer('Log in', { User: 'ann', Password: 'wrong' }, /Check the user and password/);
  await tab.audit();
  await tab.answer('Log in', { Password: 'secret' });
  await tab.ask('New stream');
  await tab.answer('Create', { Name: 'FIRST' });
  await tab.sees('FIRST $G');
});

/** What a page does before it is reloaded again. */
const interruptions = {
  'the server has not seen its socket': `window.WebSocket = class extends EventTarget { close() {} }`,
  'it has not seen the response': `window.WebSocket = class extends EventTarget {
    constructor(...args) { super(); new Real(...args).onopen = () => (window.isReached = true); } close() {} }`,
  'it has not logged in': `Real.prototype.send = () => void (window.isReached = true)`,
};

for (const [state, script] of Object.entries(interruptions)) {
  test(`the login survives further reloads while ${state}`, async (t) => {
    const tab = await openTab(t, `${await start(t, password)}/ui`);
    const { page } = tab;
    await tab.logIn('messages', 'ann');
    await page.addInitScript(`if (name === 'interrupted') { const Real = WebSocket; ${script} }`);
    await page.evaluate(`name = 'interrupted'`);
    for (let i = 0; i < 2; i++) {
      await page.reload();
      await tab.sees('Loading…');
      if (script.includes('isReached')) await until(() => page.evaluate('window.isReached'));
    }
    await page.evaluate(`name = ''`);
    await page.reload();
    await tab.sees(/ann in .* Log out/, 'header');
  });
}
