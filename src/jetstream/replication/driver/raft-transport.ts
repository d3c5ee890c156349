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
 * | `$NRG.CR.<us>.<number>.<catch-up>` | what a member lacks, from the leader |
 * | `$NRG.CP.<us>.<number>.<catch-up>` | how far that member is, to the leader |
 *
 * nats-server answers to whatever reply subject it is given, so these need one subscription each for all groups
 * of this server. Only the beginning of the last one means something to it.
 */
import { countOf } from '../../../base/foreign-json.ts';
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { Random } from '../../../platform/clock.ts';
import { decodeAppendEntry, encodeAppendEntry } from '../../../raft/append-entry.ts';
import {
  type EarlyRequest,
  type Incoming,
  type Outgoing,
  type RaftMessage,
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
  readonly receive: (incoming: Incoming) => void;
  readonly onSnapshotRequest?: (request: SnapshotRequest, reply: string) => void;
  readonly onForwarded: (op: Buffer) => void;
}

export interface RaftTransport {
  /** From now on the group hears its peers. */
  join(group: string, listener: GroupListener): GroupLink;
}

type Decode = (bytes: Buffer) => RaftMessage | SnapshotRequest;

/** An answer to a request for votes is shorter than all others. */
const voteResponseBytes = 17;

const earlySuffixes = { 'instead of a sync': '+', 'beside a sync': '=' } as const;

/** The kind of early confirmation that the leader's reply subject asks for. */
export function earlyRequestIn(reply: string): EarlyRequest | undefined {
  const last = reply[reply.length - 1];
  if (last === earlySuffixes['instead of a sync']) return 'instead of a sync';
  return last === earlySuffixes['beside a sync'] ? 'beside a sync' : undefined;
}

/** The parts of one of this server's reply subjects. */
interface Address {
  readonly subject: string;
  readonly group: string;
  readonly inbox: number;
  readonly round: number | undefined;
}

function addressOf(subject: string): Address {
  const plain = earlyRequestIn(subject) ? subject.slice(0, -1) : subject;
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
  private readonly client: InternalClient;
  private readonly inbox: string;
  private readonly groups = new Map<string, GroupListener>();
  private readonly awaited: AwaitedSubscribers;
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
    this.subscribe(subject, decode, (heard) => {
      if (heard !== last.subject) last = addressOf(heard);
      return { listener: this.groups.get(last.group), inbox: last.inbox, round: last.round };
    });
  }

  private subscribe(
    subject: string,
    decode: Decode,
    receiverOf: (
      heard: string,
    ) => { listener: GroupListener | undefined } & Pick<Incoming, 'inbox' | 'round'>,
  ): Subscription {
    return this.client.subscribe(
      subject,
      (heard, reply, _header, bytes) => {
        const { listener, inbox, round } = receiverOf(heard);
        const message = listener && decodeIfPossible(bytes, decode);
        if (message?.kind === 'snapshotRequest') listener?.onSnapshotRequest?.(message, reply);
        else if (message !== undefined) listener?.receive({ message, reply, inbox, round });
      },
      '',
      scopes.others,
    );
  }

  join(group: string, listener: GroupListener): GroupLink {
    const { client, groups } = this;
    const number = String(++this.joined);
    groups.set(number, listener);
    const here = { listener, inbox: 0 };
    const subs = [
      this.subscribe(`$NRG.V.${group}`, decodeVoteRequest, () => here),
      this.subscribe(`$NRG.AE.${group}`, decodeAppendEntry, () => here),
    ];
    let forwarded: Subscription | undefined;
    const lead = (leads: boolean): void => {
      if (forwarded !== undefined) client.unsubscribe(forwarded);
      forwarded = leads
        ? client.subscribe(`$NRG.P.${group}`, (_subject, _reply, _header, op) =>
            listener.onForwarded(op),
          )
        : undefined;
    };
    return {
      lead,
      forward: (op) => client.publishForRaft(`$NRG.P.${group}`, op),
      send: (outgoing) => this.send(group, number, outgoing),
      whenJoined: (members, callback) => this.awaited.add(`$NRG.AE.${group}`, members, callback),
      close: () => {
        this.awaited.remove(`$NRG.AE.${group}`);
        lead(false);
        groups.delete(number);
        for (const sub of subs) client.unsubscribe(sub);
      },
    };
  }

  private send(group: string, number: string, outgoing: Outgoing): void {
    const { to, message, inbox, round } = outgoing;
    const kind = message.kind === 'voteRequest' ? 'V' : 'AE';
    const subject = to === targets.everyone ? `$NRG.${kind}.${group}` : to;
    const reply = this.replyTo(message, round === undefined ? number : `${number}-${round}`, inbox);
    const suffix = outgoing.early === undefined ? '' : earlySuffixes[outgoing.early];
    if (subject !== '') this.client.publishForRaft(subject, encode(message), reply + suffix);
  }

  /** Vote responses, and other messages that expect no response, have no reply subject. */
  private replyTo({ kind }: RaftMessage, number: string, inbox: number): string {
    if (kind === 'voteResponse' || (kind === 'appendEntryResponse' && inbox === 0)) return '';
    if (inbox === 0) return `$NRG.R.${this.inbox}.${number}`;
    const what = kind === 'appendEntryResponse' ? 'CR' : 'CP';
    return `$NRG.${what}.${this.inbox}.${number}.${inbox}`;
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
