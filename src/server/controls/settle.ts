/**
 * Waits until the servers of a test have finished what is under way: nothing is scheduled or on its way to the disk, and a round
 * trip to all other servers and all clients has brought nothing new.
 */

import { type Connection, connectionKinds } from '../../connection/connection.ts';
import { nodeScheduler, nodeTimers } from '../../platform/node/node-timers.ts';
import { sleep, within } from '../../platform/waits.ts';
import { reconnectCopies } from './copies.ts';
import { electionMs } from './deadline.ts';
import type { Rig } from './rig.ts';

/** This is how long it waits for a client that does not answer, and for clients that never stop publishing. */
const clientsMs = 1000;

export class Settler {
  private readonly rig: Rig;
  private readonly call: string;
  private readonly timeout: unknown;
  /** They are not waited for a second time. */
  private readonly silent = new Set<Connection>();

  constructor(rig: Rig, call: string, timeout: unknown) {
    this.rig = rig;
    this.call = call;
    this.timeout = timeout;
  }

  /** Whoever really waits also waits for the elections after a crash, and for mirrors and sources to connect. So does this. */
  async recover(): Promise<void> {
    const { rig } = this;
    const deadline = rig.deadline(this.call, this.timeout, electionMs);
    const hasMajority = (): boolean => rig.connected.length > rig.members.length / 2;
    const missing = (): string | undefined =>
      hasMajority() ? (rig.missing ?? reconnectCopies(rig)) : undefined;
    do {
      await deadline.until(missing);
      await this.settle();
    } while (missing() !== undefined);
  }

  async settle(): Promise<void> {
    const { rig } = this;
    const deadline = rig.deadline(this.call, this.timeout);
    let { published } = rig.traffic;
    for (;;) {
      const before = this.activity;
      await this.untilIdle();
      await this.roundTrips();
      await nextTurn();
      if (this.activity === before && !this.isBusy) return;
      if (deadline.elapsedMs < clientsMs) published = rig.traffic.published;
      else if (rig.traffic.published > published) return;
      else deadline.check('the servers are still at work. Give a longer timeout');
    }
  }

  private get isBusy(): boolean {
    return this.rig.running.some(({ run }) => run.isBusy);
  }

  /** Grows with every message and every operation on a disk. Pings do not count. */
  private get activity(): number {
    let sum = 0;
    for (const { server, run } of this.rig.running)
      sum += server.counters.inMsgs + server.counters.outMsgs + run.disk.operations.started;
    return sum;
  }

  /** Gives up after a moment, so that `settle` can look at its limits. */
  private async untilIdle(): Promise<void> {
    await nextTurn();
    for (let looks = 0; looks < 20 && this.isBusy; looks++) {
      for (const { run } of this.rig.running) run.timers.fireAll('deferred');
      await sleep(nodeTimers, 1);
    }
  }

  private async roundTrips(): Promise<void> {
    const { running, connected } = this.rig;
    const names = new Set(connected.map(({ server }) => server.serverName));
    const routes = connected.flatMap(({ server }) => [...server.links.routeConnections()]);
    const clients = running.flatMap(({ server }) => [...server.clients.values()]);
    const peers = [
      ...routes.filter(({ link }) => names.has(link?.remoteName ?? '')),
      ...clients.filter(answersPings),
    ];
    const waiting = new Set(peers.filter((peer) => !this.silent.has(peer)));
    const trips = [...waiting].map((peer) =>
      peer.pings.roundTrip().then(() => waiting.delete(peer)),
    );
    await within(nodeTimers, clientsMs, Promise.all(trips));
    for (const peer of waiting) this.silent.add(peer);
  }
}

/** MQTT and HTTP have no ping from the server. A client that is still connecting expects a PONG first. */
function answersPings({ kind, dialect, firstPongSent, connectReceived }: Connection): boolean {
  return kind === connectionKinds.leaf ? connectReceived : dialect === null && firstPongSent;
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => nodeScheduler.yieldThen(resolve));
}
