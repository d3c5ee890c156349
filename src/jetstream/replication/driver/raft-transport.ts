/**
 * How Raft groups reach each other: by subjects, of an account that all servers share.
 *
 * | Subject | For |
 * | --- | --- |
 * | `$NRG.V.<group>`, `$NRG.AE.<group>` | all members: requests for votes, append entries |
 * | `$NRG.P.<group>` | the leader: what a follower wants proposed |
 * | `$NRG.R.<us>.<group's number>` | answers to votes and append entries |
 * | `$NRG.R.<us>.<number>-<round>` | answers to the heartbeat of a round (raft/read-rounds.ts) |
 * | either of these two with `+` or `=` at its end | the same, but members are to confirm early, instead of a sync or beside one (raft/early-commit.ts) |
 * | the first of them with `~`, `^` or `!` at its end | the same, but members are to give a receipt (raft/receipts.ts), to give one and then confirm, or not to respond |
 * | `$NRG.CR.<us>.<number>.<catch-up>` | what a member lacks, from the leader |
 * | `$NRG.CP.<us>.<number>.<catch-up>` | how far that member is, to the leader |
 *
 * nats-server answers to whatever reply subject it is given, so these need one subscription each for all groups
 * of this server. Only the beginning of the last one means something to it.
 */
import { countOf } from '../../../base/foreign-json.ts';
import type { InternalClient, InternalHandler } from '../../../deliver/internal-client.ts';
import type { Random } from '../../../platform/clock.ts';
import { decodeAppendEntry, encodeAppendEntry } from '../../../raft/append-entry.ts';
import {
  type EarlyRequest,
  type Incoming,
  type Outgoing,
  type RaftMessage,
  type ResponseRequest,
  targets,
} from '../../../raft/effects.ts';
import {
  decodeAppendEntryResponse,
  decodeSnapshotRequest,
  decodeVoteRequest,
  decodeVoteResponse,
  encodeAppendEntryResponse,
  encodeVoteRequest,
  encodeVoteResponse,
  type SnapshotRequest,
  snapshotRequestBytes,
} from '../../../raft/messages.ts';
import { RaftFormatError } from '../../../raft/words.ts';
import { type Subscription, scopes } from '../../../subject/subscription.ts';
import { AwaitedSubscribers } from './awaited-subscribers.ts';

export interface GroupLink {
  send(outgoing: Outgoing): void;
  /** Sends an op to the leader. */
  forward(op: Buffer): void;
  /** Sets whether it receives forwarded ops. */
  lead(leads: boolean): void;
  /** Calls back when this many members, including this one, have joined. The callback must not send anything. */
  whenJoined?(members: number, callback: () => void): void;
  close(): void;
}

export interface GroupListener {
  receive(incoming: Incoming): void;
  onSnapshotRequest?(request: SnapshotRequest, reply: string): void;
  onForwarded(op: Buffer): void;
}

export interface RaftTransport {
  /** From now on the group hears its peers. */
  join(group: string, listener: GroupListener): GroupLink;
}

type Decode = (bytes: Buffer) => RaftMessage | SnapshotRequest;

/** An answer to a request for votes is shorter than all others. */
const voteResponseBytes = 17;

const suffixes: Readonly<Record<ResponseRequest, string>> = {
  'instead of a sync': '+',
  'beside a sync': '=',
  'a receipt': '~',
  'a receipt and a sync': '^',
  nothing: '!',
};
const requests = new Map(
  Object.entries(suffixes).map(([request, suffix]) => [suffix, request as ResponseRequest]),
);

/** What the leader's reply subject asks for. Undefined: the usual confirmation. */
export const requestIn = (reply: string): ResponseRequest | undefined =>
  requests.get(reply.charAt(reply.length - 1));

/** The kind of early confirmation that the leader's reply subject asks for. */
export function earlyRequestIn(reply: string): EarlyRequest | undefined {
  const request = requestIn(reply);
  return request === 'instead of a sync' || request === 'beside a sync' ? request : undefined;
}

/** The parts of one of this server's reply subjects. */
interface Address {
  readonly subject: string;
  readonly group: string;
  readonly inbox: number;
  readonly round: number | undefined;
}

function addressOf(subject: string): Address {
  const plain = requestIn(subject) ? subject.slice(0, -1) : subject;
  const [, , , number = '', catchUp = '0'] = plain.split('.');
  const dash = number.indexOf('-');
  const round = dash < 0 ? undefined : countOf(Number(number.slice(dash + 1)));
  return {
    subject,
    group: dash < 0 ? number : number.slice(0, dash),
    inbox: Number(catchUp),
    round,
  };
}

export class SubjectTransport implements RaftTransport {
  readonly client: InternalClient;
  readonly inbox: string;
  /** By their numbers. */
  readonly groups = new Map<string, GroupListener>();
  readonly awaited: AwaitedSubscribers;
  private joined = 0;

  constructor(client: InternalClient, random: Random) {
    this.client = client;
    this.awaited = new AwaitedSubscribers(client.account.sublist);
    this.inbox = random.bytes(6).toString('base64url');
    this.on(`$NRG.R.${this.inbox}.*`, decodeResponse);
    this.on(`$NRG.CR.${this.inbox}.*.*`, decodeAppendEntry);
    this.on(`$NRG.CP.${this.inbox}.*.*`, decodeAppendEntryResponse);
  }

