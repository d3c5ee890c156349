/**
 * The heartbeats of groups at rest (raft/rest.ts), in one message for each peer. With 10,000 groups, one message each and
 * its answers take a third of a core. Nothing is remembered between two such messages: each names its groups, and a group
 * for which a peer does not say yes gets a real heartbeat at once.
 *
 * Only peers that have answered lately are told in this way. So nats-server and older versions get real heartbeats.
 *
 *     heartbeat: 8 B leader, u32 number, for each group: u8 + name, u64 term, u64 index
 *     answer:    8 B follower, u32 number, u16 place of each group that needs a real one
 */
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { Clock, Scheduler } from '../../../platform/clock.ts';
import type { RaftCore } from '../../../raft/raft-core.ts';
import type { Rest } from '../../../raft/rest.ts';
import { raftTimes } from '../../../raft/rules.ts';
import {
  type PeerId,
  peerIdBytes,
  RaftFormatError,
  readCount,
  readPeer,
  writeCount,
  writePeer,
} from '../../../raft/words.ts';
import { scopes } from '../../../subject/subscription.ts';

/** A server with fewer groups shares nothing. Tests lower it. */
export const sharedHeartbeatLimits = { groupsMin: 100 };
const subjects = { heartbeat: '$JSC.TNATSD.REST', response: '$JSC.TNATSD.RESTS' } as const;
const headBytes = peerIdBytes + 4;
const nameBytesMax = 0xff;
const positionBytes = 16;
/** A peer that has stopped to answer gets real heartbeats before it would campaign. */
const answeredWithinMs = 2000;
/** Of one message. */
const groupsMax = 2048;
/** Messages to one peer whose answer is waited for. */
const unansweredMax = 64;

export interface RestingGroup {
  readonly name: string;
  readonly core: RaftCore;
  /** False: it needs a real heartbeat. */
  followAtRest(rest: Rest, nowMs: number): boolean;
  /** Sends a real one. */
  heartbeat(): void;
}

export interface SharedHeartbeatsParts {
  readonly self: PeerId;
  readonly system: InternalClient;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly groups: ReadonlyMap<string, RestingGroup>;
}

/** A group as it was when its heartbeat was due. */
interface NamedGroup {
  readonly group: RestingGroup;
  readonly term: number;
  readonly index: number;
}

interface Follower {
  answeredMs: number;
  askedMs: number;
  /** For the message of this turn. */
  readonly due: NamedGroup[];
  /** By the number of the message, the oldest first. */
  readonly unanswered: Map<number, readonly NamedGroup[]>;
}

export class SharedHeartbeats {
  private readonly parts: SharedHeartbeatsParts;
  private readonly followers = new Map<PeerId, Follower>();
  private sent = 0;

  constructor(parts: SharedHeartbeatsParts) {
    this.parts = parts;
    this.on(subjects.heartbeat, (bytes) => this.processHeartbeat(bytes));
    this.on(subjects.response, (bytes) => this.processResponse(bytes));
  }

  private on(subject: string, process: (bytes: Buffer) => void): void {
    const { system, self } = this.parts;
    system.subscribe(
      `${subject}.${self}`,
      (_subject, _reply, _header, bytes) => {
        if (bytes.length >= headBytes) process(bytes);
      },
      '',
      scopes.others,
    );
  }

  // ---- the leader's side ----

  /** Tells the followers of a group at rest. False: it has to send a heartbeat of its own. */
  take(group: RestingGroup, nowMs: number): boolean {
    const { self, groups, scheduler } = this.parts;
    const { members, term, lastIndex: index } = group.core;
    if (groups.size < sharedHeartbeatLimits.groupsMin || group.name.length > nameBytesMax)
      return false;
    const peers = members.peers.filter((peer) => peer !== self);
    if (peers.filter((peer) => !this.isResponsive(peer, nowMs)).length > 0) return false;
    const named = { group, term, index };
    for (const peer of peers) {
      const follower = this.followers.get(peer)!;
      if (follower.due.push(named) === 1) scheduler.endOfTurn(() => this.sendDue(peer, follower));
    }
    return true;
  }

