/** Raft groups on simulated machines, for tests: one clock, a store for each server, and a network that can be cut. */

import { diskOfProcess, type ProcessDisk } from '../../platform/files/disk-of-process.ts';
import { type Logger, silentLogger } from '../../platform/logger.ts';
import { type SimPlatform, simPlatform } from '../../platform/sim/sim.ts';
import type { AppendEntry } from '../../raft/append-entry.ts';
import { type Incoming, type Outgoing, targets } from '../../raft/effects.ts';
import { entryTypes } from '../../raft/entry-list.ts';
import { openCommitter } from '../../store/commit/open-committer.ts';
import type { Committer } from '../../store/committer.ts';
import type { RaftGroup } from '../replication/driver/raft-group.ts';
import { RaftGroups } from '../replication/driver/raft-groups.ts';
import type { GroupLink, RaftTransport } from '../replication/driver/raft-transport.ts';
import type { StateMachine } from '../replication/driver/state-machine.ts';

const target = { buffer: Buffer.alloc(128), headroom: 0, capacity: 64 };

/** Remembers the texts of all entries. */
export class TextMachine implements StateMachine {
  texts: string[] = [];
  leads = false;

  apply({ entries }: AppendEntry): void {
    for (const { type, data } of entries) {
      if (type === entryTypes.normal) this.texts.push(data.toString());
    }
  }

  encodeState(): Buffer {
    return Buffer.from(JSON.stringify(this.texts));
  }

  restoreSnapshot(state: Buffer): void {
    this.texts = JSON.parse(state.toString()) as string[];
  }

  onLeader(leads: boolean): void {
    this.leads = leads;
  }
}

export class SimNode {
  readonly id: string;
  machine = new TextMachine();
  group!: RaftGroup;
  groups!: RaftGroups;
  committer!: Committer;
  /** Hears nobody, and is not heard. */
  isCut = false;
  isUp = false;
  process: ProcessDisk | undefined;
  private readonly world: GroupsWorld;
  private receive: ((incoming: Incoming) => void) | undefined;

  constructor(id: string, world: GroupsWorld) {
    this.id = id;
    this.world = world;
  }

  get directory(): string {
    return `/${this.id}`;
  }

  async start(): Promise<void> {
    const { world } = this;
    const { clock, timers, scheduler, random, disk } = world.platform;
    this.process = diskOfProcess(disk, () => true);
    const parts = { clock, timers, scheduler, random, disk: this.process.disk };
    const logger: Logger = { ...silentLogger, error: (text) => void world.log.push(text) };
    this.committer = await openCommitter({
      ...parts,
      logger,
      directory: this.directory,
      mode: 'always',
      syncIntervalMs: 120_000,
    });
    this.machine = new TextMachine();
    this.groups = new RaftGroups({
      ...parts,
      logger,
      committer: this.committer,
      self: this.id,
      transport: this.transport(),
      storeDir: this.directory,
      accountName: '$SYS',
      disk: this.committer.disk ?? parts.disk,
      encryption: world.encryption,
    });
    const peers = { size: world.ids.length, peers: world.ids, extension: 0 };
    const rules = { name: 'S-R3F-test', isManaged: true, isNew: world.isNew, peers };
    this.isUp = true;
    this.group = await this.groups.open(rules, this.machine);
    this.group.start();
  }

  private transport(): RaftTransport {
    return {
      join: (_group, listener) => {
        this.receive = (incoming) => listener.receive(incoming);
        const link: GroupLink = {
          send: (outgoing) => this.isUp && this.world.send(this, outgoing),
          forward: () => {},
          lead: () => {},
          close: () => {
            this.receive = undefined;
          },
        };
        return link;
      },
    };
  }

  hear(incoming: Incoming): void {
    if (this.isUp) this.receive?.(incoming);
  }

  async stop(): Promise<void> {
    await this.groups.close();
    this.isUp = false;
    await this.committer.close();
  }

  /** The power goes: what was not synced is lost. */
  crash(): void {
    this.isUp = false;
    this.process?.kill();
  }
}

export class GroupsWorld {
  readonly platform: SimPlatform;
  readonly ids: readonly string[] = ['server_0', 'server_1', 'server_2'];
  readonly nodes: readonly SimNode[];
  readonly log: string[] = [];
  isNew = true;
  encryption: { key: string; cipher: 'aes' } | undefined;

  constructor(seed: number) {
    this.platform = simPlatform(seed, target);
    this.platform.time.settleByTurns();
    this.nodes = this.ids.map((id) => new SimNode(id, this));
  }

  run<T>(work: (world: this) => Promise<T>): Promise<T> {
    return this.platform.time.runUntil(this.begin(work), 1e9);
  }

  private async begin<T>(work: (world: this) => Promise<T>): Promise<T> {
    for (const id of this.ids) await this.platform.disk.mkdir(`/${id}`);
    await this.platform.disk.syncDirectory('/');
    for (const node of this.nodes) await node.start();
    return work(this);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.platform.timers.after(ms, resolve));
  }

  /** A reply subject is `<server> <inbox>`; that of a catch-up's progress begins as nats-server's does. */
  send(from: SimNode, { to, message, inbox }: Outgoing): void {
    const isProgress = message.kind === 'appendEntry' && inbox !== 0;
    const reply = `${isProgress ? '$NRG.CP.' : ''} ${from.id} ${inbox}`;
    const [, name, at = '0'] = to.split(' ');
    for (const node of this.nodes) {
      const isMeant = to === targets.everyone ? node !== from : node.id === name;
      if (!isMeant || node.isCut || from.isCut) continue;
      // Always the same, so that messages stay in order as on a connection.
      this.platform.timers.after(2, () =>
        node.hear({ message, reply, inbox: to === targets.everyone ? 0 : Number(at) }),
      );
    }
  }

  async leader(): Promise<SimNode> {
    for (let i = 0; i < 600; i++) {
      const found = this.nodes.find((node) => node.isUp && !node.isCut && node.machine.leads);
      if (found !== undefined) return found;
      await this.sleep(100);
    }
    throw new Error('nobody leads');
  }

  propose(node: SimNode, text: string): boolean {
    return node.group.propose(Buffer.from(text));
  }
}
