/** Three servers with accounts, whose dashboards log in on the monitoring port. */
import assert from 'node:assert/strict';
import { after, before, type TestContext } from 'node:test';
import { type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import { connect, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';
import { startTestCluster, type TestCluster } from '../../src/testing.ts';
import { patienceMs } from '../patience.ts';
import { openTab, type Tab } from './browser.ts';

const config = `accounts {
  SHOP { jetstream: true, users: [
    { user: admin, password: secret }
    { user: keeper, password: secret, permissions { publish { deny: "$JS.API.STREAM.MSG.DELETE.*" } } }
  ] }
  OTHER { jetstream: true, users: [{ user: other, password: secret }] }
}`;

/** Lives as long as the test file. */
export class Workshop {
  cluster!: TestCluster;
  client!: NatsConnection;
  jsm!: JetStreamManager;

  /** `more`: lines of the configuration. */
  constructor(more = '') {
    before(async () => {
      const mqtt = { port: -1 };
      this.cluster = await startTestCluster({
        jetstream: true,
        http: -1,
        dashboardLogin: true,
        mqtt,
        config: `${config}\n${more}`,
      });
      this.client = await connect({
        servers: this.cluster.urls[0]!,
        user: 'admin',
        pass: 'secret',
      });
      this.jsm = await jetstreamManager(this.client, { timeout: patienceMs });
    });
    after(() => this.client.close().then(this.cluster.close));
  }

  get url(): string {
    return `${this.cluster.servers[0]!.server.monitoringUrl}/ui`;
  }

  async open(t: TestContext, address: string, user = 'admin'): Promise<Tab> {
    const tab = await openTab(t, this.url);
    await tab.logIn(address, user);
    return tab;
  }

  async store(
    subject: string,
    payload: string | Uint8Array = '',
    headers?: MsgHdrs,
  ): Promise<void> {
    await this.jsm.jetstream().publish(subject, payload, headers ? { headers } : {});
  }

  /** The functions get the numbers from 1 to `count`. */
  async storeMany(
    count: number,
    subjectOf: (n: number) => string,
    payloadOf = (n: number) => `${n}`,
  ): Promise<void> {
    const numbers = Array.from({ length: count }, (_, i) => i + 1);
    const options = { timeout: patienceMs };
    await Promise.all(numbers.map((n) => this.client.request(subjectOf(n), payloadOf(n), options)));
  }

  async messagesIn(stream: string): Promise<number> {
    return (await this.jsm.streams.info(stream)).state.messages;
  }

  async stored(stream: string, seq: number) {
    return (await this.jsm.streams.getMessage(stream, { seq }))!;
  }
}

export const markup = '<img src=x onerror=alert(1)>';

/** Markup stayed text, and axe finds nothing. */
export async function inspect(tab: Tab, picture: string): Promise<void> {
  assert.equal(await tab.page.locator('#app :is(img, script)').count(), 0);
  await tab.audit();
  await tab.picture(picture);
}
