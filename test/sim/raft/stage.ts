/**
 * A group for scripts: nothing happens by itself. Each command tells what all cores said, one line per effect, so that
 * a script shows the complete course of a rule.
 *
 * Members have one letter. `->` leaves at once, `=>` when the disk has everything before it. Disks write at once and
 * entries are applied at once, unless the script says otherwise.
 */
import {
  type AppendEntry,
  encodeAppendEntry,
  withLeaderTerm,
} from '../../../src/raft/append-entry.ts';
import { type CatchUpWork, type Outgoing, targets } from '../../../src/raft/effects.ts';
import { type Entry, EntryList, entryTypes } from '../../../src/raft/entry-list.ts';

import { decodePeerState, encodePeerState, type PeerState } from '../../../src/raft/peer-state.ts';
import { RaftCore } from '../../../src/raft/raft-core.ts';
import { snapshotEntry } from '../../../src/raft/snapshot-file.ts';
import { entryAt, type Files, lastOf } from './raft-disk.ts';

interface Actor {
  readonly letter: string;
  core: RaftCore;
  readonly files: Files;
  /** Does not write, or apply, until it is told to. */
  hasSlowDisk: boolean;
  isLazy: boolean;
  applyThrough: number;
  readonly unstored: (() => void)[];
}

interface Letter {
  readonly from: string;
  readonly to: string;
  readonly outgoing: Outgoing;
}

const nameOf = (letter: string): string => letter.repeat(8);
const typeNames = Object.keys(entryTypes);
/** The middle of every range: 6.5 s until an election. */
const random = { below: (n: number): number => Math.floor(n / 2) };

function showEntry({ type, data }: Entry): string {
  if (type === entryTypes.peerState) return `members ${showPeers(decodePeerState(data))}`;
  const isAboutPeer = data.length === 8 && type !== entryTypes.normal;
  return isAboutPeer ? `${typeNames[type]} ${String.fromCharCode(data[0]!)}` : typeNames[type]!;
}

function showPeers({ size, peers }: PeerState): string {
  const letters = peers.map((peer) => peer[0]).join('');
  return size === peers.length ? letters : `${letters} of ${size}`;
}

function showMessage({ message }: Outgoing): string {
  if (message.kind === 'voteRequest') {
    if (message.term === 0)
      return `would you vote for me? My log ends at ${message.lastTerm}/${message.lastIndex}`;
    return `vote for me in term ${message.term}, my log ends at ${message.lastTerm}/${message.lastIndex}`;
  }
  if (message.kind === 'voteResponse') {
    const { granted, empty, term } = message;
    if (message.abstains) return `abstains in term ${term}`;
    if (message.isPreVote) return `I would${granted ? '' : ' not'}, and am in term ${term}`;
    return `${granted ? 'yes' : 'no'} in term ${term}${empty ? ', with an empty log' : ''}`;
  }
  if (message.kind === 'appendEntryResponse') {
    return `${message.success ? 'has' : 'not,'} ${message.term}/${message.index}`;
  }
  const { entries, previousTerm, previousIndex, commit, leaderTerm } = message;
  const what = entries.length === 0 ? 'heartbeat' : [...entries].map(showEntry).join(', ');
  const sender = leaderTerm === 0 ? '' : `, sent in term ${leaderTerm}`;
  return `${what} of term ${message.term} after ${previousTerm}/${previousIndex}, commit ${commit}${sender}`;
}

export class Stage {
  private readonly actors = new Map<string, Actor>();
  private letters: Letter[] = [];
  private lines: string[] = [];
  private nowMs = 0;
  private isManaged = true;
  private assigned: string[] | undefined;

  /** One line of a script; returns what happened. Throws for a command that it does not know. */
  run(line: string): string {
    this.lines = [];
    const [command, ...args] = line.split(' ');
    const handler = this.commands[command!];
    if (handler === undefined) throw new Error(`no such command: ${line}`);
    handler(...(args as [string, string, string]));
    return this.lines.length === 0 ? 'nothing' : this.lines.join('\n');
  }

