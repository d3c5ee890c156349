/**
 * The pictures of docs/DASHBOARD.md. All show one shop: three servers in Europe, a gateway to America and two stores. First all
 * is well, then some consumers get stuck, and at last a server is lost.
 */
import type { TestContext } from 'node:test';
import {
  type ConsumerConfig,
  type JetStreamManager,
  type JsMsg,
  jetstreamManager,
} from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { connectAsync } from 'mqtt';
import { type CreateServerOptions, startTestServer } from '../../src/testing.ts';
import { freePort } from '../free-port.ts';
import { patienceMs, pause, until } from '../patience.ts';
import { openTab, type Tab } from './browser.ts';
import { trade } from './shop.ts';

/** So long the shop trades before the first picture, to fill the plots. */
const tradingMs = 65_000;
const accounts = `accounts {
  SHOP { jetstream: true, users: [{ user: admin, password: secret }] }
  SYS {}
}
system_account: SYS`;
const peerLogin = 'authorization { user: peer, password: secret }';

const take = (tab: Tab, name: string) => tab.picture(name, 'docs/pictures');

async function startServers(t: TestContext) {
  const routes = [await freePort(), await freePort(), await freePort()];
  const [gateway, leaf] = [await freePort(), await freePort()];
  const start = async (serverName: string, config: string, more: CreateServerOptions = {}) => {
    const started = await startTestServer({ serverName, config, ...more });
    t.after(started.close);
    return started;
  };
  const europe = (i: number) => `${accounts}
    monitor_cluster: true, stalled_after: 15s, server_tags: [shop-${i + 1}]
    jetstream { max_file_store: 10GB, max_memory_store: 1GB }
    cluster { name: europe, ${peerLogin}, listen: "127.0.0.1:${routes[i]}", routes: [${routes.map((port) => `"nats://peer:secret@127.0.0.1:${port}"`).join()}] }
    gateway { name: europe, ${peerLogin}, listen: "127.0.0.1:${i === 0 ? gateway : -1}" }
    leafnodes { listen: "127.0.0.1:${i === 0 ? leaf : -1}" }`;
  const more = { http: -1, jetstream: true, dashboardLogin: true, mqtt: { port: -1 } };
  const servers = await Promise.all(routes.map((_, i) => start(`shop-${i + 1}`, europe(i), more)));
  await start(
    'us-1',
    `${accounts}\ngateway { name: america, ${peerLogin}, listen: "127.0.0.1:-1", gateways: [{ name: europe, url: "nats://peer:secret@127.0.0.1:${gateway}" }] }`,
  );
  for (const name of ['store-lyon', 'store-oslo']) {
    const store = await start(
      name,
      `leafnodes { remotes: [{ url: "nats://admin:secret@127.0.0.1:${leaf}" }] }`,
    );
    const till = await connect({ servers: store.url });
    t.after(() => till.close());
    till.subscribe('prices.books.*', { callback() {} });
  }
  return servers;
}

class Business {
  private readonly t: TestContext;
  private readonly url: string;
  jsm!: JetStreamManager;
  client!: NatsConnection;

  constructor(t: TestContext, url: string) {
    this.t = t;
    this.url = url;
  }

  async connect(name: string, ...subjects: string[]): Promise<NatsConnection> {
    const client = await connect({ servers: this.url, user: 'admin', pass: 'secret', name });
    this.t.after(() => client.close());
    for (const subject of subjects) client.subscribe(subject, { callback() {} });
    return client;
  }

  /** Without `work` nobody pulls. */
  async consume(
    stream: string,
    name: string,
    work?: (msg: JsMsg) => void,
    config: Partial<ConsumerConfig> = {},
  ) {
    await this.jsm.consumers.add(stream, { durable_name: name, ack_policy: 'explicit', ...config });
    if (work === undefined) return;
    const { consumers } = (
      await jetstreamManager(await this.connect(`${name}-worker`))
    ).jetstream();
    await (await consumers.get(stream, name)).consume({ callback: work });
  }

  async open(): Promise<void> {
    const client = (this.client = await this.connect('checkout'));
    this.jsm = await jetstreamManager(client, { timeout: patienceMs, checkAPI: false });
    const { streams } = this.jsm;
    // A request that comes before the cluster has a leader gets no response.
    const orders = JSON.stringify({ name: 'ORDERS', subjects: ['orders.>'], num_replicas: 3 });
    await until(
      () =>
        client
          .request('$JS.API.STREAM.CREATE.ORDERS', orders, { timeout: 2000 })
          .then((msg) => msg.string(), String),
      (response) => response.includes('"created"'),
    );
    await streams.add({ name: 'PAYMENTS', subjects: ['payments.>'], num_replicas: 3 });
    await streams.add({
      name: 'RETURNS',
      subjects: ['returns.>'],
      placement: { tags: ['shop-3'], cluster: 'europe' },
    });
    await this.consume('ORDERS', 'warehouse', (msg) => msg.ack());
    await this.consume('PAYMENTS', 'accounting', (msg) => msg.ack());
    await this.consume('RETURNS', 'refunds', (msg) => msg.ack());
    await this.connect('fraud-check', 'orders.eu.*', 'orders.us.*', 'payments.>');
    await this.connect('storefront', 'prices.>', 'stock.eu.*');
    const settings = await new Kvm(client).create('settings', { history: 5, replicas: 3 });
    for (const [key, value] of Object.entries({
      'banner.text': 'Free shipping until Sunday',
      'checkout.currencies': '["EUR","NOK","USD"]',
      'shipping.free_from': '49.00',
    }))
      await settings.put(key, value);
    let tick = 0;
    const traffic = setInterval(() => client.isClosed() || trade(client, tick++), 100).unref();
    this.t.after(() => clearInterval(traffic));
  }

