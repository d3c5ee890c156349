/**
 * JetStream in one account: its streams, its limits and usage, and its voice: what streams and consumers
 * publish goes out in the account they belong to.
 */

import type { Account } from '../../account/account.ts';
import { errorText } from '../../base/error-text.ts';
import { goJson } from '../../base/go-json.ts';
import { Nuid } from '../../base/nuid.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { StoredDelivery } from '../../deliver/stored-delivery.ts';
import type { Chore } from '../../platform/chore.ts';
import { readIfThere } from '../../platform/files/read-if-there.ts';
import { pacedJobs } from '../../platform/paced-jobs.ts';
import { Waits } from '../../platform/waits.ts';
import type { FileStoreParts, StoreEncryption } from '../../store/file/store-parts.ts';
import type { DamageReport } from '../../store/stream-store.ts';
import { anyCollide } from '../../subject/any-collide.ts';
import { isValidLiteralSubject } from '../../subject/validate.ts';
import type { StreamCheckContext } from '../config/check-stream-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { AccountContext } from '../context/account-context.ts';
import { AccountLife } from '../context/account-life.ts';
import { InterestWatch } from '../context/interest-watch.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import type { LetterTarget } from '../context/letter-targets.ts';
import { ConsumerCleanups } from '../sourcing/consumer-cleanup.ts';
import { lossText } from '../stream/damage-mark.ts';
import { maxBytesOf } from './account-limits.ts';
import { AccountUsage } from './account-usage.ts';
import type { JetStream } from './jetstream.ts';
import { offloadRefusal } from './offloaded-stream.ts';
import { Reservations } from './server-reservations.ts';
import type { Stream } from './stream.ts';
import { StreamTable } from './stream-table.ts';

export class JsAccount implements AccountContext {
  readonly js: JetStream;
  readonly host: JetStreamHost;
  readonly account: Account;
  readonly life: AccountLife;
  /** They end when the account closes. */
  readonly delays: Waits;
  /** They are stopped when the account closes. */
  readonly chores = new Set<Chore>();
  /** What its limits promise is taken from what the server has. */
  admitted = false;
  readonly client: InternalClient;
  readonly delivery: StoredDelivery;
  /** Who wants to know whether anybody listens on a subject. */
  readonly interest: InterestWatch;
  readonly streams: StreamTable<Stream>;
  /** Of its streams, also of those that are being made, or were found and are not open yet. */
  readonly reservations: Reservations;
  /** Streams on disk that cannot be opened, with the reason. */
  readonly offline = new Map<string, string>();
  /** Consumers of such streams that are offline, with the reason, by stream. */
  readonly offlineConsumers = new Map<string, ReadonlyMap<string, string>>();
  /** Streams that passed every check and are not there yet: their names, subjects and bytes are taken. */
  readonly making = new Map<string, StreamConfig>();
  readonly letterTargets = new Map<string, LetterTarget>();
  readonly cleanups: ConsumerCleanups = new ConsumerCleanups(this);
  readonly restores = new Set<{ cancel(): Promise<void> }>();
  /** Names of streams of which something has come in a restore. */
  readonly restoring = new Set<string>();
  /** Backups under way. */
  snapshots = 0;
  readonly ids: Nuid;
  readonly usage: AccountUsage;
  /** API requests of this account. */
  apiTotal = 0;
  apiErrors = 0;

  /** `onSettled` is that of its `AccountLife`. */
  constructor(js: JetStream, account: Account, onSettled?: () => void) {
    this.js = js;
    this.host = js.host;
    this.account = account;
    this.reservations = new Reservations(js.reserved);
    this.streams = new StreamTable(this.reservations);
    const jobs = pacedJobs(js.host.scheduler);
    this.life = new AccountLife((begin) => jobs.run(account.name, begin), onSettled);
    this.delays = new Waits(js.host.timers);
    this.client = new InternalClient(js.host.deliverer, account, true);
    this.delivery = new StoredDelivery(js.host.deliverer, account);
    this.interest = new InterestWatch(account);
    this.ids = new Nuid(js.host.random);
    this.usage = new AccountUsage(this);
  }

  get name(): string {
    return this.account.name;
  }

  /** How its files are encrypted; undefined: they are not. */
  get encryption(): StoreEncryption | undefined {
    return this.js.encryptionOf(this);
  }