  private readonly commands: Readonly<Record<string, (a: string, b: string, c: string) => void>> = {
    /** `group abc de`: members, then learners. */
    group: (members, learners = '') => {
      for (const letter of members) this.add(letter, members, this.isManaged);
      for (const letter of learners) {
        this.add(letter, members, false);
        this.start(letter, { ...this.actor(letter).files, isJoining: true });
      }
    },
    /** For the next group: its members are known when they are heard. */
    open: () => {
      this.isManaged = false;
    },
    /** `assign abc`: these servers run the group, whatever the logs say. */
    assign: (letters) => {
      this.assigned = [...letters];
    },
    /** `log a 1,1,2 3`: entries of these terms, or `-` for a lost log, and the term in which it is now. */
    log: (letter, terms, term) => {
      const entryTerms = terms === '-' ? [] : terms.split(',').map(Number);
      this.restore(letter, entryTerms, Number(term));
    },
    timeout: (letter) => {
      const { core } = this.actor(letter);
      this.nowMs = Math.max(this.nowMs, core.dueMs);
      this.act(letter, () => core.tick(this.nowMs));
    },
    /** A timeout whose pre-vote, if there is one, succeeds without a word. For scripts about the election itself. */
    campaign: (letter) => {
      const underWay = this.letters.length;
      this.commands['timeout']!(letter, '', '');
      const { core } = this.actor(letter);
      if (!this.lines.at(-1)?.includes('would you vote')) return;
      this.lines.pop();
      this.letters.length = underWay;
      for (const peer of core.members.peers)
        this.commands['refuse']!(peer[0]!, String(core.term), letter);
    },
    wait: (ms) => {
      this.nowMs += Number(ms);
      for (const { letter, core } of this.actors.values()) {
        if (core.dueMs <= this.nowMs) this.act(letter, () => core.tick(this.nowMs));
      }
    },
    /** `propose a 3`: one append entry with so many. */
    propose: (letter, count) => {
      const entries = Array.from({ length: Number(count) }, () => ({
        type: entryTypes.normal,
        data: Buffer.from('x'),
      }));
      const index = this.act(letter, (core) => core.propose(EntryList.of(entries), this.nowMs));
      this.say(index === 0 ? `${letter} refuses` : `index ${index}`);
    },
    add: (letter, peer) => this.change(letter, 'add', peer),
    remove: (letter, peer) => this.change(letter, 'remove', peer),
    handover: (letter, peer) => {
      this.act(letter, (core) => core.stepDown(nameOf(peer), this.nowMs));
    },
    /** `unfit b`: its data is damaged. It does not lead, and may be a caretaker. */
    unfit: (letter) => {
      this.act(letter, (core) => core.observe(true, this.nowMs, true));
    },
    /** `request c 5 1/2,b`: from a member that holds no pre-vote: its term, where its log ends, to whom. */
    request: (from, term, rest) => {
      const [last, to] = rest.split(',');
      const [lastTerm, lastIndex] = last!.split('/').map(Number) as [number, number];
      const request = { term: Number(term), lastTerm, lastIndex, candidate: nameOf(from) };
      const message = { kind: 'voteRequest', ...request } as const;
      this.act(to!, (core) =>
        core.receive({ message, reply: `$NRG.R.${from}.0`, inbox: 0 }, this.nowMs),
      );
    },
    /** `refuse c 1 b`: what a nats-server in that term answers to a pre-vote. */
    refuse: (from, term, to) => {
      const vote = { term: Number(term), voter: nameOf(from), granted: false, empty: false };
      const message = { kind: 'voteResponse', ...vote } as const;
      this.act(to, (core) => core.receive({ message, reply: '', inbox: 0 }, this.nowMs));
    },
    snapshot: (letter) => this.takeSnapshot(letter),
    slow: (letter) => {
      this.actor(letter).hasSlowDisk = true;
    },
    /** The disk has written everything. */
    sync: (letter) => {
      for (const write of this.actor(letter).unstored.splice(0)) write();
    },
    lazy: (letter) => {
      this.actor(letter).isLazy = true;
    },
    apply: (letter) => this.apply(this.actor(letter)),
    /** `deliver`, `deliver bc`: everything for them, and what follows from it. */
    deliver: (to = '') => this.deliver(to),
    /** `lose b`: what is under way to it. */
    lose: (to = '') => {
      this.letters = this.letters.filter((letter) => to !== '' && !to.includes(letter.to));
    },
    /** `forget b 1`: its last entry is gone, and it knows that something may be. */
    forget: (letter, count) => {
      const { files, core } = this.actor(letter);
      files.log.length -= Number(count);
      this.start(letter, { ...files, term: core.term, vote: core.votedFor, isInDoubt: true });
    },
    /** `joining b`: it restarts without ever having been level with a leader. */
    joining: (letter) => this.start(letter, { ...this.actor(letter).files, isJoining: true }),
    /** Everything under way comes twice. */
    double: () => {
      this.letters = this.letters.flatMap((letter) => [letter, letter]);
    },
    /** `heartbeat z 6 1/9 9 b`: from a hand-made leader: term, what it follows, commit, to whom. */
    heartbeat: (from, term, rest) => this.forge(from, term, rest, []),
    entry: (from, term, rest) =>
      this.forge(from, term, rest, [{ type: entryTypes.normal, data: Buffer.from('y') }]),
    /** `answer b 1/2 a`: a late one, by hand. */
    answer: (from, entry, to) => {
      const [term, index] = entry.split('/').map(Number) as [number, number];
      const message = {
        kind: 'appendEntryResponse',
        term,
        index,
        peer: nameOf(from),
        success: true,
      } as const;
      this.act(to, (core) => core.receive({ message, reply: '', inbox: 0 }, this.nowMs));
    },
    /** `back c`: it was taken out and comes back, without anything that it had. */
    back: (letter) => {
      const { files } = this.actor(letter);
      this.start(letter, { ...files, term: 0, vote: '', log: [], isNew: false, isInDoubt: true });
    },
    state: (letter) => {
      const { core, files } = this.actor(letter);
      const { role, term, lastTerm, lastIndex, commitIndex, members } = core;
      const stored = files.log.map((entry) => entry.term).join(',');
      this.say(
        `${letter} ${role} in term ${term}, log ${stored || 'empty'} ends at ${lastTerm}/${lastIndex}, commit ${commitIndex}, members ${showPeers(members)}`,
      );
    },
  };