  private on(subject: string, decode: Decode): void {
    // The responses of a busy group come in a row.
    let last = addressOf('');
    const handler: InternalHandler = (heard, reply, _header, bytes) => {
      if (heard !== last.subject) last = addressOf(heard);
      const listener = this.groups.get(last.group);
      if (listener !== undefined) pass(listener, decodeIfPossible(bytes, decode), reply, last);
    };
    this.client.subscribe(subject, handler, '', scopes.others);
  }

  join(group: string, listener: GroupListener): GroupLink {
    return new SubjectLink(this, group, String(++this.joined), listener);
  }
}

const toAll = addressOf('');

function pass(
  listener: GroupListener,
  message: ReturnType<Decode> | undefined,
  reply: string,
  { inbox, round }: Address,
): void {
  if (message?.kind === 'snapshotRequest') listener.onSnapshotRequest?.(message, reply);
  else if (message !== undefined) listener.receive({ message, reply, inbox, round });
}

class SubjectLink implements GroupLink {
  private readonly transport: Omit<SubjectTransport, 'join'>;
  private readonly group: string;
  private readonly number: string;
  private readonly listener: GroupListener;
  private readonly votes: Subscription;
  private readonly entries: Subscription;
  private forwarded: Subscription | undefined;

  constructor(
    transport: SubjectLink['transport'],
    group: string,
    number: string,
    listener: GroupListener,
  ) {
    this.transport = transport;
    this.group = group;
    this.number = number;
    this.listener = listener;
    const handler: InternalHandler = (_subject, reply, _header, bytes, _from, sub) => {
      const decode = sub === this.votes ? decodeVoteRequest : decodeAppendEntry;
      pass(this.listener, decodeIfPossible(bytes, decode), reply, toAll);
    };
    transport.groups.set(number, listener);
    this.votes = transport.client.subscribe(`$NRG.V.${group}`, handler, '', scopes.others);
    this.entries = transport.client.subscribe(`$NRG.AE.${group}`, handler, '', scopes.others);
  }

  lead(leads: boolean): void {
    const { client } = this.transport;
    if (this.forwarded !== undefined) client.unsubscribe(this.forwarded);
    this.forwarded = leads
      ? client.subscribe(`$NRG.P.${this.group}`, (_subject, _reply, _header, op) =>
          this.listener.onForwarded(op),
        )
      : undefined;
  }

  forward(op: Buffer): void {
    this.transport.client.publishForRaft(`$NRG.P.${this.group}`, op);
  }

  whenJoined(members: number, callback: () => void): void {
    this.transport.awaited.add(this.entries.subject, members, callback);
  }

  close(): void {
    const { awaited, groups, client } = this.transport;
    awaited.remove(this.entries.subject);
    this.lead(false);
    groups.delete(this.number);
    client.unsubscribe(this.votes);
    client.unsubscribe(this.entries);
  }

  send(outgoing: Outgoing): void {
    const { number, transport } = this;
    const { to, message, inbox, round } = outgoing;
    const all = message.kind === 'voteRequest' ? this.votes : this.entries;
    const subject = to === targets.everyone ? all.subject : to;
    const reply = this.replyTo(message, round === undefined ? number : `${number}-${round}`, inbox);
    const suffix = outgoing.asks === undefined ? '' : suffixes[outgoing.asks];
    if (subject !== '') transport.client.publishForRaft(subject, encode(message), reply + suffix);
  }

  /** Vote responses, and other messages that expect no response, have no reply subject. */
  private replyTo({ kind }: RaftMessage, number: string, inbox: number): string {
    if (kind === 'voteResponse' || (kind === 'appendEntryResponse' && inbox === 0)) return '';
    if (inbox === 0) return `$NRG.R.${this.transport.inbox}.${number}`;
    const what = kind === 'appendEntryResponse' ? 'CR' : 'CP';
    return `$NRG.${what}.${this.transport.inbox}.${number}.${inbox}`;
  }
}

const decodeResponse: Decode = (bytes) => {
  if (bytes.length === voteResponseBytes) return decodeVoteResponse(bytes);
  return bytes.length === snapshotRequestBytes
    ? decodeSnapshotRequest(bytes)
    : decodeAppendEntryResponse(bytes);
};

/** Messages that cannot be decoded are dropped, as in nats-server. */
function decodeIfPossible(bytes: Buffer, decode: Decode): ReturnType<Decode> | undefined {
  try {
    return decode(bytes);
  } catch (error) {
    if (error instanceof RaftFormatError) return undefined;
    throw error;
  }
}

function encode(message: RaftMessage): Buffer {
  if (message.kind === 'voteResponse') return encodeVoteResponse(message);
  if (message.kind === 'voteRequest') return encodeVoteRequest(message);
  if (message.kind === 'appendEntryResponse') return encodeAppendEntryResponse(message);
  return message.encoded ?? encodeAppendEntry(message);
}