  /** One that does not is asked now and then, by a message without groups. */
  private isResponsive(peer: PeerId, nowMs: number): boolean {
    const never = Number.NEGATIVE_INFINITY;
    let follower = this.followers.get(peer);
    if (follower === undefined) {
      follower = { answeredMs: never, askedMs: never, due: [], unanswered: new Map() };
      this.followers.set(peer, follower);
    }
    if (nowMs - follower.answeredMs < answeredWithinMs) return true;
    if (nowMs - follower.askedMs >= raftTimes.heartbeat / 2) {
      follower.askedMs = nowMs;
      this.send(peer, follower, []);
    }
    return false;
  }

  private sendDue(peer: PeerId, follower: Follower): void {
    while (follower.due.length > 0) this.send(peer, follower, follower.due.splice(0, groupsMax));
  }

  private send(peer: PeerId, { unanswered }: Follower, named: readonly NamedGroup[]): void {
    const number = ++this.sent >>> 0;
    if (unanswered.size >= unansweredMax) unanswered.delete(unanswered.keys().next().value!);
    unanswered.set(number, named);
    const size = named.reduce((sum, { group }) => sum + 1 + group.name.length + positionBytes, 0);
    const bytes = this.begin(number, size);
    let at = headBytes;
    for (const { group, term, index } of named) {
      bytes[at++] = group.name.length;
      at += bytes.latin1Write(group.name, at);
      writeCount(bytes, at, term);
      writeCount(bytes, at + 8, index);
      at += positionBytes;
    }
    this.parts.system.publish(`${subjects.heartbeat}.${peer}`, bytes);
  }

  private begin(number: number, size: number): Buffer {
    const bytes = Buffer.allocUnsafe(headBytes + size);
    writePeer(bytes, 0, this.parts.self);
    bytes.writeUInt32LE(number, peerIdBytes);
    return bytes;
  }

  private processResponse(bytes: Buffer): void {
    const peer = readPeer(bytes, 0);
    const number = bytes.readUInt32LE(peerIdBytes);
    const follower = this.followers.get(peer);
    const named = follower?.unanswered.get(number);
    if (follower === undefined || named === undefined) return;
    const nowMs = this.parts.clock.monotonicMs();
    const refused = new Set<number>();
    follower.unanswered.delete(number);
    follower.answeredMs = nowMs;
    for (let at = headBytes; at + 2 <= bytes.length; at += 2) refused.add(bytes.readUInt16LE(at));
    named.forEach(({ group, term }, place) => {
      if (refused.has(place)) group.heartbeat();
      else group.core.hearAtRest(peer, term, nowMs);
    });
  }

  // ---- the follower's side ----

  private processHeartbeat(bytes: Buffer): void {
    const leader = readPeer(bytes, 0);
    const refused = /^\w+$/.test(leader) ? this.follow(leader, bytes) : undefined;
    if (refused === undefined) return;
    const response = this.begin(bytes.readUInt32LE(peerIdBytes), 2 * refused.length);
    refused.forEach((place, i) => void response.writeUInt16LE(place, headBytes + 2 * i));
    this.parts.system.publish(`${subjects.response}.${leader}`, response);
  }

  /** Returns the places of the groups that need a real heartbeat; undefined: it cannot be read. */
  private follow(leader: PeerId, bytes: Buffer): number[] | undefined {
    const { groups, clock } = this.parts;
    const nowMs = clock.monotonicMs();
    const refused: number[] = [];
    try {
      for (let at = headBytes, place = 0; at < bytes.length; place++) {
        const nameEnd = at + 1 + bytes[at]!;
        if (nameEnd + positionBytes > bytes.length || place === groupsMax) return undefined;
        const group = groups.get(bytes.latin1Slice(at + 1, nameEnd));
        const term = readCount(bytes, nameEnd, 'the term');
        const index = readCount(bytes, nameEnd + 8, 'the index');
        if (group?.followAtRest({ leader, term, index }, nowMs) !== true) refused.push(place);
        at = nameEnd + positionBytes;
      }
    } catch (error) {
      if (error instanceof RaftFormatError) return undefined;
      throw error;
    }
    return refused;
  }
}