  storeParts(stream: string): FileStoreParts {
    return this.js.storePartsOf(this, stream);
  }

  /** What checks of configurations ask about. */
  checkContext(): StreamCheckContext {
    return {
      random: this.host.random,
      duplicatesMaxNs: this.host.options.jetstream.limits.duplicatesNs,
      offloadRefusal: offloadRefusal(this.js, this.name),
      stream: (name) => this.configOf(name),
      maxBytes: (config) => maxBytesOf(this, config),
    };
  }

  /** As it is, or is about to be, on whatever server. */
  configOf(name: string): StreamConfig | undefined {
    const { cluster } = this.js;
    if (cluster !== undefined) return cluster.streamConfig(this.name, name);
    return this.making.get(name) ?? this.streams.get(name)?.config;
  }

  /** Of its streams, and of those that are being made, on whatever server. */
  *configs(): Generator<StreamConfig> {
    const { cluster } = this.js;
    if (cluster === undefined) yield* this.configsHere();
    else yield* cluster.streamConfigs(this.name);
  }

  /** Does one of the filters overlap a subject of a stream other than `except`, on whatever server? */
  isSubjectTaken(filters: readonly string[], except: string | undefined): boolean {
    const { cluster } = this.js;
    if (cluster !== undefined) return cluster.isSubjectTaken(this.name, filters, except);
    for (const { name, subjects } of this.making.values())
      if (name !== except && anyCollide(filters, subjects ?? [])) return true;
    return this.streams.subjects.collides(filters, except);
  }

  /** Takes the name, subjects and bytes of a stream that is being made. Without `config` it gives them back. */
  setMaking(name: string, config?: StreamConfig): void {
    if (config === undefined) this.making.delete(name);
    else this.making.set(name, config);
    this.reservations.set(`making ${name}`, config === undefined ? [] : [config]);
  }

  *configsHere(): Generator<StreamConfig> {
    for (const { config } of this.streams.values()) yield config;
    yield* this.making.values();
  }

  /** Relative to the store directory, as the committer wants it. */
  get directory(): string {
    return this.account.name;
  }

  /** Returns the number of receivers. `header` is a complete block. Nothing goes to what is no subject. */
  publish(subject: string, payload: Buffer, header?: Buffer, reply = ''): number {
    if (!isValidLiteralSubject(subject)) return 0;
    return this.host.deliverer.publish(this.account, subject, reply, payload, header);
  }

  /** An answer or event in JSON. */
  publishJson(subject: string, document: object): number {
    return this.publish(subject, Buffer.from(goJson(document), 'utf8'));
  }

  /** A small file beside a stream's definition, such as sources.db; undefined when it is not there. */
  readSideFile(stream: string, name: string): Promise<Buffer | undefined> {
    const { directory, disk } = this.storeParts(stream);
    return readIfThere(disk, `${directory}/${name}`);
  }

  onDamage(stream: Stream, report: DamageReport): void {
    const { file, what, lost, quarantine } = report;
    const loss = lost.length === 0 ? '' : `. ${lossText(lost)} from this copy`;
    const quarantined = quarantine === undefined ? '' : `, kept in ${quarantine}`;
    this.host.logger.error(
      `JetStream stream '${this.name} > ${stream.name}': ${what} in ${file}${quarantined}${loss}`,
    );
  }

  /**
   * Ends it: what is being made is finished, or undone; then the streams stop. Their files stay, and are free when this
   * resolves. One that cannot write what it has must not keep the others from it.
   */
  async close(): Promise<void> {
    const { js, life, streams } = this;
    this.delays.stop();
    for (const chore of this.chores) void chore.stop();
    await life.close(async () => {
      await Promise.all([...this.restores].map((session) => session.cancel()));
    });
    const stop = (stream: Stream): Promise<void> =>
      js.turns
        .runFor(this, () => stream.stop(false))
        .catch((error: unknown) => {
          const name = `'${this.name} > ${stream.name}'`;
          js.host.logger.error(`JetStream stream ${name} was not closed: ${errorText(error)}`);
        });
    await Promise.all([...streams.values()].map(stop));
    streams.clear();
    this.cleanups.close();
    this.interest.close();
    this.client.close();
  }
}