  async addDevices(url: string): Promise<void> {
    for (const [clientId, topic, state, value] of [
      ['scanner-lyon-1', 'stores/lyon/picks', 'stores/lyon/door', 'open'],
      ['scanner-oslo-1', 'stores/oslo/picks', 'stores/oslo/door', 'closed'],
      ['label-printer', 'warehouse/labels/#', 'warehouse/printer/paper', '62 %'],
    ] as const) {
      const login = { clientId, username: 'admin', password: 'secret', clean: false };
      const device = await connectAsync(url, { ...login, reconnectPeriod: 0 });
      this.t.after(() => device.endAsync(true));
      await device.subscribeAsync(topic, { qos: 1 });
      await device.publishAsync(state, value, { qos: 1, retain: true });
      if (clientId === 'scanner-oslo-1') await device.endAsync();
    }
  }

  /** Returns what mends it. */
  async getStuck(): Promise<() => Promise<void>> {
    const { streams, consumers } = this.jsm;
    const fromNow = { deliver_policy: 'new', ack_wait: 5e9 } as const;
    await streams.add({ name: 'MAILS', subjects: ['mails.>'], num_replicas: 3 });
    await streams.add({ name: 'DEAD_LETTERS', subjects: ['_DLQ.>'], max_bytes: 1, discard: 'new' });
    await this.consume('ORDERS', 'invoices', undefined, fromNow);
    await this.consume('ORDERS', 'shipping', () => {}, { ...fromNow, max_ack_pending: 20 });
    await this.consume('ORDERS', 'archive', undefined, fromNow);
    await consumers.pause('ORDERS', 'archive', new Date(Date.now() + 3.5 * 3_600_000));
    await this.consume('MAILS', 'mailer', () => {}, {
      ...fromNow,
      filter_subject: 'mails.receipt',
    });
    await this.consume('MAILS', 'newsletter', (msg) => msg.term(), {
      filter_subject: 'mails.news',
      max_deliver: 1,
      metadata: { 'tnatsd.dead_letter': 'all' },
    });
    await this.consume('MAILS', 'tracking', () => {}, {
      ...fromNow,
      filter_subject: 'mails.parcel.*',
      metadata: { 'tnatsd.order': 'subject' },
    });
    for (const kind of ['receipt', 'news', 'parcel.17', 'parcel.17', 'parcel.17'])
      await this.jsm.jetstream().publish(`mails.${kind}`, '{}');
    return async () => {
      for (const name of ['invoices', 'shipping', 'archive'])
        await consumers.delete('ORDERS', name);
      for (const name of ['MAILS', 'DEAD_LETTERS']) await streams.delete(name);
    };
  }
}

async function pictureGoodDay(t: TestContext, tab: Tab, url: string): Promise<void> {
  await tab.go('overview');
  await until(
    () => tab.text(),
    (text) => /^Overview Healthy .* warehouse/.test(text),
  );
  await take(tab, 'overview-light');
  const phone = await openTab(t, url, {
    viewport: { width: 390, height: 720 },
    colorScheme: 'dark',
  });
  await phone.sees(/Healthy .* warehouse/);
  await take(phone, 'overview-phone-dark');
  await phone.page.close();
  await tab.press('Subjects');
  for (const name of ['orders', 'orders.eu']) await tab.press(name);
  await tab.sees(/orders.eu.\* [1-9]/);
  await take(tab, 'subjects');
  await tab.press('Servers');
  await tab.sees(/store-oslo leaf node .* [1-9][\d.]*\/s out shop-1/, '[aria-label=Map]');
  await take(tab, 'servers');
  await tab.go('streams?stream=ORDERS&tab=messages');
  await tab.submit('Show', { Subject: 'orders.eu.*', Text: '"order":1042' });
  await tab.sees(/[1-9] found in/, '[aria-busy=false]');
  await take(tab, 'search');
  await tab.go('streams?stream=KV_settings&tab=messages');
  await tab.sees(/49.00 .* Stored messages .* 49.00/);
  await take(tab, 'keys');
  await tab.go('data?kind=mqtt');
  await tab.sees(/scanner-oslo-1 offline .*picks 0 0 .* 62 %/);
  await take(tab, 'mqtt');
}

export async function makeManualPictures(t: TestContext): Promise<void> {
  const [first, , third] = await startServers(t);
  const business = new Business(t, first!.url);
  await business.open();
  await business.addDevices(first!.mqttUrl!);
  await pause(tradingMs);
  const url = `${first!.server.monitoringUrl}/ui`;
  const tab = await openTab(t, url, { viewport: { width: 1360, height: 720 } });
  await tab.logIn('data', 'admin');
  await pictureGoodDay(t, tab, url);

  const mend = await business.getStuck();
  await tab.press('Findings');
  await pause(25_000);
  await tab.sees(/(Open the consumer.*){6}/);
  await take(tab, 'findings');
  await tab.go('consumers?account=SHOP&stream=ORDERS&consumer=shipping');
  await tab.sees(/max_ack_pending .* shipping-worker/);
  await take(tab, 'consumer');
  await mend();

  await third!.stop();
  await tab.go('servers');
  await tab.sees(/stream SHOP > RETURNS is offline|shop-3 offline .* 1 stream/);
  await pause(8000);
  await take(tab, 'cluster');
  await tab.go('streams?account=SHOP&stream=ORDERS');
  await tab.sees(/Replicas .*shop-3 offline.* Stored\/s [1-9]/);
  await take(tab, 'replicas');
}