  private say(line: string): void {
    this.lines.push(line);
  }

  private actor(letter: string): Actor {
    const actor = this.actors.get(letter);
    if (actor === undefined) throw new Error(`nobody is called ${letter}`);
    return actor;
  }

  private add(letter: string, members: string, isNew: boolean): void {
    const known = this.isManaged ? [...members] : [letter];
    const peers = { size: members.length, peers: known.map(nameOf), extension: 0 };
    const files: Files = {
      term: 0,
      vote: '',
      snapshot: undefined,
      peers,
      log: [],
      isNew,
      isJoining: false,
      isInDoubt: false,
    };
    this.start(letter, files);
  }

  private start(letter: string, files: Files): void {
    const restored = {
      ...files,
      commit: 0,
      peers: files.peers,
      snapshot: { term: 0, index: 0 },
    };
    const servers = () => this.assigned?.map(nameOf) ?? core.members.peers;
    const given = { rules: { isManaged: this.isManaged, servers }, random, nowMs: this.nowMs };
    const core = new RaftCore(nameOf(letter), restored, given);
    const actor = {
      letter,
      core,
      files,
      hasSlowDisk: false,
      isLazy: false,
      applyThrough: 0,
    };
    this.actors.set(letter, { ...actor, unstored: [] });
  }

  private restore(letter: string, terms: readonly number[], term: number): void {
    const { files } = this.actor(letter);
    let previousTerm = 0;
    terms.forEach((entryTerm, previousIndex) => {
      const entries = [{ type: entryTypes.normal, data: Buffer.from('x') }];
      files.log.push({
        kind: 'appendEntry',
        leader: nameOf('z'),
        term: entryTerm,
        commit: 0,
        previousTerm,
        previousIndex,
        entries: EntryList.of(entries),
        leaderTerm: 0,
      });
      previousTerm = entryTerm;
    });
    this.start(letter, { ...files, term, isNew: false });
  }

  private change(letter: string, change: 'add' | 'remove', peer: string): void {
    const isTaken = this.act(letter, (core) => core.changeMember(change, nameOf(peer), this.nowMs));
    if (!isTaken) this.say(`${letter} refuses`);
  }

  private takeSnapshot(letter: string): void {
    const { core, files, applyThrough: index } = this.actor(letter);
    const { term, peers } = core.describe(index);
    const base = files.snapshot?.index ?? 0;
    files.log.splice(0, index - base);
    const data = Buffer.from('state');
    files.snapshot = { term, index, peerState: encodePeerState(peers), data };
    core.onCompacted(index);
    this.say(`${letter} has a snapshot at ${term}/${index}`);
  }

  private forge(from: string, term: string, rest: string, entries: readonly Entry[]): void {
    const [previous, commit, to] = rest.split(',');
    const [previousTerm, previousIndex] = previous!.split('/').map(Number) as [number, number];
    const message: AppendEntry = {
      kind: 'appendEntry',
      leader: nameOf(from),
      term: Number(term),
      commit: Number(commit),
      previousTerm,
      previousIndex,
      entries: EntryList.of(entries),
      leaderTerm: 0,
    };
    this.act(to!, (core) =>
      core.receive({ message, reply: `$NRG.R.${from}.0`, inbox: 0 }, this.nowMs),
    );
  }

  // ---- what cores say ----

  private act<T>(letter: string, run: (core: RaftCore) => T): T {
    const actor = this.actor(letter);
    const result = run(actor.core);
    this.flush(actor);
    return result;
  }

