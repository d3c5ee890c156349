/**
 * Creates the streams and consumers of one configuration where they are missing, through the API. Nothing is updated or deleted:
 * a difference is a warning. So servers whose files disagree cannot fight, and no slip in a file costs messages.
 */
import { mapConcurrently } from '../../base/concurrently.ts';
import type { Timer } from '../../platform/clock.ts';
import type { AccountContext } from '../context/account-context.ts';
import type { DeclaredStatus } from '../context/declared-status.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import { apiError } from '../errors/error-table.ts';
import { type ApiOutcome, ApiRequests } from './api-requests.ts';
import { type Declaration, inStages, labelOf } from './declaration.ts';
import { differencesOf } from './differences.ts';

interface JetStreamView {
  readonly host: JetStreamHost;
  readonly isClustered: boolean;
  account(name: string): AccountContext | undefined;
}

const askedAtOnce = 16;
const responseMs = { alone: 60_000, clustered: 5000 } as const;
const retryMs = { first: 250, most: 30_000 } as const;
/** While a cluster forms, refusals are usual. */
const quietTries = 4;

const codesOf = (...names: Parameters<typeof apiError>[0][]): number[] =>
  names.map((name) => apiError(name, '').errCode);
const notFound = codesOf('JSStreamNotFound', 'JSConsumerNotFound');
const offline = codesOf('JSStreamOfflineReason', 'JSConsumerOfflineReason');

export class DeclaredAssets implements DeclaredStatus {
  hasTried = false;
  private readonly js: JetStreamView;
  private readonly requests: ApiRequests;
  /** With why; empty: it was not asked for yet. */
  private readonly unsettled: Map<Declaration, string>;
  private readonly found = { present: 0, differs: 0 };
  private timer: Timer | undefined;
  private isClosed = false;

  constructor(js: JetStreamView, declarations: readonly Declaration[]) {
    this.js = js;
    this.requests = new ApiRequests(js.isClustered ? responseMs.clustered : responseMs.alone);
    this.unsettled = new Map(declarations.map((one) => [one, '']));
  }

  get counts(): DeclaredStatus['counts'] {
    return {
      present: this.found.present,
      differs: this.found.differs,
      missing: this.unsettled.size,
    };
  }

  get missing(): string | undefined {
    const [first] = this.unsettled;
    return first && `declared ${labelOf(first[0])}: ${first[1] || 'not asked for yet'}`;
  }

  /** Asks for each that is not known to be there. Afterwards `missing` says what has failed. */
  async tryOnce(): Promise<void> {
    for (const stage of inStages([...this.unsettled.keys()]))
      await mapConcurrently(stage, askedAtOnce, (one) => this.settle(one));
    this.hasTried = true;
  }

  /** Until all are there, more and more seldom. `whenReady` resolves with whether there is a meta leader. */
  async keepTrying(whenReady: () => Promise<boolean>): Promise<void> {
    const { timers, logger } = this.js.host;
    let warned: string | undefined;
    for (let tries = 0; !this.isClosed; tries++) {
      while (!(await whenReady())) if (this.isClosed) return;
      await this.tryOnce();
      const { missing } = this;
      if (missing === undefined || this.isClosed) return;
      if (tries >= quietTries && missing !== warned) {
        logger.warn(`JetStream cannot create the ${missing}. It tries again`);
        warned = missing;
      }
      const waitMs = Math.min(retryMs.first * 2 ** tries, retryMs.most);
      await new Promise<void>((resolve) => (this.timer = timers.after(waitMs, resolve)));
    }
  }

  close(): void {
    this.isClosed = true;
    this.timer?.clear();
    this.requests.close();
  }

  private async settle(one: Declaration): Promise<void> {
    const account = this.js.account(one.account);
    if (account === undefined) return void this.unsettled.set(one, 'its account has no JetStream');
    const names = one.consumer === undefined ? one.stream : `${one.stream}.${one.consumer}`;
    const kind = one.consumer === undefined ? 'STREAM' : 'CONSUMER';
    const info = await this.requests.ask(account, `${kind}.INFO.${names}`);
    if (info.error === undefined || !notFound.includes(info.errCode))
      return this.onFound(one, info);
    const { stream: stream_name, config } = one;
    const body = kind === 'STREAM' ? config : { stream_name, config, action: 'create' };
    const created = await this.requests.ask(account, `${kind}.CREATE.${names}`, body);
    if (created.error !== undefined) return void this.unsettled.set(one, created.error);
    this.js.host.logger.notice(`JetStream created the declared ${labelOf(one)}`);
    this.onFound(one, created);
  }

  /** One that is offline is there, and reported by others. */
  private onFound(one: Declaration, info: ApiOutcome): void {
    if (info.error !== undefined && !offline.includes(info.errCode))
      return void this.unsettled.set(one, info.error);
    const fields = info.error === undefined ? differencesOf(one.config, info.config) : [];
    this.unsettled.delete(one);
    this.found[fields.length === 0 ? 'present' : 'differs']++;
    if (fields.length === 0) return;
    this.js.host.logger.warn(
      `JetStream ${labelOf(one)} does not match its declaration in ${fields.join(', ')}, and stays as it is: ` +
        'update it through the API, or change the declaration',
    );
  }
}
