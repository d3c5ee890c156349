import type { Account } from '../account/account.ts';
import { goQuote } from '../base/go-quote.ts';
import { DropCount } from './drop-count.ts';
import { CopyMarks } from './inbound/copy-marks.ts';
import { Router } from './inbound/router.ts';
import { expiryMs } from './message/property-lines.ts';
import type { LocalStreams, MqttHost } from './mqtt-host.ts';
import type { OtherServers } from './other-servers.ts';
import { BrokerTopics } from './outbound/broker-topics.ts';
import { ParkedMessages } from './outbound/parked-messages.ts';
import { SharedInProgress } from './outbound/shared-in-progress.ts';
import { QueueLimit } from './session/queue-limit.ts';
import { rebuildQueues } from './session/rebuild-queues.ts';
import { Recall } from './session/recall.ts';
import { SessionStore } from './session/session-store.ts';
import { Sessions } from './session/sessions.ts';
import { Expiries } from './stored/expiries.ts';
import { JsClient } from './stored/js-client.ts';
import { errorCodes, tolerate } from './stored/js-error.ts';
import { ReplicaGrowth } from './stored/replicas.ts';
import { Retained } from './stored/retained.ts';
import { StateSharers } from './stored/state-sharers.ts';
import { ensureStreams } from './stored/streams.ts';

/** What the MQTT clients of one account share on this server. */
export class MqttAccount {
  readonly js: JsClient;
  readonly retained: Retained;
  readonly router: Router;
  readonly sessions: Sessions;
  readonly parked = new ParkedMessages();
  readonly recall: Recall;
  readonly sharedInProgress: SharedInProgress;
  readonly queueLimit: QueueLimit;
  /** Messages above `max_payload`. */
  readonly oversized = new DropCount();
  /** Messages that their clients may not publish, and have heard no refusal of. */
  readonly denied = new DropCount();
  readonly expiries: Expiries;
  readonly brokerTopics: BrokerTopics;
  /** Its streams were found or made. */
  wasReady = false;
  private readonly growth: ReplicaGrowth;
  private readonly copyMarks: CopyMarks;
  private retainedSince = '';
  private preparing: Promise<void> | undefined;

  /** `startMs`: of the server, on the monotonic clock. */
  constructor(
    host: MqttHost,
    account: Account,
    others: OtherServers,
    startMs: number,
    streams: LocalStreams,
  ) {
    const js = new JsClient(host, account);
    this.js = js;
    const local: LocalStreams =
      js.domain === host.options.jetstream.domain ? streams : () => undefined;
    this.copyMarks = new CopyMarks(js, local);
    this.growth = new ReplicaGrowth(js);
    this.retained = new Retained(js);
    this.expiries = new Expiries(js, this.retained);
    this.router = new Router(js, this.retained, ({ lines }) => {
      this.queueLimit.onStored();
      if (lines !== '' && !Number.isNaN(expiryMs(lines))) this.expiries.onStored();
    });
    this.sessions = new Sessions(new SessionStore(js, this.router, new StateSharers(js, others)));
    this.recall = new Recall(this.sessions, this.parked);
    this.sharedInProgress = new SharedInProgress(js, this.sessions.store.shares);
    this.queueLimit = new QueueLimit(this.sessions, local);
    const facts = {
      connections: () => [...this.sessions.tenants.values()].map(({ connection }) => connection),
      retainedCount: () => this.retained.index.subjects.size,
      droppedCount: () => this.queueLimit.droppedCount,
      expiredCount: () => this.sessions.expiredCount(),
      unstoredCount: () => this.sessions.unstoredCount(),
      sharedCount: () => this.sessions.sharedCount(),
    };
    this.brokerTopics = new BrokerTopics(js, facts, startMs);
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
    const { store } = this.sessions;
    await Promise.all([store.settled(), this.retained.index.leave()]);
    await store.wills.lease.giveUp();
  }

  close(): void {
    const { js, sessions, sharedInProgress, queueLimit, expiries, brokerTopics, growth } = this;
    const { sweeper, store } = sessions;
    for (const part of [
      js,
      sweeper,
      store.wills,
      sharedInProgress,
      queueLimit,
      expiries,
      brokerTopics,
      growth,
      this.copyMarks,
    ])
      part.close();
  }

  private async prepare(): Promise<void> {
    const { js } = this;
    const { lastSession, lastRetained, retainedSince, hasMessages, replicas } = await ensureStreams(
      js,
      rebuildQueues,
    );
    const domain = js.askedDomain === '' ? '' : ` in domain ${goQuote(js.askedDomain)}`;
    const text = `Creating MQTT streams/consumers with replicas ${replicas} for account ${goQuote(js.account.name)}${domain}`;
    if (!this.wasReady && js.host.mayLog(text)) js.host.logger.notice(text);
    if (retainedSince !== this.retainedSince) {
      this.retained.index.distrust();
      this.retained.index.readThrough = lastRetained;
    }
    this.retainedSince = retainedSince;
    await this.retained.index.current();
    js.doubtsStreams = false;
    this.wasReady = true;
    this.sessions.sweeper.restart(lastSession);
    this.sessions.store.wills.leases.wake();
    this.copyMarks.look();
    this.growth.start(replicas);
    if (!hasMessages) return;
    this.expiries.onStored();
    this.queueLimit.lookSoon();
  }
}
