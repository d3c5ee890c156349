/** The built program with the accounts, streams and traffic of a small shop. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { createUser } from '@nats-io/nkeys';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';

export const keyUser = createUser();

const accounts = `accounts {
  SHOP { jetstream: true, users: [
    { user: admin, password: secret }
    { nkey: ${keyUser.getPublicKey()} }
    { user: reader, password: secret, permissions {
      publish: ["$JS.API.STREAM.INFO.*", "$JS.API.STREAM.MSG.GET.*", "$JS.API.CONSUMER.LIST.*"]
      subscribe: ["_INBOX.>", "public.>"]
    } }
  ] }
  OTHER { jetstream: true, users: [{ user: other, password: secret }] }
}`;

export class Shop {
  private readonly folder = mkdtempSync(join(tmpdir(), 'tnatsd-shop-'));
  private readonly clients: NatsConnection[] = [];
  private ports: number[] = [];
  private traffic: NodeJS.Timeout | undefined;
  kill = async (): Promise<void> => {};

  get url(): string {
    return `http://127.0.0.1:${this.ports[1]}/nats/ui`;
  }

  /** A second time on the same ports. */
  async start(): Promise<this> {
    while (this.ports.length < 3) this.ports.push(await freePort());
    const [port, http, websocket] = this.ports;
    writeFileSync(
      join(this.folder, 'server.conf'),
      `server_name: shop-1, listen: "127.0.0.1:${port}", http_port: ${http}, http_base_path: /nats
      stalled_after: "10m"
      websocket { listen: "127.0.0.1:${websocket}", no_tls: true }
      jetstream { store_dir: store, max_file_store: 1GB, max_memory_store: 256MB }
      ${accounts}`,
    );
    const args = [join(builtRoot, 'bin/tnatsd.cjs'), '-c', 'server.conf'];
    const child = spawn(process.execPath, args, {
      cwd: this.folder,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const ended = once(child, 'close');
    this.kill = async () => {
      child.kill('SIGKILL');
      await ended;
    };
    let log = '';
    child.stderr.on('data', (text) => (log += text));
    await until(
      () => log,
      (text) => text.includes('Server is ready'),
    );
    return this;
  }

  async connect(name: string, ...subjects: string[]): Promise<NatsConnection> {
    const client = await connect({ port: this.ports[0]!, user: 'admin', pass: 'secret', name });
    this.clients.push(client);
    for (const [subject = '', queue = ''] of subjects.map((text) => text.split(' ')))
      client.subscribe(subject, { queue, callback() {} });
    await client.flush();
    return client;
  }

  async openForBusiness(): Promise<void> {
    const checkout = await this.connect('checkout');
    await this.connect('fraud-check', 'orders.eu.* checkers', 'orders.us.* checkers', 'payments.>');
    await this.connect('storefront', 'prices.>', 'stock.eu.*');
    await this.connect('search-index', 'prices.books.*');
    await (await this.connect('nightly-report', 'reports.done')).close();
    await addStreams(await this.connect('warehouse'));
    let tick = 0;
    this.traffic = setInterval(() => trade(checkout, tick++), 100);
  }

  async close(): Promise<void> {
    clearInterval(this.traffic);
    await Promise.all(this.clients.map((client) => client.close()));
    await this.kill();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

async function addStreams(client: NatsConnection): Promise<void> {
  const { streams, consumers } = await jetstreamManager(client);
  await streams.add({ name: 'ORDERS', subjects: ['orders.>'] });
  await streams.add({
    name: 'PAYMENTS',
    subjects: ['payments.>'],
    storage: 'memory',
    max_bytes: 2 ** 26,
  });
  for (const [stream, name] of [
    ['ORDERS', 'invoices'],
    ['ORDERS', 'shipping'],
    ['PAYMENTS', 'ledger'],
  ] as const) {
    await consumers.add(stream, { durable_name: name, ack_policy: 'explicit' });
    if (name === 'invoices') continue;
    const consumer = await jetstream(client).consumers.get(stream, name);
    await consumer.consume({
      callback: (msg) => (name === 'ledger' && msg.seq <= 3 ? msg.nak(500) : msg.ack()),
    });
  }
}

export function trade(client: NatsConnection, tick: number): void {
  const busy = 3 + Math.sin(tick / 70) + Math.sin(tick / 17) / 2;
  const order = JSON.stringify({ order: 1000 + tick, items: 1 + (tick % 4), currency: 'EUR' });
  for (let i = 0; i < busy * 10; i++)
    client.publish(`prices.${i % 3 ? 'books' : 'games'}.${i}`, '12.50');
  for (let i = 0; i < busy; i++) client.publish(`orders.${i === 2 ? 'us' : 'eu'}.${i}`, order);
  client.publish('payments.card', order);
}
