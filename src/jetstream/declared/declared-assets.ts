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
import { type Declaration, failureText, inStages, labelOf } from './declaration.ts';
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
  /** Those that break a rule of the API are never asked for. */
  private readonly invalid: ReadonlyMap<Declaration, string>;
  private readonly found = { present: 0, differs: 0 };
  private timer: Timer | undefined;
  private isClosed = false;

  constructor(
    js: JetStreamView,
    declarations: readonly Declaration[],
    invalid: ReadonlyMap<Declaration, string>,
  ) {
    this.js = js;
    this.invalid = invalid;
    this.requests = new ApiRequests(js.isClustered ? responseMs.clustered : responseMs.alone);
    this.unsettled = new Map(
      declarations.filter((one) => !invalid.has(one)).map((one) => [one, '']),
    );
    for (const [one, error] of invalid)
      js.host.logger.error(
        `JetStream cannot create the ${failureText(one, error)}. Correct the declaration, and reload`,
      );
  }

  get counts(): DeclaredStatus['counts'] {
    return {
      present: this.found.present,
      differs: this.found.differs,
      missing: this.invalid.size + this.unsettled.size,
    };
  }

  get missing(): string | undefined {
    const [first] = this.invalid.size > 0 ? this.invalid : this.unsettled;
    return first && failureText(first[0], first[1] || 'not asked for yet');
  }

  /** For a single server. Afterwards `missing` says what has failed. */
  async tryAlone(): Promise<void> {
    await this.tryOnce();
    if (this.isClosed) return;
    for (const failure of this.failures()) {
      this.js.host.logger.error(
        `JetStream cannot create the ${failure}. Remove the cause or change the declaration, and reload`,
      );
    }
  }

  /** A consumer whose stream is missing has nothing to add. */
  private failures(): string[] {
    const keyOf = ({ account, stream }: Declaration): string => `${stream}.${account}`;
    const streams = new Set(
      [...this.unsettled.keys()].filter((one) => one.consumer === undefined).map(keyOf),
    );
    return [...this.unsettled]
      .filter(([one]) => one.consumer === undefined || !streams.has(keyOf(one)))
      .map(([one, error]) => failureText(one, error));
  }

  /** Asks for each that is not known to be there. */
  private async tryOnce(): Promise<void> {
    for (const stage of inStages([...this.unsettled.keys()]))
      await mapConcurrently(stage, askedAtOnce, (one) => this.settle(one));
    this.hasTried = true;
  }

  /** Until all are there, more and more seldom. `whenReady` resolves with whether there is a meta leader. */
  async keepTrying(whenReady: () => Promise<boolean>): Promise<void> {
    const { timers, logger } = this.js.host;
    let warned = new Set<string>();
    for (let tries = 0; !this.isClosed; tries++) {
      while (!(await whenReady())) if (this.isClosed) return;
      await this.tryOnce();
      if (this.unsettled.size === 0 || this.isClosed) return;
      if (tries >= quietTries) {
        const failures = this.failures();
        for (const failure of failures)
          if (!warned.has(failure))
            logger.warn(`JetStream cannot create the ${failure}. It tries again`);
        warned = new Set(failures);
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
