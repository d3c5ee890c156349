/** What the fuzzer starts from: everything that the recorded sessions send. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import type { RecordedScenario } from '../conformance/monitor/scenario.ts';
import type { RecordedGroup } from '../conformance/session.ts';

const recordedDir = join(projectRoot, 'test/conformance/recorded');

function readAll<T>(dir: string): T[] {
  const files = readdirSync(dir).filter((name) => name.endsWith('.json'));
  return files.map((name) => JSON.parse(readFileSync(join(dir, name), 'utf8')) as T);
}

/** Client protocol: the bytes of each step of each session, large repeats left out. */
export function clientCorpus(): Buffer[] {
  const entries = new Set<string>();
  for (const { sessions } of readAll<RecordedGroup>(recordedDir))
    for (const { steps } of sessions)
      for (const { do: action } of steps)
        if (!action[0].startsWith('!') && String(action[1]).length > 0)
          entries.add(String(action[1]));
  return [...entries].map((text) => Buffer.from(text, 'latin1'));
}

interface RecordedStep {
  readonly do: string;
  readonly to?: string;
  readonly body?: string;
  readonly header?: string;
}

/** JetStream: every request and message of the recorded scenarios, as one who waits for answers sends them. */
export function jetStreamCorpus(): Buffer[] {
  const entries = new Set<string>();
  for (const { steps } of readAll<{ steps: [RecordedStep][] }>(join(recordedDir, 'jetstream')))
    for (const [{ do: action, to, body = '', header }] of steps)
      if (action === 'ask' && to !== undefined && body.length < longestBody)
        entries.add(published(to, body, header));
  return [...entries].map((text) => Buffer.from(text, 'latin1'));
}

const longestBody = 10_000;

function published(to: string, body: string, header: string | undefined): string {
  if (header === undefined) return `PUB ${to} _INBOX.f ${body.length}\r\n${body}\r\n`;
  const head = `NATS/1.0\r\n${header}\r\n\r\n`;
  const sizes = `${head.length} ${head.length + body.length}`;
  return `HPUB ${to} _INBOX.f ${sizes}\r\n${head}${body}\r\n`;
}

const methodLine = (line: string) => `${line || 'GET /'} HTTP/1.1\r\nHost: 127.0.0.1\r\n`;

/** HTTP: the recorded requests, and a few that only a broken or hostile client sends. */
export function httpCorpus(): Buffer[] {
  const lines = readAll<RecordedScenario>(join(recordedDir, 'monitor')).flatMap(({ answers }) =>
    Object.keys(answers),
  );
  const requests = [...new Set(lines)].map((line) => `${methodLine(line)}\r\n`);
  const odd = [
    `${methodLine('POST /varz')}Content-Length: 5\r\n\r\nhello`,
    `${methodLine('POST /varz')}Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n`,
    `${methodLine('GET /varz')}Connection: keep-alive\r\n\r\n${methodLine('GET /connz')}\r\n`,
    `${methodLine('GET /varz')}Upgrade: websocket\r\nConnection: Upgrade\r\n\r\n`,
    `${methodLine('GET /varz')}X-Long: ${'x'.repeat(20_000)}\r\n\r\n`,
    `GET ${'/'.repeat(9_000)} HTTP/1.1\r\n\r\n`,
    'GET /varz HTTP/1.0\r\n\r\n',
    'GET /varz\r\n\r\n',
    'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
    'CONNECT a:1 HTTP/1.1\r\n\r\n',
  ];
  return [...requests, ...odd].map((text) => Buffer.from(text, 'latin1'));
}
