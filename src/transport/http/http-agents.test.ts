import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import * as https from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import { createSecureContext } from 'node:tls';
import { Worker } from 'node:worker_threads';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { reachingAll } from './http-agents.ts';
import { exchange } from './http-exchange.ts';

const read = (name: string) => readFileSync(join(projectRoot, 'test/fixtures/tls', name));

/** It has its own thread, so that it sends while the client is busy. */
const serverSource = `
const { parentPort, workerData } = require('node:worker_threads');
const server = require('node:https').createServer(workerData, (_, response) => response.end('body'));
server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));`;

test('session tickets that arrive while a server is checked do not fail the request', async (t) => {
  const workerData = { cert: read('server.pem'), key: read('server-key.pem') };
  const server = new Worker(serverSource, { eval: true, workerData });
  t.after(() => server.terminate());
  const [port] = (await once(server, 'message')) as [number];
  const agent = reachingAll(new https.Agent(), () => ({
    secureContext: createSecureContext(),
    trust: undefined,
    async checkServer() {
      await new Promise(setImmediate);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    },
  }));
  t.after(() => agent.destroy());
  const request = { method: 'GET', url: `https://127.0.0.1:${port}/`, headers: {} } as const;
  const limits = { timeoutMs: 30_000, bytesMax: 100 };
  for (let i = 0; i < 3; i++) {
    const { body } = await exchange({ agent, request: https.request }, request, limits);
    assert.equal(body.toString(), 'body');
  }
});
