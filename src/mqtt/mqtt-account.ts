import type { Account } from '../account/account.ts';
import { goQuote } from '../base/go-quote.ts';
import { Router } from './inbound/router.ts';
import type { MqttHost } from './mqtt-host.ts';
import { ParkedMessages } from './outbound/parked-messages.ts';
import { SessionStore } from './session/session-store.ts';
import { Sessions } from './session/sessions.ts';
import { JsClient } from './stored/js-client.ts';
import { errorCodes, tolerate } from './stored/js-error.ts';
import { Retained } from './stored/retained.ts';
import { ensureStreams, replicasOf } from './stored/streams.ts';

/** What the MQTT clients of one account share on this server. */
export class MqttAccount {
  readonly js: JsClient;
  readonly retained: Retained;
  readonly router: Router;
  readonly sessions: Sessions;
  readonly parked = new ParkedMessages();
  /** Its streams were found or made. */
  wasReady = false;
  private retainedSince = '';
  private preparing: Promise<void> | undefined;

  constructor(host: MqttHost, account: Account) {
    this.js = new JsClient(host, account);
    this.retained = new Retained(this.js);
    this.router = new Router(this.js, this.retained);
    this.sessions = new Sessions(new SessionStore(this.js, this.router));
  }

  /** Runs `work` when the streams are there; once more if somebody has deleted one. */
  async withStreams<T>(work: () => Promise<T>): Promise<T> {
    await this.ready();
    try {
      return await work();
    } catch (error) {
      tolerate(errorCodes.streamNotFound)(error);
    }
    await this.ready();
    return await work();
  }

  async ready(): Promise<void> {
    if (this.js.doubtsStreams) {
      this.preparing ??= this.prepare().finally(() => {
        this.preparing = undefined;
      });
    }
    await this.preparing;
  }

  /** Resolves when the ends of its sessions are stored. */
  async settled(): Promise<void> {
    await Promise.all([this.sessions.store.settled(), this.retained.index.leave()]);
  }

  close(): void {
    this.js.close();
    this.sessions.sweeper.close();
  }

  private async prepare(): Promise<void> {
    const { js } = this;
    const domain = js.askedDomain === '' ? '' : ` in domain ${goQuote(js.askedDomain)}`;
    const text = `Creating MQTT streams/consumers with replicas ${replicasOf(js)} for account ${goQuote(js.account.name)}${domain}`;
    if (!this.wasReady && js.host.mayLog(text)) js.host.logger.notice(text);
    const { lastSession, retainedSince } = await ensureStreams(js);
    if (retainedSince !== this.retainedSince) this.retained.index.distrust();
    this.retainedSince = retainedSince;
    await this.retained.index.current();
    js.doubtsStreams = false;
    this.wasReady = true;
    this.sessions.sweeper.restart(lastSession);
  }
}
