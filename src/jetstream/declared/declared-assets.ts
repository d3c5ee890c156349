/**
 * Creates the streams and consumers of one configuration where they are missing, through the API, and updates those whose
 * revision is lower than the declared one (revision.ts). Any other difference is a warning, and nothing is deleted. So servers
 * whose files disagree cannot fight. A declaration that fails holds up no other.
 */
import { mapConcurrently } from '../../base/concurrently.ts';
import { backoffMs } from '../../platform/backoff.ts';
import { Waits } from '../../platform/waits.ts';
import type { AccountContext } from '../context/account-context.ts';
import type { DeclaredOutcome, DeclaredStatus } from '../context/declared-status.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import { ApiRequests } from './api-requests.ts';
import { type Declaration, failureText, inStages, labelOf } from './declaration.ts';
import { type Ask, type Settlement, settleDeclaration } from './settle-declaration.ts';

interface JetStreamView {
  readonly host: JetStreamHost;
  readonly isClustered: boolean;
  account(name: string): AccountContext | undefined;
}

type Settled = Exclude<Settlement, { error: string }>;

const askedAtOnce = 16;
const responseMs = { alone: 60_000, clustered: 5000 } as const;
const retryMs = { first: 250, most: 30_000 } as const;
/** While a cluster forms, refusals are usual. */
const quietTries = 4;
/**
 * Reading a revision and updating are two requests, so a server with a lower one may write last. It has had its responses or
 * given up after this time, and then the revision is read once more.
 */
const confirmAfterMs = 3 * responseMs.clustered;

export class DeclaredAssets implements DeclaredStatus {
  hasTried = false;
  private readonly js: JetStreamView;
  private readonly requests: ApiRequests;
  private readonly all: readonly Declaration[];
  /** Those that break a rule of the API are never asked for. */
  private readonly invalid: ReadonlyMap<Declaration, string>;
  /** The declarations that still have to be created or updated, with the reason. It is empty if no request was sent yet. */
  private readonly unsettled: Map<Declaration, string>;
  private readonly found = new Map<Declaration, 'present' | 'differs'>();
  /** When each revision is read again, on the monotonic clock. */
  private readonly unconfirmed = new Map<Declaration, number>();
  private readonly waits: Waits;
  private isClosed = false;

  constructor(
    js: JetStreamView,
    all: readonly Declaration[],
    invalid: ReadonlyMap<Declaration, string>,
  ) {
    this.js = js;
    this.requests = new ApiRequests(js.isClustered ? responseMs.clustered : responseMs.alone);
    this.waits = new Waits(js.host.timers);
    this.all = all;
    this.invalid = invalid;
    this.unsettled = new Map(all.filter((one) => !invalid.has(one)).map((one) => [one, '']));
    for (const [one, error] of invalid) {
      js.host.logger.error(
        `JetStream cannot create the ${failureText(one, error)}. Correct the declaration, and reload`,
      );
    }
  }

  get counts(): DeclaredStatus['counts'] {
    const present = [...this.found.values()].filter((state) => state === 'present').length;
    return {
      present,
      differs: this.found.size - present,
      missing: this.all.length - this.found.size,
    };
  }

  get missing(): string | undefined {
    const first = [...this.invalid, ...this.unsettled].find(([one]) => !this.found.has(one));
    return first && failureText(first[0], first[1] || 'not requested yet');
  }

  *outcomes(): Generator<DeclaredOutcome> {
    for (const one of this.all) {
      const { account, stream, consumer } = one;
      const error = this.invalid.get(one) ?? this.unsettled.get(one);
      if (this.found.has(one)) yield { account, stream, consumer, error: '' };
      else if (error) yield { account, stream, consumer, error };
    }
  }

  /** For a single server. Afterwards `missing` says what has failed. */
  async tryAlone(): Promise<void> {
    // An update may free a subject or capacity for another declaration.
    for (let before = Number.POSITIVE_INFINITY; this.unsettled.size < before;) {
      before = this.unsettled.size;
      await this.tryOnce();
    }
    if (this.isClosed) return;
    for (const failure of this.failures())
      this.js.host.logger.error(`${failure}. Fix the cause or change the declaration, and reload`);
  }

