import { test } from 'node:test';
import { links, tryAcross, tryEdge } from './across.ts';

for (const link of links)
  test(`HTTP works through a ${link} to a nats-server`, (t) => tryAcross(t, link, 'nats-server'));

test('a leaf node reaches the domain of a nats-server', (t) => tryEdge(t, 'nats-server'));
