import { test } from 'node:test';
import { scenarios } from '../cluster/leaf-limits.ts';

for (const [name, play] of scenarios) test(`nats-server: ${name}`, (t) => play(t, 'nats-server'));
