/* The commands of the pages about streams, declarations, order per key, dead letters and strong reads, with the real `nats` CLI. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { blocksOf, featurePages } from './blocks.ts';
import { ensureTool, Site } from './runbook.ts';

ensureTool('nats', 'github.com/nats-io/natscli/nats@v0.5.0');

for (const page of featurePages) {
  test(`the commands of ${page}`, async (t) => {
    const site = new Site(t);
    const machine = await site.addMachine();
    const config = 'http: "127.0.0.1:8222"\njetstream { store_dir: "/var/lib/nats" }';
    writeFileSync(machine.configFile, machine.own(config));
    await machine.start();
    site.env.NATS_URL = machine.own('nats://127.0.0.1:4222');
    const blocks = blocksOf(page, 'sh');
    assert.ok(blocks.length > 0);
    for (const nth of blocks.keys()) await site.follow(page, '', machine, nth);
  });
}
