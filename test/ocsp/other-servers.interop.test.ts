import { test } from 'node:test';
import { scenarios } from './other-servers.ts';

for (const [name, play] of scenarios) test(`nats-server: ${name}`, (t) => play(t, 'nats-server'));
