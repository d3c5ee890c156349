import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildMsg } from './build-msg.ts';
import { mayBeTraced } from './trace-request.ts';

const mayTrace = (lines: string, payload = ''): boolean =>
  mayBeTraced(buildMsg('a', '', Buffer.from(payload), Buffer.from(`NATS/1.0\r\n${lines}\r\n`)));

test('only the two headers that ask for a trace are looked at more closely, wherever they stand', () => {
  for (const name of ['Nats-Trace-Dest', 'traceparent', 'TraceParent']) {
    assert.ok(mayTrace(`${name}:a\r\n`), name);
    assert.ok(mayTrace(`A: b\r\n${name}: a\r\nC: d\r\n`), name);
    assert.ok(!mayTrace(`A: ${name}: in a value\r\n`, `\r\n${name}: in the payload\r\n`), name);
  }
  for (const name of ['Nats-Msg-Id', 'Trace-Id', 'tracestate', 'Nats-Trace-Hop'])
    assert.ok(!mayTrace(`${name}: something long\r\n`), name);
});
