/**
 * Accounts that get connections of their own while servers run. The server that is reloaded first asks the others,
 * over the connection that has carried the account so far, to forget the subscriptions that were announced there. They
 * answer with the same INFO without the account. From then on subscriptions are announced over the new connections
 * only, so that no message takes both ways.
 */
import { Nuid } from '../../base/nuid.ts';
import { encodePeerInfo, type PeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { Route } from './route.ts';
import type { RouteTable } from './route-table.ts';

const patienceMs = 2000;

export class AccountMoves {
  private readonly host: ClusterHost;
  private readonly table: RouteTable;
  /** What is asked now, and how many have not answered. */
  private asked = { id: '', missing: 0, done: () => {} };
  /** The last question. It stays for answers that come late. */
  private moved: { id: string; names: readonly string[] } | undefined;

  constructor(host: ClusterHost, table: RouteTable) {
    this.host = host;
    this.table = table;
  }

  /** Resolves when the others know, or will not answer. */
  async begin(accountNames: readonly string[]): Promise<void> {
    const { table, host } = this;
    const id = new Nuid(host.random).next();
    this.moved = { id, names: accountNames };
    let missing = 0;
    for (const name of accountNames) {
      const carriers = [...table.carriers(name)].filter(({ noPool }) => !noPool);
      this.forget(name);
      if (!table.dedicated.has(name)) table.dedicated.set(name, new Map());
      table.moving.delete(name);
      const question = { route_pool_size: table.poolSize, route_account: name };
      const line = encodePeerInfo({ ...question, route_acc_add_reqid: id });
      for (const { connection } of carriers) connection.sendUtf8(line);
      missing += carriers.length;
    }
    if (missing > 0) await this.answers(id, missing);
    this.asked = { id: '', missing: 0, done: () => {} };
  }

  private answers(id: string, missing: number): Promise<void> {
    const { timers, logger } = this.host;
    return new Promise((resolve) => {
      const timer = timers.after(patienceMs, () => {
        logger.warn(
          'Timed out waiting for confirmation from all routes regarding per-account routes changes',
        );
        resolve();
      });
      const done = (): void => {
        timer.clear();
        resolve();
      };
      this.asked = { id, missing, done };
    });
  }

  /** A question or an answer of another server. */
  onInfo(matched: Route, info: PeerInfo): void {
    const { route_account: name, route_acc_add_reqid: id } = info;
    if (name !== undefined) {
      const { table } = this;
      if (this.host.accounts.get(name) === undefined) {
        this.host.logger.error(`Error looking up account ${JSON.stringify(name)}: account missing`);
        return;
      }
      if (!table.dedicated.has(name)) {
        table.dedicated.set(name, new Map());
        table.moving.add(name);
      }
      this.forget(name);
      const answer = encodePeerInfo({ ...info, route_account: undefined });
      matched.connection.sendUtf8(answer);
    } else this.onAnswer(matched, id);
  }

  private onAnswer(matched: Route, id: string | undefined): void {
    const { moved, table } = this;
    if (moved === undefined || id !== moved.id) return;
    const isMoved = (name: string) => moved.names.includes(name) && !table.carries(matched, name);
    // It went on announcing until it read the question.
    matched.dropInterest(isMoved);
    if (id === this.asked.id && --this.asked.missing === 0) this.asked.done();
  }

  /** What the pool told of this account. */
  private forget(name: string): void {
    for (const matched of this.table.pooled()) {
      if (!matched.noPool) matched.dropInterest((accountName) => accountName === name);
    }
  }
}
