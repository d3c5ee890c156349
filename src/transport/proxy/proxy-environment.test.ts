import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyFor } from './proxy-environment.ts';

/** Variables, URL, and what Go 1.26 answers (http.ProxyFromEnvironment). `P` is HTTP_PROXY=http://p:3128. */
const recorded: readonly (readonly [string, string, string])[] = [
  ['', 'http://a.example/x', 'direct'],
  ['', 'https://a.example/x', 'direct'],
  ['http_proxy=p:3128', 'http://a.example/x', 'http://p:3128'],
  ['http_proxy=p:3128', 'https://a.example/x', 'direct'],
  ['HTTP_PROXY=p', 'http://a.example/x', 'http://p'],
  ['HTTP_PROXY=p', 'https://a.example/x', 'direct'],
  ['P', 'http://a.example/x', 'http://p:3128'],
  ['P', 'https://a.example/x', 'direct'],
  ['HTTPS_PROXY=http://s:1', 'http://a.example/x', 'direct'],
  ['HTTPS_PROXY=http://s:1', 'https://a.example/x', 'http://s:1'],
  ['P REQUEST_METHOD=GET', 'http://a.example/x', 'error'],
  ['P REQUEST_METHOD=GET', 'https://a.example/x', 'direct'],
  ['HTTP_PROXY=socks5://u:w@p', 'http://a.example/x', 'socks5://u:w@p'],
  ['HTTP_PROXY=socks5://u:w@p', 'https://a.example/x', 'direct'],
  ['HTTP_PROXY=http://%zz', 'http://a.example/x', 'direct'],
  ['HTTP_PROXY=http://%zz', 'https://a.example/x', 'direct'],
  ['P', 'http://localhost/', 'direct'],
  ['P', 'http://127.0.0.9/', 'direct'],
  ['P', 'http://[::1]/', 'direct'],
  ['P', 'http://0.0.0.0/', 'http://p:3128'],
  ['P NO_PROXY=*', 'http://a.example/', 'direct'],
  ['P no_proxy=*', 'http://b.a.example/', 'direct'],
  ['P NO_PROXY=a.example', 'http://a.example/', 'direct'],
  ['P no_proxy=a.example', 'http://b.a.example/', 'direct'],
  ['P NO_PROXY=example', 'http://a.example/', 'direct'],
  ['P no_proxy=example', 'http://b.a.example/', 'direct'],
  ['P NO_PROXY=.a.example', 'http://a.example/', 'http://p:3128'],
  ['P no_proxy=.a.example', 'http://b.a.example/', 'direct'],
  ['P NO_PROXY=*.a.example', 'http://a.example/', 'http://p:3128'],
  ['P no_proxy=*.a.example', 'http://b.a.example/', 'direct'],
  ['P NO_PROXY=.example', 'http://a.example/', 'direct'],
  ['P no_proxy=.example', 'http://b.a.example/', 'direct'],
  ['P NO_PROXY=a.example:80', 'http://a.example/', 'direct'],
  ['P no_proxy=a.example:80', 'http://b.a.example/', 'direct'],
  ['P NO_PROXY=a.example:81', 'http://a.example/', 'http://p:3128'],
  ['P no_proxy=a.example:81', 'http://b.a.example/', 'http://p:3128'],
  ['P NO_PROXY=b.example,a.example', 'http://a.example/', 'direct'],
  ['P no_proxy=b.example,a.example', 'http://b.a.example/', 'direct'],
  ['P NO_PROXY=A.EXAMPLE', 'http://a.example/', 'direct'],
  ['P no_proxy=A.EXAMPLE', 'http://b.a.example/', 'direct'],
  ['P NO_PROXY=xa.example', 'http://a.example/', 'http://p:3128'],
  ['P no_proxy=xa.example', 'http://b.a.example/', 'http://p:3128'],
  ['P NO_PROXY=10.0.0.0/8', 'http://10.1.2.3/', 'direct'],
  ['P NO_PROXY=10.0.0.0/8', 'http://[2001:db8::1]/', 'http://p:3128'],
  ['P NO_PROXY=10.1.2.3', 'http://10.1.2.3/', 'direct'],
  ['P NO_PROXY=10.1.2.3', 'http://[2001:db8::1]/', 'http://p:3128'],
  ['P NO_PROXY=10.1.2.3:80', 'http://10.1.2.3/', 'direct'],
  ['P NO_PROXY=10.1.2.3:80', 'http://[2001:db8::1]/', 'http://p:3128'],
  ['P NO_PROXY=10.1.2.3:81', 'http://10.1.2.3/', 'http://p:3128'],
  ['P NO_PROXY=10.1.2.3:81', 'http://[2001:db8::1]/', 'http://p:3128'],
  ['P NO_PROXY=10.1.2.4', 'http://10.1.2.3/', 'http://p:3128'],
  ['P NO_PROXY=10.1.2.4', 'http://[2001:db8::1]/', 'http://p:3128'],
  ['P NO_PROXY=2001:db8::/32', 'http://10.1.2.3/', 'http://p:3128'],
  ['P NO_PROXY=2001:db8::/32', 'http://[2001:db8::1]/', 'direct'],
  ['P NO_PROXY=[2001:db8::1]:80', 'http://10.1.2.3/', 'http://p:3128'],
  ['P NO_PROXY=[2001:db8::1]:80', 'http://[2001:db8::1]/', 'direct'],
  ['P NO_PROXY=2001:db8::1', 'http://10.1.2.3/', 'http://p:3128'],
  ['P NO_PROXY=2001:db8::1', 'http://[2001:db8::1]/', 'direct'],
  ['P NO_PROXY=10.0.0.0/33', 'http://10.1.2.3/', 'http://p:3128'],
  ['P NO_PROXY=10.0.0.0/33', 'http://[2001:db8::1]/', 'http://p:3128'],
];

test('requests take the proxies that Go’s client takes', () => {
  for (const [variables, url, answer] of recorded) {
    const pairs = variables.replace(/^P\b/, 'HTTP_PROXY=http://p:3128').split(' ');
    const env = Object.fromEntries(pairs.map((pair) => pair.split('=')));
    const what = `${variables} ${url}`;
    if (answer === 'error') {
      assert.throws(() => proxyFor(new URL(url), env), /CGI/, what);
      continue;
    }
    const found = proxyFor(new URL(url), env);
    if (answer === 'direct') {
      assert.equal(found, undefined, what);
      continue;
    }
    const { protocol, hostname, port, username, password } = new URL(answer);
    const usual = protocol === 'socks5:' ? 1080 : 80;
    const expected = { protocol, host: hostname, port: Number(port || usual) };
    assert.deepEqual(found, { ...expected, user: username, password }, what);
  }
});
