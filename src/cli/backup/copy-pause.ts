/**
 * Pauses the consumers through which mirrors and sources read one origin, until the moments of all these streams are fixed.
 * Publishers and workers go on.
 *
 * It is the ordinary pause of a consumer, so it outlasts a change of leaders, and works with nats-server. It is set for a short time
 * and renewed, so it ends by itself if the command dies. The backup does not rely on it: `end` checks that nothing has moved.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { mapConcurrently } from '../../base/concurrently.ts';
import { errorText } from '../../base/error-text.ts';
import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { parseRfc3339, rfc3339 } from '../../base/rfc3339.ts';
import { backupPauseNs } from '../../jetstream/backup/backup-pause.ts';
import type { Timer } from '../../platform/clock.ts';
import { nodeTimers } from '../../platform/node/node-timers.ts';
import { isApiError } from '../client/client-errors.ts';
import type { Login } from '../client/login.ts';
import type { Handover } from './save-plan.ts';
import { type Configured, linksOf } from './stream-order.ts';

const renewEveryMs = Number(backupPauseNs) / 1e6 / 3;
/** An idle copy acknowledges with the next heartbeat, which comes after a second. */
const drain = { msMax: 10_000, askEveryMs: 100 } as const;
const consumersAtOnce = 16;

interface Pause {
  /** The time that this command has set, and the one that it has found. */
  readonly untilNs: bigint;
  readonly earlier: unknown;
}

const untilOf = ({ config }: Json): bigint | undefined =>
  parseRfc3339(textOf(objectOf(config).pause_until));

export class CopyPause {
  private readonly login: Login;
  private readonly stream: string;
  /** Consumers that the configuration of a copy names. */
  private readonly named: ReadonlySet<unknown>;
  /** A copy is saved before the origin, so no message may be acknowledged in between. */
  private readonly isCopyFirst: boolean;
  private readonly pauses = new Map<string, Pause>();
  private before = new Map<string, Json>();
  private timer: Timer | undefined;
  private renewal: Promise<void> | undefined;
  private failure = 'their pause has ended early';

  constructor(
    { origin, copies }: Handover<Configured & { readonly login: Login }>,
    isCopyFirst: boolean,
  ) {
    const links = copies.flatMap(({ config }) => linksOf(config));
    this.login = origin.login;
    this.stream = origin.stream;
    this.named = new Set(links.map(({ consumer }) => objectOf(consumer).name));
    this.isCopyFirst = isCopyFirst;
  }

  /** Never rejects, because a backup is good without a pause if no message moves. */
  async begin(): Promise<void> {
    await this.renew();
    this.timer = nodeTimers.every(renewEveryMs, () => void this.renew());
    this.before = await this.settledInfos().catch(() => this.before);
  }

  /** Rejects if the saved streams may not fit together. Without a sequence, the origin was not saved. */
  async end(lastSequence: number | undefined): Promise<void> {
    this.timer?.clear();
    await this.renewal;
    if (lastSequence === undefined && this.pauses.size === 0) return;
    const infos = await this.infos();
    await mapConcurrently([...infos], consumersAtOnce, ([name, info]) => this.resume(name, info));
    for (const [name, info] of lastSequence === undefined ? [] : infos)
      if (this.hasMoved(this.before.get(name) ?? {}, info, lastSequence ?? 0))
        throw new Error(`its consumer ${name} has passed messages on, because ${this.failure}`);
  }

  private hasMoved(was: Json, is: Json, lastSequence: number): boolean {
    const delivered = objectOf(is.delivered);
    const hasDelivered = delivered.consumer_seq !== objectOf(was.delivered).consumer_seq;
    if (hasDelivered && countOf(delivered.stream_seq) > lastSequence) return true;
    const floorOf = ({ ack_floor }: Json): number => countOf(objectOf(ack_floor).stream_seq);
    const couldAcknowledge = hasDelivered || countOf(was.num_ack_pending) > 0;
    return this.isCopyFirst && couldAcknowledge && floorOf(is) > floorOf(was);
  }

  private async settledInfos(): Promise<Map<string, Json>> {
    for (const endMs = performance.now() + drain.msMax; ; await sleep(drain.askEveryMs)) {
      const infos = await this.infos();
      const isDrained = [...infos.values()].every(({ num_ack_pending }) => !num_ack_pending);
      if (!this.isCopyFirst || isDrained || performance.now() > endMs) return infos;
    }
  }

  private renew(): Promise<void> {
    return (this.renewal ??= this.pauseAll()
      .catch((error: unknown) => {
        this.failure = `they could not be paused: ${errorText(error)}`;
      })
      .finally(() => (this.renewal = undefined)));
  }

  private async pauseAll(): Promise<void> {
    await mapConcurrently([...(await this.infos())], consumersAtOnce, async ([name, info]) => {
      const untilNs = (parseRfc3339(textOf(info.ts)) ?? 0n) + backupPauseNs;
      // A longer pause is an operator's.
      if ((untilOf(info) ?? 0n) >= untilNs) return;
      const own = this.ownPause(name, info);
      const earlier = own === undefined ? objectOf(info.config).pause_until : own.earlier;
      this.pauses.set(name, { untilNs, earlier });
      await this.setPause(name, rfc3339(untilNs));
    });
  }

  private async resume(name: string, info: Json): Promise<void> {
    const own = this.ownPause(name, info);
    // If this fails, the pause ends by itself.
    if (own !== undefined) await this.setPause(name, own.earlier).catch(() => {});
  }

  /** Undefined if somebody else has changed the pause since. */
  private ownPause(name: string, info: Json): Pause | undefined {
    const pause = this.pauses.get(name);
    return pause?.untilNs === untilOf(info) ? pause : undefined;
  }

  private async setPause(name: string, pause_until: unknown): Promise<void> {
    await this.login.insist(`CONSUMER.PAUSE.${this.stream}.${name}`, { pause_until });
  }

  /** The names are asked for each time, because a copy may connect at any moment. */
  private async infos(): Promise<Map<string, Json>> {
    const { login, stream, named } = this;
    const names = await consumerNames(login, stream);
    const ofCopies = names.filter((name) => /^JS_(SRC|MIRROR)_/.test(name) || named.has(name));
    const infos = await mapConcurrently(ofCopies, consumersAtOnce, (name) =>
      login.insist(`CONSUMER.INFO.${stream}.${name}`).then(
        (info) => [[name, info] as const],
        (error: unknown) => {
          if (!isApiError(error, 'JSConsumerNotFound')) throw error;
          return [];
        },
      ),
    );
    return new Map(infos.flat());
  }
}

async function consumerNames(login: Login, stream: string): Promise<string[]> {
  const names: string[] = [];
  for (;;) {
    const page = await login.insist(`CONSUMER.NAMES.${stream}`, { offset: names.length });
    const more = listOf(page.consumers).map(textOf);
    for (const name of more) names.push(name);
    if (names.length >= countOf(page.total) || more.length === 0) return names;
  }
}
