/**
 * Gathers what census.ts needs to say who must vote in the first election. A server often cannot reach its own public address, and a
 * firewall may let connections through in one direction only. So the servers tell each other whom they have found at each address.
 */

import { listOf, objectOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { JetStreamHost } from '../../context/jetstream-host.ts';
import type { JetStreamClusterHost } from '../cluster-host.ts';
import type { Questions } from '../questions.ts';
import { firstVoters, listedServers, missingRoutes, type SeenServer } from './census.ts';

const subject = '$JSC.LISTED';

export interface FirstVotersParts {
  readonly system: InternalClient;
  readonly questions: Questions;
  readonly js: { readonly host: Pick<JetStreamHost, 'serverName' | 'options'> };
  readonly host: Pick<
    JetStreamClusterHost,
    'clusterName' | 'routedServers' | 'listedRoutes' | 'dialAgain'
  >;
}

export class FirstVoters {
  /** The servers behind gateways that have responded lately. */
  far: readonly SeenServer[] = [];
  private readonly parts: FirstVotersParts;
  /** The servers that others have found, by address. */
  private readonly reported = new Map<string, string>();

  constructor(parts: FirstVotersParts) {
    const { system, host } = parts;
    this.parts = parts;
    system.subscribe(subject, (_subject, reply) => {
      const body = { cluster: host.clusterName, routes: host.listedRoutes() };
      if (reply !== '') system.publish(reply, Buffer.from(JSON.stringify(body)));
    });
  }

  /** Undefined while a listed server or cluster is missing. */
  get names(): string[] | undefined {
    const { js, host } = this.parts;
    const listed = listedServers(js.host.options, host.clusterName);
    return firstVoters(listed, [...this.near, ...this.far], this.missingRoutes);
  }

  get missingRoutes(): string[] {
    const routes = this.parts.host.listedRoutes().map(({ address, server, count }) => ({
      address,
      server: server ?? this.reported.get(address),
      count,
    }));
    return missingRoutes(routes, this.near);
  }

  /** This server, and those that it has routes to. */
  get near(): SeenServer[] {
    const { js, host } = this.parts;
    const all = [...host.routedServers(), { name: js.host.serverName, hasJetStream: true }];
    return all.map(({ name, hasJetStream }) => ({ name, hasJetStream, cluster: host.clusterName }));
  }

  /** Looks for the servers of the addresses that are missing. */
  ask(withinMs: number): void {
    const { questions, host } = this.parts;
    const missing = this.missingRoutes;
    if (missing.length === 0) return;
    // A name that has led to one of its servers is not dialled any more.
    for (const { address, server } of host.listedRoutes())
      if (server !== undefined && missing.includes(address)) host.dialAgain(address);
    void questions.ask(subject, Buffer.alloc(0), withinMs, (response) => {
      const { cluster, routes } = parseObject(response.toString()) ?? {};
      for (const route of cluster === host.clusterName ? listOf(routes) : []) {
        const { address, server } = objectOf(route);
        if (missing.includes(textOf(address)) && textOf(server) !== '')
          this.reported.set(textOf(address), textOf(server));
      }
      return false;
    });
  }
}
