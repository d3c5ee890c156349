import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { startTestServer } from '../../src/testing.ts';

const page = readFileSync(join(projectRoot, 'docs/DECLARED.md'), 'utf8');

test('declared streams and consumers get the defaults that the manual lists', async (t) => {
  const streams = [{ name: 'S', consumers: [{ durableName: 'C' }] }];
  const server = await startTestServer({ jetstream: { streams } });
  t.after(() => server.close());
  const nc = await connect({ servers: server.url });
  t.after(() => nc.close());
  const jsm = await jetstreamManager(nc);
  const infos = { stream: jsm.streams.info('S'), consumer: jsm.consumers.info('S', 'C') };
  for (const [kind, info] of Object.entries(infos)) {
    const { config } = await info;
    const row = page.split('\n').find((line) => line.startsWith(`| ${kind} |`)) ?? '';
    const defaults = [...row.matchAll(/`(\w+): (\w+)`/g)];
    assert.ok(defaults.length >= 5, row);
    for (const [, field = '', text = ''] of defaults) {
      const expected = text.replace(/^(\d+)s$/, '$1000000000');
      assert.equal(String(Reflect.get(config, field)), expected, field);
    }
  }
});