  /** Retries with growing delays until all are settled. `whenReady` resolves with whether there is a meta leader. */
  async keepTrying(whenReady: () => Promise<boolean>): Promise<void> {
    const { logger } = this.js.host;
    let warned = new Set<string>();
    for (let tries = 0; !this.isClosed; tries++) {
      while (!(await whenReady())) if (this.isClosed) return;
      await this.tryOnce();
      if (this.unsettled.size + this.unconfirmed.size === 0 || this.isClosed) return;
      if (tries >= quietTries) {
        const failures = this.failures();
        for (const failure of failures)
          if (!warned.has(failure)) logger.warn(`${failure}. The server will retry`);
        warned = new Set(failures);
      }
      await this.waits.wait(backoffMs(retryMs, tries));
    }
  }

  close(): void {
    this.isClosed = true;
    this.waits.stop();
    this.requests.close();
  }

  /** For the log. A consumer whose stream is missing has nothing to add. */
  private failures(): string[] {
    const keyOf = ({ account, stream }: Declaration): string => `${stream}.${account}`;
    const streams = this.all.filter((one) => one.consumer === undefined);
    const there = new Set(streams.filter((one) => this.found.has(one)).map(keyOf));
    return [...this.unsettled]
      .filter(([one]) => one.consumer === undefined || there.has(keyOf(one)))
      .map(([one, error]) => {
        const verb = this.found.has(one) ? 'update' : 'create';
        return `JetStream cannot ${verb} the ${failureText(one, error)}`;
      });
  }

  private async tryOnce(): Promise<void> {
    const nowMs = this.js.host.clock.monotonicMs();
    const due = [...this.unconfirmed].filter(([, atMs]) => atMs <= nowMs).map(([one]) => one);
    for (const stage of inStages([...this.unsettled.keys(), ...due]))
      await mapConcurrently(stage, askedAtOnce, (one) => this.settle(one));
    this.hasTried = true;
  }

  private async settle(one: Declaration): Promise<void> {
    const account = this.js.account(one.account);
    const isConfirming = this.unconfirmed.delete(one);
    if (account === undefined)
      return void this.unsettled.set(one, 'JetStream is not enabled for its account');
    const ask: Ask = (subject, body) => this.requests.ask(account, subject, body);
    const result = await settleDeclaration(one, ask, !isConfirming);
    if (result.kind === 'outdated') this.found.set(one, 'differs');
    if (!('error' in result)) this.onSettled(one, result, isConfirming);
    else if (!isConfirming || result.kind === 'outdated') this.unsettled.set(one, result.error);
  }

  private onSettled(one: Declaration, result: Settled, isConfirming: boolean): void {
    const { logger, clock } = this.js.host;
    const { kind, differences, changes } = result;
    const wasDifferent = isConfirming && this.found.get(one) === 'differs';
    this.unsettled.delete(one);
    this.found.set(one, differences.length === 0 ? 'present' : 'differs');
    if (this.js.isClustered && one.revision > 0 && (kind === 'updated' || !isConfirming))
      this.unconfirmed.set(one, clock.monotonicMs() + confirmAfterMs);
    if (kind === 'created') logger.notice(`JetStream created the declared ${labelOf(one)}`);
    if (kind === 'updated') logger.notice(updateNotice(one, changes));
    if (differences.length > 0 && !wasDifferent) logger.warn(differenceWarning(one, result));
  }
}

function updateNotice(one: Declaration, changes: readonly string[]): string {
  return changes.length === 0
    ? `JetStream stored revision ${one.revision} in the declared ${labelOf(one)}, and changed none of its fields`
    : `JetStream updated the declared ${labelOf(one)} to revision ${one.revision}: ${changes.join(', ')}`;
}

function differenceWarning(one: Declaration, result: Settled): string {
  return `JetStream ${labelOf(one)} does not match its declaration in ${result.differences.join(', ')}, and was not changed: ${adviceOf(one, result)}`;
}

function adviceOf(one: Declaration, { kind, revision, causes }: Settled): string {
  if (revision > one.revision)
    return `it has revision ${revision}, which is newer than the declaration on this server`;
  if (causes.length > 0)
    return `${causes.join('; ')}. A further change needs revision: ${revision + 1}`;
  return kind === 'found'
    ? `declare revision: ${revision + 1} to update it, or change the declaration`
    : 'the JetStream API accepted the declared values but stored different ones, so change the declaration';
}
