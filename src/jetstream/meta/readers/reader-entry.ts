/** What every server knows of a reader, and its form in messages between servers. */
import { countOf, listOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import { goJson } from '../../../base/go-json.ts';
import { decodeLeniently } from '../../../base/go-struct-decode.ts';
import type { PeerId } from '../../../raft/words.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { consumerConfigShape } from '../../config/config-shapes.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { consumerConfigOf } from '../../config/decode-config.ts';
import { accountOf, type StreamAssignment } from '../group/assignment.ts';

/**
 * `running`: the position may be out of date. `held`: the position is final, and the host waits for a successor. `closed`: the
 * position is final, and the consumer has ended on its host.
 */
const phases = ['running', 'held', 'closed'] as const;
export type Phase = (typeof phases)[number];

/** The reply subject of a client's pull requests, and the most messages and bytes that it has asked for at once. */
export type Pull = readonly [reply: string, messages: number, bytes: number];

/** The subjects on which the client of a reader listens. */
export function inboxesOf({ deliver_subject }: ConsumerConfig, pulls: readonly Pull[]): string[] {
  return deliver_subject ? [wireSubject(deliver_subject)] : pulls.map(([reply]) => reply);
}

export interface Position {
  readonly phase: Phase;
  /** These three are as in `DeliveryState`. */
  readonly nextSequence: number;
  readonly deliveredStream: number;
  readonly deliveredConsumer: number;
  /** See `SkipList.through`. */
  readonly listThrough: number;
  readonly pulls: readonly Pull[];
  /** `FirstValues.through` while the first values are being delivered, and otherwise 0. */
  readonly valuesThrough: number;
}

/** Names a stream, and tells it from an earlier one with the same name. */
export function scopeOf(stream: StreamAssignment): string {
  return `${stream.stream} ${stream.created} ${accountOf(stream)}`;
}

export function namesOfScope(scope: string): { account: string; stream: string } {
  const [stream = '', , ...account] = scope.split(' ');
  return { account: account.join(' '), stream };
}

/** What a reader is, wherever it runs. */
export class ReaderDefinition {
  readonly scope: string;
  readonly name: string;
  readonly createdNs: bigint;
  private readonly json: string;
  /** Most servers never need it. */
  private decoded: ConsumerConfig | undefined;
  private deliverSubject: string | undefined;

  constructor(scope: string, name: string, createdNs: bigint, config: ConsumerConfig | string) {
    this.scope = scope;
    this.name = name;
    this.createdNs = createdNs;
    this.json = typeof config === 'string' ? config : goJson(config);
    this.decoded = typeof config === 'string' ? undefined : config;
  }

  get config(): ConsumerConfig {
    this.decoded ??= consumerConfigOf(decodeLeniently(Buffer.from(this.json), consumerConfigShape));
    return this.decoded;
  }

  /** Its deliver subject as on the wire, or an empty string. This costs less than `config`. */
  get inbox(): string {
    this.deliverSubject ??= wireSubject(
      textOf((this.decoded ?? parseObject(this.json))?.deliver_subject),
    );
    return this.deliverSubject;
  }

  encode(): unknown[] {
    return [this.scope, this.name, String(this.createdNs), this.json];
  }

  static decode(row: unknown): ReaderDefinition | undefined {
    const [scope, name, created = '', json] = listOf(row).map(textOf);
    if (!scope || !name || !json || !/^\d{1,20}$/.test(created)) return undefined;
    return new ReaderDefinition(scope, name, BigInt(created), json);
  }
}

export interface ReaderEntry {
  readonly definition: ReaderDefinition;
  /** The server that runs it, and which run of that server's JetStream. */
  readonly host: PeerId;
  readonly run: string;
  /** Rises with each takeover. */
  readonly epoch: number;
  position: Position;
}

/** Of two entries with one name, all servers choose the same. */
export function isNewer(one: ReaderEntry, other: ReaderEntry): boolean {
  const [created, otherCreated] = [one.definition.createdNs, other.definition.createdNs];
  if (created !== otherCreated) return created > otherCreated;
  return one.epoch === other.epoch ? one.run > other.run : one.epoch > other.epoch;
}

export function encodePosition(at: Position): unknown[] {
  const { phase, nextSequence, deliveredStream, deliveredConsumer, listThrough, pulls } = at;
  const sequences = [nextSequence, deliveredStream, deliveredConsumer, listThrough];
  return [phase, ...sequences, pulls, at.valuesThrough];
}

export function decodePosition(row: unknown): Position {
  const [phase, next, ofStream, ofConsumer, through, pulls, valuesThrough] = listOf(row);
  return {
    phase: phases.find((one) => one === phase) ?? 'running',
    nextSequence: Math.max(1, countOf(next)),
    deliveredStream: countOf(ofStream),
    deliveredConsumer: countOf(ofConsumer),
    listThrough: countOf(through),
    pulls: listOf(pulls)
      .map(listOf)
      .map(([reply, messages, bytes]) => [textOf(reply), countOf(messages), countOf(bytes)]),
    valuesThrough: countOf(valuesThrough),
  };
}

export function encodeEntry({ definition, host, run, epoch, position }: ReaderEntry): unknown[] {
  return [definition.encode(), host, run, epoch, encodePosition(position)];
}

export function decodeEntry(row: unknown): ReaderEntry | undefined {
  const [encoded, host, run, epoch, position] = listOf(row);
  const definition = ReaderDefinition.decode(encoded);
  return (
    definition && {
      definition,
      host: textOf(host),
      run: textOf(run),
      epoch: countOf(epoch),
      position: decodePosition(position),
    }
  );
}
