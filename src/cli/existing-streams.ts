/** Gathers the streams and durable consumers in the documents `/jsz` of several servers, and makes a file of declarations of them. */
import { globalAccountName } from '../account/account.ts';
import { type Json, listOf, objectOf, textOf } from '../base/foreign-json.ts';
import { consumerDeclaration, streamDeclaration } from './declaration-of-config.ts';

interface Existing {
  readonly config: Json;
  readonly consumers: Map<string, Json>;
}

type Warn = (line: string) => void;

function byName<Value>(map: ReadonlyMap<string, Value>): [string, Value][] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}

export class ExistingStreams {
  private readonly accounts = new Map<string, Map<string, Existing>>();
  private readonly warn: Warn;

  constructor(warn: Warn) {
    this.warn = warn;
  }

  /** `detail` is an item of `account_details`. What several servers have counts once. */
  addAccount(detail: Json): void {
    const account = textOf(detail.id) || textOf(detail.name);
    for (const stream of listOf(detail.stream_detail).map(objectOf)) {
      const name = textOf(stream.name);
      // The server makes those of MQTT by itself.
      if (name.startsWith('$MQTT_')) continue;
      const streams = this.accounts.get(account) ?? new Map<string, Existing>();
      const existing = streams.get(name) ?? {
        config: objectOf(stream.config),
        consumers: new Map(),
      };
      this.accounts.set(account, streams.set(name, existing));
      for (const consumer of listOf(stream.consumer_detail)) {
        const config = objectOf(objectOf(consumer).config);
        const durable = textOf(config.durable_name);
        if (durable !== '' && config.sourcing !== true) existing.consumers.set(durable, config);
      }
    }
  }

  buildFile(): Json {
    const all = byName(this.accounts).map(
      ([name, streams]) => [name, this.buildLists(name, streams)] as const,
    );
    const global = all.find(([name]) => name === globalAccountName)?.[1];
    const others = all.filter(([name]) => name !== globalAccountName);
    if (others.length === 0) return global ?? { streams: [] };
    return { ...global, accounts: new Map(others) };
  }

  private buildLists(account: string, streams: ReadonlyMap<string, Existing>): Json {
    const lists: Record<string, Json[]> = { streams: [], buckets: [], object_stores: [] };
    for (const [name, { config, consumers }] of byName(streams)) {
      const warn: Warn = (line) => this.warn(`stream '${account} > ${name}': ${line}`);
      const declared = byName(consumers).map(([, one]) => consumerDeclaration(one, config, warn));
      const { list, declaration } = streamDeclaration(config, declared, warn);
      lists[list]?.push(declaration);
    }
    return Object.fromEntries(Object.entries(lists).filter(([, list]) => list.length > 0));
  }
}
