import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mapConcurrently } from '../../src/base/concurrently.ts';
import { sampleCount } from '../../src/base/test-support/sample.ts';
import { pause } from '../patience.ts';
import type { JsClient } from '../replication/harness/js-client.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { openTab } from './browser.ts';

/** A server that stands still so long is taken for lost. That the work is cut into turns is counted in fetch-report.slow.test.ts. */
const frozenMs = 2000;
const streams = sampleCount(2000, 5000);
/** The stream with the most messages. */
const fullest = `S${streams - 679}`;
const shown = (count: number): string => count.toLocaleString('en-US');
const consumerCount = shown(4 * streams);

/** Pings until it is told to stop, and then tells the longest round trip. */
function watch(client: JsClient): () => Promise<number> {
  const state = { isOver: false, longestMs: 0 };
  const done = (async () => {
    while (!state.isOver) {
      const startMs = performance.now();
      await client.flush();
      state.longestMs = Math.max(state.longestMs, performance.now() - startMs);
      await pause(5);
    }
  })();
  return () => {
    state.isOver = true;
    return done.then(() => Math.round(state.longestMs));
  };
}

test('thousands of streams and consumers that are all stuck freeze neither page nor servers', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'tnatsd', 'nats-server'], {
    hasRouteLogin: true,
    own: (index) => (index === 2 ? '' : 'monitor_cluster: true, stalled_after: 1s'),
  });
  const client = await cluster.connect();
  const slowly = { timeoutMs: 60_000 };
  await mapConcurrently([...Array(streams).keys()], 64, async (i) => {
    const name = `S${i}`;
    await client.api(`STREAM.CREATE.${name}`, { name, storage: 'memory' }, slowly);
    const consumers = ['a', 'b', 'c', 'd'].map((durable_name) => {
      const request = { stream_name: name, config: { durable_name, ack_policy: 'explicit' } };
      return client.api(`CONSUMER.CREATE.${name}.${durable_name}`, request, slowly);
    });
    await Promise.all(consumers);
    await client.store(name, '', slowly);
  });
  await client.store(fullest);
  const [n1, n2] = [cluster.node('n1'), cluster.node('n2')];
  const tab = await openTab(t, `http://127.0.0.1:${n1.ports.http}/ui`);
  const watches = [watch(await cluster.connect(n1)), watch(await cluster.connect(n2))];
  await tab.page.evaluate(`window.longestMs = 0;
    new PerformanceObserver((list) => {
      for (const { duration } of list.getEntries()) longestMs = Math.max(longestMs, duration);
    }).observe({ type: 'longtask' })`);
  await tab.sees(
    new RegExp(
      `All ${consumerCount} findings .* Streams ${shown(streams)} Consumers ${consumerCount} .* a ${fullest} A no client 2`,
    ),
  );
  await tab.press('Findings');
  await tab.press('Last');
  await tab.sees(`${shown(4 * streams - 49)}–${consumerCount} of ${consumerCount}`);
  await tab.press('Streams');
  await tab.fill({ 'Search streams': fullest.slice(0, -1).toLowerCase() });
  await tab.press(fullest);
  await tab.turnTo('Consumers');
  await tab.press('d');
  await tab.sees(new RegExp(`${fullest} > d has 2 messages waiting.* Lag 2`));
  const longest = await Promise.all(watches.map((stop) => stop()));
  longest.push(await tab.page.evaluate<number>('longestMs'));
  t.diagnostic(`longest waits for n1, n2 and the page: ${longest.join(', ')} ms`);
  assert.ok(Math.max(...longest) < frozenMs, longest.join());
  const lostMs = performance.now();
  n2.pause();
  await tab.sees('The server n2 is offline');
  assert.ok(performance.now() - lostMs < 5000);
});
