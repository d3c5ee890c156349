/** Three server processes with accounts, and a page that shows the findings of all of them. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { openTab, type Tab } from './browser.ts';

const accounts = `accounts {
  A { jetstream: enabled, users: [{ user: a, password: a }] }
  B { jetstream: { max_file: 100KB }, users: [{ user: b, password: b }] }
  FEW { jetstream: { max_mem: 100KB }, limits: { max_connections: 10 }, users: [{ user: few, password: few }] }
  SYS { users: [{ user: sys, password: sys }, { user: admin, password: secret }] }
}
system_account: SYS`;

export const pageOf = ({ ports }: ProcessJsNode): string => `http://127.0.0.1:${ports.http}/ui`;

/** The page is that of n1, where a user of the system account has logged in. */
export async function open(t: TestContext, kinds: TargetKind[]) {
  const websocket = `websocket { listen: "127.0.0.1:${await freePort()}", no_tls: true }`;
  const cluster = await ProcessJsCluster.start(t, kinds, {
    accounts,
    hasRouteLogin: true,
    jetstream: 'max_memory_store: 1MB',
    own: (index) =>
      `server_tags: [n${index + 1}${index > 0 ? ', far' : ''}]\nmax_pending: 2MB\nlame_duck_grace_period: 90s\n${index === 0 ? `stalled_after: 2s\n${websocket}` : ''}`,
  });
  const [n1, n2, n3] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
  const [a, b] = [await cluster.connect(n1), await cluster.connect(n1, 'B')];
  const tab = await openTab(t, pageOf(n1));
  await tab.sees(/Healthy on this server .* other servers of the cluster are not checked/);
  await tab.logIn('messages', 'admin');
  await tab.press('Findings');
  const stream = (name: string, more: object = {}, client = a) =>
    client.api(`STREAM.CREATE.${name}`, { name, subjects: [`${name}.*`], ...more });
  const consumer = (on: string, name: string, more: object = {}) => {
    const config = { durable_name: name, ack_policy: 'explicit', ...more };
    return a.api(`CONSUMER.CREATE.${on}.${name}`, { stream_name: on, config });
  };
  /** Asks for many messages, and answers each with what `reply` gives, if anything. */
  const work = (on: string, name: string, reply: () => string, client = a, more = {}) => {
    const inbox = `work.${on}.${name}`;
    client.subscribe(inbox, (msg) => msg.reply && reply() && client.publish(msg.reply, reply()));
    client.publish(
      `$JS.API.CONSUMER.MSG.NEXT.${on}.${name}`,
      { batch: 100_000, ...more },
      {},
      inbox,
    );
  };
  return { cluster, n1, n2, n3, a, b, tab, stream, consumer, work };
}

/** A consumer whose pulls may say that they want messages only when many wait. */
export const overflow = { priority_policy: 'overflow', priority_groups: ['g'] };

export const on = (tag: string) => ({ placement: { tags: [tag] } });

export async function isWell(tab: Tab): Promise<void> {
  await tab.press('Overview');
  await tab.sees(/^Overview Healthy up /);
  await tab.press('Findings');
}

export async function seesAll(tab: Tab, causes: RegExp[]): Promise<void> {
  for (const cause of causes) await tab.sees(cause);
  assert.equal(await tab.page.locator('.findings li').count(), causes.length, await tab.text());
}