  private flush(actor: Actor): void {
    const { letter, core } = actor;
    const { effects } = core;
    const { truncateTo, hardState, install, leads, isRemoved } = effects;
    const [append, atOnce, onceStored, catchUp] = [
      ...([[...effects.append], [...effects.atOnce]] as const),
      ...([[...effects.onceStored], [...effects.catchUp]] as const),
    ];
    if (effects.applyThrough > 0) actor.applyThrough = effects.applyThrough;
    const isCommitted = effects.applyThrough > 0;
    effects.clear();
    if (truncateTo >= 0) this.say(`${letter} cuts its log behind ${truncateTo}`);
    if (hardState !== undefined) {
      const vote = hardState.vote === '' ? '' : `, votes for ${hardState.vote[0]}`;
      this.say(`${letter} writes term ${hardState.term}${vote}`);
    }
    if (install !== undefined) {
      this.say(`${letter} installs a snapshot at ${install.term}/${install.index}`);
    }
    for (const entry of append) {
      const index = entry.previousIndex + 1;
      this.say(
        `${letter} writes ${entry.term}/${index}: ${[...entry.entries].map(showEntry).join(', ')}`,
      );
    }
    const files = actor.files;
    if (truncateTo >= 0) files.log.length = truncateTo - (files.snapshot?.index ?? 0);
    if (install !== undefined) Object.assign(files, { snapshot: install, log: [] });
    files.log.push(...append);
    for (const outgoing of atOnce) this.post(letter, outgoing, '->');
    if (isCommitted) this.say(`${letter} may apply up to ${actor.applyThrough}`);
    if (leads !== undefined) this.say(`${letter} ${leads ? 'leads' : 'leads no more'}`);
    if (isRemoved) this.say(`${letter} is out`);
    for (const work of catchUp) this.serve(actor, work);
    this.write(actor, append.length > 0, onceStored);
    if (isCommitted && !actor.isLazy) this.apply(actor);
  }

  private write(actor: Actor, hasEntries: boolean, onceStored: readonly Outgoing[]): void {
    if (!hasEntries && onceStored.length === 0) return;
    const { letter, core } = actor;
    const { lastIndex } = core;
    const done = (): void => {
      for (const outgoing of onceStored) this.post(letter, outgoing, '=>');
      this.act(letter, (it) => it.onStored(lastIndex, this.nowMs));
    };
    if (actor.hasSlowDisk) actor.unstored.push(done);
    else done();
  }

  private apply({ letter, applyThrough }: Actor): void {
    this.act(letter, (core) => core.onApplied(applyThrough, this.nowMs));
  }

  private post(from: string, outgoing: Outgoing, arrow: string): void {
    if (outgoing.to === targets.oneself) {
      const { message } = outgoing;
      this.act(from, (core) => core.receive({ message, reply: '', inbox: 0 }, this.nowMs));
      return;
    }
    const isForAll = outgoing.to === targets.everyone;
    const to = isForAll
      ? [...this.actors.keys()].filter((letter) => letter !== from)
      : [outgoing.to.split('.')[2]!];
    const inbox = outgoing.inbox === 0 ? '' : ' (catch-up)';
    this.say(`${from} ${arrow} ${isForAll ? 'all' : to}: ${showMessage(outgoing)}${inbox}`);
    for (const one of to) if (this.actors.has(one)) this.letters.push({ from, to: one, outgoing });
  }

  private deliver(to: string): void {
    for (;;) {
      const at = this.letters.findIndex((letter) => to === '' || to.includes(letter.to));
      if (at < 0) return;
      const [letter] = this.letters.splice(at, 1);
      const { from, outgoing } = letter!;
      const { message, inbox } = outgoing;
      const area = message.kind === 'appendEntry' && inbox !== 0 ? 'CP' : 'R';
      const hasReply = message.kind !== 'appendEntryResponse' || inbox !== 0;
      const came = outgoing.to === targets.everyone ? 0 : Number(outgoing.to.split('.')[3]);
      const reply = hasReply ? `$NRG.${area}.${from}.${inbox}` : '';
      this.act(letter!.to, (core) => core.receive({ message, reply, inbox: came }, this.nowMs));
    }
  }

  private serve({ letter, core, files }: Actor, work: CatchUpWork): void {
    const { to, inbox, snapshot, from, through } = work;
    const { term, commitIndex } = core;
    if (snapshot) {
      const message = snapshotEntry(files.snapshot!, {
        id: nameOf(letter),
        term,
        commit: commitIndex,
      });
      this.post(letter, { to, message, inbox: 0 }, '->');
      core.onSnapshotSent(inbox);
    }
    for (let index = from; index <= Math.min(through, lastOf(files)); index++) {
      const entry = entryAt(files, index)!;
      const encoded = withLeaderTerm(encodeAppendEntry(entry), term);
      this.post(letter, { to, message: { ...entry, leaderTerm: term, encoded }, inbox }, '->');
      core.onSent(inbox, index, encoded.length);
    }
  }
}
